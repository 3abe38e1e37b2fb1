// The last line of `replay`, and the exit code that goes with it. A check has failed, has passed, or is incomplete: it found
// nothing wrong, but could not look at everything. The options decide whether an incomplete check exits with 0.
import { many } from "../../describe/describe.ts";
import type { LogReport, Omission, VerdictCause } from "../../logs/mod.ts";
import type { SkippedFile } from "../../debugger/open/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { listInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";

/** Why a run of `replay` has not passed. Only recordings have the last two. */
export type Cause = VerdictCause | "reducer-differs" | "unfinished-run";

export interface FailureReason {
  readonly cause: Cause;
  /** Follows "failed:" in the verdict. */
  readonly clause: string;
}

/** What a run of `replay` has found in all its files. */
export interface Outcome {
  readonly failures: readonly FailureReason[];
  /** What it has not checked, as sentences, and the kinds of those omissions. */
  readonly omissions: readonly string[];
  readonly omissionKinds: readonly Omission[];
  readonly skipped: readonly SkippedFile[];
  /** What holds if it has passed, as a sentence. */
  readonly success: string;
  /** A sentence that ends the line in any case. */
  readonly scope?: string;
}

export const ONLY_STEPS_COMPARED =
  "Only the reducer's results were compared with the recordings. That says nothing about the state machine or the " +
  "health of the cluster, and no safety rule was checked. For the rules, run export --to log and replay its output. " +
  "For incidents, run explain.";

export interface Conclusion {
  readonly code: ExitCode;
  /** The last of them is the verdict. */
  readonly lines: readonly string[];
  readonly json: Pick<LogReport, "incompleteBecause" | "verdict"> & {
    readonly causes: readonly Cause[];
    readonly skippedFiles?: readonly Pick<SkippedFile, "file" | "reason">[];
  };
}

const MAX_LISTED = 5;

/** Which incomplete checks exit with 0. By default, only those of a limited format do. */
export interface Tolerance {
  readonly strict?: boolean;
  readonly allowMissing?: boolean;
}

const ALLOW_MISSING = "To accept lines that are missing or unchecked, pass --allow-missing.";

export function conclude(outcome: Outcome, { allowMissing = false, strict = false }: Tolerance): Conclusion {
  const { failures, omissionKinds, omissions, scope, skipped, success } = outcome;
  const unread = skipped.filter(({ mayHoldMessages }) => mayHoldMessages);
  const reasons = [...unread.map(({ file, reason }) => `${file} was not checked: ${reason}.`), ...omissions];
  const kinds = new Set<Omission>([...omissionKinds, ...unread.map(omissionOfFile)]);
  const lacksLines = !allowMissing && [...kinds].some((kind) => kind !== "limited-format");
  let verdict: LogReport["verdict"] = "passed";
  if (failures.length > 0) verdict = "failed";
  else if (reasons.length > 0) verdict = "incomplete";
  const others = reasons.length > 1 ? ` replay --json lists ${many(reasons.length - 1, "more reason")}.` : "";
  const headline = {
    failed: `failed: ${listInWords(failures.map(({ clause }) => clause))}.`,
    incomplete: `incomplete. ${reasons[0]}${others}`,
    passed: `passed. ${success}`,
  }[verdict];
  const sentences = [headline];
  if (verdict === "incomplete" && lacksLines) sentences.push(ALLOW_MISSING);
  if (scope !== undefined) sentences.push(scope);
  return {
    code: verdict === "failed" || lacksLines || (strict && kinds.has("limited-format")) ? 1 : 0,
    lines: ["", ...describeSkipped(skipped), `Verdict: ${escapeControls(sentences.join(" "))}`],
    json: {
      verdict,
      causes: [...failures.map(({ cause }) => cause), ...kinds],
      ...reasons.length > 0 && { incompleteBecause: reasons },
      ...skipped.length > 0 && { skippedFiles: skipped.map(({ file, reason }) => ({ file, reason })) },
    },
  };
}

function omissionOfFile({ isEmpty }: SkippedFile): Omission {
  return isEmpty ? "missing-lines" : "unchecked-lines";
}

/** One line for each reason. */
export function describeSkipped(skipped: readonly SkippedFile[]): readonly string[] {
  return [...groupBy(skipped, ({ reason }) => reason)].map(([reason, files]) => {
    const names = files.slice(0, MAX_LISTED).map(({ file }) => file);
    const more = files.length > MAX_LISTED ? [`${files.length - MAX_LISTED} more`] : [];
    const line = `Not checked: ${listInWords([...names, ...more])} (${files.length > 1 ? "for each, " : ""}${reason}).`;
    return line.replace(/\p{C}/gu, " "); // a file name may have control characters
  });
}
