// What a program sees of its store's replica: the `state` property and the calls of its subscribers.
//
// Two kinds of restart need care. A process that resumes its log has replayed it before the program can subscribe, so
// the resumed state is announced afterwards. A process that rejoins with an empty log replays the whole history, and
// its program must not see the state go back in time.
import * as E from "fp-ts/lib/Either.js";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { errorFields } from "../../base/logging/error_fields.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Migration } from "./migration.ts";
import type { StoreMachine, StoreNode } from "./store_machine.ts";
import { RETRY_DELAY_MS } from "./store_request.ts";
import { StoreError } from "./store_error.ts";

/** A running cluster confirms a resumed state well within this time. */
const MAX_RESUME_WAIT_MS = 500;

/**
 * For this many election timeouts after a restart, a new subscriber still gets the current state. Without early
 * elections, the announcement can take as long, and programs rely on that time for their own set-up.
 */
const SET_UP_TIMEOUTS = 2;

interface Subscription {
  readonly listener: (state: never) => unknown;
  /** If a run of the job subscribed, aborts when that run stops leading. */
  readonly leading?: AbortSignal;
}

/** The announcement of the state with which a process has restarted. */
interface Resumption {
  readonly state: unknown;
  /** Until this time, a new subscriber still gets the current state. */
  readonly setUpEnd: number;
  readonly notified: Set<Subscription>;
  isAnnounced?: boolean;
}

/** The newest state that a process has shown to its program. */
export interface Shown extends Pick<StoreMachine, "revision" | "state" | "version"> {
  readonly clusterId: string | undefined;
}

interface StoreViewOptions {
  readonly machine: StoreMachine;
  readonly migration: Migration;
  /** The frozen initial state. */
  readonly initial: unknown;
  readonly clock: Clock;
  readonly electionMs: number | undefined;
  readonly stopped: AbortSignal;
  /** If the process has rejoined with an empty log, what its previous store showed. */
  readonly shownBefore: Shown | undefined;
}

export class StoreView {
  readonly #machine: StoreMachine;
  readonly #migration: Migration;
  readonly #initial: unknown;
  readonly #clock: Clock;
  readonly #setUpMs: number;
  readonly #stopped: AbortSignal;
  readonly #subscriptions = new Set<Subscription>();
  /** What the process showed before it started over, until this replica has passed it. */
  #shownBefore: Shown | undefined;
  /** Null once the time for set-up is over, or a request has returned a state to the program. */
  #resumption: Resumption | null = null;
  /** Whether subscribers have missed a state, because the replica was known to be wrong. */
  #hasWithheldState = false;
  #node!: StoreNode;
  #logger!: Logger;

  constructor(options: StoreViewOptions) {
    this.#machine = options.machine;
    this.#migration = options.migration;
    this.#initial = options.initial;
    this.#clock = options.clock;
    this.#setUpMs = SET_UP_TIMEOUTS * (options.electionMs ?? 1_000);
    this.#stopped = options.stopped;
    this.#shownBefore = options.shownBefore;
  }

  /** Call before the program gets the store. */
  attach(node: StoreNode, logger: Logger): void {
    this.#node = node;
    this.#logger = logger;
  }

  /** The replica's state, in the shape of this `appVersion`. */
  get state(): unknown {
    const { state, version } = this.#newest;
    return state === undefined ? this.#initial : this.#migration.convert(state, version);
  }

  /** Like `state`, for the program. Throws a `StoreError` while the replica is known to be wrong. */
  get trustedState(): unknown {
    const defect = this.#defect;
    if (defect !== null) throw new StoreError("Aborted", `The state is not available. ${defect}`);
    return this.state;
  }

  /** Why the replica's state is known to be wrong, or null. Entries may be applied before `attach`. */
  get #defect(): string | null {
    return this.#machine.state === undefined ? null : this.#node?.stateDefect ?? null;
  }

  /** For the store that replaces this one when the process starts over. Undefined before the first commit. */
  get shown(): Shown | undefined {
    const { revision, state, version } = this.#newest;
    const clusterId = this.#node.status().clusterId ?? this.#shownBefore?.clusterId;
    return revision > 0 ? { clusterId, revision, state, version } : undefined;
  }

  /** A process that rejoins its cluster replays the history, which its program must not see again. */
  get #newest(): Omit<Shown, "clusterId"> {
    const shown = this.#alreadyShown(this.#machine.revision);
    return shown !== undefined && shown.revision > this.#machine.revision ? shown : this.#machine;
  }

  /**
   * What the previous store showed, if that includes `revision`. It is forgotten once the replica has passed it, or turns
   * out to belong to another cluster, whose revisions are not comparable.
   */
  #alreadyShown(revision: number): Shown | undefined {
    const shown = this.#shownBefore;
    if (shown === undefined) return undefined;
    // Entries may be applied before `attach`.
    const clusterId = this.#node?.status().clusterId ?? shown.clusterId;
    if (revision > shown.revision || clusterId !== shown.clusterId) this.#shownBefore = undefined;
    return this.#shownBefore;
  }

  get hasSubscribers(): boolean {
    return this.#subscriptions.size > 0;
  }

  /** `leading` identifies the run of the job that subscribes, if any. */
  subscribe(listener: (state: never) => unknown, leading?: AbortSignal): () => void {
    const subscription = { listener, leading };
    if (!leading?.aborted) this.#subscriptions.add(subscription);
    if (leading === undefined && this.#resumption !== null) this.#announceLate(this.#resumption, subscription);
    return () => void this.#subscriptions.delete(subscription);
  }

  /** Ends the subscriptions of a run of the job. */
  endRun(leading: AbortSignal): void {
    for (const subscription of this.#subscriptions) {
      if (subscription.leading === leading) this.#subscriptions.delete(subscription);
    }
  }

  /** Call when the replica gets its first state. */
  initialized(state: unknown, version: number, revision: number): void {
    if (!this.#alreadyShown(revision)) this.#notifyUnlessInitial(state, version);
  }

  /** Call for each later state of the replica. */
  changed(state: unknown, version: number, revision: number): void {
    if (!this.#alreadyShown(revision)) this.#notify(state, version);
  }

  /**
   * Call after the log has been replayed. Nobody could subscribe before that, so a program that only subscribes would
   * never learn the state with which it restarted. Its subscribers get that state once it is known to be current,
   * or after a short wait if there is no quorum.
   */
  async announceResumedState(): Promise<void> {
    const { state } = this.#machine;
    if (state === undefined || this.#stopped.aborted || this.#alreadyShown(this.#machine.revision)) return;

    const resumed: Resumption = { state, setUpEnd: this.#clock.now() + this.#setUpMs, notified: new Set() };
    this.#resumption = resumed;
    const cancel = this.#clock.after(MAX_RESUME_WAIT_MS, () => this.#announce(resumed));
    while (this.#isStillAt(state) && E.isLeft(await this.#node.barrier())) {
      await wait(RETRY_DELAY_MS, this.#clock, this.#stopped);
    }
    cancel();
    this.#announce(resumed);
    await wait(Math.max(0, resumed.setUpEnd - this.#clock.now()), this.#clock, this.#stopped);
    this.#resumption = null;
  }

  /** Whether the store runs and still has `state`. After a change, subscribers have been notified anyway. */
  #isStillAt(state: unknown): boolean {
    return this.#machine.state === state && !this.#stopped.aborted;
  }

  #announce(resumed: Resumption): void {
    resumed.isAnnounced = true;
    if (this.#isStillAt(resumed.state)) this.#notifyOnce(resumed, this.#subscriptions);
  }

  /** Gives the current state to a subscriber that comes after the announcement, but within the time for set-up. */
  #announceLate(resumed: Resumption, subscription: Subscription): void {
    const hasMissedState = resumed.isAnnounced || !this.#isStillAt(resumed.state);
    if (!hasMissedState || this.#stopped.aborted) return;
    if (this.#clock.now() <= resumed.setUpEnd) this.#notifyOnce(resumed, [subscription]);
  }

  #notifyOnce({ notified }: Resumption, subscriptions: Iterable<Subscription>): void {
    const waiting = [...subscriptions].filter((subscription) => !notified.has(subscription));
    for (const subscription of waiting) notified.add(subscription);
    if (waiting.length > 0) this.#notifyUnlessInitial(this.#machine.state, this.#machine.version, waiting);
  }

  /** Call when a request returns a state to the program, so that later subscribers get only changes. */
  endSetUp(): void {
    this.#resumption = null;
  }

  #notifyUnlessInitial(state: unknown, version: number, subscriptions?: Iterable<Subscription>): void {
    if (JSON.stringify(state) !== JSON.stringify(this.#initial)) this.#notify(state, version, subscriptions);
  }

  /** Gives subscribers the current state when the replica is trusted again, unless a change or a repair does. */
  async #notifyOnceTrusted(): Promise<void> {
    if (this.#hasWithheldState) return;
    this.#hasWithheldState = true;
    while (this.#defect !== null && !this.#stopped.aborted) await wait(RETRY_DELAY_MS, this.#clock, this.#stopped);
    if (this.#hasWithheldState && !this.#stopped.aborted) this.#notify(this.#machine.state, this.#machine.version);
  }

  /** Listeners run outside `apply`, so they may throw or dispatch. */
  #notify(state: unknown, version: number, subscriptions: Iterable<Subscription> = this.#subscriptions): void {
    if (this.#defect !== null) {
      void this.#notifyOnceTrusted();
      return;
    }
    this.#hasWithheldState = false;
    for (const subscription of subscriptions) {
      Promise.resolve()
        .then(() =>
          this.#subscriptions.has(subscription) &&
          subscription.listener(this.#migration.convert(state, version) as never)
        )
        .catch((error) => this.#logger.log("error", "A store subscriber threw an error.", errorFields(error)));
    }
  }
}
