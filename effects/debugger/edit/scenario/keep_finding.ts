// Shrinks the run of a message log to one that still has what `replay` found in the original (the "target"), and no other
// finding. It supplies the judge for `shrink_scenario.ts`.
//
// A shorter log with the same hint may have it for another reason. For example, removing a host's report creates a hint
// about a missing report, although the real host never left one out. A test of the host would then pass on that log. So the
// hint must come from the same recorded line, and its node must have been in the same circumstances (`circumstances.ts`).
import * as E from "fp-ts/lib/Either.js";
import { step } from "../../../../core/step.ts";
import { findingsIn, lineOf } from "../../../logs/mod.ts";
import type { Reducer } from "../../../recording/mod.ts";
import type { Tries } from "../../../base/collections/minimize.ts";
import { EVENTS_PER_CHECK, eventsOfLog, type RunEvent } from "../run_events.ts";
import { beginsAlike, citedLines, countNewKinds, type Target, targetOf } from "../target.ts";
import { type LogStyle, writeLog } from "../write_log.ts";
import { circumstancesOf } from "./circumstances.ts";
import { wasSent } from "./scenario.ts";
import { scenarioOf } from "./build_scenario.ts";
import { shrinkScenario } from "./shrink_scenario.ts";
import { beginSearch, type Judge, type Verdict } from "./try_scenario.ts";

/**
 * Returns the lines of a small log with the target's findings. Null if the log cannot be played as a scenario, because it
 * is another implementation's, or lacks steps on which its findings depend.
 */
export function shrinkByPlaying(target: Target, tries: Tries, checkMemory: () => void): readonly string[] | null {
  const { findings: { log: { origin } }, group, hint } = target;
  if (origin.kind === "foreign") return null;
  const proof = hint === null ? citedLines(target) : [lineOf(hint.finding), ...citedLines(target)];
  const last = Math.max(...proof);
  const logged = group.events.slice(0, group.events.findLastIndex(({ line }) => line <= last) + 1);
  const events = (): Iterable<RunEvent> => eventsOfLog(logged, origin.disk, checkMemory);
  const scenario = scenarioOf(events);
  const judgeFor = judgeFactory(target, events);
  // Times would show the removed steps as pauses.
  const style = { hasTimes: hint?.finding.mistake.kind === "no-ticks-for-long", mergesTicks: true };

  // An attempt keeps all its steps in memory.
  let steps = 0;
  const reducer: Reducer = (node, message) => {
    if (++steps % EVENTS_PER_CHECK === 0) checkMemory();
    return step(node, message);
  };

  // Try first without the messages that nobody sent. They stay only if they are the host's mistake.
  const sent = scenario.actions.filter(wasSent);
  const actionLists = sent.length < scenario.actions.length ? [sent, scenario.actions] : [sent];
  // Try one merged log first. Some findings show only if each process has its own log.
  const layouts = origin.kind === "joined" ? [{ isByProcess: false }, { isByProcess: true }] : [{ isByProcess: false }];
  for (const actions of actionLists) {
    for (const { isByProcess } of layouts) {
      const options = { judge: judgeFor({ ...style, isByProcess }), reducer, tries };
      const first = beginSearch({ ...scenario, actions }, proof, options);
      const verdict = first === null ? null : shrinkScenario(scenario, first, options).verdict;
      if (verdict?.flaws === 0) return verdict.lines;
    }
  }
  return null;
}

interface LogVerdict extends Verdict {
  readonly lines: readonly string[];
}

/**
 * Returns a factory of judges. A judge writes a played run as a log in the given style, checks that log as `replay` does,
 * and accepts it if it has the target. `original` has the events of the unedited run.
 */
function judgeFactory(target: Target, original: () => Iterable<RunEvent>): (style: LogStyle) => Judge<LogVerdict> {
  const { hint } = target;
  const circumstances = circumstancesOf(target, original, (line) => line);
  const hintLine = hint === null ? null : lineOf(hint.finding);
  return (style) => (events) => {
    // This test is much quicker than checking the log.
    if (hintLine !== null && !events.some(({ line }) => line === hintLine)) return null;

    const written = [...writeLog(events, style)];
    const lines = written.map(({ text }) => text);
    const findings = findingsIn(lines);
    const found = E.isRight(findings) ? targetOf(findings.right) : null;
    if (found === null || !beginsAlike(target, found)) return null;

    const sourceOf = (line: number) => written[found.findings.story.locate(line).line - 1];
    if (found.hint !== null && !isFrom(sourceOf(lineOf(found.hint.finding)), hintLine)) return null;
    const present = circumstancesOf(found, () => events, (line) => sourceOf(line).last.line);
    if ([...circumstances].some((label) => !present.has(label))) return null;

    const proof = new Set(citedLines(found).map(sourceOf).flatMap(({ event, last }) => [event, last]));
    return { lines, proof, size: lines.length, flaws: countNewKinds(target, found) };
  };
}

/** Whether a written line, which may stand for several ticks, comes from a recorded one. */
function isFrom({ event, last }: { readonly event: RunEvent; readonly last: RunEvent }, line: number | null): boolean {
  return line !== null && event.line <= line && line <= last.line;
}
