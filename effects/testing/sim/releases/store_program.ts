// Runs a user's releases that use `replicate`, with simulated clients that dispatch and read.
//
// The user's state is opaque, so it is wrapped: each action gets an id, and the replicated state lists the ids that were
// applied. That list shows whether an action was lost, applied twice or missing from a read.
import { wait } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { isInstance } from "../../../base/realm.ts";
import {
  type ClusterMember,
  type DispatchOptions,
  type MemberOptions,
  replicate,
  type ReplicatedStore,
  StoreError,
  type StoreJob,
} from "../../../embedded/mod.ts";
import type { StoreRelease } from "./release.ts";
import type { Process, Program, ReleaseWorld } from "./release_world.ts";
import { isUnavailability, ReleaseJobs } from "./job_program.ts";

/** The replicated state: the user's, and the id of every applied action in order. */
interface TrackedState {
  readonly user: unknown;
  readonly ids: readonly number[];
}

interface TrackedAction {
  readonly id: number;
  readonly action: unknown;
}

type TrackedStore = ReplicatedStore<TrackedState, TrackedAction>;

type UserDispatchOptions = DispatchOptions & { readonly result?: (state: unknown, previous: unknown) => unknown };

const CLIENTS_PER_PROCESS = 2;
const MAX_THINK_MS = 600;
const READ_PROBABILITY = 0.2;
const DISPATCH_TIMEOUT = { minMs: 1_000, spreadMs: 8_000 };

/** The position of an action that must not be in the state, as `indexOf` reports it. */
const NOT_APPLIED = -1;

/** At the start of each period, clients rush without pauses, so that the processes compete for their turns to write. */
const RUSH_PERIOD_MS = 8_000;
const RUSH_MS = 500;

/** While one process completes this many dispatches in a row, each of the others must complete a quarter as many. */
const FAIRNESS_DISPATCHES = 16;

export class StoreProgram implements Program {
  readonly #world: ReleaseWorld;
  readonly #releases: readonly StoreRelease[];
  /** The position that `dispatch` reported for each action, or `NOT_APPLIED` if it reported no effect. */
  readonly #positions = new Map<number, number>();
  /** The JSON of the state that an `appVersion` saw after a number of actions. */
  readonly #states = new Map<string, string>();
  /** Actions with an idempotency key and an unknown outcome, by release. Any process of the release repeats them. */
  readonly #unresolved: TrackedAction[][];
  /** What `migrate` has thrown. Unlike an error of the reducer, it is never a refusal. */
  readonly #migrationErrors = new Set<unknown>();
  readonly #runs: ReleaseJobs;
  /** For each run of the job in order, the number of actions in the state with which it started. */
  readonly #startLengths: number[] = [];
  /** For each action of the job, the run that dispatched it last, as an index into `#startLengths`. */
  readonly #runOfAction = new Map<number, number>();
  /** A repeated key must come with the same action, and so with the same id. */
  readonly #idOfKey = new Map<string, number>();
  #acknowledgedLength = 0;
  #lastRefusal = "";
  #lastId = 0;
  #isEnding = false;

  constructor(world: ReleaseWorld, releases: readonly StoreRelease[]) {
    this.#world = world;
    this.#releases = releases;
    this.#unresolved = releases.map(() => []);
    this.#runs = new ReleaseJobs(world);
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
        this.#runs.run(process, signal, fence, (sleep) => storeJob(signal, fence, this.#storeOfRun(store), sleep)));
    const store = await replicate<TrackedState, TrackedAction>(
      { ...options, appVersion, migrate: migrate && migrateTracked },
      ({ ids, user }, { action, id }) => ({ user: reducer(user, action), ids: [...ids, id] }),
      { user: initialState, ids: [] },
      job,
    );
    store.subscribe((state) => this.#checkState(process, state));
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
      this.#checkAppliedActions(process, store, ids);
    }
  }

  /** Compares the final `ids` of one process with what `dispatch` has reported during the run. */
  #checkAppliedActions(process: Process, store: TrackedStore, ids: readonly number[]): void {
    const fail = (message: string): void => this.#world.failIn(process, message);
    if (new Set(ids).size < ids.length) fail("an action was applied twice.");
    for (const [id, position] of this.#positions) {
      const actual = store.state.ids.indexOf(id);
      if (actual === position || position >= store.state.ids.length) continue;
      fail(position === NOT_APPLIED ? "a rejected action was applied." : "an acknowledged action was lost.");
    }
    for (const [id, run] of this.#runOfAction) {
      const startOfNextRun = this.#startLengths[run + 1] ?? Infinity;
      if (ids.indexOf(id) >= startOfNextRun) fail("an action of the job was applied after the next run had started.");
    }
    if (ids.length === 0 && this.#acknowledgedLength === 0) {
      fail(`the reducer refused every action, most recently with: ${this.#lastRefusal}`);
    }
  }

  async #checkFairness(): Promise<void> {
    const { servers } = this.#world;
    const counts = servers.map(() => 0);
    await Promise.all(servers.map(async (process, i) => {
      const store = process.member as TrackedStore;
      for (; Math.max(...counts) < FAIRNESS_DISPATCHES; counts[i]++) {
        // A refusal proves as well as a change that the process can commit.
        await this.#dispatch(process, store, this.#newAction(process, store)).catch((error) => {
          this.#world.failIn(process, `dispatch still fails: ${reasonOf(error)}`, error);
        });
      }
      if (4 * counts[i] >= FAIRNESS_DISPATCHES) return;
      this.#world.failIn(process, `it starves: the processes completed ${counts.join(", ")} dispatches.`);
    }));
  }

  /** Records the start of a run, and returns its store with the user's states and actions instead of tracked ones. */
  #storeOfRun(store: TrackedStore): ReplicatedStore<unknown, unknown> {
    const run = this.#startLengths.push(store.state.ids.length) - 1;
    const dispatch = async (action: unknown, options: UserDispatchOptions = {}): Promise<unknown> => {
      const { idempotencyKey: key, result } = options;
      const id = (key === undefined ? undefined : this.#idOfKey.get(key)) ?? ++this.#lastId;
      if (key !== undefined) this.#idOfKey.set(key, id);
      this.#runOfAction.set(id, run);
      // The keys of the simulated clients are numbers.
      const tracked = { ...options, idempotencyKey: key && `job ${key}` };
      const outcome = result === undefined
        ? (await store.dispatch({ id, action }, tracked))?.user
        : await store.dispatch({ id, action }, {
          ...tracked,
          result: (state, previous) => result(state.user, previous.user),
        });
      if (!this.#positions.has(id)) this.#world.tally.acknowledged++;
      this.#positions.set(id, store.state.ids.indexOf(id));
      return outcome;
    };
    const untracked: Pick<ReplicatedStore<unknown, unknown>, "dispatch" | "read" | "state" | "subscribe"> = {
      get state() {
        return store.state.user;
      },
      dispatch,
      read: async (options) => (await store.read(options)).user,
      subscribe: (listener) => store.subscribe(({ user }) => listener(user)),
    };
    return Object.setPrototypeOf(untracked, store);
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
    return { id: ++this.#lastId, action };
  }

  async #read(process: Process, store: TrackedStore): Promise<TrackedState> {
    const required = this.#acknowledgedLength;
    const state = await store.read();
    if (state.ids.length < required) this.#world.failIn(process, "a read lacks an acknowledged action.");
    this.#checkState(process, state);
    return state;
  }

  async #dispatch(process: Process, store: TrackedStore, action: TrackedAction, timeoutMs?: number): Promise<void> {
    const { id } = action;
    const { tally } = this.#world;
    const idempotencyKey = id % 2 === 0 ? `${id}` : undefined; // every other action has a key
    const unresolved = this.#unresolved[process.release];
    // Queued before the outcome is known, as by a client whose server may crash or be slow.
    if (idempotencyKey !== undefined && this.#world.random.next() < 0.5) unresolved.push(action);
    try {
      // A repetition returns no state, but the store has the action by then.
      const state = await store.dispatch(action, { idempotencyKey, timeoutMs }) ?? store.state;
      if (process.isDead) return;
      const position = state.ids.indexOf(id);
      if (position === NOT_APPLIED) this.#world.failIn(process, "dispatch returned a state without its action.");
      if (!this.#positions.has(id)) tally.acknowledged++;
      this.#positions.set(id, position);
      this.#acknowledgedLength = Math.max(this.#acknowledgedLength, state.ids.length);
      this.#checkState(process, state);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      if (error.reason !== "OutcomeUnknown" && idempotencyKey === undefined) this.#positions.set(id, NOT_APPLIED);
      if (isUnavailability(error)) throw error;
      if (!isRefusal(error) || this.#migrationErrors.has(error.cause)) {
        return this.#world.failIn(
          process,
          `the action ${JSON.stringify(action.action)} failed: ${describeError(error)}`,
          error,
        );
      }
      tally.refused++;
      this.#lastRefusal = error.message;
    }
  }

  /** A state must be frozen, equal to every other state with the same actions and version, and keep the invariant. */
  #checkState(process: Process, { ids, user }: TrackedState): void {
    if (process.isDead || ids.length === 0) return;
    const { appVersion = 0, invariant, migrate } = this.#releases[process.release];
    const key = `${appVersion} ${ids.length}`;
    const json = JSON.stringify(user);
    if (!isDeeplyFrozen(user)) return this.#world.failIn(process, "it was given a state that is not frozen.");
    const earlier = this.#states.get(key) ?? json;
    this.#states.set(key, json);
    if (earlier !== json) {
      const hint = migrate === undefined ? "" : "migrate must be pure, but ";
      return this.#world.failIn(process, `${hint}the same actions gave two states: ${showDifference(earlier, json)}`);
    }
    try {
      if (invariant?.(user) === false) throw new Error("the invariant returned false");
    } catch (error) {
      this.#world.failIn(process, `${reasonOf(error)}, for the state ${abbreviate(json)}`, error);
    }
  }
}

function isDeeplyFrozen(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return true;
  return Object.isFrozen(value) && Object.values(value).every(isDeeplyFrozen);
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

const CONTEXT_CHARS = 60;
const MAX_SHOWN_CHARS = 300;
/** Shows two different texts from shortly before their first difference. */
function showDifference(a: string, b: string): string {
  let common = 0;
  while (a[common] === b[common]) common++;
  const start = Math.max(0, common - CONTEXT_CHARS);
  return [a, b].map((text) => (start > 0 ? "…" : "") + abbreviate(text.slice(start))).join(" and ");
}

function abbreviate(json: string): string {
  return json.length <= MAX_SHOWN_CHARS ? json : `${json.slice(0, MAX_SHOWN_CHARS)}…`;
}
