/**
 * Replicates a `(state, action) => state` reducer, without codec or snapshot code.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { systemClock } from "../clock/clock.ts";
import { errorLogger } from "../logging/error_logger.ts";
import { attemptNow, reasonOf } from "../problem.ts";
import { randomName, systemRandom } from "../random/random.ts";
import { type ClusterMember, clusterMember, invalidSetting, type MemberOptions, startMember } from "./member.ts";
import { ReducerMachine } from "./reducer_machine.ts";
import { StoreError, type StoreRequestOptions, withRetries } from "./store_request.ts";

/** State that several processes share. Every process can dispatch and read. States are deeply frozen. */
export interface ReplicatedStore<State, Action> extends ClusterMember {
  /**
   * Applies an action once on every replica, retrying across elections. Rejects with a {@linkcode StoreError}.
   *
   * Resolves with the state right after the action, or with a later state if this replica received the action in a
   * snapshot. Retries can reorder concurrent calls, so await each call if order matters.
   */
  dispatch(action: Action, options?: StoreRequestOptions): Promise<State>;
  /** A linearizable read: includes every action that was acknowledged, in any process, before the call. */
  read(options?: StoreRequestOptions): Promise<State>;
  /** This replica's state. It is available without a quorum, and may be stale. */
  readonly state: State;
  /**
   * Calls `listener` with each new state of this replica, in order, including states replayed after a restart. Catching
   * up from a snapshot skips states. Returns a function that unsubscribes.
   */
  subscribe(listener: (state: State) => unknown): () => void;
}

/** Reducers copy the collections that they change, so replay is slow compared with a snapshot. */
const ACTIONS_PER_SNAPSHOT = 2_000;

/**
 * Replicates a reducer across your processes and stores its state on disk.
 *
 * The reducer must be pure and the same in every process. State and actions must be JSON. If the reducer throws, that
 * action is rejected and the state stays unchanged. Rejects with a `StartFailure` if the node cannot start.
 *
 * @example
 * ```ts ignore
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * await using counter = await replicate({ id: 1, cluster }, (sum: number, add: number) => sum + add, 0);
 * console.log(await counter.dispatch(5));
 * ```
 */
export async function replicate<State, Action>(
  options: MemberOptions,
  reducer: (state: State, action: Action) => State,
  initialState: State,
): Promise<ReplicatedStore<State, Action>> {
  if (typeof reducer !== "function") throw invalidSetting(`reducer must be a function, got ${typeof reducer}.`);
  const { clock = systemClock, logger = errorLogger, random = systemRandom, requestTimeoutMs = 30_000 } = options;
  const subscriptions = new Set<{ readonly listener: (state: State) => unknown }>();
  /** The local result of each dispatch in flight; null until its action is applied here. */
  const pending = new Map<string, { readonly state: State; readonly thrown: unknown } | null>();
  const created = attemptNow(() =>
    new ReducerMachine(reducer, initialState, {
      onApplied(id, state, thrown) {
        if (pending.has(id)) pending.set(id, { state, thrown });
      },
      onChanged(state) {
        // Listeners run outside `apply`, so they may throw or dispatch.
        for (const subscription of subscriptions) {
          Promise.resolve()
            .then(() => subscriptions.has(subscription) && subscription.listener(state))
            .catch((error) => logger.log("error", "A store subscriber threw an error.", { error: reasonOf(error) }));
        }
      },
    })
  );
  if (E.isLeft(created)) throw invalidSetting(created.left.message);
  const machine = created.right;
  const compaction = { entries: ACTIONS_PER_SNAPSHOT, ...options.compaction };
  const node = await startMember("store", { ...options, compaction }, machine);
  const stopped = new AbortController();
  void node.stopped.then(() => stopped.abort());
  const context = { clock, stopped: stopped.signal, timeoutMs: requestTimeoutMs };

  return {
    ...clusterMember(node, () => node.close()),
    get state() {
      return machine.query();
    },
    async dispatch(action, options = {}) {
      const id = randomName(random, 12);
      const command = attemptNow(() => machine.commandFor(id, action));
      if (E.isLeft(command)) throw new StoreError("NotSerializable", command.left.message);
      pending.set(id, null);
      try {
        const rejection = await withRetries(
          context,
          "write",
          options,
          (attempt) => node.propose(command.right, { ...attempt, idempotencyKey: id }),
        );
        const { state = machine.query(), thrown } = pending.get(id) ?? {};
        if (rejection !== null) throw new StoreError(rejection.reason, rejection.message, thrown);
        return state;
      } finally {
        pending.delete(id);
      }
    },
    read: (options = {}) => withRetries(context, "read", options, (attempt) => node.read(null, attempt)),
    subscribe(listener) {
      const subscription = { listener };
      subscriptions.add(subscription);
      return () => void subscriptions.delete(subscription);
    },
  };
}
