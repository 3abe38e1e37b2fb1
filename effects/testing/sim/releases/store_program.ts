// Runs a user's releases that use `replicate`, with simulated clients that dispatch and read. `tracked_actions.ts` checks that no
// action is lost or repeated, and `state_check.ts` checks the states.
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import { type ClusterMember, type MemberOptions, replicate, StoreError, type StoreJob } from "../../../embedded/mod.ts";
import type { StoreRelease } from "./release.ts";
import type { Process, Program, ReleaseWorld } from "./release_world.ts";
import { isUnavailability, ReleaseJobs } from "./job_program.ts";
import {
  ActionLedger,
  storeOfRun,
  type TrackedAction,
  type TrackedState,
  type TrackedStore,
} from "./tracked_actions.ts";
import { StateCheck } from "./state_check.ts";

const CLIENTS_PER_PROCESS = 2;
const MAX_THINK_MS = 600;
const READ_PROBABILITY = 0.2;
const DISPATCH_TIMEOUT = { minMs: 1_000, spreadMs: 8_000 };

/** At the start of each period, clients rush without pauses, so that the processes compete for their turns to write. */
const RUSH_PERIOD_MS = 8_000;
const RUSH_MS = 500;

/** While one process completes this many dispatches in a row, each of the others must complete a quarter as many. */
const FAIRNESS_DISPATCHES = 16;

export class StoreProgram implements Program {
  readonly #world: ReleaseWorld;
  readonly #releases: readonly StoreRelease[];
  readonly #ledger: ActionLedger;
  readonly #states: StateCheck;
  /** Actions with an idempotency key and an unknown outcome, by release. Any process of the release repeats them. */
  readonly #unresolved: TrackedAction[][];
  /** What `migrate` has thrown. Unlike an error of the reducer, it is never a refusal. */
  readonly #migrationErrors = new Set<unknown>();
  readonly #runs: ReleaseJobs;
  #isEnding = false;

  constructor(world: ReleaseWorld, releases: readonly StoreRelease[]) {
    this.#world = world;
    this.#releases = releases;
    this.#unresolved = releases.map(() => []);
    this.#runs = new ReleaseJobs(world);
    this.#ledger = new ActionLedger(world.tally);
    this.#states = new StateCheck(world, releases);
  }

  async start(process: Process, options: MemberOptions): Promise<ClusterMember> {
    const { appVersion, initialState, migrate, reducer, storeJob } = this.#releases[process.release];
    const migrateTracked = (state: TrackedState, from: number): TrackedState => {
      try {
        const user = migrate?.(state.user, from);
        return user === state.user ? state : { ...state, user };
      } catch (error) {
        this.#migrationErrors.add(error);
        throw error;
      }
    };
    const job: StoreJob<TrackedState, TrackedAction> | undefined = storeJob &&
      ((signal, fence, store) =>
        this.#runs.run(
          process,
          signal,
          fence,
          (sleep) => storeJob(signal, fence, storeOfRun(store, this.#ledger), sleep),
        ));
    const store = await replicate<TrackedState, TrackedAction>(
      { ...options, appVersion, migrate: migrate && migrateTracked },
      ({ ids, user }, { action, id }) => ({ user: reducer(user, action), ids: [...ids, id] }),
      { user: initialState, ids: [] },
      job,
    );
    store.subscribe((state) => this.#states.check(process, state));
    for (let i = 0; i < CLIENTS_PER_PROCESS; i++) {
      this.#runClient(process, store).catch((error) => this.#world.failIn(process, describeError(error), error));
    }
    return store;
  }

  async verify(): Promise<void> {
    if (this.#releases.at(-1)?.storeJob !== undefined) await this.#runs.untilRunning();
    this.#isEnding = true;
    await this.#checkFairness();
    for (const process of this.#world.servers) {
      const store = process.member as TrackedStore;
      const { ids } = await this.#read(process, store);
      for (const problem of this.#ledger.problemsIn(ids, store.state.ids)) this.#world.failIn(process, problem);
    }
  }

  async #checkFairness(): Promise<void> {
    const { servers } = this.#world;
    const counts = servers.map(() => 0);
    await Promise.all(servers.map(async (process, i) => {
      const store = process.member as TrackedStore;
      while (Math.max(...counts) < FAIRNESS_DISPATCHES) {
        // A refusal proves as well as a change that the process can commit.
        await this.#dispatch(process, store, this.#newAction(process, store)).catch((error) => {
          this.#world.failIn(process, `dispatch still fails: ${reasonOf(error)}`, error);
        });
        counts[i]++;
      }
      if (4 * counts[i] >= FAIRNESS_DISPATCHES) return;
      this.#world.failIn(process, `it starves: the processes completed ${counts.join(", ")} dispatches.`);
    }));
  }

  async #runClient(process: Process, store: TrackedStore): Promise<void> {
    const { clock, random } = this.#world;
    while (true) {
      const isRush = clock.now() % RUSH_PERIOD_MS < RUSH_MS;
      await wait(isRush ? 1 : random.next() * MAX_THINK_MS, process.settings.clock);
      if (process.isDead || this.#isEnding) return;
      try {
        if (random.next() < READ_PROBABILITY) {
          await this.#read(process, store);
        } else {
          const action = this.#unresolved[process.release].shift() ?? this.#newAction(process, store);
          const timeoutMs = DISPATCH_TIMEOUT.minMs + random.next() * DISPATCH_TIMEOUT.spreadMs;
          await this.#dispatch(process, store, action, timeoutMs);
        }
      } catch (error) {
        if (!isUnavailability(error)) throw error;
      }
    }
  }

  #newAction(process: Process, store: TrackedStore): TrackedAction {
    const action = this.#releases[process.release].action(() => this.#world.random.next(), store.state.user);
    return { id: this.#ledger.nextId(), action };
  }

  async #read(process: Process, store: TrackedStore): Promise<TrackedState> {
    const required = this.#ledger.acknowledgedLength;
    const state = await store.read();
    if (state.ids.length < required) this.#world.failIn(process, "a read lacks an acknowledged action.");
    this.#states.check(process, state);
    return state;
  }

  async #dispatch(process: Process, store: TrackedStore, action: TrackedAction, timeoutMs?: number): Promise<void> {
    const { id } = action;
    const idempotencyKey = id % 2 === 0 ? `${id}` : undefined; // every other action has a key
    // Queued before the outcome is known, as by a client whose server may crash or be slow.
    if (idempotencyKey !== undefined && this.#world.random.next() < 0.5) this.#unresolved[process.release].push(action);
    try {
      // A repetition returns no state, but the store has the action by then.
      const state = await store.dispatch(action, { idempotencyKey, timeoutMs }) ?? store.state;
      if (!process.isDead) this.#acknowledged(process, id, state);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.reason !== "OutcomeUnknown" && idempotencyKey === undefined) this.#ledger.reject(id);
      if (isUnavailability(error)) throw error;
      this.#refused(process, action, error);
    }
  }

  #acknowledged(process: Process, id: number, state: TrackedState): void {
    const ledger = this.#ledger;
    if (!state.ids.includes(id)) this.#world.failIn(process, "dispatch returned a state without its action.");
    ledger.acknowledge(id, state);
    ledger.acknowledgedLength = Math.max(ledger.acknowledgedLength, state.ids.length);
    this.#states.check(process, state);
  }

  /** The reducer may refuse an action by throwing. Any other error fails the run. */
  #refused(process: Process, { action }: TrackedAction, error: StoreError): void {
    if (!isRefusal(error) || this.#migrationErrors.has(error.cause)) {
      return this.#world.failIn(process, `the action ${JSON.stringify(action)} failed: ${describeError(error)}`, error);
    }
    this.#world.tally.refused++;
    this.#ledger.lastRefusal = error.message;
  }
}

function isRefusal({ cause, reason }: StoreError): boolean {
  const isBug = isInstance(cause, TypeError) || isInstance(cause, ReferenceError);
  return reason === "ReducerThrew" && !isBug;
}

/** The error's message, with paths into the user's state instead of the `TrackedState` one. */
function describeError(error: unknown): string {
  const hasPath = error instanceof StoreError && error.reason === "NotSerializable";
  // deno-lint-ignore sentences/no-reading -- this shortens a path for display, and decides nothing
  return hasPath ? error.message.replace(": state.user", ": state") : reasonOf(error);
}
