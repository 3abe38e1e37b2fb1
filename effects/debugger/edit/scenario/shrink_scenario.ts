// Shrinks a scenario (`scenario.ts`) to the fewest actions that still show a failure. The caller supplies a `Judge`, a
// function that looks at the events of a run and decides whether the failure is there. Each candidate is "played" through
// the reducer, which computes its events, and is then judged.
//
// Plain delta debugging would play a long run thousands of times. So the first passes drop what a failure rarely needs,
// such as idle ticks and all but the latest commands. Each such guess costs one play, and most remove most actions.
import type { Reducer } from "../../../recording/mod.ts";
import { partsOf, type Tries } from "../../../base/collections/minimize.ts";
import { nodeOf, type RunEvent, withFinalTicks } from "../run_events.ts";
import { type PlayedAction, playScenario } from "./play_scenario.ts";
import type { Action, Scenario } from "./scenario.ts";
import {
  causesOf,
  eachAction,
  eachRequest,
  groupByNode,
  type Groups,
  KEPT_COMMANDS,
  splitAtElections,
  withFewCommands,
  withFullCompaction,
  withOneEntry,
} from "./reductions.ts";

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
const ACTIONS_PER_TRY = 500;

/** Up to this length, a search begins with the whole run. */
const MAX_UNGUESSED_ACTIONS = 2_000;

/** Up to this length, every range of actions is tried, and not only the chunks of delta debugging. */
const MAX_RANGE_ACTIONS = 120;
const MAX_RANGE_LENGTH = 16;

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

/** `first` is the result of `tryScenario`. At the limit of tries, the best run so far is returned. */
export function shrinkScenario<V extends Verdict>(
  { starts }: Scenario,
  first: Found<V>,
  options: SearchOptions<V>,
): Found<V> {
  const search = new Search(starts, first, options);
  let lengthBefore = Infinity;
  while (search.length < lengthBefore && !options.tries.over) {
    lengthBefore = search.length;
    search.run();
  }
  return search.best;
}

class Search<V extends Verdict> {
  best: Found<V>;
  readonly #starts: Scenario["starts"];
  readonly #options: SearchOptions<V>;

  constructor(starts: Scenario["starts"], first: Found<V>, options: SearchOptions<V>) {
    this.#starts = starts;
    this.best = first;
    this.#options = options;
  }

  get length(): number {
    return this.best.played.length;
  }

  get #actions(): readonly Action[] {
    return this.best.played.map(({ action }) => action);
  }

  /** The ids of the actions whose events are the proof. */
  get #proof(): ReadonlySet<number> {
    const { played, verdict: { proof } } = this.best;
    return new Set(
      played.filter(({ events }) => events.some((event) => proof.has(event))).map(({ action }) => action.id),
    );
  }

  /** One round of all passes, the cheapest and most effective first. */
  run(): void {
    this.#dropEnd();
    this.#dropIdleTicks();
    this.#simplify();
    this.#dropCommands();
    this.#keepOnlyCauses();
    this.#dropGroups(splitAtElections);
    this.#dropGroups(groupByNode);
    this.#dropGroups(eachRequest);
    this.#keepOnlyCauses();
    this.#dropGroups(eachAction);
    this.#dropRanges();
  }

  /** Plays `actions`, and adopts them if they have the failure and are no worse than the best run so far. */
  #try(actions: readonly Action[]): boolean {
    const { tries } = this.#options;
    if (tries.over) return false;
    tries.take(this.best.verdict.size, Math.ceil(actions.length / ACTIONS_PER_TRY));
    const found = tryScenario({ starts: this.#starts, actions }, this.#options);
    const { flaws, size } = this.best.verdict;
    if (found === null) return false;
    const isWorse = found.verdict.flaws === flaws ? found.verdict.size > size : found.verdict.flaws > flaws;
    if (isWorse) return false;
    this.best = found;
    return true;
  }

  #tryKeeping(isKept: (action: Action) => boolean): boolean {
    const actions = this.#actions.filter(isKept);
    return actions.length < this.length && this.#try(actions);
  }

  #dropEnd(): void {
    const last = Math.max(...this.#proof);
    this.#tryKeeping(({ id }) => id <= last);
  }

  /**
   * Drops the ticks without a result, since a `timeout` action ticks as often as it must. If the failure depends on
   * counting ticks, only those before the proof can go.
   */
  #dropIdleTicks(): void {
    const proof = this.#proof;
    const isIdle = (action: Action): boolean =>
      action.type === "input" && ["Tick", "TimeElapsed"].includes(action.message.type) && !proof.has(action.id);
    if (this.#tryKeeping((action) => !isIdle(action))) return;
    const first = Math.min(...proof);
    this.#tryKeeping((action) => action.id > first || !isIdle(action));
  }

  /** Proposes one entry at a time and compacts as far as possible, so that fewer entries make a follower need a snapshot. */
  #simplify(): void {
    const nodesOfProof = new Set([...this.best.verdict.proof].map(nodeOf));
    const edits = [
      withOneEntry,
      (action: Action) => nodesOfProof.has(action.node) ? action : withFullCompaction(action),
    ];
    for (const edit of edits) {
      const actions = this.#actions.map(edit);
      if (this.best.played.some(({ action }, i) => action !== actions[i])) this.#try(actions);
    }
  }

  #dropCommands(): void {
    for (const actions of withFewCommands(this.#actions, this.#proof)) {
      if (actions.length === this.length || this.#try(actions)) return;
    }
  }

  #keepOnlyCauses(): void {
    const actions = causesOf(this.best.played, this.#proof);
    if (actions.length < this.length) this.#try(actions);
  }

  /** Delta debugging over groups of actions. */
  #dropGroups(groupsOf: (played: readonly PlayedAction[]) => Groups): void {
    let groups: readonly (readonly number[])[] = groupsOf(this.best.played).map((group) =>
      group.map(({ action }) => action.id)
    );
    const parts = partsOf(groups);
    for (let next = parts.next(); !next.done && !this.#options.tries.over;) {
      const left = new Set(next.value);
      const dropped = new Set(groups.filter((group) => !left.has(group)).flat());
      const isSmaller = this.#tryKeeping(({ id }) => !dropped.has(id));
      if (isSmaller) {
        const played = new Set(this.#actions.map(({ id }) => id));
        groups = next.value.filter((group) => group.some((id) => played.has(id)));
      }
      next = parts.next(isSmaller ? groups : null);
    }
  }

  #dropRanges(): void {
    for (let length = 2; length <= MAX_RANGE_LENGTH && this.length <= MAX_RANGE_ACTIONS; length++) {
      for (let first = 0; first + length <= this.length;) {
        if (!this.#try(this.#actions.toSpliced(first, length))) first++;
      }
    }
  }
}
