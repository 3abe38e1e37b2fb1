/**
 * A node's event loop: steps each message through the reducer and runs its effects in order. All messages of a turn
 * share one socket write per peer and one fsync.
 *
 * @module
 */
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Effect, Outbox, RefusedReason } from "../../../core/outbox.ts";
import { step } from "../../../core/step.ts";
import type { Clock } from "../clock/clock.ts";
import type { Engine } from "./engine.ts";
import type { StopReason } from "./raft_node.ts";
import type { Recorder } from "./settings.ts";
import { stopReason } from "./failures.ts";

/** Runs the effects that the reducer returns. */
export interface EffectHandler {
  /** Starts a turn by converting queued client requests into messages. */
  submitRequests(): void;
  /** Whether any client requests are still queued. */
  hasRequests(): boolean;
  /** Sees each peer message first. Returns false to drop it. */
  accepts(message: PeerMessage): boolean;
  runEffect(effect: Effect): void;
  /** Reports a message that the reducer refused. `closeConnection` is null for local messages. */
  refused(reason: RefusedReason, message: Message, closeConnection: CloseConnection | null): void;
  /** Ends a turn by writing, sending and applying everything that its effects queued. */
  flush(): void;
  stop(reason: StopReason): void;
}

/** Closes the connection on which a protocol violation arrived. */
export type CloseConnection = (reason: string) => void;

type Received = { readonly message: PeerMessage; readonly closeConnection: CloseConnection } | {
  readonly message: Message;
  readonly closeConnection: null;
};

/** How often one turn drains the inbox before it yields to other work. */
const MAX_ROUNDS = 8;

/** Steps the messages of one node. */
export class EventLoop implements Engine {
  node: Node;
  readonly #clock: Clock;
  readonly #recorder: Pick<Recorder, "folded"> | null;
  #handler: EffectHandler | null = null;
  #inbox: Received[] = [];
  #isScheduled = false;
  #isRunning = false;
  /** Whether `wake` was called during the current turn. */
  #isWoken = false;
  #isUnflushed = false;
  #isStopped = false;
  readonly counters = { turns: 0, messages: 0, refused: 0 };

  constructor(node: Node, clock: Clock, recorder: Pick<Recorder, "folded"> | null) {
    this.node = node;
    this.#clock = clock;
    this.#recorder = recorder;
  }

  /** Starts the loop and runs the effects of the reducer's initial outbox. */
  begin(handler: EffectHandler, outbox: Outbox): void {
    this.#handler = handler;
    for (const effect of outbox) handler.runEffect(effect);
    this.wake();
  }

  deliver(message: Message): void {
    this.#inbox.push({ message, closeConnection: null });
    this.wake();
  }

  /** Steps a peer's messages synchronously. */
  receive(messages: readonly PeerMessage[], closeConnection: CloseConnection): void {
    for (const message of messages) this.#inbox.push({ message, closeConnection });
    this.runNow();
  }

  step(message: Message): void {
    this.#step(message, null);
    this.#isUnflushed = true;
    this.wake();
  }

  wake(): void {
    this.#isWoken = true;
    if (this.#isScheduled || this.#isRunning || this.#isStopped) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      if (this.#isScheduled) this.runNow(); // a synchronous turn may have run in the meantime
    });
  }

  runNow(begin: () => void = () => {}): void {
    const handler = this.#handler;
    this.#isScheduled = false;
    if (this.#isRunning || this.#isStopped || handler === null) return begin();
    this.#isRunning = true;
    this.#isWoken = this.#isUnflushed = false;
    this.counters.turns++;
    try {
      begin();
      handler.submitRequests();
      // Effects can deliver further messages, which are stepped in the same turn.
      for (let round = 0; round === 0 || (this.#inbox.length > 0 && round < MAX_ROUNDS); round++) {
        const inbox = this.#inbox;
        this.#inbox = [];
        for (let i = 0; i < inbox.length && !this.#isStopped; i++) {
          const { closeConnection, message } = inbox[i];
          if (closeConnection === null || handler.accepts(message)) this.#step(message, closeConnection);
        }
        if (this.#isStopped) return;
        handler.flush();
      }
    } catch (error) {
      this.stop(stopReason(error, "Failed"));
    } finally {
      this.#isRunning = false;
    }
    if (this.#inbox.length > 0 || this.#isUnflushed || (this.#isWoken && handler.hasRequests())) this.wake();
  }

  stop(reason: StopReason): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#handler?.stop(reason);
  }

  #step(message: Message, closeConnection: CloseConnection | null): void {
    const handler = this.#handler;
    if (handler === null) return;
    const [after, outbox] = step(this.node, message);
    this.node = after;
    this.counters.messages++;
    if (this.#recorder !== null) this.#recorder.folded(message, after, outbox);
    for (let i = 0; i < outbox.length; i++) {
      const effect = outbox[i];
      if (effect.type === "Refused") {
        this.counters.refused++;
        handler.refused(effect.reason, message, closeConnection);
      } else if (effect.type === "Fault") {
        this.stop({ type: "Fault", reason: effect.reason });
      } else handler.runEffect(effect);
    }
  }
}
