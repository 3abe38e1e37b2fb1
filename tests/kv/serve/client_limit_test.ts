/** Clients cannot exhaust a node's file descriptors. */
import { assertEquals, assertThrows } from "@std/assert";
import { ClientLimit } from "../../../effects/kv/serve/client_limit.ts";
import { SimulatedClock } from "../../../effects/runtime/clock/simulated_clock.ts";
import { holdSpareFiles, withSpareFiles } from "../../../effects/runtime/disk/spare_files.ts";
import type { Logger } from "../../../effects/runtime/logging/logger.ts";
import { testsThatNeed } from "../../permissions.ts";

const test = testsThatNeed("read", "write");

/** A limiter for a process with the given descriptor limit. */
function limitOf(max: number) {
  const clock = new SimulatedClock();
  const files = { max, open: 20 };
  const said: string[] = [];
  const logger: Logger = { log: (_level, message) => void said.push(message.split(":")[0]) };
  const closeIdle = (): void => void (files.open = 20);
  const limit = new ClientLimit({ max, count: () => files.open }, { clock, logger, closeIdle });
  return { clock, files, limit, said };
}

test("clients are refused before descriptors run out, with one warning", async () => {
  const { clock, files, limit, said } = limitOf(1_000);
  assertEquals([limit.max, limitOf(100).limit.max], [800, 50]);
  const served: number[] = [];
  for (const open of [799, 800, 850, 799]) {
    files.open = open;
    await clock.advance(100);
    if (limit.hasRoom()) served.push(open);
  }
  assertEquals([served, said], [[799, 799], ["Refusing new clients"]]);
  limit.close();
});

test("idle HTTP connections are closed beyond the client limit", async () => {
  const { clock, files, limit, said } = limitOf(1_000);
  for (let i = 0; i < 10; i++) {
    files.open = 950;
    await clock.advance(300);
    assertEquals(files.open, 20);
  }
  assertEquals(said, ["Closing idle HTTP connections"]);
  limit.close();
});

test("storage uses the spare descriptors and fails when none are left", () => {
  const full = Object.assign(new Error("Too many open files"), { code: "EMFILE" });
  let failures = 2;
  const open = (): string => {
    if (failures-- > 0) throw full;
    return "open";
  };
  holdSpareFiles(3);
  assertEquals(withSpareFiles(open), "open");
  failures = 2;
  assertThrows(() => withSpareFiles(open), Error, "Too many open files");
  holdSpareFiles(0);
});
