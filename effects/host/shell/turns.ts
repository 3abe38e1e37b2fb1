// The turns of a host, and its end.
//
// An *input* is anything that happens to the host from outside. A *turn* handles one input completely and synchronously,
// so no other input can see the node between a step and the effects of that step. `#takeTurn` shows a whole turn, and
// `#handle` every kind of input. Numbered rules are those of the contract for hosts in docs/reference/reducer.md.
import { O } from "../../../core/fp_ts.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Step } from "../../../core/step.ts";
import type { Cancel } from "../../base/clock/clock.ts";
import { describeFutileWork } from "../../base/futile_work.ts";
import { reasonOf } from "../../base/reason.ts";
import type { HostFields } from "../storage/storage.ts";
import type { HostLeader } from "./api.ts";
import { Copies } from "./copies.ts";
import { Driver } from "./driver.ts";
import { ForwardingLeader } from "./forwarding/leader.ts";
import { ForwardingSender } from "./forwarding/sender.ts";
import { Identities } from "./identities.ts";
import { isFromLeader, Network } from "./network.ts";
import type { Received } from "./received.ts";
import type { Replica } from "../../machine/replica.ts";
import { Requests } from "./requests.ts";
import type { Settings, Warn } from "./settings.ts";
import { OptionalWriteFailed } from "./write_queue.ts";

type Input =
  /** `tickMs` have passed. */
  | { readonly type: "Tick" }
  /** A well-formed `Message`, `Batch`, `State` or `Part` has arrived from a peer. */
  | Received
  /** A write is durable, and these messages have waited for it. */
  | { readonly type: "Written"; readonly messages: Persist["then"] }
  /** A pause between copies has ended. */
  | { readonly type: "Resumed" }
  /** The program has made requests. */
  | { readonly type: "Requested" };

const SAME_LEADER = O.getEq<HostLeader>({ equals: (a, b) => a.id === b.id && a.term === b.term });

export class Turns {
  readonly driver: Driver;
  readonly requests: Requests;
  /** Null without the option `forward`. */
  readonly forwarding: { readonly sender: ForwardingSender; readonly leader: ForwardingLeader } | null;
  /** The leader that was last reported to `onLeaderChange`. */
  leader: O.Option<HostLeader> = O.none;
  /** Rejects if an error has stopped the host. Nothing here handles that, so the runtime reports it unless the user does. */
  readonly stopped: Promise<void>;
  readonly #settings: Settings;
  readonly #network: Network;
  /** Empty between turns. During a turn, it collects the inputs that must wait. */
  readonly #inputs: Input[] = [];
  readonly #errors: unknown[] = [];
  readonly #closed: Promise<void>;
  #beginClosing!: () => void;
  #cancelTick: Cancel;
  #isRunning = true;

  /** Starts from the result of the reducer's `start`, and the host's own stored fields. Calls `onClosed` once the storage is closed. */
  constructor(settings: Settings, replica: Replica, [node, outbox]: Step, stored: HostFields, onClosed: () => void) {
    this.#settings = settings;
    const identities = new Identities(node, stored, this.warn);
    this.#network = new Network(settings, () => this.driver.node, identities, this.warn);
    const copies = new Copies(replica, settings, {
      hasCallers: () => this.requests.bytes > 0,
      resume: () => this.#accept({ type: "Resumed" }),
      warn: this.warn,
    });
    this.driver = new Driver(node, {
      copies,
      identities,
      network: this.#network,
      replica,
      settings,
      stored,
      warn: this.warn,
    });
    this.requests = new Requests(settings, {
      leader: () => this.leader,
      isServing: () => this.driver.isServing,
      isHolding: () => this.driver.isHolding,
      sendFailure: () => this.#network.sendFailure,
      isProbablyRemoved: () => this.forwarding?.sender.isProbablyRemoved ?? false,
      requestTurn: () => queueMicrotask(() => this.#accept({ type: "Requested" })),
    });
    this.driver.carryOut(outbox);
    const parts = [this.driver, this.requests, this.#network] as const;
    this.forwarding = settings.forward
      ? { sender: new ForwardingSender(...parts, settings), leader: new ForwardingLeader(...parts) }
      : null;
    this.#cancelTick = this.#scheduleTick();
    this.#closed = new Promise<void>((resolve) => this.#beginClosing = resolve)
      .then(() => this.#closeStorage().catch((error) => this.#failToClose(error)))
      .then(onClosed);
    this.stopped = this.#closed.then(() => {
      const [cause] = this.#errors;
      if (this.#errors.length > 0) throw new Error(`Node ${settings.id} has stopped. ${reasonOf(cause)}`, { cause });
    });
  }

  /** Returns whether the message is valid. If it must wait for a turn, only its form is known to be. */
  receive(json: unknown): boolean {
    const received = this.#network.decode(json);
    if (received === null) return false;
    this.#accept(received);
    return received.message !== this.#network.lastRefused;
  }

  close(): Promise<void> {
    this.#isRunning = false;
    this.#network.close();
    this.#cancelTick();
    this.driver.copies.close();
    try {
      this.#reportLeader(O.none);
    } catch (error) {
      this.#errors.push(error);
    }
    this.requests.stop();
    this.#beginClosing();
    return this.#closed;
  }

  #closeStorage(): Promise<void> {
    const { applied, guard, writes } = this.driver;
    // After a failure, the machine may have applied only a part of a command.
    if (this.#errors.length === 0) guard?.close(applied);
    return writes.close();
  }

  /** A test may delete its directory just before its host closes. That loses nothing, so it must not end the process. */
  #failToClose(error: unknown): void {
    if (this.#errors.length === 0 && error instanceof OptionalWriteFailed) this.stopped.catch(() => {});
    this.#fail(error);
  }

  /**
   * The reducer gets one message at a time, and each outbox is carried out before the next (rule 1). An input that arrives
   * during a turn, for example from inside `send`, therefore waits until that turn has ended.
   */
  #accept(input: Input): void {
    const inputs = this.#inputs;
    inputs.push(input);
    if (inputs.length > 1) return;
    try {
      for (let i = 0; i < inputs.length && this.#isRunning; i++) this.#takeTurn(inputs[i]);
    } catch (error) {
      this.#fail(error);
    }
    inputs.length = 0;
  }

  #takeTurn(input: Input): void {
    const { driver, forwarding, requests } = this;
    this.#handle(input);
    if (this.#isRunning) this.#reportLeader(driver.leader);
    forwarding?.sender.advance();
    forwarding?.leader.give({ type: "Advance", view: driver.view });
    requests.resume();
    driver.endTurn();
    if (driver.snapshots.refusal !== null) requests.resume(); // `takeSnapshot` need not wait for the next input
    requests.releaseHeld();
    // The write starts last, so that it includes everything that this turn has produced.
    driver.writes.flush(this.#written, this.#fail);
    this.#reportState();
  }

  #handle(input: Input): void {
    switch (input.type) {
      case "Tick":
        this.driver.tick();
        this.#network.parts.tick(); // after the heartbeats (PART-2)
        this.requests.ticks++;
        this.#watchWork();
        return this.forwarding?.sender.tick();
      case "Message":
        return this.#handleMessage(input);
      case "Batch":
        return this.#handleBatch(input);
      case "State":
        if (!this.#network.admits(input.message, input.identity)) return;
        return this.driver.guard?.receive(input.message, this.driver.node, this.driver.applied);
      case "Part":
        return this.#network.receivePart(input.message, (received) => this.#accept(received));
      case "Written":
        return this.driver.deliver(input.messages);
      case "Resumed":
        return this.driver.resumeApplying();
      case "Requested": // every turn starts the new requests
        return;
    }
  }

  #watchWork(): void {
    const { bytes, futileWork } = this.requests;
    const limits = futileWork.tick(this.driver.node, bytes);
    if (limits !== null) this.warn(describeFutileWork(`raft.maxUncommittedSize to ${limits.cluster}`));
  }

  #handleMessage({ identity, isOffer, marks, message, replies }: Received & { readonly type: "Message" }): void {
    if (!this.#network.admits(message, identity)) return;
    // Dropping the message bounds the memory of a host whose storage is stalled. Raft repeats what is lost.
    if (this.driver.writes.isFull) return;
    if (isFromLeader(message)) this.forwarding?.sender.hear(message, isOffer);
    if (typeof replies === "string") this.driver.guard?.hearNote(message.from, replies);
    const [first] = this.driver.receive(message, identity);
    if (first?.type === "Refused") this.#network.reportRefusal(message, first.reason);
    else if (typeof marks === "string") this.driver.guard?.hear(marks, this.driver.node);
  }

  /** A host that has restarted without the option may still receive batches, and ignores them. */
  #handleBatch({ identity, message }: Received & { readonly type: "Batch" }): void {
    if (!this.#network.admits(message, identity)) return;
    switch (message.type) {
      case "ProposeBatch":
      case "ReadBatch":
        return this.forwarding?.leader.give({ type: "Request", view: this.driver.view, request: message });
      case "ProposeBatchResponse":
      case "ReadBatchResponse":
        return this.forwarding?.sender.receive(message);
    }
  }

  #scheduleTick(): Cancel {
    return this.#settings.clock.after(this.#settings.tickMs, () => {
      this.#cancelTick = this.#scheduleTick();
      this.#accept({ type: "Tick" });
    });
  }

  #reportLeader(leader: O.Option<HostLeader>): void {
    if (SAME_LEADER.equals(this.leader, leader)) return;
    this.leader = leader;
    this.#watchCallback(this.#settings.onLeaderChange(leader));
  }

  #reportState(): void {
    if (!this.driver.hasNewState || !this.driver.isServing || this.driver.isHolding || !this.#isRunning) return;
    this.driver.hasNewState = false;
    this.#watchCallback(this.#settings.onStateChange(this.driver.replica.state));
  }

  /** Stops the host if `result`, which a callback of the program has returned, is a promise that rejects. */
  #watchCallback(result: unknown): void {
    if (result === undefined) return;
    Promise.resolve(result).catch((error) => {
      // After a normal close, `stopped` may already have resolved, so only the runtime can still report the error.
      if (!this.#isRunning && this.#errors.length === 0) throw error;
      this.#fail(error);
    });
  }

  readonly warn: Warn = (text) => {
    const { id, onWarning } = this.#settings;
    this.#watchCallback(new Promise((resolve) => resolve(onWarning(`raftfold: node ${id} ${text}`))));
  };

  readonly #written = (messages: Persist["then"]): void => this.#accept({ type: "Written", messages });

  readonly #fail = (error: unknown): void => {
    this.#errors.push(error);
    this.close();
  };
}
