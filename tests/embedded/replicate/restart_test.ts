// What a store's program sees right after a start or a restart.
import { assertEquals } from "@std/assert";
import { replicate } from "../../../effects/mod.ts";
import { logDirectory, markRestored } from "../../../effects/runtime/backup/restored_directory.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { landingTest } from "../../support/tiers.ts";
import { pipeWorld } from "../../runtime/transport/pipes.ts";
import { simulatedWorld } from "./world.ts";

const add = (sum: number, by: number) => sum + by;

/** The states that a subscriber gets after a restart with the state 7, on a transport that allows early elections. */
async function statesAfterRestart(lateMs: number, { hasJob = false, readsFirst = false } = {}): Promise<number[]> {
  const world = pipeWorld();
  const { clock } = world;
  const options = { ...simulatedWorld(1).options(1), cluster: ["node-1:1"], clock, transport: world.transport(1) };
  const first = await clock.waitFor(replicate(options, add, 0));
  await clock.waitFor(first.dispatch(7).then(first.close));
  const store = await clock.waitFor(
    replicate(options, add, 0, hasJob ? (_signal, _fence, run) => run.read().then(() => run.dispatch(1)) : undefined),
  );
  if (readsFirst) await clock.waitFor(store.read());
  await clock.advance(lateMs);
  const states: number[] = [];
  store.subscribe((state) => states.push(state));
  await clock.advance(3_000);
  await clock.waitFor(store.close());
  return states;
}

landingTest("a program that awaits its own set-up after a restart still gets the current state once", async () => {
  for (const lateMs of [0, 50, 300, 700, 1_990]) assertEquals(await statesAfterRestart(lateMs), [7], `${lateMs} ms`);
  assertEquals(await statesAfterRestart(700, { hasJob: true }), [8]);
});

Deno.test("a subscription after a read, or long after the restart, gets only new states", async () => {
  assertEquals(await statesAfterRestart(50, { readsFirst: true }), []);
  assertEquals(await statesAfterRestart(2_010), []);
});

Deno.test("a transfer with a short timeout succeeds while a founder listens", async () => {
  const world = pipeWorld();
  const { clock } = world;
  const place = { address: "node-1:1", cluster: ["node-1:1"], clock, transport: world.transport(1) };
  const store = await clock.waitFor(replicate({ ...simulatedWorld(1).options(1), ...place }, add, 0));
  assertEquals(store.node.status().forming?.state, "Listening");
  assertEquals(right(await clock.waitFor(store.node.transferLeadership(1, { timeoutMs: 50 }))), 1);
  await clock.waitFor(store.close());
});

testsThatNeed("read", "write")("only a restored log moves a program's data to raft/", () => {
  const directory = tempDirectory();
  const write = (path: string) => Deno.writeTextFileSync(`${directory}/${path}`, "Copied back on Monday.\n");
  Deno.mkdirSync(`${directory}/RESTORED`);
  assertEquals(logDirectory(directory), directory);
  Deno.removeSync(`${directory}/RESTORED`);
  write("RESTORED");
  Deno.mkdirSync(`${directory}/raft`);
  write("raft/notes.txt");
  assertEquals(logDirectory(directory), directory);
  markRestored(directory);
  assertEquals(logDirectory(directory), `${directory}/raft`);
  write("raft/log-1.seg");
  write("RESTORED");
  assertEquals(logDirectory(directory), `${directory}/raft`, "an edited note");
});
