// Writes a run as a message log, for the option `--to log` of `export`, `fork` and `shrink`.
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
 * The lines of a log with `events`, which belong to the `timeline` of `recordings` or to a fork of it. It is one log in
 * the order of the steps, unless `replay` would find something else in that form than in the logs of the processes.
 * A fork passes its own `disruptions`.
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
  if (!logs.some(({ story }) => story.isJoined)) return linesOf({});
  const tried: { readonly lines: readonly string[]; readonly verdict: string }[] = [];
  const styles = [{}, { isByProcess: true }, { isByProcess: true, attachesEmptyRestarts: true }];
  // In one log, a gap of one node would be a gap of all, and a lost end would not show.
  const hasLostSteps = logs.some(({ story }) => story.groups.some(({ result }) => result.hasLostSteps));
  for (const style of styles.slice(hasLostSteps ? 1 : 0)) {
    const lines = [...linesOf(style)];
    const verdict = verdictOf(lines);
    if (verdict === kindsIn(logs)) return lines;
    tried.push({ lines, verdict });
  }
  // A fork may have other findings than its original.
  const [shared, byProcess] = tried;
  return (hasLostSteps || shared.verdict === byProcess.verdict ? shared : byProcess).lines;
}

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
  return runs.some(({ before, end, last, node }) =>
    before > 0 || (end !== "closed" && laterRun(timeline, { last, node }) !== undefined)
  ) ||
    (evidence?.from.some((sender, i) => sender !== 0 && cause[i] === 0) ?? false);
}

function verdictOf(lines: readonly string[]): string {
  return E.match(() => "unreadable", (findings: Findings) => kindsIn([findings]))(findingsIn(lines));
}

function kindsIn(logs: readonly Findings[]): string {
  const kinds = logs.flatMap((
    { hints, violations },
  ) => [...violations.map(({ rule }) => rule), ...hints.map(({ kind }) => kind)]);
  return [...new Set(kinds)].sort().join();
}
