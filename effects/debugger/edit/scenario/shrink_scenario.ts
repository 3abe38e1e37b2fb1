// Shrinks a scenario (`scenario.ts`) to the fewest actions that still show a failure. `try_scenario.ts` tests each candidate.
// The proof of a failure is the set of events that show it.
//
// Plain delta debugging would play a long run thousands of times. So the first passes drop what a failure rarely needs,
// such as idle ticks and all but the latest commands. Each such guess costs one play, and most remove most actions.
import { partsOf } from "../../../base/collections/minimize.ts";
import { nodeOf } from "../run_events.ts";
import type { PlayedAction } from "./play_scenario.ts";
import type { Action, Scenario } from "./scenario.ts";
import { causesOf, withFewCommands, withFullCompaction, withOneEntry } from "./reductions.ts";
import { eachAction, eachRequest, groupByNode, type Groups, splitAtElections } from "./action_groups.ts";
import { ACTIONS_PER_TRY, type Found, type SearchOptions, tryScenario, type Verdict } from "./try_scenario.ts";

/** Up to this length, every range of actions is tried, and not only the chunks of delta debugging. */
const MAX_RANGE_ACTIONS = 120;
const MAX_RANGE_LENGTH = 16;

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
    if (found === null || isWorse(found.verdict, this.best.verdict)) return false;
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
    // The generator proposes which groups to keep. It is then given the remaining groups, or null if the proposal failed.
    const parts = partsOf(groups);
    let next = parts.next();
    while (!next.done && !this.#options.tries.over) {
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
      let first = 0;
      while (first + length <= this.length) {
        // After a success, the next range begins at the same position.
        if (!this.#try(this.#actions.toSpliced(first, length))) first++;
      }
    }
  }
}

/** Fewer flaws are better, and then a smaller size. */
function isWorse(verdict: Verdict, than: Verdict): boolean {
  return verdict.flaws === than.flaws ? verdict.size > than.size : verdict.flaws > than.flaws;
}
