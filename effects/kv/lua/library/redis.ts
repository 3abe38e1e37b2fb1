// The `redis` library of Lua scripts. Its main function is `redis.call`, which runs a command through the `ScriptHost`
// and charges the script for the command's work.
import { createHash } from "node:crypto";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import type { LogLevel } from "../../../base/logging/logger.ts";
import { asLatin1, asText, fromLatin1 } from "../../engine/words.ts";
import { formatDouble } from "../../engine/doubles.ts";
import { error, type Protocol, type RespReply } from "../../engine/reply.ts";
import { complete, isSteps, type Work } from "../../engine/steps.ts";
import { REDIS_VERSION } from "../../engine/version.ts";
import { WORD_BYTES } from "../../machine/cluster_limits.ts";
import { type Arguments, type Library, LuaError, type Task, toNumber, toText } from "../arguments.ts";
import { meter } from "../meter.ts";
import { toValue } from "../replies.ts";
import { Table, type Value } from "../table.ts";
import { unsupported } from "./base.ts";

/** What a script can do outside the interpreter. */
export interface ScriptHost {
  call(request: readonly Bytes[]): Work<RespReply>;
  log(level: LogLevel, text: string): void;
  /** A number in [0, 1) that is the same on every replica. */
  random(): number;
}

export interface RedisState extends ScriptHost {
  protocol: Protocol;
  /** Whether an exception would come from a command and not from the interpreter. */
  isInCommand?: boolean;
}

const LEVELS: readonly LogLevel[] = ["debug", "debug", "info", "warn"];
const [MAJOR, MINOR, PATCH] = REDIS_VERSION.split(".").map(Number);
const REPL_ALL = 3;
const MAX_LOG_LENGTH = 1_024;
/** The instructions that are charged for starting a command, and for each of its steps. */
const COMMAND_COST = 25;
const STEP_COST = 10;
/** A command that reads or writes large values is charged an additional step for each of these. */
const BYTES_PER_STEP = 1_024;

/** A hash table of recently converted arguments, for `bytesOf`. */
const sharedWords = Array.from({ length: 1_024 }, () => ({ word: "", bytes: NO_BYTES }));
const MAX_SHARED_LENGTH = 64;
const HASHED_LENGTH = 8;
/** V8 copies shorter substrings. */
const MIN_SLICE_LENGTH = 13;

export const REDIS: Library<RedisState> = {
  LOG_DEBUG: 0,
  LOG_VERBOSE: 1,
  LOG_NOTICE: 2,
  LOG_WARNING: 3,
  REPL_NONE: 0,
  REPL_AOF: 1,
  REPL_SLAVE: 2,
  REPL_REPLICA: 2,
  REPL_ALL,
  REDIS_VERSION,
  REDIS_VERSION_NUM: MAJOR << 16 | MINOR << 8 | PATCH,
  call: (args, state) => call(args, state, "raise"),
  pcall: (args, state) => call(args, state, "return"),
  sha1hex(args) {
    if (args.count !== 1) fail("wrong number of arguments");
    const text = toText(args.any(1)) ?? "";
    meter.scan(1_024 + text.length);
    return sha1(fromLatin1(text));
  },
  error_reply: (args) => replyTable(args, (text) => ({ err: withErrorCode(text) })),
  status_reply: (args) => replyTable(args, (ok) => ({ ok })),
  log({ values: [level, ...words] }, state) {
    if (words.length === 0) fail("redis.log() requires two arguments or more.");
    const levelNumber = toNumber(level) ?? fail("First argument must be a number (log level).");
    const name = LEVELS[Math.trunc(levelNumber)];
    const parts = words.flatMap((word) => toText(word)?.slice(0, MAX_LOG_LENGTH) ?? []);
    const text = parts.join(" ").slice(0, MAX_LOG_LENGTH);
    meter.scan(text.length);
    state.log(name ?? fail("Invalid debug level."), asText(fromLatin1(text)));
    return [];
  },
  setresp(args, state) {
    if (args.count !== 1) fail("redis.setresp() requires one argument.");
    const version = toNumber(args.any(1));
    state.protocol = version === 2 || version === 3 ? version : fail("RESP version must be 2 or 3.");
    return [];
  },
  replicate_commands: () => true,
  set_repl: (args) =>
    toNumber(args.optional(1)) === REPL_ALL
      ? []
      : fail("Invalid replication flags: RaftKV supports only redis.REPL_ALL"),
  breakpoint: () => false,
  debug: () => [],
  acl_check_cmd: unsupported("redis.acl_check_cmd"),
};

export function sha1(bytes: Bytes): string {
  return createHash("sha1").update(bytes).digest("hex");
}

/** What happens to an error reply: `redis.call` raises it, and `redis.pcall` returns it. */
type OnError = "raise" | "return";

/** Runs a command. Most commands finish at once, and need no generator. */
function call({ values }: Arguments, state: RedisState, onError: OnError): Value | Task {
  const { journal } = meter;
  const { borrowed, bytes } = journal;
  const work = startCommand(values, state);
  return isSteps(work) || journal.bytes - bytes >= BYTES_PER_STEP
    ? finishCommand(work, state, onError, borrowed, bytes)
    : resultOf(work, state, onError, borrowed);
}

function startCommand(values: readonly Value[], state: RedisState): Work<RespReply> {
  if (values.length === 0) return error("ERR Please specify at least one argument for this redis lib call");
  const request = new Array<Bytes>(values.length);
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    const word = typeof value === "number" ? formatDouble(value) : value;
    if (typeof word !== "string") return error("ERR Lua redis lib command arguments must be strings or integers");
    meter.allocate(word.length, word.length + WORD_BYTES);
    request[i] = bytesOf(word);
  }
  meter.execute(COMMAND_COST);
  state.isInCommand = true;
  return state.call(request);
}

/** Charges for the steps of a command and pauses between them. `borrowed` and `bytes` are from before the command. */
function* finishCommand(
  work: Work<RespReply>,
  state: RedisState,
  onError: OnError,
  borrowed: number,
  bytes: number,
): Task {
  const steps = isSteps(work) ? work : complete(work);
  let next = steps.next();
  for (; !next.done; next = steps.next()) {
    meter.execute(STEP_COST);
    if (next.value !== undefined || meter.isPauseDue) yield next.value;
  }
  for (let left = meter.journal.bytes - bytes; left >= BYTES_PER_STEP; left -= BYTES_PER_STEP) {
    meter.execute(STEP_COST);
    if (meter.isPauseDue) yield;
  }
  return resultOf(next.value, state, onError, borrowed);
}

function resultOf(reply: RespReply, state: RedisState, onError: OnError, borrowedBefore: number): Value {
  state.isInCommand = false;
  const { journal } = meter;
  const borrowedByCommand = journal.borrowed - borrowedBefore;
  const value = toValue(reply, state.protocol);
  journal.borrow(-borrowedByCommand);
  if (onError === "raise" && reply.type === "Error") throw new LuaError(value);
  return value;
}

/** Scripts repeat their command names, fields and keys, and allocating bytes for them costs more than a lookup. */
function bytesOf(word: string): Bytes {
  const { length } = word;
  if (length === 0 || length > MAX_SHARED_LENGTH) return fromLatin1(word);
  // Keys tend to differ at their end. A collision only costs an allocation.
  let hash = length;
  for (let i = Math.max(0, length - HASHED_LENGTH); i < length; i++) hash = (hash * 31 + word.charCodeAt(i)) | 0;
  const shared = sharedWords[hash & (sharedWords.length - 1)];
  if (shared.word !== word) {
    shared.bytes = fromLatin1(word);
    // `word` may be a slice that keeps a long string alive.
    shared.word = length < MIN_SLICE_LENGTH ? word : asLatin1(shared.bytes);
  }
  return shared.bytes;
}

function replyTable({ values }: Arguments, fields: (text: string) => Record<string, Value>): Table {
  const [text] = values;
  return Table.from(
    typeof text === "string" && values.length === 1 ? fields(text) : { err: "ERR wrong number or type of arguments" },
  );
}

function withErrorCode(text: string): string {
  meter.scan(text.length);
  const message = text.replace(/^-/, "");
  return message.includes(" ") ? message : `ERR ${message}`;
}

function fail(message: string): never {
  throw new LuaError(Table.from({ err: `ERR ${message}` }));
}
