/**
 * The result of checking a message log, and its text form.
 *
 * @module
 */
import type { NodeId } from "../../../core/entry.ts";
import { Narrator, type Sentence } from "../explain/sentence.ts";
import type { ProofLine, SafetyRule, SafetyViolation } from "../safety/rules.ts";
import { countUpTo } from "../timeline/binary_search.ts";
import { many } from "../timeline/describe.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { LogFormat } from "./log_event.ts";

/** A safety violation with excerpts from the log. Excerpts are truncated and contain no control characters. */
export interface LogViolation extends SafetyViolation {
  /** The text of the offending line. */
  readonly text: string;
  /** The earlier lines of the proof, with their text. */
  readonly evidence: readonly (ProofLine & { readonly text: string })[];
  /** What the reducer does in the sender's place, if that is different. */
  readonly reducer?: string;
}

/** The result of checking a message log. */
export interface LogReport {
  /** The name of the log. */
  readonly file: string;
  /** The detected format. */
  readonly format: LogFormat;
  /** Whether replayed states only show what the reducer would have done, rather than what the nodes did. */
  readonly isIllustration: boolean;
  /** The number of messages read. */
  readonly messages: number;
  /** The number of non-blank lines that held no readable message. */
  readonly skippedLines: number;
  /** Each node that sent a leader's message in a term, with the first such line. */
  readonly leaders: readonly { readonly term: number; readonly node: NodeId; readonly line: number }[];
  /** Up to 100 violations in line order. An empty list does not prove that the run was correct. */
  readonly violations: readonly LogViolation[];
  /** The rules that could not be checked, and why. */
  readonly skippedRules: readonly { readonly rules: readonly SafetyRule[]; readonly reason: string }[];
  /** Hints about how the log was interpreted. */
  readonly notes: readonly string[];
}

const FORMAT_NAMES: Readonly<Record<LogFormat, string>> = {
  "raftfold": "raftfold",
  "tinykv": "TinyKV eraftpb",
  "etcd": "etcd raftpb",
  "etcd-trace": "etcd-io/raft trace",
  "etcd-transcript": "etcd-io/raft test transcript",
  "etcd-log": "etcd's default log",
  "raft-rs": "raft-rs",
  "raft-rs-log": "raft-rs's default log",
  "hashicorp-log": "hashicorp/raft's default log",
  "figure-2": "Figure 2 RPCs",
};

/** Later violations usually follow from the first, so only a few are shown. */
const MAX_SHOWN = 3;
const MAX_LEADERS_SHOWN = 12;

export function describeReport(report: LogReport): readonly Sentence[] {
  const { file, format, leaders, messages, notes, skippedLines, skippedRules, violations } = report;
  const narrator = new Narrator();
  narrator.say(
    0,
    `Checked ${many(messages, "message")} (${FORMAT_NAMES[format]}); skipped ${many(skippedLines, "line")}.`,
  );
  if (leaders.length > 0) {
    const shown = leaders.slice(-MAX_LEADERS_SHOWN).map(({ node, term }) => `node ${node} in term ${term}`);
    const earlier = leaders.length > shown.length ? `${many(leaders.length - shown.length, "earlier one")}, then ` : "";
    narrator.say(0, `Leaders: ${earlier}${shown.join(", ")}.`);
  }
  for (const note of notes) narrator.say(0, note);
  for (const { reason, rules } of skippedRules.slice(0, MAX_SHOWN)) {
    narrator.say(0, `Rules skipped because ${reason}: ${rules.join(", ")}.`);
  }
  if (skippedRules.length > MAX_SHOWN) {
    narrator.say(0, `Rules were also skipped in ${many(skippedRules.length - MAX_SHOWN, "more test")}.`);
  }
  if (violations.length === 0) narrator.say(0, "No safety violation is provable from these messages.");
  for (const { cause, evidence, line, message, reducer, rule, section, text } of violations.slice(0, MAX_SHOWN)) {
    narrator.say(0, `${file}:${line}: violation of Raft ${section} (${rule}): ${message}.`);
    for (const proof of [...evidence, { line, note: "the violation", text }]) {
      narrator.say(1, `line ${proof.line}: ${proof.note}`);
      narrator.say(2, proof.text);
    }
    if (reducer !== undefined) narrator.say(1, `With the reducer: ${reducer}.`);
    narrator.say(1, `Usual cause: ${cause}`);
  }
  if (violations.length > MAX_SHOWN) {
    narrator.say(
      0,
      `${many(violations.length - MAX_SHOWN, "later violation")} may result from these; replay --json lists them.`,
    );
  }
  return narrator.sentences;
}

/** The step that delivers the message on `line`, or else the nearest earlier step, in the timeline of a single log. */
export function stepAtLine(timeline: Timeline, line: number): number {
  const last = Math.max(1, countUpTo(timeline.length, (i) => timeline.step(i + 1).place.at, line));
  for (let number = last; number > 0 && timeline.step(number).place.at === line; number--) {
    const { message } = timeline.step(number);
    if ("from" in message && message.from !== message.to) return number;
  }
  return last;
}
