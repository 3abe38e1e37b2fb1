// TTLs. A key expires when the log time reaches its deadline.
import type { Bytes } from "../../../core/entry.ts";
import type { Args, DataCommand, Handler, Translation } from "../engine/context.ts";
import { command, typed } from "../engine/definition.ts";
import { fail } from "../engine/errors.ts";
import { integer } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import type { Expire, Lifetime } from "../machine/command.ts";
import { isInt64 } from "../machine/int64.ts";
import { int64, keyword, MAX_MS } from "./parse.ts";
import { asResult } from "./replies.ts";

/** Seconds or milliseconds, relative or absolute, named after the options of `SET`. */
export type TimeUnit = "ex" | "px" | "exat" | "pxat";

export const EXPIRY_COMMANDS: readonly DataCommand[] = [
  typed(
    "EXPIRE key seconds [NX | XX | GT | LT]",
    "1.0.0 O(1) write fast",
    "Sets a TTL in seconds",
    expire("ex", "expire"),
  ),
  typed(
    "PEXPIRE key milliseconds [NX | XX | GT | LT]",
    "2.6.0 O(1) write fast",
    "Sets a TTL in milliseconds",
    expire("px", "pexpire"),
  ),
  typed(
    "EXPIREAT key unix-time-seconds [NX | XX | GT | LT]",
    "1.2.0 O(1) write fast",
    "Sets the expiry time in seconds",
    expire("exat", "expireat"),
  ),
  typed(
    "PEXPIREAT key unix-time-milliseconds [NX | XX | GT | LT]",
    "2.6.0 O(1) write fast",
    "Sets the expiry time in milliseconds",
    expire("pxat", "pexpireat"),
  ),
  typed("PERSIST key", "2.2.0 O(1) write fast", "Removes a TTL", ([key]) => ({
    command: { type: "Expire", cf: "default", key, lifetime: { type: "Forever" }, condition: "ifMortal" },
    reply: asResult,
  })),
  command("TTL key", "1.0.0 O(1) readonly fast", "Returns the TTL in seconds", report("ex")),
  command("PTTL key", "2.6.0 O(1) readonly fast", "Returns the TTL in milliseconds", report("px")),
  command("EXPIRETIME key", "7.0.0 O(1) readonly fast", "Returns the expiry time in seconds", report("exat")),
  command("PEXPIRETIME key", "7.0.0 O(1) readonly fast", "Returns the expiry time in milliseconds", report("pxat")),
];

export function parseExpiry(time: Bytes, unit: TimeUnit, name: string, allowsPast = false): Lifetime {
  const exact = int64(time) * (unit.startsWith("ex") ? 1_000n : 1n);
  const isRelative = !unit.endsWith("at");
  // MAX_MS stands in for the current time, which Redis adds before it checks for overflow.
  if (!isInt64(exact) || isRelative && !isInt64(exact + BigInt(MAX_MS)) || exact <= 0n && !allowsPast) {
    fail(`invalid expire time in '${name}' command`);
  }
  const ms = Math.min(Math.max(0, Number(exact)), MAX_MS);
  return isRelative ? { type: "For", ms } : { type: "Until", time: ms };
}

function expire(unit: TimeUnit, name: string): (args: Args) => Translation {
  return ([key, time, ...words]) => ({
    command: {
      type: "Expire",
      cf: "default",
      key,
      condition: conditionOf(words),
      lifetime: parseExpiry(time, unit, name, true),
    },
    reply: asResult,
  });
}

function conditionOf(words: Args): Expire["condition"] {
  for (const word of words) {
    if (!/^(nx|xx|gt|lt)$/.test(keyword(word))) fail(`Unsupported option ${asLatin1(word, 128)}`);
  }
  const given = new Set(words.map(keyword));
  if (given.has("nx")) {
    return given.size > 1 ? fail("NX and XX, GT or LT options at the same time are not compatible") : "ifForever";
  }
  if (given.has("gt")) {
    return given.has("lt") ? fail("GT and LT options at the same time are not compatible") : "ifEarlier";
  }
  if (given.has("lt")) return given.has("xx") ? "ifMortalAndLater" : "ifLater";
  return given.has("xx") ? "ifMortal" : "always";
}

function report(unit: TimeUnit): Handler {
  return ({ environment: { now, space } }, [key]) => {
    const deadline = space.describe(key)?.deadline;
    if (deadline === undefined || deadline === Infinity) return integer(deadline === undefined ? -2 : -1);
    const ms = Math.max(0, unit.endsWith("at") ? deadline : deadline - now);
    return integer(unit.startsWith("ex") ? Math.floor((ms + 500) / 1_000) : ms);
  };
}
