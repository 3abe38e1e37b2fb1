// The Redis commands for strings and counters. Most writes translate into one typed command of the state machine, which
// `../machine/execute.ts` executes.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import type { Args, Context, DataCommand, Translation } from "../engine/context.ts";
import { command, typedCommand } from "../engine/definition.ts";
import { fail, FAILURES, SYNTAX_ERROR, wrongArity } from "../engine/errors.ts";
import { bulk, integer, list, type RespReply } from "../engine/reply.ts";
import { mapSteps } from "../engine/steps.ts";
import type { Lifetime, Set as SetCommand } from "../machine/command.ts";
import { isInt64 } from "../machine/int64.ts";
import { parseExpiry, type TimeUnit } from "./expiry.ts";
import { inPairs, int, int64, keyword, offsetsOf, parseOptions } from "./parse.ts";
import { asOldValue, asResult, asStatus } from "./replies.ts";

const cf = "default";
const EXPIRATION = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";

export const STRING_COMMANDS: readonly DataCommand[] = [
  command(
    "GET key",
    "1.0.0 O(1) readonly fast",
    "Returns the value of a key",
    (context, args) => bulk(context.string(args[0])),
  ),
  command(
    "MGET key [key ...]",
    "1.0.0 O(N) readonly fast",
    "Returns the values of keys atomically",
    function* ({ space }, keys) {
      return list(yield* mapSteps(keys, (key) => bulk(O.toUndefined(space.get(cf, key)))));
    },
  ),
  command(
    "STRLEN key",
    "2.2.0 O(1) readonly fast",
    "Returns the length of a value",
    (context, [key]) => {
      // `lengthOf` avoids reading the value. If it finds none, `string` fails for a key of another type.
      const length = O.toUndefined(context.space.lengthOf(cf, key)) || context.string(key)?.length;
      return integer(length ?? 0);
    },
  ),
  command("GETRANGE key start end", "2.4.0 O(N) readonly", "Returns a substring", getRange),
  command("SUBSTR key start end", "1.0.0 O(N) readonly", "Returns a substring", getRange),
  typedCommand(
    `SET key value [NX | XX] [GET] [${EXPIRATION} | KEEPTTL]`,
    "1.0.0 O(1) write denyoom",
    "Sets the value of a key",
    (args) => {
      if (args.length === 2) return { command: plainSet(args[0], args[1]), reply: asStatus };
      const { expiry, ...conditions } = setOptions(args.slice(2), "set");
      const write = { ...plainSet(args[0], args[1]), ...conditions };
      const lifetime = expiry?.();
      return {
        command: lifetime === undefined ? write : { ...write, type: "SetLiving", cf, lifetime },
        reply: write.returnOld ? asOldValue : asStatus,
      };
    },
  ),
  typedCommand(
    "SETEX key seconds value",
    "2.0.0 O(1) write denyoom",
    "Sets a value with a TTL in seconds",
    (args) => setWithTtl(args, "ex", "setex"),
  ),
  typedCommand(
    "PSETEX key milliseconds value",
    "2.6.0 O(1) write denyoom",
    "Sets a value with a TTL in milliseconds",
    (args) => setWithTtl(args, "px", "psetex"),
  ),
  typedCommand(
    "SETNX key value",
    "1.0.0 O(1) write denyoom fast",
    "Sets a value if the key does not exist",
    ([key, value]) => ({
      command: { ...plainSet(key, value), condition: "ifAbsent" },
      reply: asResult,
    }),
  ),
  typedCommand(
    "GETSET key value",
    "1.0.0 O(1) write denyoom fast",
    "Sets a value and returns the old one",
    ([key, value]) => ({
      command: { ...plainSet(key, value), returnOld: true },
      reply: asOldValue,
    }),
  ),
  typedCommand("GETDEL key", "6.2.0 O(1) write fast", "Deletes a key and returns its value", ([key]) => ({
    command: { type: "Take", cf, key },
    reply: asOldValue,
  })),
  command(
    `GETEX key [${EXPIRATION} | PERSIST]`,
    "6.2.0 O(1) write fast",
    "Returns a value and changes its TTL",
    function* (context, [key, ...words]) {
      const { expiry } = setOptions(words, "getex");
      const value = context.string(key);
      const lifetime = value && expiry?.();
      if (lifetime !== undefined) {
        yield* context.apply({
          type: "Expire",
          cf,
          key,
          lifetime,
          condition: lifetime.type === "Forever" ? "ifMortal" : "always",
        });
      }
      return bulk(value);
    },
  ),
  typedCommand(
    "MSET key value [key value ...]",
    "1.0.1 O(N) write denyoom",
    "Sets several values atomically",
    (args) => ({
      command: { type: "SetMany", cf, pairs: inPairs(args, wrongArity("mset")) },
      reply: asStatus,
    }),
  ),
  typedCommand(
    "MSETNX key value [key value ...]",
    "1.0.1 O(N) write denyoom",
    "Sets several values if none of the keys exists",
    (args) => ({
      command: { type: "SetNew", cf, pairs: inPairs(args, wrongArity("msetnx")) },
      reply: asResult,
    }),
  ),
  typedCommand(
    "CAS key expected new",
    "0.1.0 O(1) write denyoom fast",
    "Sets a value if it equals the expected one",
    ([key, expected, value]) => ({
      command: { type: "CompareAndSet", cf, key, value, expected: O.some(expected) },
      reply: asResult,
    }),
  ),
  typedCommand("APPEND key value", "2.0.0 O(1) write denyoom fast", "Appends to a value", ([key, value]) => ({
    command: { type: "AppendValue", cf, key, value },
    reply: asResult,
  })),
  typedCommand(
    "SETRANGE key offset value",
    "2.2.0 O(1) write denyoom",
    "Overwrites part of a value",
    ([key, position, value], limits) => {
      if (int(position) < 0) fail("offset is out of range");
      const offset = value.length > 0 ? int(position) : 0;
      if (offset + value.length > limits.maxAppendedBytes) fail(FAILURES.TooLong);
      return { command: { type: "SetRange", cf, key, offset, value }, reply: asResult };
    },
  ),
  typedCommand(
    "INCR key",
    "1.0.0 O(1) write denyoom fast",
    "Increments an integer by one",
    ([key]) => increment(key, 1n),
  ),
  typedCommand(
    "DECR key",
    "1.0.0 O(1) write denyoom fast",
    "Decrements an integer by one",
    ([key]) => increment(key, -1n),
  ),
  typedCommand(
    "INCRBY key increment",
    "1.0.0 O(1) write denyoom fast",
    "Increments an integer",
    ([key, by]) => increment(key, int64(by)),
  ),
  typedCommand(
    "DECRBY key decrement",
    "1.0.0 O(1) write denyoom fast",
    "Decrements an integer",
    ([key, by]) => increment(key, -int64(by)),
  ),
  typedCommand(
    "INCRBYFLOAT key increment",
    "2.6.0 O(1) write denyoom fast",
    "Increments a decimal number",
    ([key, by]) => {
      if (/^[+-]?inf(inity)?$/.test(keyword(by))) fail("increment would produce NaN or Infinity");
      return { command: { type: "AddDecimal", cf, key, by }, reply: asResult };
    },
  ),
];

export function plainSet(key: Bytes, value: Bytes): SetCommand {
  return { type: "Set", cf, key, value, condition: "always", returnOld: false };
}

function getRange(context: Context, [key, first, last]: Args): RespReply {
  const start = int(first);
  const end = int(last);
  const value = context.string(key) ?? NO_BYTES;
  // A view would keep the whole value in memory until the client has read the reply.
  return bulk(value.slice(...offsetsOf(value.length, start, end)));
}

function setWithTtl([key, time, value]: Args, unit: TimeUnit, name: string): Translation {
  return {
    command: { ...plainSet(key, value), type: "SetLiving", cf, lifetime: parseExpiry(time, unit, name) },
    reply: asStatus,
  };
}

function increment(key: Bytes, by: bigint): Translation {
  return isInt64(by)
    ? { command: { type: "Increment", cf, key, by }, reply: asResult }
    : fail("decrement would overflow");
}

interface SetOptions {
  condition: SetCommand["condition"];
  returnOld: boolean;
  /** Deferred, because Redis validates the time last. */
  expiry?: () => Lifetime;
}

/** Parses the options of `SET` or `GETEX`. An option may repeat, but two different conditions or expiries conflict. */
function setOptions(words: Args, name: "set" | "getex"): SetOptions {
  const options: SetOptions = { condition: "always", returnOld: false };
  const conditions = new Set<string>();
  const expiries = new Set<string>();
  const isSet = name === "set";
  const requireCondition = (condition: SetCommand["condition"]): void => {
    conditions.add(condition);
    options.condition = condition;
  };
  const expireBy = (kind: string, expiry: () => Lifetime): void => {
    expiries.add(kind);
    options.expiry = expiry;
  };
  const timed = (unit: TimeUnit) => (time: Bytes): void => expireBy(unit, () => parseExpiry(time, unit, name));
  parseOptions(words, {
    ex: timed("ex"),
    px: timed("px"),
    exat: timed("exat"),
    pxat: timed("pxat"),
    nx: isSet && (() => requireCondition("ifAbsent")),
    xx: isSet && (() => requireCondition("ifPresent")),
    get: isSet && (() => options.returnOld = true),
    keepttl: isSet && (() => expireBy("keepttl", () => ({ type: "Kept" }))),
    persist: !isSet && (() => expireBy("persist", () => ({ type: "Forever" }))),
  });
  return conditions.size > 1 || expiries.size > 1 ? fail(SYNTAX_ERROR) : options;
}
