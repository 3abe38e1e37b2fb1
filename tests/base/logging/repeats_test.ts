import { assertEquals } from "@std/assert";
import type { LogFields, Logger } from "../../../effects/base/logging/mod.ts";
import { limitRecentRepeats, limitRepeats } from "../../../effects/base/logging/repeats.ts";

class Kept implements Logger {
  readonly events: [message: string, fields: LogFields | undefined][] = [];

  log(_level: string, message: string, fields?: LogFields): void {
    this.events.push([message, fields]);
  }
}

function setup(everyMs: number, key?: (level: string, message: string, fields: LogFields | undefined) => string) {
  const kept = new Kept();
  let now = 0;
  const logger = limitRepeats(kept, { clock: { now: () => now }, everyMs, key });
  return { kept, logger, pass: (ms: number) => void (now += ms) };
}

Deno.test("repeated events are rate-limited and report how many were suppressed", () => {
  const { kept, logger, pass } = setup(1_000);
  for (let i = 0; i < 10; i++) {
    logger.log("warn", "Slow.", { i });
    pass(300);
  }
  pass(5_000);
  logger.log("warn", "Slow.");
  assertEquals(kept.events, [
    ["Slow.", { i: 0 }],
    ["Slow.", { i: 4, repeats: 3 }],
    ["Slow.", { i: 8, repeats: 3 }],
    ["Slow.", { repeats: 1 }],
  ]);
});

Deno.test("events with different messages or levels are limited separately", () => {
  const { kept, logger } = setup(1_000);
  logger.log("warn", "Slow.");
  logger.log("error", "Slow.");
  logger.log("warn", "Full.");
  logger.log("warn", "Full.", { x: 1 });
  assertEquals(kept.events.map(([message]) => message), ["Slow.", "Slow.", "Full."]);
});

Deno.test("a key may tell events apart by their fields", () => {
  const { kept, logger } = setup(1_000, (_level, message, fields) => `${message} ${fields?.peer}`);
  for (const peer of [1, 2, 1, 2, 3]) logger.log("warn", "Refused.", { peer });
  assertEquals(kept.events.map(([, fields]) => fields?.peer), [1, 2, 3]);
});

Deno.test("an infinite interval logs each event once", () => {
  const { kept, logger, pass } = setup(Infinity);
  for (let i = 0; i < 5; i++) {
    logger.log("warn", "Slow.");
    pass(1e12);
  }
  assertEquals(kept.events.length, 1);
});

Deno.test("the least recently logged events are evicted to bound memory", () => {
  const { kept, logger, pass } = setup(1_000, (_level, message) => message);
  for (const message of ["0", "1"]) logger.log("warn", message);
  pass(1_000);
  for (let i = 2; i < 1_000; i++) logger.log("warn", String(i));
  logger.log("warn", "1"); // now the most recent
  logger.log("warn", "1000"); // evicts 0
  logger.log("warn", "1001"); // evicts 2
  kept.events.length = 0;
  for (const message of ["1", "3", "999", "1000", "1001", "0"]) logger.log("warn", message);
  assertEquals(kept.events.map(([message]) => message), ["0"]);
});

Deno.test("with a TTL, only events that have ended are forgotten", () => {
  let now = 0;
  const repeats: unknown[] = [];
  const options = { clock: { now: () => now }, everyMs: 10 };
  const logger = limitRecentRepeats({ log: (_level, _message, fields) => repeats.push(fields?.repeats) }, options, 50);
  for (const message of ["old", "old", "recent", "recent"]) {
    logger.log("warn", message);
    now++;
  }
  now = 52;
  for (const message of ["new", "recent", "old"]) logger.log("warn", message);
  assertEquals(repeats.slice(-2), [1, undefined]);
});
