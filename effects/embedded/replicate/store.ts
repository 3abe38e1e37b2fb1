// The store behind `replicate`: it runs the program's reducer and commits the results.
//
// An action is handled by the process that dispatched it, so never by another release of the program. It waits in
// `action_queue.ts` until `write_loop.ts` runs it on the local replica, and proposes the changes as a commit.
// `store_machine.ts` applies the commits, and `store_view.ts` shows the state to the program.
//
// A store may have a job, which runs while the process leads. `leading` is the signal of one such run.
import * as E from "fp-ts/lib/Either.js";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { LegacyActions } from "./legacy_actions.ts";
import type { Member } from "./member.ts";
import type { DiscoveringMemberOptions, MemberOptions } from "./member_options.ts";
import { Migration } from "./migration.ts";
import { FENCE_WRITER, StoreMachine, type StoreNode } from "./store_machine.ts";
import { type RetryContext, type StoreRequestOptions, timeoutsOf, withRetries } from "./store_request.ts";
import { type Shown, StoreView } from "./store_view.ts";
import { type ActionOptions, ActionQueue, rejection } from "./action_queue.ts";
import { withoutUnhandledRejection } from "./commit_draft.ts";
import { MIN_TURN_MS, WriteLoop } from "./write_loop.ts";

/**
 * Options of `replicate`.
 *
 * @category Start here
 */
export type ReplicateOptions<State> = (MemberOptions | DiscoveringMemberOptions) & {
  /**
   * Converts a state that was stored by the lower `appVersion` `from`, or by raftfold before it had this option (0). It
   * must be pure. The result is stored once, when every process runs the new `appVersion`. Until then this process reads
   * a converted view.
   */
  // deno-lint-ignore no-explicit-any
  readonly migrate?: (state: any, from: number) => State;
};

/**
 * Options of `dispatch`.
 *
 * @category Start here
 */
export interface DispatchOptions extends StoreRequestOptions {
  /**
   * A string of 1 to 128 characters, such as a request's `Idempotency-Key` header. Repeating an applied action with its
   * key, in any process, changes nothing. It returns the first `result`, or `undefined` if `result` is not given.
   * Another action is rejected with `KeyReused`.
   */
  readonly idempotencyKey?: string;
}

const UPGRADE_POLL_MS = 1_000;

const INITIAL_POLL_MS = 5;

/** Connects the parts of a store. Call `attach` once its node runs. */
export class Store {
  readonly machine: StoreMachine;
  readonly migration: Migration;
  readonly view: StoreView;
  readonly #appVersion: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopped = new AbortController();
  readonly #retries: RetryContext;
  readonly #legacy: LegacyActions;
  readonly #queue: ActionQueue;
  readonly #writer: WriteLoop;
  #node!: StoreNode;

  /** Throws `NotJson` if the initial state is invalid. */
  constructor(
    options: ReplicateOptions<unknown>,
    reducer: (state: unknown, action: unknown) => unknown,
    initialState: unknown,
    logger: Logger,
    shownBefore?: Shown,
  ) {
    const { appVersion = 0, clock = systemClock } = options;
    this.#appVersion = appVersion;
    this.#clock = clock;
    this.#logger = logger;
    const reduce = (state: unknown, action: unknown): unknown => withoutUnhandledRejection(reducer(state, action));
    this.#retries = {
      clock,
      stopped: this.#stopped.signal,
      ...timeoutsOf(options),
      status: () => this.#node.status(),
    };
    this.#queue = new ActionQueue(options, this.#retries, {
      added: () => this.#writer.start(),
      ended: (beganAt) => this.#node.writeEnded(beganAt),
      succeeded: () => this.view.endSetUp(),
    });
    this.machine = new StoreMachine(reduce, clock, {
      wantsEachState: () => this.view.hasSubscribers,
      changed: (state, version, revision) => this.view.changed(state, version, revision),
      initialized: (state, version, revision) => this.view.initialized(state, version, revision),
      partApplied: (part, isCommitted) => this.#writer.partApplied(part, isCommitted),
      legacyApplied: (error) => this.#legacy.applied(error),
    });
    const { migrate } = options;
    this.migration = new Migration(
      this.machine,
      appVersion,
      migrate && ((state, from) => withoutUnhandledRejection(migrate(state, from))),
    );
    const initial = this.machine.json.freeze(initialState, "initialState");
    this.view = new StoreView({
      machine: this.machine,
      migration: this.migration,
      initial,
      clock,
      electionMs: options.electionMs,
      stopped: this.#stopped.signal,
      shownBefore,
    });
    this.#legacy = new LegacyActions({
      machine: this.machine,
      logger,
      appVersion,
      acceptsRejections: options.skipEntries !== undefined,
      isAhead: () => this.#writer.isAhead(),
    });
    this.#writer = new WriteLoop({
      legacy: this.#legacy,
      machine: this.machine,
      migration: this.migration,
      options,
      queue: this.#queue,
      reducer: reduce,
      retries: this.#retries,
      view: this.view,
    });
  }

  /** Connects the store to the node that runs its `machine`. */
  attach(node: StoreNode, member: Member): void {
    this.#node = node;
    const logger = node.journal.watch(this.#logger);
    this.view.attach(node, logger);
    this.#legacy.attach(node);
    void node.stopped.then(() => {
      this.#stopped.abort();
      this.#writer.wake();
      this.#queue.close();
    });
    this.#writer.attach(node, member, logger);
    void this.migration.watch(node, this.#clock, this.#stopped.signal);
    void this.#upgradeWhenIdle();
  }

  /** `leading` identifies the run of the job that reads, if any. */
  async read(options: StoreRequestOptions, leading?: AbortSignal): Promise<unknown> {
    await withRetries(this.#retries, "read", options, async (attempt) => {
      const deadline = this.#clock.now() + (attempt.timeoutMs ?? 0);
      const result = await this.#node.read(null, attempt);
      // The processes may have different initial states, so none is an answer until it is committed.
      while (E.isRight(result) && this.machine.state === undefined && this.#writer.needsUpgrade()) {
        if (this.#stopped.signal.aborted || attempt.signal?.aborted) return E.left(rejection("Aborted"));
        if (this.#clock.now() >= deadline) return E.left({ type: "Timeout" });
        this.#writer.start();
        await wait(INITIAL_POLL_MS, this.#clock, attempt.signal);
      }
      return result;
    });
    if (leading === undefined) this.view.endSetUp();
    return this.view.state;
  }

  /** `leading` identifies the run of the job that dispatches, if any. */
  dispatch(action: unknown, options: ActionOptions, leading?: AbortSignal): Promise<unknown> {
    return this.#queue.add(action, options, leading);
  }

  /** Refuses new dispatches, and gives those in flight a moment to finish. */
  drain(): Promise<void> {
    return this.#writer.drain();
  }

  /** Call when `leading` aborts. Rejects the dispatches and ends the subscriptions that a run of the job made with it. */
  endRun(leading: AbortSignal): void {
    this.#queue.endRun(leading);
    this.view.endRun(leading);
  }

  /** Makes one attempt to commit the base of the job's fences, in a commit that changes nothing else. */
  async proposeFenceBase(fenceBase: number, signal: AbortSignal): Promise<void> {
    const { revision: base, version } = this.machine;
    if (base === 0) {
      // The first commit must hold the state.
      if (this.#writer.needsUpgrade()) this.#writer.start();
      return;
    }
    const text = JSON.stringify({ version, expiredKeys: 0, keys: [], patches: [] });
    const header = { writer: FENCE_WRITER, token: `${fenceBase}`, base, turnMs: MIN_TURN_MS };
    await this.#node.propose({ ...header, index: 0, count: 1, noOps: 0, text }, { signal });
  }

  /** Starts the write loop for a commit that no action needs, such as that of the initial state or of a migration. */
  async #upgradeWhenIdle(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted && (this.machine.revision === 0 || this.machine.version < this.#appVersion)) {
      // The write loop also checks the replay of legacy actions.
      const isDue = this.#writer.needsUpgrade() || this.machine.distrust !== null;
      if (isDue && !this.#queue.isClosing) this.#writer.start();
      await wait(UPGRADE_POLL_MS, this.#clock, signal);
    }
    this.migration.finish();
  }
}
