// Turns one client's input bytes into output bytes, without touching a socket. The handler parses requests, checks
// their commands and the client's rights, and passes the resulting actions to the `Pipeline`, which writes the replies.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { CommandTable } from "../engine/command_table.ts";
import { error } from "../engine/reply.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import { type Action, respond } from "./action.ts";
import type { RequestMemory } from "./client_memory.ts";
import { isQueued, updateRights } from "./client_state.ts";
import type { CommandContext, CommandSpec } from "./context.ts";
import { Pipeline } from "./pipeline.ts";
import { ReplyWriter } from "./reply_writer.ts";
import { RequestParser, type RespRequest } from "./request_parser.ts";
import { checkRequest } from "./check_request.ts";

/** What the handler needs next: more input, a completed request, or nothing because the connection is closing. */
export type Waiting = "bytes" | "progress" | "nothing";

/** The memory of a request in flight besides its bytes, if it has few words. */
const REQUEST_BYTES = 1_024;
const FEW_WORDS = 16;

/** The action of a request, and the memory that the request holds in bytes. */
interface ParsedRequest {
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
  /** A request that the pipeline does not accept yet. */
  #deferred: Option<ParsedRequest> = O.none;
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

  /** Whether the limits allow another request. Even if the server's memory is full, each client may have one in flight. */
  #mayStart(): boolean {
    const { limits: { maxUnanswered, maxUnansweredBytes }, requests } = this.#context.server;
    return !this.#pipeline.alone &&
      (this.#pipeline.unanswered === 0 || !requests.isFull) &&
      this.#pipeline.unanswered < maxUnanswered &&
      this.#pipeline.unansweredBytes < maxUnansweredBytes &&
      this.#pipeline.hasRoomForReplies;
  }

  /** The next request in the input. A protocol error becomes a request that closes the connection. */
  #next(): Option<ParsedRequest> {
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
    const found = checkRequest(request, this.#commands, this.#context);
    if (E.isLeft(found)) {
      if (O.isSome(transaction)) transaction.value.isAborted = true;
      return found.left;
    }
    const { spec, fullName } = found.right;
    client.lastCommand = fullName;
    if (O.isNone(transaction) || !isQueued(spec)) return spec.interpret(request, this.#context);
    return respond(transaction.value.add(request, server.limits.maxRequestBytes, server.backend.machine.maxWords));
  }
}

function sizeOf(request: RespRequest): number {
  let size = Math.max(0, request.length - FEW_WORDS) * WORD_BYTES;
  for (let i = 0; i < request.length; i++) size += request[i].length;
  return size;
}
