// Decides whether a check has passed, has failed or is incomplete. A log passes only if all of it was checked.
import { many } from "../common/describe.ts";
import type { Findings } from "./findings.ts";

const APART = "It is checked apart from the other files, which may belong to the same run.";

/** `say` makes a text fit for printing. */
export function verdictOf(
  { isApart, omissions, story: { groups, joining: { files } }, violations }: Findings,
  skippedRules: readonly { readonly reason: string; readonly rules: readonly string[]; readonly test?: string }[],
  say: (text: string) => string,
): { readonly verdict: "passed" | "failed" | "incomplete"; readonly incompleteBecause?: readonly string[] } {
  const name = files.length === 1 ? files[0] : `The run of ${files[0]}`;
  const skipped = skippedRules.map(({ reason, rules, test }) =>
    `Skipped ${many(rules.length, "rule")}${test === undefined ? "" : ` in ${test}`}, because ${reason}.`
  );
  // In a report of several files, every line comes with its file.
  const omitted = omissions.map(({ namesFile, text }) => namesFile || files.length > 1 ? text : `${name}: ${text}`);
  const ofRun = [...isApart ? [APART] : [], ...skipped].map((text) => `${name}: ${text}`);
  const reasons = [...new Set([...omitted, ...ofRun])].map(say);
  const hasFailed = violations.length > 0 || groups.some(({ result }) => result.hasObjection);
  return {
    verdict: hasFailed ? "failed" : reasons.length > 0 ? "incomplete" : "passed",
    ...reasons.length > 0 && { incompleteBecause: reasons },
  };
}
