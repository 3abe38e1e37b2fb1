// The limits of the session table are in the log, so a changed option cannot change what an old entry has done.
import { assertEquals, assertGreater } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../../mod.ts";
import { right } from "../../../support/either.ts";
import { Counter } from "../counter.ts";

Deno.test("raising sessions.max applies no command that was rejected, and accepts new keys", async () => {
  const clock = new raft.SimulatedClock();
  const random = raft.seededRandom(1);
  const disk = raft.memoryDisk();
  const start = (max: number) =>
    clock.waitFor(raft.startNode({
      id: 1,
      cluster: { 1: "one" },
      storage: raft.fileStorage("data", { disk, clock }),
      transport: raft.memoryNetwork(clock, random).transport("one"),
      stateMachine: new Counter(),
      sessions: { max, sessions: 5 },
      logger: raft.silentLogger,
      clock,
      random,
    }));
  const first = await start(5);
  const keys = Array.from({ length: 12 }, (_, n) => `key ${n}`);
  const results = await clock.waitFor(Promise.all(keys.map((idempotencyKey) => first.propose(1, { idempotencyKey }))));
  const accepted = results.filter(E.isRight).length;
  assertGreater(keys.length, accepted);
  await clock.waitFor(first.close());

  const second = await start(1_000);
  assertEquals(right(await clock.waitFor(second.read(null))), accepted);
  await clock.advance(1_000);
  assertEquals(right(await clock.waitFor(second.propose(1, { idempotencyKey: "new" }))), accepted + 1);
  await clock.waitFor(second.close());
});
