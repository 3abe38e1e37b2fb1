// Tests whether a scenario (`scenario.ts`) shows a failure, and finds the run with which `shrink_scenario.ts` begins.
//
// The scenario is played through the reducer, which computes its events. The caller supplies a `Judge`, a function that
// looks at those events and decides whether the failure is there.
import type { Reducer } from "../../../recording/mod.ts";
import type { Tries } from "../../../base/collections/minimize.ts";
import { type RunEvent, withFinalTicks } from "../run_events.ts";
import { type PlayedAction, playScenario } from "./play_scenario.ts";
import type { Action, Scenario } from "./scenario.ts";
import { causesOf, KEPT_COMMANDS, withFewCommands } from "./reductions.ts";

/** What a judge says about a run that has the failure. */
export interface Verdict {
  /** The events that show the failure. */
  readonly proof: ReadonlySet<RunEvent>;
  /** How large the run is. No edit that makes this larger is kept, unless it removes a flaw. */
  readonly size: number;
  /** The number of other findings in the run, which would distract from the failure. No edit may add one. */
  readonly flaws: number;
}

/** Returns null if the run lacks the failure. */
export type Judge<V extends Verdict> = (events: readonly RunEvent[]) => V | null;

export interface Found<V extends Verdict> {
  readonly played: readonly PlayedAction[];
  readonly verdict: V;
}

/** An attempt counts once per this number of actions, so that the limit of tries also limits the time. */
export const ACTIONS_PER_TRY = 500;

/** Up to this length, a search begins with the whole run. */
const MAX_UNGUESSED_ACTIONS = 2_000;

export interface SearchOptions<V extends Verdict> {
  readonly judge: Judge<V>;
  readonly reducer: Reducer;
  readonly tries: Tries;
}

/** Plays a scenario once. Returns null if the judge rejects the run. */
export function tryScenario<V extends Verdict>(
  scenario: Scenario,
  { judge, reducer }: Omit<SearchOptions<V>, "tries">,
): Found<V> | null {
  const played = [...playScenario(scenario, reducer)];
  const verdict = judge(withFinalTicks(played.flatMap(({ events }) => events), reducer));
  return verdict === null ? null : { played, verdict };
}

/**
 * Like `tryScenario`, but a long scenario is first replaced by a much shorter guess if that has the failure too. Judging a
 * long run costs several times as much as playing it. `lines` are the log lines that prove the failure, its start first.
 */
export function beginSearch<V extends Verdict>(
  scenario: Scenario,
  lines: readonly number[],
  options: SearchOptions<V>,
): Found<V> | null {
  const { reducer, tries } = options;
  const { length } = scenario.actions;
  const guesses = length > MAX_UNGUESSED_ACTIONS ? shorterGuesses(scenario, lines, reducer) : [];
  for (const actions of guesses) {
    if (tries.over) break;
    tries.take(length, Math.ceil(actions.length / ACTIONS_PER_TRY));
    const found = tryScenario({ ...scenario, actions }, options);
    if (found?.verdict.flaws === 0) return found;
  }
  return tryScenario(scenario, options);
}

/** Yields much shorter lists of actions that probably still have the failure. */
function* shorterGuesses(scenario: Scenario, lines: readonly number[], reducer: Reducer): Generator<readonly Action[]> {
  const all = scenario.actions;
  // A missing report is cited together with the log's last line, but shows soon after the first cited line.
  const failureStart = all.findIndex(({ line }) => line >= lines[0]);
  const prefix = all.slice(0, failureStart + MAX_UNGUESSED_ACTIONS / 2);
  if (prefix.length <= MAX_UNGUESSED_ACTIONS) yield prefix;

  const startingPoints = [
    { actions: all, proofActions: all.filter(({ line }) => lines.includes(line)) },
    { actions: prefix, proofActions: prefix.slice(failureStart) },
  ];
  for (const { actions, proofActions } of startingPoints) {
    const proof = new Set(proofActions.map(({ id }) => id));
    const causesIn = (actions: readonly Action[]): readonly Action[] =>
      causesOf([...playScenario({ ...scenario, actions }, reducer)], proof);
    const guesses = [...withFewCommands(causesIn(actions), proof)].slice(0, KEPT_COMMANDS.length);
    for (const guess of guesses) yield causesIn(guess);
  }
}
