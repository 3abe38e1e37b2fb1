// Turns one client's input bytes into output bytes, without touching a socket. The handler parses requests, checks
// their commands and the client's rights, and passes the resulting actions to the `Pipeline`, which writes the replies.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { allows, lackOf, type Rights } from "../../runtime/http/token.ts";
import { type CommandTable, findSubcommand, fitsArity, type FoundCommand } from "../engine/command_table.ts";
import { unknownCommand, unknownSubcommand, wrongArity } from "../engine/errors.ts";
import { error, type ErrorReply } from "../engine/reply.ts";
import { isWord } from "../engine/words.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import { type Action, respond } from "./action.ts";
import type { RequestMemory } from "./client_memory.ts";
import { type Client, isQueued, isSubscribed, tooManyWords, updateRights } from "./client_state.ts";
import type { CommandContext, CommandSpec } from "./context.ts";
import { NO_AUTH } from "./error_replies.ts";
import { Pipeline } from "./pipeline.ts";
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
  #deferred: Option<DeferredRequest> = O.none;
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
    const deferred = O.isSome(this.#deferred) ? this.#deferred.value.size : 0;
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
      const next = O.isSome(this.#deferred) ? this.#deferred : this.#next();
      if (O.isNone(next)) return "bytes";
      const { action, size } = next.value;
      if (!this.#pipeline.accepts(action)) {
        this.#deferred = next;
        return "progress";
      }
      this.#deferred = O.none;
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
    const request = this.#parser.next(client.rights !== "none", server.backend.machine.maxWords);
    if (O.isSome(request)) {
      server.counters.requests++;
      const queued = client.transaction;
      const action = this.#interpret(request.value);
      // After `EXEC`, the memory of the queued transaction belongs to this request.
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
    return respond(transaction.value.add(request, server.limits.maxRequestBytes, server.backend.machine.maxWords));
  }

  /** Validates in the same order as Redis: command name, arity, authentication. */
  #find(request: RespRequest): Either<Action, FoundCommand<CommandSpec>> {
    const { client, server } = this.#context;
    if (request.length === 0) return E.left(respond(tooManyWords(server.backend.machine.maxWords)));
    let found = this.#commands.find(request[0]);
    if (O.isNone(found)) return E.left(isFromBrowser(request[0]) ? HANG_UP : respond(unknownCommand(request)));
    if (found.value.spec.subcommands !== undefined && request.length > 1) {
      const { fullName } = found.value;
      found = findSubcommand(found.value, request[1]);
      if (O.isNone(found)) return E.left(respond(unknownSubcommand(fullName, request[1])));
    }
    const { spec, fullName } = found.value;
    if (!fitsArity(spec, request.length)) return E.left(respond(wrongArity(fullName)));
    if (client.rights !== "admin") {
      const needed = rightsFor(found.value);
      if (client.rights === "none" && needed !== "none") return E.left(respond(NO_AUTH));
      if (!allows(client.rights, needed)) return E.left(respond(error(`NOPERM '${fullName}' ${lackOf(needed)}`)));
    }
    const refused = refusalOf(spec, client, server.clock.now);
    return O.isSome(refused) ? E.left(refused.value) : E.right(found.value);
  }
}

/** Commands that Redis flags as administration, but that only show something. */
const READ_ONLY_ADMIN_COMMANDS: ReadonlySet<string> = new Set(["raft|status", "config|get"]);

function rightsFor({ fullName, spec: { data, flags } }: FoundCommand<CommandSpec>): Rights {
  if (flags.includes("no_auth")) return "none";
  if (flags.includes("admin") && !READ_ONLY_ADMIN_COMMANDS.has(fullName)) return "admin";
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
  "subscribe",
  "psubscribe",
  "ssubscribe",
  "unsubscribe",
  "punsubscribe",
  "sunsubscribe",
  "ping",
  "quit",
  "reset",
]);

function notWhileSubscribed({ name }: CommandSpec): ErrorReply {
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/** The action that rejects this command, if the connection's state forbids it. */
function refusalOf(spec: CommandSpec, client: Client, now: () => number): Option<Action> {
  if (client.protocol === 2 && isSubscribed(client) && !WHILE_SUBSCRIBED.has(spec.name)) {
    return O.some(respond(notWhileSubscribed(spec)));
  }
  const { databaseRefusedAt } = client;
  if (O.isNone(databaseRefusedAt) || !usesKeys(spec)) return O.none;
  const isOver = now() - databaseRefusedAt.value > CLOSE_AFTER_MS;
  return O.some(isOver ? { type: "Close", reply: O.some(WRONG_DATABASE) } : respond(WRONG_DATABASE));
}

function usesKeys({ data, group }: CommandSpec): boolean {
  return data !== undefined && group !== "pubsub";
}
