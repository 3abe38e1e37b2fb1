// The breadth-first search. States are numbered in the order of their discovery.
//
// Only the current and the next level are stored in full. For every other state, the search keeps a fingerprint, its parent and
// the action that led to it, from which it replays the path to a goal or a violation.
import { proposal } from "../../../core/entry.ts";
import {
  DISK_INVARIANTS,
  ELECTION_SAFETY,
  LEADER_COMPLETENESS,
  LINEARIZABLE_READS,
  ONE_LEASE,
  STEP_CHECKS,
  Violation,
  WHOLE_LOGS_MATCH,
} from "../../checks/invariants/mod.ts";
import type { Host } from "../../host/pure_host.ts";
import { ApplyGraph } from "./apply_graph.ts";
import { hasDisconnects, hasLongTimeout, type Limits } from "./bounds.ts";
import type { Counterexample, Exploration, ExploreOptions, ReachedGoal, Trace } from "./exploration.ts";
import { Fingerprints, IntList } from "./tables.ts";
import { builtInGoals, type Goal } from "./goals.ts";
import { type HostRules, PRODUCTION_REDUCER } from "./host_outcome.ts";
import { RecoveryCheck } from "./recovery.ts";
import { initialHost } from "./run_input.ts";
import { whyDiscardIsUnsound, whyNotSymmetric } from "./soundness.ts";
import { StateSpace } from "./space.ts";
import { Symmetry } from "./symmetry.ts";
import { Transitions } from "./transitions.ts";
import { viewOf } from "./view.ts";
import { traceOf } from "./trace.ts";
import { StateChecks } from "./state_checks.ts";
import { replayPath } from "./replay_path.ts";

/** The name under which the `invariant` option is reported. */
const CUSTOM_INVARIANT = "The given invariant";

/** The invariant that the option `recovery` adds. */
const RECOVERY_INVARIANT = "The cluster can always make progress";

const DEFAULT_MAX_STATES = 50_000_000;
const DEFAULT_MAX_BYTES = 2 ** 32;

/** The number of the initial state, and of its parent. */
const INITIAL_STATE = 0;
const NO_PARENT = -1;
/** The number of states between progress reports and memory checks. */
const PROGRESS_INTERVAL = 1 << 15;

export class Search {
  readonly #rules: HostRules;
  readonly #transitions: Transitions;
  readonly #space: StateSpace;
  readonly #checks: StateChecks;
  readonly #initialHosts: readonly Host[];
  readonly #symmetry: Symmetry;
  readonly applications = new ApplyGraph();
  readonly #maxStates: number;
  readonly #maxBytes: number;
  readonly #seen = new Fingerprints();
  readonly #parents = new IntList();
  readonly #actions = new IntList();
  readonly #goals: Goal[];
  readonly #stateOfGoal = new Map<string, number>();
  readonly #recovery: RecoveryCheck | null;
  /** The combinations of hosts whose recovery has been checked. */
  readonly #recovered = new Fingerprints();
  #level = new IntList();
  #nextLevel = new IntList();
  #stateCount = 0;
  #depth = 0;
  #transitionCount = 0;
  #isAtLimit = false;
  #failure: { readonly state: number; readonly action: number; readonly violation: Violation } | null = null;

  constructor(readonly limits: Limits, readonly options: ExploreOptions) {
    const { nodes, spares } = limits;
    this.#maxStates = options.maxStates ?? DEFAULT_MAX_STATES;
    this.#maxBytes = options.maxBytes ?? DEFAULT_MAX_BYTES;
    this.#rules = rulesOf(limits, options);
    this.#transitions = new Transitions(this.#rules, {
      discardsStale: !options.keepUseless,
      onTransition: (outcome) => this.applications.record(outcome),
      ordered: limits.ordered,
    });
    const proposals = Array.from(
      { length: limits.proposals },
      (_, i) => options.proposals?.[i] ?? proposal(Uint8Array.of(i + 1)),
    );
    this.#space = new StateSpace(limits, proposals, this.#transitions);
    this.#checks = new StateChecks(this.#space);
    this.#initialHosts = Array.from({ length: nodes + spares }, (_, i) => initialHost(i + 1, this.#rules));
    this.#symmetry = new Symmetry(
      this.#initialHosts,
      limits.changes > 0 ? limits.alphabet : [],
      this.#transitions,
      this.#space.ghosts,
      { isEnabled: options.symmetry ?? true },
    );
    const checksReads = limits.reads > 0 || options.step === undefined; // A user's own reducer may not implement reads.
    this.#recovery = options.recovery ? new RecoveryCheck(this.#rules, { checksReads }) : null;
    this.#goals = [...builtInGoals(limits), ...options.goals ?? []];
  }

  async run(): Promise<Exploration> {
    const startedAt = this.options.now?.() ?? 0;
    this.#space.begin(this.#initialHosts);
    this.#visit(NO_PARENT, 0);
    let countAtLastReport = 0;
    let state = 0;
    while (this.#nextLevel.length > 0 && !this.#isOver()) {
      [this.#level, this.#nextLevel] = [this.#nextLevel, this.#level];
      this.#nextLevel.clear();
      const { length } = this.#level;
      for (let at = 0; at < length && !this.#isOver(); state++) {
        at = this.#expand(at, state);
        if (this.#stateCount - countAtLastReport < PROGRESS_INTERVAL) continue;
        countAtLastReport = this.#stateCount;
        await this.#reportProgress(state);
      }
      if (this.#nextLevel.length > 0) this.#depth++;
    }
    return this.#exploration(!this.#isOver(), (this.options.now?.() ?? 0) - startedAt);
  }

  /** The options for a second exploration if the reducer violates an assumption of the reductions, otherwise null. */
  optionsForRetry(): Partial<ExploreOptions> | null {
    const { keepUseless = false, symmetry = true } = this.options;
    if (!keepUseless && whyDiscardIsUnsound(this.#transitions) !== null) return { keepUseless: true };
    if (symmetry && whyNotSymmetric(this.#transitions, this.#symmetry.renamings) !== null) return { symmetry: false };
    return null;
  }

  /** Also checks the memory limit. `state` is the one that was expanded last. */
  async #reportProgress(state: number): Promise<void> {
    await this.options.progress?.({ states: this.#stateCount, frontier: this.#stateCount - state, depth: this.#depth });
    this.#isAtLimit ||= this.#bytes() >= this.#maxBytes;
  }

  // A level stores each state as its length followed by its words. Returns the offset of the next state.
  #expand(at: number, state: number): number {
    const { items } = this.#level;
    const length = items[at];
    const words = items.subarray(at + 1, at + 1 + length);
    this.#space.expand(words, length, (action) => {
      if (this.#isOver()) return;
      this.#transitionCount++;
      this.#visit(state, action);
    });
    return at + 1 + length;
  }

  // Visits `space.next`, the state reached from `parent` by `action`.
  #visit(parent: number, action: number): void {
    const space = this.#space;
    if (space.violation === null) {
      const renaming = this.#symmetry.choose(space.next, space.length);
      if (!this.#seen.add(space.next, space.length)) return;
      if (this.#stateCount === this.#maxStates) {
        this.#isAtLimit = true; // the state space exceeds the limit
        return;
      }
      this.#parents.push(parent);
      this.#actions.push(action);
      const number = this.#stateCount;
      this.#stateCount++;
      this.#nextLevel.push(space.length);
      this.#nextLevel.append(space.next, space.length);
      this.#checks.checkLogs(this.#symmetry.renamings[renaming]);
      this.#checks.checkLeases();
      this.#checkGoalsAndInvariant(number);
      this.#checkRecovery();
    }
    if (space.violation !== null) this.#failure ??= { state: parent, action, violation: space.violation };
  }

  #checkGoalsAndInvariant(number: number): void {
    const { invariant } = this.options;
    if (invariant === undefined && this.#goals.length === this.#stateOfGoal.size) return;
    const view = viewOf(this.#space, this.#space.next, this.#space.length);
    for (const { name, holds } of this.#goals) {
      if (!this.#stateOfGoal.has(name) && holds(view)) this.#stateOfGoal.set(name, number);
    }
    const sentence = invariant === undefined ? null : invariant(view);
    if (sentence !== null) this.#space.violation ??= new Violation(CUSTOM_INVARIANT, sentence);
  }

  // Recovery depends only on the hosts, so one check covers many states.
  #checkRecovery(): void {
    const { next, nodes, transitions } = this.#space;
    if (this.#recovery === null || !this.#recovered.add(next, nodes)) return;
    const why = this.#recovery.failureOf(Array.from({ length: nodes }, (_, i) => transitions.hosts.at(next[i])));
    if (why !== null) this.#space.violation ??= new Violation(RECOVERY_INVARIANT, why);
  }

  #isOver(): boolean {
    return this.#isAtLimit || this.#failure !== null;
  }

  #bytes(): number {
    return this.#seen.bytes + this.#parents.bytes + this.#actions.bytes + this.#level.bytes + this.#nextLevel.bytes;
  }

  #exploration(exhausted: boolean, ms: number): Exploration {
    const { invariant, recovery } = this.options;
    const invariants = [...EXPLORED_INVARIANTS];
    if (invariant !== undefined) invariants.push(CUSTOM_INVARIANT);
    if (recovery) invariants.push(RECOVERY_INVARIANT);
    return {
      limits: this.limits,
      states: this.#stateCount,
      transitions: this.#transitionCount,
      depth: this.#depth,
      exhausted,
      computed: this.#transitions.size,
      hosts: this.#transitions.hosts.size,
      inputs: this.#transitions.inputs.size,
      recoveries: this.#recovered.size,
      keptUseless: this.options.keepUseless ?? false,
      symmetries: this.#symmetry.renamings.length,
      bytesPerState: Math.round(this.#bytes() / this.#stateCount),
      collisionProbability: this.#seen.collisionProbability,
      ms,
      invariants,
      goals: this.#goals.map(({ name }): ReachedGoal => {
        const state = this.#stateOfGoal.get(name);
        return { name, trace: state === undefined ? null : this.#trace(state, null) };
      }),
      counterexample: this.#counterexample(),
    };
  }

  #counterexample(): Counterexample | null {
    if (this.#failure === null) return null;
    const { state, action, violation } = this.#failure;
    const trace = this.#trace(state, action);
    // Symmetry reduction permuted the node IDs, so describe the violation again with the trace's IDs.
    const { check, sentence } = this.#currentViolation() ?? violation;
    return { check, sentence, story: [...trace.story, `Then ${check}: ${sentence}.`], runs: trace.runs };
  }

  // The violation in the state `space.next`, or null.
  #currentViolation(): Violation | null {
    const space = this.#space;
    this.#checks.checkLogs(this.#symmetry.renamings[0]);
    this.#checks.checkLeases();
    const found = space.violation;
    space.violation = null;
    const sentence = this.options.invariant?.(viewOf(space, space.next, space.length)) ?? null;
    return found ?? (sentence === null ? null : new Violation(CUSTOM_INVARIANT, sentence));
  }

  // The actions from the first state to `state`, followed by `last`. Afterwards `space.next` is the last state of the trace.
  #trace(state: number, last: number | null): Trace {
    const actions = last === null ? [] : [last];
    for (let at = state; at > INITIAL_STATE; at = this.#parents.items[at]) {
      actions.push(this.#actions.items[at]);
    }
    const traced = replayPath(this.#space, this.#symmetry, this.#initialHosts, actions.reverse());
    return traceOf(this.#initialHosts, traced, this.#rules);
  }
}

function rulesOf(
  limits: Limits,
  { start = PRODUCTION_REDUCER.start, step = PRODUCTION_REDUCER.step }: ExploreOptions,
): HostRules {
  const { nodes, settings, delayedWrites, delayedApplies } = limits;
  const hasShortPromises = hasDisconnects(limits);
  return {
    step,
    start,
    nodes,
    settings,
    delayedWrites,
    delayedApplies,
    hasShortPromises,
    hasLongTimeout: hasLongTimeout(limits),
  };
}

/** The names of all invariants that every exploration checks. */
const EXPLORED_INVARIANTS: readonly string[] = [
  ELECTION_SAFETY,
  LEADER_COMPLETENESS,
  WHOLE_LOGS_MATCH,
  LINEARIZABLE_READS,
  ONE_LEASE,
  DISK_INVARIANTS.start,
  DISK_INVARIANTS.writes,
  DISK_INVARIANTS.promises,
  DISK_INVARIANTS.stable,
  DISK_INVARIANTS.commits,
  ...STEP_CHECKS.map(({ name }) => name),
];
