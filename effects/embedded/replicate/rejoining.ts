// Keeps a program's handle valid while the member behind it is replaced. A process must sometimes start over with empty
// data: when it has founded a cluster although another one existed, has lost its data, or was removed as an ephemeral
// member. `Rejoining` then closes the member, which ends its job, and starts a new one that joins the cluster.
import { withAnySignal } from "../../base/abortable.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import { defaultLogger } from "../../base/logging/writers.ts";
import { NodeHandle } from "../../runtime/node/api.ts";
import { StartFailure } from "../../runtime/node/contract/failures.ts";
import { extendTimeout } from "../../runtime/node/state/engine.ts";
import { reasonOf } from "../../base/problem.ts";
import { expectClose } from "./early_exit.ts";
import { type ClusterMember, MONITORS, type Start } from "./member.ts";
import type { MemberOptions } from "./member_options.ts";
import { SignalWatch } from "./signals.ts";
import { type StoreRequestOptions, timeoutsOf } from "./store_request.ts";
import { StoreError } from "./store_error.ts";

type Starter<Handle> = (start: Start) => Promise<Handle>;

export class Rejoining<Handle extends ClusterMember> {
  /** Called with each member after the first, before it has applied anything. */
  onReplaced: (next: Handle) => void = () => {};
  #current: Handle;
  readonly #options: Omit<MemberOptions, "id">;
  readonly #clock: Clock;
  /** Aborts when the program or a signal asks the process to close. */
  readonly #closing: AbortController;
  /** Aborts when the current member is replaced, or never will be. */
  #ended = new AbortController();
  readonly #stopped: Promise<void>;

  /** Starts the first member. With `closeOnSignal`, a signal also ends a start that is still waiting. */
  static async start<Handle extends ClusterMember>(
    options: Omit<MemberOptions, "id">,
    start: Starter<Handle>,
  ): Promise<Rejoining<Handle>> {
    const closing = new AbortController();
    const { signal } = closing;
    const signals = options.closeOnSignal ? new SignalWatch(() => closing.abort()) : undefined;
    try {
      const first = await start({ signal });
      const members = new Rejoining(first, options, start, closing, signals);
      if (signal.aborted) {
        // The start was complete, so a program that handles the signal gets a closed member instead of an error.
        await first.close();
        await signals?.waitForCleanup();
      } else {
        signals?.started();
      }
      return members;
    } catch (error) {
      await signals?.end();
      if (!signal.aborted) throw error;
      await signals?.waitForCleanup();
      throw new StartFailure({ type: "Identity", message: "Cannot start: a signal has asked this process to stop." });
    }
  }

  /** Aborting `closing` closes the member. */
  constructor(
    first: Handle,
    options: Omit<MemberOptions, "id">,
    start: Starter<Handle>,
    closing: AbortController,
    signals?: SignalWatch,
  ) {
    this.#closing = closing;
    closing.signal.addEventListener("abort", () => void this.#current.close());
    this.#current = first;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    const supervised = this.#supervise(start);
    this.#stopped = supervised.finally(() => {
      const signalsReleased = signals?.end(this.#clock);
      this.#ended.abort();
      // A node that stops in order to rejoin leaves the monitor's port open.
      return Promise.all([signalsReleased, MONITORS.get(this.#current.node)?.port.close()]);
    });
    this.#stopped.catch(() => {}); // awaiting it is optional, and the failure is logged
    // A test may abandon its own clock in the middle of a close.
    if (this.#clock === systemClock) this.#watchForEarlyExit(supervised);
  }

  get current(): Handle {
    return this.#current;
  }

  /** Adds the fields of a `ClusterMember` to `fields`. They follow the current member. */
  handle<Fields extends object>(fields: Fields): Fields & ClusterMember {
    const current = (): Handle => this.#current;
    const close = async (): Promise<void> => {
      this.#closing.abort();
      await current().close();
      await this.#stopped.catch(() => {});
    };
    const member: ClusterMember = {
      get node() {
        return current().node;
      },
      get isLeader() {
        return current().isLeader;
      },
      stopped: this.#stopped,
      close,
      [Symbol.asyncDispose]: close,
    };
    return Object.defineProperties(fields, Object.getOwnPropertyDescriptors(member)) as Fields & ClusterMember;
  }

  /** Sends a request. If it had no effect because the member is being replaced, it is repeated in the next member. */
  request<A, Options extends StoreRequestOptions>(
    options: Options,
    send: (member: Handle, options: Options) => Promise<A>,
  ): Promise<A> {
    const member = this.#current;
    const ended = this.#ended.signal;
    const startedAt = this.#clock.now();
    // A founder may wait for the members of an earlier cluster before it leads. That must not use up the timeout.
    const delayMs = member.node instanceof NodeHandle ? member.node.forming.delayMs : 0;
    if (delayMs > 0) options = extendTimeout(options, timeoutsOf(this.#options).timeoutMs, delayMs);
    return send(member, options).catch(async (error) => {
      const { signal, timeoutMs = timeoutsOf(this.#options).timeoutMs } = options;
      if (!this.#isStartingOver(member) || !(error instanceof StoreError) || error.reason !== "Aborted") throw error;
      const remainingMs = (): number => startedAt + timeoutMs - this.#clock.now();
      await withAnySignal([ended, signal], (stop) => wait(remainingMs(), this.#clock, stop));
      if (this.#current !== member && remainingMs() > 0) {
        return await this.request({ ...options, timeoutMs: remainingMs() }, send);
      }
      const hasStoppedForGood = ended.aborted && this.#current === member;
      if (hasStoppedForGood || signal?.aborted) throw error;
      throw new StoreError("NoLeader", STILL_JOINING);
    });
  }

  /** Reports a program that exits before the member has closed (`early_exit.ts`). */
  #watchForEarlyExit(stopped: Promise<void>): void {
    const options = this.#options;
    const expect = (): void => expectClose(stopped, options.logger ?? defaultLogger);
    // The program's listener may exit before ours gets the signal, which is as harmful to an ephemeral member.
    if (options.closeOnSignal && "ephemeralMember" in options && options.ephemeralMember) expect();
    else this.#closing.signal.addEventListener("abort", expect);
  }

  /** Whether the member stops in order to start over with empty data. */
  #isStartingOver({ node }: Handle): boolean {
    return node instanceof NodeHandle && node.forming.restarts;
  }

  /** Replaces each member that stops in order to rejoin. Settles when a member stops for any other reason. */
  async #supervise(start: Starter<Handle>): Promise<void> {
    const { signal } = this.#closing;
    for (;;) {
      try {
        return await this.#current.stopped;
      } catch (error) {
        if (!this.#isStartingOver(this.#current)) throw error;
      }
      await this.#current.close();
      try {
        signal.throwIfAborted();
        this.#current = await start({ previous: this.#current.node, signal });
      } catch (error) {
        if (signal.aborted) return;
        const { logger = defaultLogger } = this.#options;
        logger.log("error", "This process cannot join the original cluster, and stops.", { reason: reasonOf(error) });
        throw error;
      }
      this.#announceReplacement();
      if (signal.aborted) void this.#current.close();
    }
  }

  /** Tells the owner about the new member, and then wakes the requests that wait for it. */
  #announceReplacement(): void {
    const ended = this.#ended;
    this.#ended = new AbortController();
    this.onReplaced(this.#current);
    ended.abort();
  }
}

const STILL_JOINING = "This process has set its data aside, and has not joined its cluster yet.";
