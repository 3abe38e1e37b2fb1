/**
 * Brings replies into the order of the requests, whenever they are known.
 *
 * @module
 */
import type { RespReply } from "../engine/reply.ts";
import type { ServerContext } from "./context.ts";
import { withClue } from "./error_replies.ts";
import type { ReplyWriter } from "./reply_writer.ts";

/** The place of a reply in the order. */
export interface Slot {
  /** Null until it is known. */
  reply: RespReply | null;
  /** Bytes of the request. */
  readonly size: number;
}

const MOST_WRITTEN = 1_024; // slots that are kept although their replies are written

/** The replies of one connection. */
export class ReplyOrder {
  readonly #writer: ReplyWriter;
  readonly #server: Pick<ServerContext, "clock" | "counters" | "node">;
  #slots: Slot[] = [];
  #written = 0; // slots whose replies are written
  #unansweredBytes = 0;

  /** Replies of `server` go to `writer`, and errors among them are counted. */
  constructor(writer: ReplyWriter, server: Pick<ServerContext, "clock" | "counters" | "node">) {
    this.#writer = writer;
    this.#server = server;
  }

  /** Requests that have no reply yet. */
  get unanswered(): number {
    return this.#slots.length - this.#written;
  }

  /** Bytes of those requests. */
  get unansweredBytes(): number {
    return this.#unansweredBytes;
  }

  /** The next place, for a request of `size` bytes whose reply comes later. */
  open(size: number): Slot {
    const slot: Slot = { reply: null, size };
    this.#slots.push(slot);
    this.#unansweredBytes += size;
    return slot;
  }

  /** Takes the next place for a reply that is known; it waits for earlier ones. */
  add(reply: RespReply): void {
    if (this.unanswered === 0) this.#write(reply);
    else this.#slots.push({ reply, size: 0 });
  }

  /** Writes every reply that waits for no earlier one. */
  writeKnown(): void {
    const slots = this.#slots;
    while (this.#written < slots.length) {
      const { reply, size } = slots[this.#written];
      if (reply === null) break;
      this.#written++;
      this.#unansweredBytes -= size;
      this.#write(reply);
    }
    if (this.#written === slots.length || this.#written >= MOST_WRITTEN) {
      this.#slots = slots.slice(this.#written);
      this.#written = 0;
    }
  }

  #write(reply: RespReply): void {
    if (reply.type !== "Error") return this.#writer.write(reply);
    this.#server.counters.errorReplies++;
    this.#writer.write(withClue(reply, this.#server));
  }
}
