// The last line of `replay`, and the exit code that goes with it.
import { many } from "../../describe/describe.ts";
import type { LogReport, Omission, VerdictCause } from "../../logs/mod.ts";
import type { SkippedFile } from "../../debugger/open/mod.ts";
import { groupBy } from "../../base/group_by.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { listInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";

/** Why a run of `replay` has not passed. Only recordings have the last two. */
export type Cause = VerdictCause | "reducer-differs" | "unfinished-run";

/** What a run of `replay` has found in all its files. */
export interface Outcome {
  /** Why it has failed, each with a clause. */
  readonly failures: readonly (readonly [cause: Cause, text: string])[];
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
  const verdict = failures.length > 0 ? "failed" : reasons.length > 0 ? "incomplete" : "passed";
  const others = reasons.length > 1 ? ` replay --json lists ${many(reasons.length - 1, "more reason")}.` : "";
  const headline = {
    failed: `failed: ${listInWords(failures.map(([, text]) => text))}.`,
    incomplete: `incomplete. ${reasons[0]}${others}`,
    passed: `passed. ${success}`,
  }[verdict];
  const sentences = [
    headline,
    ...verdict === "incomplete" && lacksLines ? [ALLOW_MISSING] : [],
    ...scope === undefined ? [] : [scope],
  ];
  return {
    code: verdict === "failed" || lacksLines || (strict && kinds.has("limited-format")) ? 1 : 0,
    lines: ["", ...describeSkipped(skipped), `Verdict: ${escapeControls(sentences.join(" "))}`],
    json: {
      verdict,
      causes: [...failures.map(([cause]) => cause), ...kinds],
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
  return [...groupBy(skipped, ({ reason }) => reason)].map(([reason, own]) => {
    const names = own.slice(0, MAX_LISTED).map(({ file }) => file);
    const more = own.length > MAX_LISTED ? [`${own.length - MAX_LISTED} more`] : [];
    return `Not checked: ${listInWords([...names, ...more])} (${own.length > 1 ? "for each, " : ""}${reason}).`.replace(
      /\p{C}/gu,
      " ",
    );
  });
}
