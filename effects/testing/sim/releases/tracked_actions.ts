// Tracks the actions of a user's store in a simulation of releases (`store_program.ts`).
//
// The user's state is opaque, so it is wrapped: each action gets an id, and the replicated state lists the ids that were
// applied. That list shows whether an action was lost, applied twice or missing from a read.
import type { DispatchOptions, ReplicatedStore } from "../../../embedded/mod.ts";
import type { ReleaseWorld } from "./release_world.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";

/** The replicated state: the user's, and the id of every applied action in order. */
export interface TrackedState {
  readonly user: unknown;
  readonly ids: readonly number[];
}

export interface TrackedAction {
  readonly id: number;
  readonly action: unknown;
}

export type TrackedStore = ReplicatedStore<TrackedState, TrackedAction>;

type UserDispatchOptions = DispatchOptions & { readonly result?: (state: unknown, previous: unknown) => unknown };

/** The position of an action that must not be in the state, as `indexOf` reports it. */
const NOT_APPLIED = -1;

/** What `dispatch` has reported for each action. */
export class ActionLedger {
  /** The number of actions in the longest state that a client has been given. Every later read must have as many. */
  acknowledgedLength = 0;
  /** The message with which the reducer has last refused an action. */
  lastRefusal = "";
  readonly #tally: ReleaseWorld["tally"];
  /** The position that `dispatch` reported for each action, or `NOT_APPLIED` if it reported no effect. */
  readonly #positions = new Map<number, number>();
  /** For each run of the job in order, the number of actions in the state with which it started. */
  readonly #startLengths: number[] = [];
  /** For each action of the job, the run that dispatched it last, as an index into `#startLengths`. */
  readonly #runOfAction = new Map<number, number>();
  /** A repeated key must come with the same action, and so with the same id. */
  readonly #idOfKey = new Map<string, number>();
  #lastId = 0;

  constructor(tally: ReleaseWorld["tally"]) {
    this.#tally = tally;
  }

  nextId(): number {
    this.#lastId++;
    return this.#lastId;
  }

  /** Notes that a run of the job starts with `state`, and returns the number of that run. */
  beginRun(state: TrackedState): number {
    this.#startLengths.push(state.ids.length);
    return this.#startLengths.length - 1;
  }

  /** Returns the id for an action that a run of the job dispatches. */
  addJobAction(run: number, key: string | undefined): number {
    const id = key === undefined ? this.nextId() : entryOf(this.#idOfKey, key, () => this.nextId());
    this.#runOfAction.set(id, run);
    return id;
  }

  acknowledge(id: number, { ids }: TrackedState): void {
    if (!this.#positions.has(id)) this.#tally.acknowledged++;
    this.#positions.set(id, ids.indexOf(id));
  }

  reject(id: number): void {
    this.#positions.set(id, NOT_APPLIED);
  }

  /** Compares the ledger with the `ids` of a final read, and with the `latest` ids of the same process. */
  *problemsIn(ids: readonly number[], latest: readonly number[]): Generator<string> {
    if (new Set(ids).size < ids.length) yield "an action was applied twice.";
    for (const [id, position] of this.#positions) {
      if (latest.indexOf(id) === position || position >= latest.length) continue;
      yield position === NOT_APPLIED ? "a rejected action was applied." : "an acknowledged action was lost.";
    }
    for (const [id, run] of this.#runOfAction) {
      const startOfNextRun = this.#startLengths[run + 1] ?? Infinity;
      if (ids.indexOf(id) >= startOfNextRun) yield "an action of the job was applied after the next run had started.";
    }
    if (ids.length === 0 && this.acknowledgedLength === 0) {
      yield `the reducer refused every action, most recently with: ${this.lastRefusal}`;
    }
  }
}

/** Records the start of a run of the job, and returns its store with the user's states and actions instead of tracked ones. */
export function storeOfRun(store: TrackedStore, ledger: ActionLedger): ReplicatedStore<unknown, unknown> {
  const run = ledger.beginRun(store.state);
  const dispatch = async (action: unknown, options: UserDispatchOptions = {}): Promise<unknown> => {
    const { idempotencyKey: key, result } = options;
    const id = ledger.addJobAction(run, key);
    // The keys of the simulated clients are numbers.
    const tracked = { ...options, idempotencyKey: key && `job ${key}` };
    const outcome = result === undefined
      ? (await store.dispatch({ id, action }, tracked))?.user
      : await store.dispatch({ id, action }, {
        ...tracked,
        result: (state, previous) => result(state.user, previous.user),
      });
    ledger.acknowledge(id, store.state);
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
