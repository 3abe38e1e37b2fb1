// Turns one client's input bytes into output bytes, without touching a socket.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { allows, lackOf, type Rights } from "../../runtime/http/token.ts";
import { hasLostMajority } from "../../runtime/node/contract/leaderless.ts";
import { type CommandTable, findSubcommand, fitsArity, type FoundCommand } from "../engine/command_table.ts";
import { unknownCommand, unknownSubcommand, wrongArity } from "../engine/errors.ts";
import { error, type ErrorReply, NOTHING, OK, type RespReply, sizeOfReply } from "../engine/reply.ts";
import { isWord } from "../engine/words.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import type { KvCommand } from "../machine/command.ts";
import { kvMerging } from "../machine/merging.ts";
import { type Action, answer, type Put, type PutBack, type ReadAction } from "./action.ts";
import { type RequestMemory, SMALL_REPLY_BYTES } from "./client_memory.ts";
import { type Client, isQueued, isSubscribed, tooManyWords, updateRights } from "./client_state.ts";
import type { CommandContext, CommandSpec, ServerContext } from "./context.ts";
import {
  INTERNAL_READ_ERROR,
  INTERNAL_WRITE_ERROR,
  isLeftOver,
  isNoLeader,
  NO_AUTH,
  withDiagnostics,
} from "./error_replies.ts";
import { ReplyWriter } from "./reply_writer.ts";
import { RequestParser, type RespRequest } from "./request_parser.ts";

/** What the handler needs next: more input, a completed request, or nothing because the connection is closing. */
export type Waiting = "bytes" | "progress" | "nothing";

/** The memory of a request in flight besides its bytes, if it has few words. */
const REQUEST_BYTES = 1_024;
const FEW_WORDS = 16;

/** A request that the pipeline does not accept yet. */
interface DeferredRequest {
  readonly action: Action;
  readonly size: number;
}

/** Parses requests, finds their commands, starts them, and collects the replies. */
export class RequestHandler {
  readonly writer: ReplyWriter = new ReplyWriter();
  readonly #context: CommandContext;
  readonly #commands: CommandTable<CommandSpec>;
  readonly #parser: RequestParser;
  readonly #pipeline: Pipeline;
  #held: Option<DeferredRequest> = O.none;
  #isClosing = false;
  #shouldHangUp = false;

  /** Calls `progress` when replies arrive outside of `advance`. */
  constructor(context: CommandContext, commands: CommandTable<CommandSpec>, progress: () => void) {
    this.#context = context;
    this.#commands = commands;
    this.#parser = new RequestParser(context.server.limits);
    this.#pipeline = new Pipeline(context.server, this.writer, progress, () => {
      this.#shouldHangUp ||= context.client.isClusterClient;
    });
  }

  /** The buffer to read input into. */
  room(): Bytes {
    return this.#parser.room(this.#context.server.requests.bufferBytes);
  }

  /** About how many bytes the next `room` allocates. */
  get growth(): number {
    return this.#parser.growth;
  }

  /** Call after reading `count` bytes into `room()`. */
  received(count: number): void {
    this.#parser.received(count);
  }

  get unanswered(): number {
    return this.#pipeline.unanswered;
  }

  /**
   * Whether the connection must close once the started requests are answered. A cluster client looks for another node
   * only after a disconnect. Any other client has no other node, and would only lose the state of its connection.
   */
  get shouldHangUp(): boolean {
    return this.#shouldHangUp;
  }

  get memory(): RequestMemory {
    const { alone, unanswered, unansweredBytes } = this.#pipeline;
    const { transaction } = this.#context.client;
    const started = unansweredBytes + REQUEST_BYTES * unanswered;
    const incomplete = this.#parser.memory + (O.isSome(transaction) ? transaction.value.memory : 0);
    const deferred = O.isSome(this.#held) ? this.#held.value.size : 0;
    // A blocking command may never finish.
    return alone ? { incomplete: incomplete + started, inFlight: 0 } : { incomplete, inFlight: started + deferred };
  }

  /** Call after replies were sent, to resume paused reads. */
  resume(): void {
    this.#pipeline.resume();
  }

  /** Starts as many requests as the limits allow. */
  advance(): Waiting {
    updateRights(this.#context.client, this.#context.server.passwords);
    const waiting = this.#startAll();
    this.#pipeline.startCollected();
    return waiting;
  }

  #startAll(): Waiting {
    for (;;) {
      if (this.#isClosing || this.shouldHangUp) return "nothing";
      if (!this.#mayStart()) return "progress";
      const next = O.isSome(this.#held) ? this.#held : this.#next();
      if (O.isNone(next)) return "bytes";
      const { action, size } = next.value;
      if (!this.#pipeline.accepts(action)) {
        this.#held = next;
        return "progress";
      }
      this.#held = O.none;
      this.#pipeline.start(action, size);
      if (action.type === "Close") this.#isClosing = true;
    }
  }

  #mayStart(): boolean {
    const { limits: { maxUnanswered, maxUnansweredBytes }, requests } = this.#context.server;
    return !this.#pipeline.alone &&
      (this.#pipeline.unanswered === 0 || !requests.isFull) &&
      this.#pipeline.unanswered < maxUnanswered &&
      this.#pipeline.unansweredBytes < maxUnansweredBytes &&
      this.#pipeline.hasRoomForReplies;
  }

  #next(): Option<DeferredRequest> {
    const { server, client } = this.#context;
    const request = this.#parser.next(client.rights !== "none", server.backend.maxWords);
    if (O.isSome(request)) {
      server.counters.requests++;
      const queued = client.transaction;
      const action = this.#interpret(request.value);
      const executed = O.isSome(queued) && O.isNone(client.transaction) ? queued.value.memory : 0;
      return O.some({ action, size: sizeOf(request.value) + executed });
    }
    const { failure } = this.#parser;
    if (O.isNone(failure)) return O.none;
    server.counters.protocolErrors++;
    server.logger.log("debug", "Protocol error from a client", { client: client.address });
    return O.some({ action: { type: "Close", reply: O.some(error(`ERR ${failure.value}`)) }, size: 0 });
  }

  /** Inside a transaction, a valid request is queued and an invalid one aborts it. */
  #interpret(request: RespRequest): Action {
    const { client, server } = this.#context;
    const { transaction } = client;
    const found = this.#find(request);
    if (E.isLeft(found)) {
      if (O.isSome(transaction)) transaction.value.isAborted = true;
      return found.left;
    }
    const { spec, fullName } = found.right;
    client.lastCommand = fullName;
    if (O.isNone(transaction) || !isQueued(spec)) return spec.interpret(request, this.#context);
    return answer(transaction.value.add(request, server.limits.maxRequestBytes, server.backend.maxWords));
  }

  /** Validates in the same order as Redis: command name, arity, authentication. */
  #find(request: RespRequest): Either<Action, FoundCommand<CommandSpec>> {
    const { client, server } = this.#context;
    if (request.length === 0) return E.left(answer(tooManyWords(server.backend.maxWords)));
    let found = this.#commands.find(request[0]);
    if (O.isNone(found)) return E.left(isFromBrowser(request[0]) ? HANG_UP : answer(unknownCommand(request)));
    if (found.value.spec.subcommands !== undefined && request.length > 1) {
      const { fullName } = found.value;
      found = findSubcommand(found.value, request[1]);
      if (O.isNone(found)) return E.left(answer(unknownSubcommand(fullName, request[1])));
    }
    const { spec, fullName } = found.value;
    if (!fitsArity(spec, request.length)) return E.left(answer(wrongArity(fullName)));
    if (client.rights !== "admin") {
      const needed = rightsFor(found.value);
      if (client.rights === "none" && needed !== "none") return E.left(answer(NO_AUTH));
      if (!allows(client.rights, needed)) return E.left(answer(error(`NOPERM '${fullName}' ${lackOf(needed)}`)));
    }
    const refused = refusalOf(spec, client, server.clock.now);
    return O.isSome(refused) ? E.left(refused.value) : E.right(found.value);
  }
}

/** Commands that Redis flags as administration, but that only show something. */
const SHOWING: ReadonlySet<string> = new Set(["raft|status", "config|get"]);

function rightsFor({ fullName, spec: { data, flags } }: FoundCommand<CommandSpec>): Rights {
  if (flags.includes("no_auth")) return "none";
  if (flags.includes("admin") && !SHOWING.has(fullName)) return "admin";
  return data?.isWrite || fullName === "client|unblock" ? "write" : "read";
}

const HANG_UP: Action = { type: "Close", reply: O.none };

/** A web page can make a browser send HTTP to this port, with commands in the body. Redis closes such connections too. */
function isFromBrowser(name: Bytes): boolean {
  return isWord(name, "post") || isWord(name, "host:");
}

function sizeOf(request: RespRequest): number {
  let size = Math.max(0, request.length - FEW_WORDS) * WORD_BYTES;
  for (let i = 0; i < request.length; i++) size += request[i].length;
  return size;
}

// Rejects requests that the connection's state does not allow. Many clients ignore the reply to `SELECT`, so after a
// rejected `SELECT`, data commands are rejected too. Otherwise they would write to the wrong database.

/**
 * A pool may pass a connection with a rejected `SELECT` to another user. After this long it is closed, so that the pool
 * replaces it.
 */
const CLOSE_AFTER_MS = 10_000;

const WRONG_DATABASE = error(
  "ERR DB index is out of range: an earlier SELECT was rejected and only database 0 exists; send SELECT 0 to continue",
);

/** In RESP2, the replies to other commands would be indistinguishable from messages. */
const WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
  ...["subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe"],
  ...["ping", "quit", "reset"],
]);

function notWhileSubscribed({ name }: CommandSpec): ErrorReply {
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/** The action that rejects this command, if the connection's state forbids it. */
function refusalOf(spec: CommandSpec, client: Client, now: () => number): Option<Action> {
  if (client.protocol === 2 && isSubscribed(client) && !WHILE_SUBSCRIBED.has(spec.name)) {
    return O.some(answer(notWhileSubscribed(spec)));
  }
  const { databaseRefusedAt } = client;
  if (O.isNone(databaseRefusedAt) || !usesKeys(spec)) return O.none;
  const isOver = now() - databaseRefusedAt.value > CLOSE_AFTER_MS;
  return O.some(isOver ? { type: "Close", reply: O.some(WRONG_DATABASE) } : answer(WRONG_DATABASE));
}

function usesKeys({ data, group }: CommandSpec): boolean {
  return data !== undefined && group !== "pubsub";
}

// Runs the requests of one connection concurrently, with the same results as running them in order.
//
// Adjacent reads run together, and so do adjacent writes, which the log keeps in order. A read waits for earlier
// writes. A write waits for earlier reads, because a linearizable read may observe any write that commits before it
// returns.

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
  readonly #progress: () => void;
  #kind: Kind = "nothing";
  #inFlight = 0;
  #large = 0;
  #window = MIN_WINDOW;
  #puts: Group<Put> | undefined;
  #putBytes = 0;
  /** Reads that have not started, possibly because the client has not consumed earlier replies. */
  readonly #reads: ReadGroup[] = [];
  #lastGroup = 0;
  #queries = 0;
  /** While replies are large, reads run one at a time, so that no reply waits for an earlier one. */
  #maxQueries = MAX_QUERIES;

  /** Calls `progress` after writing replies to `writer`. `onLostMajority` is passed to {@linkcode ReplyOrder}. */
  constructor(server: ServerContext, writer: ReplyWriter, progress: () => void, onLostMajority?: () => void) {
    this.#server = server;
    this.#writer = writer;
    this.#replies = new ReplyOrder(writer, server, onLostMajority);
    this.#progress = progress;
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
    return this.#writer.unsent < limits.maxUnwrittenBytes || this.#writer.mayExceedLimit && unread.hasSpareRoom;
  }

  /** Whether `action` may start now. If not, ask again after progress. */
  accepts(action: Action): boolean {
    if (this.#large >= this.#window && action.type === "Write" && mayBeLarge(action.command)) return false;
    const kind = KINDS[action.type];
    return this.#kind === "nothing" || kind === "nothing" || (kind === this.#kind && kind !== "alone");
  }

  /** Starts an accepted action whose request has `size` bytes. */
  start(action: Action, size: number): void {
    if (action.type === "Respond") return this.#replies.add(action.reply);
    if (action.type === "Close") return O.isSome(action.reply) ? this.#replies.add(action.reply.value) : undefined;
    this.#kind = KINDS[action.type];
    this.#inFlight++;
    const slot = this.#replies.open(size, "putBack" in action ? action.putBack : undefined);
    switch (action.type) {
      case "Read": {
        const last = this.#reads.at(-1);
        if (
          last?.number === this.#lastGroup && last.actions[0].stale === action.stale &&
          last.slots.length < MAX_GROUP_SIZE
        ) {
          return append(last, action, slot);
        }
        this.#reads.push({ number: ++this.#lastGroup, actions: [action], slots: [slot] });
        return;
      }
      case "Put":
        if (this.#puts?.slots.length === MAX_GROUP_SIZE || this.#putBytes + size > MAX_GROUP_BYTES) this.#startPuts();
        this.#putBytes += size;
        return append(this.#puts ??= { actions: [], slots: [] }, action, slot);
      case "Write":
        this.#startPuts();
        this.#write([slot], () => this.#server.backend.write(action), mayBeLarge(action.command));
        return;
      case "RunAlone":
        this.#write([slot], action.run, false);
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

  #startPuts(): void {
    if (this.#puts === undefined) return;
    const { actions, slots } = this.#puts;
    const command = actions.length === 1 ? actions[0].command : kvMerging.merge(actions.map(({ command }) => command));
    this.#puts = undefined;
    this.#putBytes = 0;
    void this.#write(slots, () => this.#server.backend.write({ command, reply: () => OK }), false);
  }

  /**
   * The size of a reply is known only after the read. A large one that cannot be written now is discarded, and the read
   * is repeated later. `reserved` is the room that such a read has waited for.
   */
  #read(group: ReadGroup, reserved = 0): void {
    const { backend, unread } = this.#server;
    const { actions, slots } = group;
    const finish = (replies: readonly RespReply[]): void => {
      const bytes = replies.reduce((sum, reply) => sum + sizeOfReply(reply), 0);
      const isLarge = bytes > SMALL_REPLY_BYTES;
      const isNext = this.#replies.isNext(slots[0]);
      if (isLarge && isNext && reserved === 0 && !unread.accepts(bytes)) {
        this.#maxQueries = 1;
        return unread.reserve(bytes, () => this.#read(group, bytes));
      }
      const length = isLarge && !isNext ? 0 : replies.length;
      this.#queries--;
      for (let i = 0; i < length; i++) slots[i].reply = replies[i];
      if (length < slots.length) {
        this.#reads.push({ ...group, actions: actions.slice(length), slots: slots.slice(length) });
        this.#reads.sort((a, b) => a.number - b.number);
        this.#maxQueries = 1;
      } else if (isNext && !isLarge) this.#maxQueries = MAX_QUERIES;
      this.#replied(length);
      if (reserved > 0) unread.release(reserved);
    };
    backend.read(actions.map(({ call }) => call), actions[0].stale).then(finish, (cause) => {
      this.#logFailure(cause);
      finish(slots.map(() => INTERNAL_READ_ERROR));
    });
  }

  async #write(slots: readonly Slot[], work: () => Promise<RespReply>, isLarge: boolean): Promise<void> {
    let reply: RespReply = INTERNAL_WRITE_ERROR;
    if (isLarge) this.#large++;
    try {
      reply = await work();
      // A retry must not run after a later request of the connection.
      for (let i = 0; i < MAX_RETRIES && isLeftOver(reply) && this.#replies.isLast(slots[0]); i++) reply = await work();
    } catch (cause) {
      this.#logFailure(cause);
    }
    if (isLarge) {
      const fitting = this.#server.limits.maxUnwrittenBytes / sizeOfReply(reply);
      this.#window = Math.max(MIN_WINDOW, Math.min(MAX_WINDOW, 2 * this.#window, fitting));
      this.#large--;
    }
    for (const slot of slots) slot.reply = reply;
    this.#replied(slots.length);
  }

  #replied(count: number): void {
    this.#inFlight -= count;
    if (this.#inFlight === 0) this.#kind = "nothing";
    this.#replies.writeCompleted();
    if (this.#reads.length > 0) this.resume();
    this.#progress();
  }

  #logFailure(cause: unknown): void {
    this.#server.logger.log("error", "A request failed with an internal error", { cause: String(cause) });
  }
}

function append<A>(group: Group<A>, action: A, slot: Slot): void {
  group.actions.push(action);
  group.slots.push(slot);
}

function mayBeLarge(command: KvCommand): boolean {
  return "returnOld" in command ? command.returnOld : command.type === "Take" || command.type === "Run";
}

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
