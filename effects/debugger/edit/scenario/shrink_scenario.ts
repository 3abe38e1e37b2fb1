// Searches for the smallest part of a scenario that a judge still accepts.
//
// Plain delta debugging would play a long run thousands of times. So the first passes guess what a failure rarely needs,
// such as idle ticks and all but the latest commands. Each guess costs one play, and most of them remove most actions.
import { isConfChange } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";
import { groupBy } from "../../../base/group_by.ts";
import type { Reducer } from "../../../recording/mod.ts";
import { partsOf, type Tries } from "../../../base/collections/minimize.ts";
import { nodeOf, type RunEvent, withFinalTicks } from "../run_events.ts";
import { type PlayedAction, playScenario } from "./play_scenario.ts";
import type { Action, Scenario } from "./scenario.ts";

/** What a judge says about a run that it accepts. */
export interface Verdict {
  /** The events that show the failure. */
  readonly proof: ReadonlySet<RunEvent>;
  /** How large the run is. No edit that makes this larger is kept, unless it removes a flaw. */
  readonly size: number;
  /** The number of unwanted things that the run shows besides the failure. No edit may add one. */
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

/** The numbers of commands to keep before each notable action. */
const KEPT_COMMANDS = [0, 1, 2, 4, 16];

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
 * Like `tryScenario`, but first guesses at a much shorter run, because judging a long one costs several times as much as
 * playing it. `lines` are those of the proof, of which the first begins the failure.
 */
export function beginSearch<V extends Verdict>(
  scenario: Scenario,
  lines: readonly number[],
  options: SearchOptions<V>,
): Found<V> | null {
  const { reducer, tries } = options;
  const { length } = scenario.actions;
  for (const actions of length > MAX_UNGUESSED_ACTIONS ? shorterGuesses(scenario, lines, reducer) : []) {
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
  for (let before = Infinity; search.length < before && !options.tries.over;) {
    before = search.length;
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
    return new Set(played.filter(({ events }) => events.some((one) => proof.has(one))).map(({ action }) => action.id));
  }

  run(): void {
    this.#dropEnd();
    this.#dropIdleTicks();
    this.#simplify();
    this.#dropCommands();
    this.#keepOnlyCauses();
    this.#dropGroups(splitAtElections);
    this.#dropGroups((played) => [...groupBy(played, ({ action }) => action.node).values()]);
    this.#dropGroups((played) => played.filter(({ action }) => isRequest(action)).map((one) => [one]));
    this.#keepOnlyCauses();
    this.#dropGroups((played) => played.map((one) => [one]));
    this.#dropRanges();
  }

  /** Keeps the edit if the judge accepts it, and it is not larger. */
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

  #keep(isKept: (action: Action) => boolean): boolean {
    const actions = this.#actions.filter(isKept);
    return actions.length < this.length && this.#try(actions);
  }

  #dropEnd(): void {
    const last = Math.max(...this.#proof);
    this.#keep(({ id }) => id <= last);
  }

  /** A timeout adds the ticks that it needs. Only a proof that counts ticks needs those in its range. */
  #dropIdleTicks(): void {
    const proof = this.#proof;
    const isIdle = (action: Action): boolean =>
      action.type === "input" && ["Tick", "TimeElapsed"].includes(action.message.type) && !proof.has(action.id);
    if (this.#keep((action) => !isIdle(action))) return;
    const first = Math.min(...proof);
    this.#keep((action) => action.id > first || !isIdle(action));
  }

  /** Proposes one entry at a time and compacts as far as possible, so that fewer entries make a follower need a snapshot. */
  #simplify(): void {
    const witnesses = new Set([...this.best.verdict.proof].map(nodeOf));
    const edits = [withOneEntry, (action: Action) => witnesses.has(action.node) ? action : withFullCompaction(action)];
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
  #dropGroups(groupsOf: (played: readonly PlayedAction[]) => readonly (readonly PlayedAction[])[]): void {
    let groups: readonly (readonly number[])[] = groupsOf(this.best.played).map((group) =>
      group.map(({ action }) => action.id)
    );
    const parts = partsOf(groups);
    for (let next = parts.next(); !next.done && !this.#options.tries.over;) {
      const left = new Set(next.value);
      const dropped = new Set(groups.filter((group) => !left.has(group)).flat());
      const isSmaller = this.#keep(({ id }) => !dropped.has(id));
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

/** Yields guesses that keep only the latest commands before each action of the proof, and then before other notable ones. */
function* withFewCommands(actions: readonly Action[], proof: ReadonlySet<number>): Generator<readonly Action[]> {
  const isProof = ({ id }: Action): boolean => proof.has(id);
  const isNotable = (action: Action): boolean =>
    isProof(action) || action.type === "state" || action.type === "snapshot" || isCampaign(action);
  let previousLength: number | null = null;
  for (const isAnchor of [isProof, isNotable]) {
    for (const count of KEPT_COMMANDS) {
      let commandsLeft = 0;
      const kept = actions.toReversed().filter((action) => {
        if (isAnchor(action)) commandsLeft = count;
        return !isCommand(action) || isProof(action) || commandsLeft-- > 0;
      });
      if (kept.length !== previousLength) yield kept.reverse();
      previousLength = kept.length;
    }
  }
}

/** The actions on which `proof` depends: the senders of its messages, and the earlier changes of its nodes. */
function causesOf(played: readonly PlayedAction[], proof: ReadonlySet<number>): readonly Action[] {
  const needed = new Set(proof);
  const nodes = new Set<number>();
  const kept: Action[] = [];
  for (const { action, events, sender } of played.toReversed()) {
    if (!needed.has(action.id) && !(nodes.has(action.node) && events.some(isChange))) continue;
    kept.push(action);
    nodes.add(action.node);
    if (sender !== null) needed.add(sender);
  }
  return kept.reverse();
}

/** Splits a run before the campaign of each node that is elected. */
function splitAtElections(played: readonly PlayedAction[]): readonly (readonly PlayedAction[])[] {
  const campaigns = new Map<number, number>();
  const firsts = new Set([0]);
  played.forEach(({ action, events }, i) => {
    if (isCampaign(action)) campaigns.set(action.node, i);
    const isElected = events.some((one) =>
      one.type === "step" && one.after.role === "leader" && one.before.role !== "leader"
    );
    if (isElected) firsts.add(campaigns.get(action.node) ?? i);
  });
  const sorted = [...firsts].sort((a, b) => a - b);
  return sorted.map((first, i) => played.slice(first, sorted[i + 1]));
}

function isCampaign(action: Action): boolean {
  return action.type === "timeout"
    ? action.result === "campaign"
    : action.type === "input" && action.message.type === "Campaign";
}

function isRequest(action: Action): boolean {
  return action.type === "input" && "ticket" in action.message;
}

/** Whether it is a read, or a proposal that does not change the membership. */
function isCommand(action: Action): boolean {
  if (action.type !== "input") return false;
  const { message } = action;
  return message.type === "Propose"
    ? !message.entries.some(isConfChange)
    : message.type.includes("Read") && "ticket" in message;
}

function withOneEntry(action: Action): Action {
  if (action.type !== "input" || action.message.type !== "Propose" || !isCommand(action)) return action;
  const { entries } = action.message;
  return entries.length > 1 ? { ...action, message: { ...action.message, entries: entries.slice(0, 1) } } : action;
}

function withFullCompaction(action: Action): Action {
  if (action.type !== "compact" || !action.isAllowed) return action;
  return action.index.from === "snapshot" && action.index.offset === 0
    ? action
    : { ...action, index: { from: "snapshot", offset: 0 } };
}

/** Whether an event changes more of its node than timers and signs of life. */
function isChange(event: RunEvent): boolean {
  if (event.type !== "step") return event.type === "restart" || event.type === "jump";
  const { after, before } = event;
  const fields = ["role", "term", "log", "commit", "stable", "applied", "configuration", "snapshot"] as const;
  return fields.some((name) => before[name] !== after[name]) || before.vote._tag !== after.vote._tag ||
    progressOf(before) !== progressOf(after);
}

function progressOf(node: Node): string {
  if (node.role !== "leader") return String(node.own?.length);
  return node.own.progress.map((peer) => [peer.state, peer.match, peer.next, "paused" in peer && peer.paused]).join();
}
