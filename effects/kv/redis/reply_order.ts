// Keeps a connection's replies in the order of their requests. A request that has started gets a slot, which is filled when
// it completes. Replies are written up to the first slot that is still empty.
import { hasLostMajority } from "../../runtime/node/contract/leaderless.ts";
import { NOTHING, type RespReply } from "../engine/reply.ts";
import type { PutBack } from "./action.ts";
import type { ServerContext } from "./context.ts";
import { isNoLeader, withDiagnostics } from "./error_replies.ts";
import type { ReplyWriter } from "./reply_writer.ts";

/** A placeholder for one reply. */
export interface Slot {
  /** Null until the request completes. */
  reply: RespReply | null;
  /** The size of the request, in bytes. */
  readonly size: number;
  readonly putBack?: PutBack;
}

const MAX_WRITTEN_SLOTS = 1_024; // Written slots are dropped in batches of this size.

/** Writes replies in request order, whatever order they complete in. */
export class ReplyOrder {
  readonly #writer: ReplyWriter;
  readonly #server: Pick<ServerContext, "clock" | "counters" | "node">;
  readonly #onLostMajority: (() => void) | undefined;
  #slots: Slot[] = [];
  #written = 0; // The number of leading slots that are already written.
  #unansweredBytes = 0;

  /** Calls `onLostMajority` when a node that has lost its majority replies `NoLeader`. */
  constructor(
    writer: ReplyWriter,
    server: Pick<ServerContext, "clock" | "counters" | "node">,
    onLostMajority?: () => void,
  ) {
    this.#writer = writer;
    this.#server = server;
    this.#onLostMajority = onLostMajority;
  }

  get unanswered(): number {
    return this.#slots.length - this.#written;
  }

  get unansweredBytes(): number {
    return this.#unansweredBytes;
  }

  /** Whether the reply of `slot` is the next one to be written. */
  isNext(slot: Slot): boolean {
    return this.#slots[this.#written] === slot;
  }

  /** Whether no request has started after that of `slot`. */
  isLast(slot: Slot): boolean {
    return this.#slots.at(-1) === slot;
  }

  /** Reserves the next slot for a request of `size` bytes. */
  open(size: number, putBack?: PutBack): Slot {
    const slot: Slot = { reply: null, size, putBack };
    this.#slots.push(slot);
    this.#unansweredBytes += size;
    return slot;
  }

  /** Adds a completed reply. It is written after all earlier ones. */
  add(reply: RespReply): void {
    if (this.unanswered === 0) this.#write(reply);
    else this.#slots.push({ reply, size: 0 });
  }

  /** Writes the completed replies up to the first pending one. */
  writeCompleted(): void {
    const slots = this.#slots;
    while (this.#written < slots.length) {
      const { putBack, reply, size } = slots[this.#written];
      if (reply === null) break;
      slots[this.#written++].reply = NOTHING; // The slot itself is dropped later.
      this.#unansweredBytes -= size;
      this.#write(reply, putBack);
    }
    if (this.#written === slots.length || this.#written >= MAX_WRITTEN_SLOTS) {
      this.#slots = slots.slice(this.#written);
      this.#written = 0;
    }
  }

  #write(reply: RespReply, putBack?: PutBack): void {
    if (reply.type !== "Error") return this.#writer.write(reply, putBack);
    this.#server.counters.errorReplies++;
    if (isNoLeader(reply) && hasLostMajority(this.#server.node.status())) this.#onLostMajority?.();
    this.#writer.write(withDiagnostics(reply, this.#server));
  }
}
