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
import { beginSearch, type Verdict } from "./try_scenario.ts";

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
  const expected = expectationOf(target, events);
  const reducer = checkingMemory(checkMemory);

  // Try first without the messages that nobody sent. They stay only if they are the host's mistake.
  const sent = scenario.actions.filter(wasSent);
  const actionLists = sent.length < scenario.actions.length ? [sent, scenario.actions] : [sent];
  for (const actions of actionLists) {
    for (const style of stylesFor(target)) {
      const options = { judge: (events: readonly RunEvent[]) => verdictOn(events, style, expected), reducer, tries };
      const first = beginSearch({ ...scenario, actions }, proof, options);
      const verdict = first === null ? null : shrinkScenario(scenario, first, options).verdict;
      if (verdict?.flaws === 0) return verdict.lines;
    }
  }
  return null;
}

/** The ways to write the result, in the order in which they are tried. */
function stylesFor({ findings, hint }: Target): readonly LogStyle[] {
  // Times would show the removed steps as pauses.
  const merged = {
    hasTimes: hint?.finding.mistake.kind === "no-ticks-for-long",
    mergesTicks: true,
    isByProcess: false,
  };
  // Some findings show only if each process has its own log.
  return findings.log.origin.kind === "joined" ? [merged, { ...merged, isByProcess: true }] : [merged];
}

/** The core's reducer with regular calls of `checkMemory`, because an attempt keeps all its steps in memory. */
function checkingMemory(checkMemory: () => void): Reducer {
  let steps = 0;
  return (node, message) => {
    steps++;
    if (steps % EVENTS_PER_CHECK === 0) checkMemory();
    return step(node, message);
  };
}

interface LogVerdict extends Verdict {
  readonly lines: readonly string[];
}

/** What a shorter run must have in common with the original. */
interface Expectation {
  readonly target: Target;
  readonly circumstances: ReadonlySet<string>;
  /** The recorded line of the hint. Null if the target is a violation. */
  readonly hintLine: number | null;
}

/** `original` has the events of the unedited run. */
function expectationOf(target: Target, original: () => Iterable<RunEvent>): Expectation {
  const hintLine = target.hint === null ? null : lineOf(target.hint.finding);
  return { target, circumstances: circumstancesOf(target, original, (line) => line), hintLine };
}

/** Writes a played run as a log, and checks that log as `replay` does. Returns null unless it has the target. */
function verdictOn(
  events: readonly RunEvent[],
  style: LogStyle,
  { circumstances, hintLine, target }: Expectation,
): LogVerdict | null {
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
}

/** Whether a written line, which may stand for several ticks, comes from a recorded one. */
function isFrom({ event, last }: { readonly event: RunEvent; readonly last: RunEvent }, line: number | null): boolean {
  return line !== null && event.line <= line && line <= last.line;
}
