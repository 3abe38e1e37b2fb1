// Whatever keeps going wrong reaches the screens, and leaves them when it has ended.
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { limitRepeats } from "../../../effects/base/logging/repeats.ts";
import { replicate, silentLogger, SimulatedClock } from "../../../effects/mod.ts";
import { Journal } from "../../../effects/runtime/diagnosis/journal.ts";
import { type Storage, StorageFailure } from "../../../effects/runtime/storage/storage.ts";
import { right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { screenOf } from "./screen.ts";
import { countingLogger } from "../../../effects/base/logging/recurring.ts";

function watched() {
  const clock = new SimulatedClock();
  const journal = new Journal({ clock, tell() {} });
  const shown = (): string => journal.remarks(1).map(({ text }) => text).join("\n");
  return { clock, journal, logger: journal.watch(silentLogger), shown };
}

Deno.test("an event is shown between its repeats at any pace, also if the log omits them, and then ends", async () => {
  for (const everyMs of [2_000, 60_000, 900_000]) {
    const { clock, logger, shown } = watched();
    const limited = limitRepeats(logger, { clock, everyMs: Infinity });
    for (const attempt of [1, 2, 3]) {
      assertEquals(shown(), "");
      limited.log("warn", "It failed.", { attempt });
      await clock.advance(everyMs);
    }
    assertMatch(shown(), /^On node 1, 3 times in the last .*: It failed \(attempt: 3\)\.$/);
    await clock.advance(Math.max(13_000, 2 * everyMs));
    assertEquals(shown(), "");
  }
});

Deno.test("a burst of warnings is not shown, and a straggler after a burst of errors only briefly", async () => {
  const { clock, logger, shown } = watched();
  for (const level of ["info", "warn", "error"] as const) for (let i = 0; i < 9; i++) logger.log(level, level);
  assertMatch(shown(), /^On node 1, 9 times .*: error\.$/);
  await clock.advance(600_000);
  logger.log("error", "error");
  await clock.advance(15_000);
  assertEquals(shown(), "");
});

Deno.test("a refusal is shown with its reason", async () => {
  const { clock, logger, shown } = watched();
  for (let i = 0; i < 3; i++) {
    logger.log("warn", "Refused.", { reason: "TLS: expired" });
    await clock.advance(2_000);
  }
  assertMatch(shown(), /3 times .*TLS: expired/);
});

Deno.test("an event that two components log is shown once", async () => {
  const { clock, journal, logger, shown } = watched();
  for (const component of [logger, journal.watch(countingLogger(silentLogger, clock))]) {
    for (let i = 0; i < 3; i++) component.log("error", "It failed.");
    await clock.advance(1_000);
  }
  assertEquals(shown(), "On node 1, 6 times in the last 2.0 s: It failed.");
});

Deno.test("remarks are bounded, and have neither stack traces nor credentials", () => {
  const { journal, logger, shown } = watched();
  const fields = { error: "postgres://app:secret@db\n    at secret.ts", stack: "secret", long: "x".repeat(999) };
  for (let i = 0; i < 600; i++) logger.log("error", `Failure ${Math.floor(i / 3)}`, fields);
  assertEquals(journal.remarks(1).length, 100);
  assertNotMatch(shown(), /secret|x{301}/);
});

Deno.test("a failing subscriber is a note, and failing snapshots degrade the cluster until one succeeds", async () => {
  const { clock, options, run } = simulatedWorld(1);
  let isFull = false;
  const storage: Storage = {
    async open() {
      const opened = await options(1).storage.open();
      const create = right(opened).createSnapshot.bind(right(opened));
      right(opened).createSnapshot = (snapshot) => {
        if (isFull) throw new StorageFailure({ type: "DiskFull", path: "", message: "No inodes." });
        return create(snapshot);
      };
      return opened;
    },
  };
  const settings = { ...options(1), appVersion: 7, compaction: { entries: 2 }, storage };
  const store = await run(replicate(settings, (sum: number) => sum + 1, 0));
  const screenAfter = async (seconds: number): Promise<string> => {
    for (let i = 0; i < seconds; i++) await run(store.dispatch(null)).then(() => clock.advance(1_000));
    return screenOf([store]);
  };
  assertMatch(await screenAfter(3), /^Healthy.*\n\n.*PEER ADDRESS\n.*\n\nThe members run appVersion 7\.\n/);
  const unsubscribe = store.subscribe(() => Promise.reject(new Error("Out of paper")));
  assertMatch(await screenAfter(3), /^Healthy.*\n {2}Note: On node 1, \d times .*subscriber.*Out of paper/);
  unsubscribe();
  isFull = true;
  assertMatch(await screenAfter(18), /^Degraded.*\n {2}! .*No inodes.*its log grows without limit\.\n\n/);
  isFull = false;
  assertMatch(await screenAfter(6), /^Healthy.*\n\n/);
});

Deno.test("a field `risk` that a user's transport logs does not affect the health", () => {
  const { journal, logger } = watched();
  for (let i = 0; i < 3; i++) logger.log("error", "No TLS.", { risk: "low" });
  assertEquals(journal.remarks(1).map(({ isRisk }) => isRisk), [false]);
});

landingTest("a lossy link that harms no request is a note", async () => {
  const { clock, ids, network, options, run } = simulatedWorld(3);
  const stores = await run(Promise.all(ids.map((id) => replicate(options(id), (sum: number) => sum + 1, 0))));
  await clock.advance(3_000);
  const [from, to] = ids.filter((id) => !stores[id - 1].isLeader);
  network.set({ loss: 0.3 }, { from, to });
  while (!/lost/.test(screenOf(stores)) && clock.now() < 120_000) await clock.advance(1_000);
  assertMatch(screenOf(stores), /^Healthy.*Note: .*lost/s);
});
