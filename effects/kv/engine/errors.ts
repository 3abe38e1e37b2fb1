// The errors of Redis commands. Their texts match those of Redis, because clients and scripts compare them.
//
// A command fails in one of two ways. `fail` ends only that command with an error reply. `LimitExceeded` rolls back the
// whole call.
import type { Bytes } from "../../../core/entry.ts";
import type { Failed } from "../machine/command.ts";
import { error, type ErrorReply } from "./reply.ts";
import { asLatin1 } from "./words.ts";

/** Thrown to end a command with an error reply, before it has written anything. It has no stack trace, which is costly. */
export class CommandError {
  constructor(readonly reply: ErrorReply) {}
}

/** Aborts the whole command, script or transaction and rolls back its writes. */
export class LimitExceeded extends Error {}

/** The limit was the call's disk allowance. */
export class AllowanceExceeded extends LimitExceeded {}

export const SYNTAX_ERROR: ErrorReply = error("ERR syntax error");
export const NOT_AN_INTEGER: ErrorReply = error("ERR value is not an integer or out of range");
export const NOT_A_FLOAT: ErrorReply = error("ERR value is not a valid float");
export const NO_SUCH_DATABASE: ErrorReply = error("ERR DB index is out of range");
export const WRONG_TYPE: ErrorReply = error("WRONGTYPE Operation against a key holding the wrong kind of value");

/** The reply for each reason of a typed command's failure. */
export const FAILURES: Readonly<Record<Failed["reason"], ErrorReply>> = {
  NotAnInteger: NOT_AN_INTEGER,
  Overflow: error("ERR increment or decrement would overflow"),
  TooLong: error("ERR string exceeds maximum allowed size (proto-max-bulk-len)"),
  NotADecimal: NOT_A_FLOAT,
  NoKey: error("ERR no such key"),
  Exists: error("ERR the destination key already exists"),
  NoDeadlines: error("ERR this server's store does not support expiry"),
  CannotClear: error("ERR this server's store cannot delete all keys at once: use SCAN and DEL"),
  WrongType: WRONG_TYPE,
};

/** Ends the command. A string gets the code `ERR`. */
export function fail(reason: string | ErrorReply): never {
  throw new CommandError(typeof reason === "string" ? error(`ERR ${reason}`) : reason);
}

/** Returns the reply of a {@linkcode CommandError} and rethrows anything else. */
export function replyOfError(cause: unknown): ErrorReply {
  if (cause instanceof CommandError) return cause.reply;
  throw cause;
}

const MAX_ECHOED = 128;

const UNSUPPORTED: readonly (readonly [RegExp, string])[] = [
  [/^(fcall|fcall_ro|function)$/i, "functions: use EVAL"],
  [/^x(ack|autoclaim|claim|group|pending|readgroup)$/i, "consumer groups: use XREAD"],
  [/^geo(add|dist|hash|pos|radius(bymember)?(_ro)?|search(store)?)$/i, "geo commands"],
  [/^pf(add|count|merge|debug|selftest)$/i, "HyperLogLog"],
  [/^(move|swapdb)$/i, "multiple databases"],
  [/^(dump|restore|migrate)$/i, "the RDB format"],
  [/^asking$/i, "sharding: every node serves every key"],
  [/^bitfield(_ro)?$/i, "bit fields: use SETBIT"],
  [/^(acl|debug|latency|module|monitor|shutdown|slowlog)$/i, "this administration command: see RAFT HELP"],
  [
    /^(bgrewriteaof|(bg|last)?save|failover|p?sync|replconf|replicaof|slaveof)$/i,
    "Redis persistence and replication: see RAFT HELP",
  ],
];

/** The Redis feature that a command belongs to, if RaftKV leaves it out. */
export function unsupportedFeature(name: Bytes): string | undefined {
  return UNSUPPORTED.find(([names]) => names.test(asLatin1(name, MAX_ECHOED)))?.[1];
}

export function unknownCommand(request: readonly Bytes[]): ErrorReply {
  let echoed = "";
  for (let i = 1; i < request.length && echoed.length < MAX_ECHOED; i++) {
    const [word] = asLatin1(request[i], MAX_ECHOED - echoed.length).split("\0"); // Redis prints C strings.
    echoed += `'${word}' `;
  }
  const feature = unsupportedFeature(request[0]);
  const hint = feature === undefined ? "" : `(RaftKV does not support ${feature})`;
  return error(`ERR unknown command '${asLatin1(request[0], MAX_ECHOED)}', with args beginning with: ${echoed}${hint}`);
}

export function unknownSubcommand(container: string, name: Bytes): ErrorReply {
  const [printed] = asLatin1(name, MAX_ECHOED).split("\0"); // Redis prints C strings.
  return error(`ERR unknown subcommand '${printed}'. Try ${container.toUpperCase()} HELP.`);
}

export function wrongArity(fullName: string): ErrorReply {
  return error(`ERR wrong number of arguments for '${fullName}' command`);
}
