// What `shrink` reports about a message log that it has shrunk, as text or as JSON.
import type { Tries } from "../../base/collections/minimize.ts";
import { listInWords } from "../../base/words.ts";
import { COMPLETE_LOG_RULES } from "../../checks/mod.ts";
import type { LogFile, Target } from "../../debugger/mod.ts";
import { many } from "../../describe/describe.ts";
import { linesOfSentences } from "../../describe/sentence.ts";
import { describeReport, type LogReport } from "../../logs/mod.ts";
import type { adviceOn } from "./shrink_advice.ts";

/** A result that is still longer is left to `explain` and `view`. */
const MAX_STORY_LINES = 200;

/** Why the result consists of lines of the original, instead of a new run. */
const EXCERPT_REASONS = {
  "excerpt": "the reducer cannot repeat this run",
  "excerpt-for-lack-of-heap":
    "repeating this run needs a larger heap, which DENO_V8_FLAGS=--max-old-space-size=MIB sets",
} as const;

export interface SearchResult {
  readonly files: readonly LogFile[];
  readonly kind: "replayed" | keyof typeof EXCERPT_REASONS;
  /** How many candidates the search has tried, and whether it has reached their limit. */
  readonly tries: Tries;
}

/** All that the command reports. */
export interface Outcome extends SearchResult {
  readonly target: Target;
  readonly lineCount: number;
  /** What `replay` finds in the result. */
  readonly report: LogReport;
  /** One sentence, or one quotation, for each line of the result. */
  readonly story: readonly string[];
  readonly advice: ReturnType<typeof adviceOn>;
}

export function toJson({ advice, files, lineCount, report, story, target, tries }: Outcome): object {
  return {
    files: files.map(({ name }) => name),
    lines: lineCount,
    originalMessages: target.findings.messages,
    tries: tries.count,
    isMinimal: !tries.over,
    story,
    violations: report.violations,
    hints: report.hints,
    test: advice.test,
    advice: advice.text,
  };
}

export function describeOutcome(
  { advice, files, kind, lineCount, report, story, target, tries }: Outcome,
): readonly string[] {
  const names = listInWords(files.map(({ name }) => name));
  const original = many(target.findings.messages, "message");
  const lines = [`${names}: ${many(lineCount, "line")}, from ${original}, after ${many(tries.count, "try", "tries")}.`];
  if (tries.over) {
    lines.push("That is the limit of tries, so this is the best result so far. --tries raises the limit.");
  }
  if (kind !== "replayed") lines.push(describeExcerpt(target, EXCERPT_REASONS[kind]));
  lines.push(...story.slice(0, MAX_STORY_LINES).map((text) => `  ${text}`));
  if (story.length > MAX_STORY_LINES) lines.push(`  … and ${many(story.length - MAX_STORY_LINES, "more line")}`);
  return [...lines, "", ...linesOfSentences(describeReport(report)), "", advice.text];
}

function describeExcerpt({ violation }: Target, reason: string): string {
  const arguesFromAbsence = violation !== null && COMPLETE_LOG_RULES.includes(violation.rule);
  const caveat = arguesFromAbsence ? " Only the whole log proves that the missing messages were never received." : "";
  return `They are lines of the original, because ${reason}.${caveat}`;
}
