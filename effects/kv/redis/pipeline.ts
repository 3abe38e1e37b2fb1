// Runs the requests of one connection concurrently, with the same results as running them in order.
//
// Adjacent reads run together, and so do adjacent writes, which the log keeps in order. A read waits for earlier
// writes. A write waits for earlier reads, because a linearizable read may observe any write that commits before it
// returns.
import * as O from "fp-ts/lib/Option.js";
import { OK, type RespReply, sizeOfReply } from "../engine/reply.ts";
import type { KvCommand } from "../machine/command.ts";
import { kvMerging } from "../machine/merging.ts";
import type { Action, Put, ReadAction } from "./action.ts";
import { SMALL_REPLY_BYTES } from "./unread_replies.ts";
import type { ServerContext } from "./context.ts";
import { INTERNAL_READ_ERROR, INTERNAL_WRITE_ERROR, isLeftOver } from "./error_replies.ts";
import { ReplyOrder, type Slot } from "./reply_order.ts";
import type { ReplyWriter } from "./reply_writer.ts";

/** Requests of different kinds never overlap, and "alone" requests do not overlap each other. */
type Kind = "nothing" | "reads" | "writes" | "alone";

const KINDS: Readonly<Record<Action["type"], Kind>> = {
  Respond: "nothing",
  Close: "nothing",
  Read: "reads",
  Put: "writes",
  Write: "writes",
  RunAlone: "alone",
};

/** Adjacent actions that are submitted together, and the slots for their replies. */
interface Group<A> {
  readonly actions: A[];
  readonly slots: Slot[];
}

interface ReadGroup extends Group<ReadAction> {
  /** Orders the groups of a connection. */
  readonly number: number;
}

const MAX_GROUP_SIZE = 256;
const MAX_GROUP_BYTES = 65_536;
/** How often a call is proposed again because it did not fit into a shared log entry. */
const MAX_RETRIES = 20;
/** Each query in flight may return `maxUnwrittenBytes`. */
const MAX_QUERIES = 4;
/** Bounds on the writes in flight whose replies may be large. The bound adapts to the size of recent replies. */
const MIN_WINDOW = 4;
const MAX_WINDOW = 256;

export class Pipeline {
  readonly #server: ServerContext;
  readonly #writer: ReplyWriter;
  readonly #replies: ReplyOrder;
  readonly #onProgress: () => void;
  /** The kind of all requests in flight. */
  #kind: Kind = "nothing";
  #inFlight = 0;
  /** The writes in flight whose replies may be large. `#window` is their limit. */
  #largeInFlight = 0;
  #window = MIN_WINDOW;
  /** The plain `SET`s that have not started, and the size of their requests. */
  #puts: Group<Put> | undefined;
  #putBytes = 0;
  /** Reads that have not started, possibly because the client has not consumed earlier replies. */
  readonly #reads: ReadGroup[] = [];
  /** The number of the newest group of reads. */
  #lastGroup = 0;
  /** The groups of reads in flight. */
  #queries = 0;
  /** While replies are large, reads run one at a time, so that no reply waits for an earlier one. */
  #maxQueries = MAX_QUERIES;

  /** Calls `progress` after writing replies to `writer`. `onLostMajority` is passed to {@linkcode ReplyOrder}. */
  constructor(server: ServerContext, writer: ReplyWriter, progress: () => void, onLostMajority?: () => void) {
    this.#server = server;
    this.#writer = writer;
    this.#replies = new ReplyOrder(writer, server, onLostMajority);
    this.#onProgress = progress;
  }

  get unanswered(): number {
    return this.#replies.unanswered;
  }

  get unansweredBytes(): number {
    return this.#replies.unansweredBytes;
  }

  /** Whether a `RunAlone` action is in flight. */
  get alone(): boolean {
    return this.#kind === "alone";
  }

  /** Whether more replies may be produced. A client that does not read yet may exceed its limit while memory lasts. */
  get hasRoomForReplies(): boolean {
    const { limits, unread } = this.#server;
    return this.#writer.unsent < limits.maxUnwrittenBytes || (this.#writer.mayExceedLimit && unread.hasSpareRoom);
  }

  /** Whether `action` may start now. If not, ask again after progress. */
  accepts(action: Action): boolean {
    if (this.#largeInFlight >= this.#window && action.type === "Write" && mayBeLarge(action.command)) return false;
    const kind = KINDS[action.type];
    return this.#kind === "nothing" || kind === "nothing" || (kind === this.#kind && kind !== "alone");
  }

  /** Starts an accepted action whose request has `size` bytes. */
  start(action: Action, size: number): void {
    if (action.type === "Respond") return this.#replies.add(action.reply);
    if (action.type === "Close") {
      if (O.isSome(action.reply)) this.#replies.add(action.reply.value);
      return;
    }
    this.#kind = KINDS[action.type];
    this.#inFlight++;
    const slot = this.#replies.open(size, "putBack" in action ? action.putBack : undefined);
    switch (action.type) {
      case "Read":
        return this.#collectRead(action, slot);
      case "Put":
        return this.#collectPut(action, slot, size);
      case "Write":
        this.#startPuts();
        this.#write([slot], () => this.#server.backend.write(action), mayBeLarge(action.command) ? "large" : "small");
        return;
      case "RunAlone":
        this.#write([slot], action.run, "small");
        return;
    }
  }

  /** Submits the reads and writes that were grouped. */
  startCollected(): void {
    this.resume();
    this.#startPuts();
  }

  /** Starts waiting reads while the client keeps up with the replies. */
  resume(): void {
    while (this.#queries < this.#maxQueries && this.hasRoomForReplies) {
      const group = this.#reads.shift();
      if (group === undefined) return;
      this.#queries++;
      this.#read(group);
    }
  }

  /** Adds a read to the newest group if that has not started yet, or else to a new group. */
  #collectRead(action: ReadAction, slot: Slot): void {
    const last = this.#reads.at(-1);
    const isOpen = last?.number === this.#lastGroup && last.slots.length < MAX_GROUP_SIZE;
    if (isOpen && last.actions[0].stale === action.stale) return append(last, action, slot);
    this.#lastGroup++;
    this.#reads.push({ number: this.#lastGroup, actions: [action], slots: [slot] });
  }

  #collectPut(action: Put, slot: Slot, size: number): void {
    const isFull = this.#puts?.slots.length === MAX_GROUP_SIZE || this.#putBytes + size > MAX_GROUP_BYTES;
    if (isFull) this.#startPuts();
    this.#puts ??= { actions: [], slots: [] };
    this.#putBytes += size;
    append(this.#puts, action, slot);
  }

  /** Submits the collected puts as one command. */
  #startPuts(): void {
    if (this.#puts === undefined) return;
    const { actions, slots } = this.#puts;
    const command = actions.length === 1 ? actions[0].command : kvMerging.merge(actions.map(({ command }) => command));
    this.#puts = undefined;
    this.#putBytes = 0;
    void this.#write(slots, () => this.#server.backend.write({ command, reply: () => OK }), "small");
  }

  /** Submits a group of reads as one query. `reserved` is the memory that a repeated read has waited for. */
  #read(group: ReadGroup, reserved = 0): void {
    const { actions, slots } = group;
    this.#server.backend.read(actions.map(({ call }) => call), actions[0].stale).then(
      (replies) => this.#onRead(group, replies, reserved),
      (cause) => {
        this.#logFailure(cause);
        this.#onRead(group, slots.map(() => INTERNAL_READ_ERROR), reserved);
      },
    );
  }

  /**
   * The size of a reply is known only after the read. Large replies that cannot be written now are discarded, and the
   * read is repeated later. There may also be fewer replies than reads, if the query reached its size limit.
   */
  #onRead(group: ReadGroup, replies: readonly RespReply[], reserved: number): void {
    const { unread } = this.#server;
    const { slots } = group;
    const bytes = replies.reduce((sum, reply) => sum + sizeOfReply(reply), 0);
    const isLarge = bytes > SMALL_REPLY_BYTES;
    const isNext = this.#replies.isNext(slots[0]);
    const needsReservation = isLarge && isNext && reserved === 0;
    if (needsReservation && !unread.accepts(bytes)) {
      this.#maxQueries = 1;
      return unread.reserve(bytes, () => this.#read(group, bytes));
    }

    const answered = isLarge && !isNext ? 0 : replies.length;
    this.#queries--;
    for (let i = 0; i < answered; i++) slots[i].reply = replies[i];
    if (answered < slots.length) this.#requeue(group, answered);
    else if (isNext && !isLarge) this.#maxQueries = MAX_QUERIES;
    this.#onReplied(answered);
    if (reserved > 0) unread.release(reserved);
  }

  /** Queues the reads of a group again, from position `from` on. */
  #requeue({ number, actions, slots }: ReadGroup, from: number): void {
    this.#reads.push({ number, actions: actions.slice(from), slots: slots.slice(from) });
    this.#reads.sort((a, b) => a.number - b.number);
    this.#maxQueries = 1;
  }

  /** Runs `work`, and gives its reply to all `slots`. */
  async #write(slots: readonly Slot[], work: () => Promise<RespReply>, replySize: "small" | "large"): Promise<void> {
    const isLarge = replySize === "large";
    let reply: RespReply = INTERNAL_WRITE_ERROR;
    if (isLarge) this.#largeInFlight++;
    try {
      reply = await work();
      for (let i = 0; i < MAX_RETRIES && this.#mayRetry(reply, slots[0]); i++) reply = await work();
    } catch (cause) {
      this.#logFailure(cause);
    }
    if (isLarge) {
      this.#adaptWindow(reply);
      this.#largeInFlight--;
    }
    for (const slot of slots) slot.reply = reply;
    this.#onReplied(slots.length);
  }

  /** A write that did not fit into its log entry is retried, but never after a later request of the connection. */
  #mayRetry(reply: RespReply, slot: Slot): boolean {
    return isLeftOver(reply) && this.#replies.isLast(slot);
  }

  /** Doubles the window, up to the number of replies of this size that the connection may buffer. */
  #adaptWindow(reply: RespReply): void {
    const fitting = this.#server.limits.maxUnwrittenBytes / sizeOfReply(reply);
    this.#window = Math.max(MIN_WINDOW, Math.min(MAX_WINDOW, 2 * this.#window, fitting));
  }

  #onReplied(count: number): void {
    this.#inFlight -= count;
    if (this.#inFlight === 0) this.#kind = "nothing";
    this.#replies.writeCompleted();
    if (this.#reads.length > 0) this.resume();
    this.#onProgress();
  }

  #logFailure(cause: unknown): void {
    this.#server.logger.log("error", "A request failed with an internal error", { cause: String(cause) });
  }
}

function append<A>(group: Group<A>, action: A, slot: Slot): void {
  group.actions.push(action);
  group.slots.push(slot);
}

/** Whether the reply to a write can contain stored values. */
function mayBeLarge(command: KvCommand): boolean {
  return "returnOld" in command ? command.returnOld : command.type === "Take" || command.type === "Run";
}
