// Replicates a `(state, action) => state` reducer, without codec or snapshot code.
import * as E from "fp-ts/lib/Either.js";
import { JOB_PRIORITY_BONUS } from "../../../core/priority.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { FUNCTION } from "../../base/options/types.ts";
import { NO_OPTIONS } from "../../runtime/node/contract/request_options.ts";
import { attemptNow } from "../../base/problem.ts";
import { JobRunner, LatestRun } from "./job.ts";
import { type ClusterMember, Member, type Start, startMember } from "./member.ts";
import { decodeMemberOptions, invalidSetting, MEMBER_OPTIONS } from "./member_options.ts";
import { Rejoining } from "./rejoining.ts";
import type { SaveWindow } from "./save_window.ts";
import { type DispatchOptions, type ReplicateOptions, Store } from "./store.ts";
import type { Shown } from "./store_view.ts";
import { ENTRIES_PER_SNAPSHOT } from "./store_machine.ts";
import { type StoreRequestOptions, withOptions } from "./store_request.ts";
import { bindContext } from "../../base/async_context.ts";

/**
 * State that several processes share. Every process can dispatch and read. States are deeply frozen.
 *
 * @category Start here
 */
export interface ReplicatedStore<State, Action> extends ClusterMember {
  /**
   * Like the other forms, but resolves with what `result` selects from the states after and before the action, such as a
   * new id. The result must be JSON. If `result` throws, the action is rejected.
   */
  dispatch<Result>(
    action: Action,
    options: DispatchOptions & { readonly result: (state: State, previous: State) => Result },
  ): Promise<Result>;
  /**
   * Runs this process's reducer on the current state and commits the change once, retrying across elections. Resolves with
   * the state right after the action. Rejects with a {@linkcode StoreError}.
   */
  dispatch(action: Action, options?: StoreRequestOptions & { readonly idempotencyKey?: undefined }): Promise<State>;
  /**
   * Like the form without a key, but a repetition resolves with `undefined`, because the state right after the first
   * action is not kept. Use `result` to get the same answer each time.
   */
  dispatch(action: Action, options?: DispatchOptions): Promise<State | undefined>;
  /** A linearizable read: includes every action that was acknowledged, in any process, before the call. */
  read(options?: StoreRequestOptions): Promise<State>;
  /**
   * This replica's state. It is available without a quorum and may be stale. A restart resumes where it left off.
   * Throws a {@linkcode StoreError} while the state is known to differ from that of the other processes.
   */
  readonly state: State;
  /**
   * Calls `listener` with each new state of this replica, in order. Catching up from a snapshot skips states.
   * After a restart, the first call brings the current state, or without a quorum the stored one. Returns a function that unsubscribes.
   */
  subscribe(listener: (state: State) => unknown): () => void;
}

/**
 * A job that shares a cluster with a store. `signal` and `fence` are those of a {@linkcode LeaderJob}.
 *
 * `store` belongs to this run. It starts with every change of the earlier runs, and its `dispatch` takes effect before
 * the next run starts or not at all. When the run stops leading, its requests reject and its subscriptions end. If it has
 * only blocked beyond its lease, it can still save its current step.
 *
 * @category Start here
 */
export type StoreJob<State, Action> = (
  signal: AbortSignal,
  fence: number,
  store: ReplicatedStore<State, Action>,
) => unknown;

/**
 * Replicates a reducer's state across your processes and stores it on disk.
 *
 * The log holds the changes that the reducer made, so a new release may change the reducer freely. It may read the clock,
 * but must have no side effects, because it runs again if another process wrote first. The state must be JSON.
 * If the reducer throws, that action is rejected and the state stays unchanged. Rejects with a `StartFailure` if the node
 * cannot start.
 *
 * If a `job` is given, it runs in exactly one of the processes that have it, as with `runOnLeader`. `close` waits for
 * its run for up to `jobGraceMs`, by default 5,000.
 *
 * @example
 * ```ts ignore
 * import { replicate } from "@raftfold/raftfold";
 *
 * const cluster = ["127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"];
 * await using counter = await replicate({ id: 1, cluster }, (sum: number, add: number) => sum + add, 0);
 * console.log(await counter.dispatch(5));
 * ```
 *
 * @category Start here
 */
export async function replicate<State, Action>(
  options: ReplicateOptions<NoInfer<State>>,
  reducer: (state: State, action: Action) => State,
  initialState: State,
  job?: StoreJob<NoInfer<State>, NoInfer<Action>>,
): Promise<ReplicatedStore<State, Action>> {
  if (typeof reducer !== "function") throw invalidSetting(`reducer must be a function, got ${typeof reducer}.`);
  if (job !== undefined && typeof job !== "function") {
    throw invalidSetting(`job must be a function, got ${typeof job}.`);
  }
  options = decodeMemberOptions(options, { ...MEMBER_OPTIONS, migrate: FUNCTION });
  if (options.migrate !== undefined && !options.appVersion) {
    throw invalidSetting("migrate needs an appVersion of at least 1.");
  }

  const latestRun = new LatestRun();
  let store: Store | undefined;
  const members = await Rejoining.start(options, (start) => {
    store = createStore(options, reducer, initialState, store?.view.shown);
    return startStore<State, Action>(options, store, job, latestRun, start);
  });
  return stableHandle(members);
}

/** The program's handle. It forwards to the current member, and moves the subscriptions when that is replaced. */
function stableHandle<State, Action>(
  members: Rejoining<ReplicatedStore<State, Action>>,
): ReplicatedStore<State, Action> {
  const subscriptions = new Set<{ readonly listener: (state: State) => unknown; unsubscribe: () => void }>();
  members.onReplaced = (next) => {
    for (const subscription of subscriptions) subscription.unsubscribe = next.subscribe(subscription.listener);
  };
  return members.handle<Omit<ReplicatedStore<State, Action>, keyof ClusterMember>>({
    get state() {
      return members.current.state;
    },
    dispatch: (action: Action, given: DispatchOptions = NO_OPTIONS) =>
      withOptions(
        given,
        (options) => members.request(options, (store, options) => store.dispatch(action, options) as Promise<State>),
      ),
    read: (given = NO_OPTIONS) =>
      withOptions(given, (options) => members.request(options, (store, options) => store.read(options))),
    subscribe(listener) {
      listener = bindContext(listener); // here, because a later member subscribes from another context
      const subscription = { listener, unsubscribe: members.current.subscribe(listener) };
      subscriptions.add(subscription);
      return () => {
        subscriptions.delete(subscription);
        subscription.unsubscribe();
      };
    },
  });
}

function createStore<State, Action>(
  options: ReplicateOptions<State>,
  reducer: (state: State, action: Action) => State,
  initialState: State,
  shown: Shown | undefined,
): Store {
  const untyped = reducer as (state: unknown, action: unknown) => unknown;
  const created = attemptNow(() => new Store(options, untyped, initialState, options.logger ?? defaultLogger, shown));
  if (E.isLeft(created)) throw invalidSetting(created.left.message);
  return created.right;
}

/** See `Job.run`. */
interface Run {
  readonly signal: AbortSignal;
  readonly leading: AbortSignal;
  readonly saving: SaveWindow;
}

async function startStore<State, Action>(
  options: ReplicateOptions<State>,
  store: Store,
  job: StoreJob<State, Action> | undefined,
  latestRun: LatestRun,
  start: Start,
): Promise<ReplicatedStore<State, Action>> {
  const { migrate: _, ...settings } = options;
  const compaction = { entries: ENTRIES_PER_SNAPSHOT, ...options.compaction };
  const node = await startMember("store", { ...settings, compaction }, store.machine, {
    ...start,
    canReadState: () => E.isRight(store.migration.check()),
  });
  const member = new Member(node, options, { endJob: () => runner?.close(), drain: () => store.drain() });
  store.attach(node, member);
  const isEphemeral = "ephemeralMember" in options && options.ephemeralMember === true;
  if (isEphemeral) void node.notifyLeadership({ type: "EphemeralStoreAdded" });
  const respite = node.newRespite();
  const runner: JobRunner | undefined = job && new JobRunner(node, {
    run: (signal, fence, leading, saving) => job(signal, fence, checkingOptions(handle({ leading, saving, signal }))),
    fenceBase: { get: () => store.machine.fenceBase, propose: (base, signal) => store.proposeFenceBase(base, signal) },
    latestRun,
    priorityBonus: JOB_PRIORITY_BONUS,
  }, options);
  await node.replayed();
  void store.view.announceResumedState();
  return handle();

  /** The program's handle, or that of one run of the job. */
  function handle(run?: Run): ReplicatedStore<State, Action> {
    const { leading, saving } = run ?? {};
    for (const ended of [leading, saving?.closed]) ended?.addEventListener("abort", () => store.endRun(ended));
    return member.handle<Omit<ReplicatedStore<State, Action>, keyof ClusterMember>>({
      get state() {
        return store.view.trustedState as State;
      },
      dispatch: (action: Action, options: DispatchOptions = {}) => {
        if (run === undefined) return store.dispatch(action, options) as Promise<State>;
        const saved = run.saving.admit((closed) => store.dispatch(action, options, closed));
        return respite.after(saved, run.signal, options) as Promise<State>;
      },
      read: ({ signal, timeoutMs } = {}) =>
        store.read({ signal: signal ?? leading, timeoutMs }, leading) as Promise<State>,
      subscribe: (listener: (state: State) => unknown) =>
        store.view.subscribe(leading ? bindContext(listener) : listener, leading),
    });
  }
}

/** Makes the handle of a job's run check the options of its requests, as the program's handle does. */
function checkingOptions<State, Action>(store: ReplicatedStore<State, Action>): ReplicatedStore<State, Action> {
  const { dispatch, read } = store;
  return Object.assign(store, {
    dispatch: (action: Action, given: DispatchOptions = NO_OPTIONS) =>
      withOptions(given, (options) => dispatch(action, options)),
    read: (given: StoreRequestOptions = NO_OPTIONS) => withOptions(given, read),
  });
}
