// The last line of `replay`, and the exit code that goes with it.
import { many } from "../../replay/common/describe.ts";
import type { LogReport } from "../../replay/message_log/report/report.ts";
import type { SkippedFile } from "../../replay/open/read_recordings.ts";
import { groupBy } from "../../base/group_by.ts";
import { escapeControls } from "../../base/logging/writers.ts";
import { listInWords } from "../../base/words.ts";
import type { ExitCode } from "../exit_code.ts";

/** What a run of `replay` has found in all its files. */
export interface Outcome {
  /** Why it has failed, as clauses. */
  readonly failures: readonly string[];
  /** What it has not checked, as sentences. */
  readonly omissions: readonly string[];
  /** The kinds of the hints that name a broken rule of the contract for hosts. */
  readonly hostHints: readonly string[];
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
    readonly skippedFiles?: readonly Pick<SkippedFile, "file" | "reason">[];
  };
}

const MAX_LISTED = 5;

export function conclude(
  { failures, hostHints, omissions, scope, skipped, success }: Outcome,
  isStrict: boolean,
): Conclusion {
  const reasons = [
    ...skipped.filter(({ mayHoldMessages }) => mayHoldMessages).map(({ file, reason }) =>
      `${file} was not checked: ${reason}.`
    ),
    ...omissions,
  ];
  const breach = hostHints.length === 0 ? [] : [`the host breaks its contract (${[...new Set(hostHints)].join(", ")})`];
  const problems = [...failures, ...isStrict ? breach : []];
  const verdict = problems.length > 0 ? "failed" : reasons.length > 0 ? "incomplete" : "passed";
  const others = reasons.length > 1 ? ` replay --json lists ${many(reasons.length - 1, "more reason")}.` : "";
  const sentences = [
    verdict === "failed"
      ? `failed: ${listInWords(problems)}.`
      : verdict === "passed"
      ? `passed. ${success}`
      : `incomplete. ${reasons[0]}${others}`,
    ...verdict === "failed" ? [] : breach.map((text) => `With --strict it would fail, because ${text}.`),
    ...scope === undefined ? [] : [scope],
  ];
  return {
    code: verdict === "failed" || (isStrict && verdict === "incomplete") ? 1 : 0,
    lines: ["", ...describeSkipped(skipped), `Verdict: ${escapeControls(sentences.join(" "))}`],
    json: {
      verdict,
      ...reasons.length > 0 && { incompleteBecause: reasons },
      ...skipped.length > 0 && { skippedFiles: skipped.map(({ file, reason }) => ({ file, reason })) },
    },
  };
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
