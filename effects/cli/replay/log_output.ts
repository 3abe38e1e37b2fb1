// Writes a run as a message log, for the option `--to log` of `export`, `fork` and `shrink`.
//
// A log can list all steps in one order, or each process's steps in a block of their own. Some findings of `replay`
// depend on that style, so a run that came from several files is written in the first style that keeps its findings.
import * as E from "fp-ts/lib/Either.js";
import {
  asLoggedByProcesses,
  laterRun,
  type LogStyle,
  type RunEvent,
  type Timeline,
  withAppliedCommands,
  withRepeatedStates,
  writeLog,
} from "../../debugger/mod.ts";
import { linesOfWholeRun, type TimedDisruption, type WholeRunEvent } from "../../recorder/mod.ts";
import { type Findings, findingsIn } from "../../logs/mod.ts";
import { findingsBehind, type NodeRecording } from "../../debugger/open/mod.ts";

/**
 * The lines of a log with `events`, which belong to the `timeline` of `recordings` or to a fork of it. A fork passes its
 * own `disruptions`.
 */
export function logOf(
  events: () => Iterable<RunEvent>,
  timeline: Timeline,
  recordings: readonly NodeRecording[],
  disruptions: Timeline["disruptions"] = timeline.disruptions,
): Iterable<string> {
  if (disruptions !== undefined) return linesOfWholeRun(timeline.state(0).values(), interleave(events(), disruptions));
  const logs = findingsBehind(recordings);
  const startsLate = !recordings.some(({ report, sequenced }) => sequenced || report !== undefined);
  // Lines that a log has lost stay missing in its export.
  const isPartial = logs.length === 0
    ? lacksSteps(timeline)
    : logs.every(({ log }) => log.origin.kind !== "foreign" && log.origin.isPartial);
  const traits = isPartial ? { partial: true } as const : {};
  function* linesOf(style: Partial<LogStyle>): Generator<string> {
    const all = withAppliedCommands(withRepeatedStates(events(), timeline, logs), timeline, logs);
    const ordered = style.isByProcess ? asLoggedByProcesses(all, timeline, logs) : all;
    for (const { text } of writeLog(ordered, { ...style, hasTimes: true, startsLate, traits })) yield text;
  }
  return logs.some(({ story }) => story.isJoined) ? inStyleThatKeepsFindings(linesOf, logs) : linesOf(IN_STEP_ORDER);
}

const IN_STEP_ORDER: Partial<LogStyle> = {};
const BY_PROCESS: readonly Partial<LogStyle>[] = [{ isByProcess: true }, {
  isByProcess: true,
  attachesEmptyRestarts: true,
}];

function inStyleThatKeepsFindings(
  linesOf: (style: Partial<LogStyle>) => Iterable<string>,
  originals: readonly Findings[],
): readonly string[] {
  // In step order, a gap of one node would be a gap of all, and a lost end would not show.
  const hasLostSteps = originals.some(({ story }) => story.groups.some(({ result }) => result.hasLostSteps));
  const tried: { readonly lines: readonly string[]; readonly verdict: string }[] = [];
  for (const style of hasLostSteps ? BY_PROCESS : [IN_STEP_ORDER, ...BY_PROCESS]) {
    const lines = [...linesOf(style)];
    const verdict = verdictOf(lines);
    if (verdict === kindsIn(originals)) return lines;
    tried.push({ lines, verdict });
  }
  // A fork may have other findings than its original. It is written by process only if that changes them.
  const [first, second] = tried;
  return hasLostSteps || first.verdict === second.verdict ? first.lines : second.lines;
}

/** The inputs of the steps, with each disruption after the number of steps that preceded it. */
function* interleave(events: Iterable<RunEvent>, disruptions: readonly TimedDisruption[]): Generator<WholeRunEvent> {
  let steps = 0;
  let next = 0;
  for (const event of events) {
    if (event.type !== "step") continue;
    for (; disruptions[next]?.after <= steps; next++) yield disruptions[next];
    yield { type: "input", node: event.after.id, message: event.message };
    steps++;
  }
  yield* disruptions.slice(next);
}

/** Whether the recordings may lack a step, as after a crash or a rotation, or while a node is running. */
function lacksSteps(timeline: Timeline): boolean {
  const { columns: { cause }, evidence, runs } = timeline;
  const hasIncompleteRun = runs.some(({ before, end, last, node }) =>
    before > 0 || (end !== "closed" && laterRun(timeline, { last, node }) !== undefined)
  );
  const hasReceiptWithoutSend = evidence?.from.some((sender, i) => sender !== 0 && cause[i] === 0) ?? false;
  return hasIncompleteRun || hasReceiptWithoutSend;
}

function verdictOf(lines: readonly string[]): string {
  return E.match(() => "unreadable", (findings: Findings) => kindsIn([findings]))(findingsIn(lines));
}

/** The kinds of all violations and hints, as one text that can be compared. */
function kindsIn(logs: readonly Findings[]): string {
  const rules = logs.flatMap(({ violations }) => violations.map(({ rule }) => rule));
  const hintKinds = logs.flatMap(({ hints }) => hints.map(({ kind }) => kind));
  return [...new Set([...rules, ...hintKinds])].sort().join();
}
