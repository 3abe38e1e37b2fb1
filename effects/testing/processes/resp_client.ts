// A small RESP client with pipelining and per-request deadlines.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Socket } from "../../kv/redis/socket.ts";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import { isInstance } from "../../base/realm.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { parseAddress } from "../../runtime/transport/address.ts";
import type { OperationOutcome, OperationRequest } from "../history/operation.ts";

export type RespOutcome =
  /** The server answered, perhaps with an error. */
  | { readonly type: "Reply"; readonly reply: Reply }
  /** The deadline passed. The connection is closed, because a late reply would be mistaken for the next one. */
  | { readonly type: "Timeout" }
  /** The connection ended before there was a reply. `sent` is false if the request never left. */
  | { readonly type: "Closed"; readonly sent: boolean };

interface PendingRequest {
  readonly answer: (outcome: RespOutcome) => void;
  readonly cancel: Cancel;
}

/** A connection to a RESP server. */
export class RespClient {
  readonly #connection: Socket;
  readonly #clock: Clock;
  readonly #waiting: PendingRequest[] = [];
  readonly #reading: Promise<void>;
  #writing: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(connection: Socket, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
    this.#reading = this.#read();
  }

  /** Connects to host:port, or returns an error message. */
  static async connect(address: Address, clock: Clock): Promise<Either<string, RespClient>> {
    const at = parseAddress(address);
    if (E.isLeft(at)) return E.left(`Cannot connect to ${address}: ${at.left}`);
    try {
      const connection = await Deno.connect({ ...at.right });
      connection.setNoDelay(true);
      return E.right(new RespClient(connection, clock));
    } catch (error) {
      return E.left(`Cannot connect to ${address}: ${isInstance(error, Error) ? error.message : error}`);
    }
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Sends a request and resolves with its outcome within `timeoutMs`. Never rejects. */
  ask(words: readonly string[], timeoutMs: number): Promise<RespOutcome> {
    if (this.#isClosed) return Promise.resolve({ type: "Closed", sent: false });
    const { promise, resolve } = Promise.withResolvers<RespOutcome>();
    const cancel = this.#clock.after(timeoutMs, () => {
      resolve({ type: "Timeout" });
      this.#shut();
    });
    this.#waiting.push({ answer: resolve, cancel });
    const bytes = encode(words);
    this.#writing = this.#writing.then(() => this.#write(bytes));
    return promise;
  }

  /** Closes the connection. Pending requests resolve as `Closed`. */
  async close(): Promise<void> {
    this.#shut();
    await this.#reading;
    await this.#writing;
  }

  async #write(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    try {
      for (let at = 0; at < bytes.length;) at += await this.#connection.write(bytes.subarray(at));
    } catch {
      this.#shut();
    }
  }

  async #read(): Promise<void> {
    const reader = new ReplyReader();
    const buffer = new Uint8Array(65_536);
    try {
      for (
        let count = await this.#connection.read(buffer);
        count !== null;
        count = await this.#connection.read(buffer)
      ) {
        for (const reply of reader.push(buffer.subarray(0, count))) this.#answer(reply);
      }
    } catch {
      // Treat a broken connection as closed.
    }
    this.#shut();
  }

  #answer(reply: Reply): void {
    const waiting = this.#waiting.shift();
    waiting?.cancel();
    waiting?.answer({ type: "Reply", reply });
  }

  #shut(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#connection.close();
    for (const { answer, cancel } of this.#waiting.splice(0)) {
      cancel();
      answer({ type: "Closed", sent: true });
    }
  }
}

function encode(words: readonly string[]): Uint8Array<ArrayBuffer> {
  const encoder = new TextEncoder();
  const parts = words.map((word) => `$${encoder.encode(word).length}\r\n${word}\r\n`);
  return encoder.encode(`*${words.length}\r\n${parts.join("")}`);
}

// ---- RESP connection ----
// Runs history operations against a node process over RESP.

/** Error codes which guarantee that the request was not and will not be executed. */
const NOT_EXECUTED_CODES: ReadonlySet<string> = new Set(["ERR", "NOTLEADER", "REJECTED", "OVERLOADED"]);

const FAILED: OperationOutcome = { ok: false, output: null };
const UNKNOWN: OperationOutcome = { ok: null, output: null };

export function toRedisCommand({ op, key, value, expect }: OperationRequest): readonly string[] {
  const text = value ?? "";
  switch (op) {
    case "get":
      return ["GET", key];
    case "put":
      return ["SET", key, text];
    case "append":
      return ["APPEND", key, text];
    case "cas":
      return expect === null ? ["SET", key, text, "NX"] : ["CAS", key, expect, text];
    case "delete":
      return ["DEL", key];
    case "incr":
      return ["INCR", key];
  }
}

/** Converts a RESP outcome to a history outcome. Throws if the reply type does not fit the request. */
export function outcomeOf(request: OperationRequest, outcome: RespOutcome): OperationOutcome {
  if (outcome.type === "Closed" && !outcome.sent) return FAILED;
  if (outcome.type !== "Reply") return UNKNOWN;
  const { reply } = outcome;
  if (reply instanceof ReplyError) return NOT_EXECUTED_CODES.has(reply.kind) ? FAILED : UNKNOWN;
  return { ok: true, output: outputOf(request, reply) };
}

function outputOf({ op, expect }: OperationRequest, reply: Reply): string | null {
  if (op === "get" && isValue(reply)) return reply;
  if (op === "put" && reply === "OK") return null;
  if (op === "cas" && expect === null && (reply === "OK" || reply === null)) return reply === null ? "0" : "1";
  const hasNumber = op === "append" || op === "incr" || op === "delete" || (op === "cas" && expect !== null);
  if (hasNumber && typeof reply === "number") return String(reply);
  throw new Error(`Unexpected reply to ${op}: ${JSON.stringify(reply)}.`);
}

export function isValue(reply: Reply): reply is string | null {
  return typeof reply === "string" || reply === null;
}

// ---- RESP reply ----
// An incremental parser for RESP 2 replies.

export type Reply = string | number | null | ReplyError | readonly Reply[];

export class ReplyError {
  /** The error text, which starts with the error code. */
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }

  /** The error code: the first word of the message. */
  get kind(): string {
    return this.message.split(" ", 1)[0];
  }
}

/** A reply and the offset after it. */
interface Parsed {
  readonly reply: Reply;
  readonly next: number;
}

const CR = 13;

/** Buffers bytes and parses complete replies from them. */
export class ReplyReader {
  #bytes: Uint8Array<ArrayBuffer> = new Uint8Array(0);

  /** Adds bytes and returns the replies that they complete. Throws on invalid RESP. */
  push(chunk: Uint8Array): readonly Reply[] {
    const bytes = new Uint8Array(this.#bytes.length + chunk.length);
    bytes.set(this.#bytes);
    bytes.set(chunk, this.#bytes.length);
    const replies: Reply[] = [];
    let at = 0;
    for (let parsed = parse(bytes, at); parsed !== undefined; parsed = parse(bytes, at)) {
      replies.push(parsed.reply);
      at = parsed.next;
    }
    this.#bytes = bytes.subarray(at);
    return replies;
  }
}

/** Parses the reply at offset `at`. Returns undefined if it is incomplete. */
function parse(bytes: Uint8Array, at: number): Parsed | undefined {
  const end = bytes.indexOf(CR, at);
  if (end < 0 || end + 1 >= bytes.length) return undefined;
  const line = text(bytes, at + 1, end);
  const next = end + 2;
  switch (String.fromCharCode(bytes[at])) {
    case "+":
      return { reply: line, next };
    case "-":
      return { reply: new ReplyError(line), next };
    case ":":
      return { reply: Number(line), next };
    case "$":
      return parseBulk(bytes, next, Number(line));
    case "*":
      return parseList(bytes, next, Number(line));
  }
  throw new Error(`Cannot read a reply: it begins with ${text(bytes, at, end).slice(0, 40)}.`);
}

function parseBulk(bytes: Uint8Array, at: number, length: number): Parsed | undefined {
  if (length < 0) return { reply: null, next: at };
  const next = at + length + 2;
  return next > bytes.length ? undefined : { reply: text(bytes, at, at + length), next };
}

function parseList(bytes: Uint8Array, at: number, length: number): Parsed | undefined {
  if (length < 0) return { reply: null, next: at };
  const list: Reply[] = [];
  let next = at;
  for (let i = 0; i < length; i++) {
    const parsed = parse(bytes, next);
    if (parsed === undefined) return undefined;
    list.push(parsed.reply);
    next = parsed.next;
  }
  return { reply: list, next };
}

function text(bytes: Uint8Array, from: number, to: number): string {
  return new TextDecoder().decode(bytes.subarray(from, to));
}
