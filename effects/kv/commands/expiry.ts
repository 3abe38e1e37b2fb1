// The Redis commands that set, remove and report a key's TTL. A key expires when the log time, on which all replicas
// agree, reaches its deadline.
import type { Bytes } from "../../../core/entry.ts";
import type { Args, DataCommand, Handler, Translation } from "../engine/context.ts";
import { command, typedCommand } from "../engine/definition.ts";
import { fail } from "../engine/errors.ts";
import { integer } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import type { Expire, Lifetime } from "../machine/command.ts";
import { isInt64 } from "../machine/int64.ts";
import { int64, keyword, MAX_MS } from "./parse.ts";
import { asResult } from "./replies.ts";

/** Seconds or milliseconds, relative or absolute, named after the options of `SET`. */
export type TimeUnit = "ex" | "px" | "exat" | "pxat";

const NO_KEY_REPLY = integer(-2);
const NO_TTL_REPLY = integer(-1);

export const EXPIRY_COMMANDS: readonly DataCommand[] = [
  typedCommand(
    "EXPIRE key seconds [NX | XX | GT | LT]",
    "1.0.0 O(1) write fast",
    "Sets a TTL in seconds",
    expire("ex", "expire"),
  ),
  typedCommand(
    "PEXPIRE key milliseconds [NX | XX | GT | LT]",
    "2.6.0 O(1) write fast",
    "Sets a TTL in milliseconds",
    expire("px", "pexpire"),
  ),
  typedCommand(
    "EXPIREAT key unix-time-seconds [NX | XX | GT | LT]",
    "1.2.0 O(1) write fast",
    "Sets the expiry time in seconds",
    expire("exat", "expireat"),
  ),
  typedCommand(
    "PEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT]",
    "2.6.0 O(1) write fast",
    "Sets the expiry time in milliseconds",
    expire("pxat", "pexpireat"),
  ),
  typedCommand("PERSIST key", "2.2.0 O(1) write fast", "Removes a TTL", ([key]) => ({
    command: { type: "Expire", cf: "default", key, lifetime: { type: "Forever" }, condition: "ifMortal" },
    reply: asResult,
  })),
  command("TTL key", "1.0.0 O(1) readonly fast", "Returns the TTL in seconds", reportExpiry("ex")),
  command("PTTL key", "2.6.0 O(1) readonly fast", "Returns the TTL in milliseconds", reportExpiry("px")),
  command("EXPIRETIME key", "7.0.0 O(1) readonly fast", "Returns the expiry time in seconds", reportExpiry("exat")),
  command(
    "PEXPIRETIME key",
    "7.0.0 O(1) readonly fast",
    "Returns the expiry time in milliseconds",
    reportExpiry("pxat"),
  ),
];

/** Parses the expiry time of the command `name`. A time of zero or less is an error, unless `allowsPast` is set. */
export function parseExpiry(time: Bytes, unit: TimeUnit, name: string, { allowsPast = false } = {}): Lifetime {
  const exactMs = int64(time) * (isInSeconds(unit) ? 1_000n : 1n);
  // MAX_MS stands in for the current time, which Redis adds before it checks for overflow.
  const overflows = !isInt64(exactMs) || (!isAbsolute(unit) && !isInt64(exactMs + BigInt(MAX_MS)));
  if (overflows || (exactMs <= 0n && !allowsPast)) fail(`invalid expire time in '${name}' command`);
  const ms = Math.min(Math.max(0, Number(exactMs)), MAX_MS);
  return isAbsolute(unit) ? { type: "Until", time: ms } : { type: "For", ms };
}

function isInSeconds(unit: TimeUnit): boolean {
  return unit === "ex" || unit === "exat";
}

function isAbsolute(unit: TimeUnit): boolean {
  return unit === "exat" || unit === "pxat";
}

function expire(unit: TimeUnit, name: string): (args: Args) => Translation {
  return ([key, time, ...words]) => ({
    command: {
      type: "Expire",
      cf: "default",
      key,
      condition: conditionOf(words),
      lifetime: parseExpiry(time, unit, name, { allowsPast: true }),
    },
    reply: asResult,
  });
}

/** Translates `NX`, `XX`, `GT` and `LT`. A condition describes the key's current deadline, so `GT` is `ifEarlier`. */
function conditionOf(words: Args): Expire["condition"] {
  for (const word of words) {
    if (!/^(nx|xx|gt|lt)$/.test(keyword(word))) fail(`Unsupported option ${asLatin1(word, 128)}`);
  }
  const options = new Set(words.map(keyword));
  if (options.has("nx")) {
    return options.size > 1 ? fail("NX and XX, GT or LT options at the same time are not compatible") : "ifForever";
  }
  if (options.has("gt")) {
    return options.has("lt") ? fail("GT and LT options at the same time are not compatible") : "ifEarlier";
  }
  if (options.has("lt")) return options.has("xx") ? "ifMortalAndLater" : "ifLater";
  return options.has("xx") ? "ifMortal" : "always";
}

function reportExpiry(unit: TimeUnit): Handler {
  return ({ environment: { now, space } }, [key]) => {
    const deadline = space.describe(key)?.deadline;
    if (deadline === undefined) return NO_KEY_REPLY;
    if (deadline === Infinity) return NO_TTL_REPLY;
    const ms = Math.max(0, isAbsolute(unit) ? deadline : deadline - now);
    return integer(isInSeconds(unit) ? Math.floor((ms + 500) / 1_000) : ms);
  };
}
