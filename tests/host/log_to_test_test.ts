/** A shrunk log gives a test that fails with the host's mistake, and passes without it. */
import { assertEquals, assertGreater, assertRejects } from "@std/assert";
import { FuzzFailure, fuzzRaft, type GiveInput, rerun, type StartHost } from "../../effects/testing/sim/mod.ts";
import { MISTAKES, story } from "../logs/hints/host_story.ts";
import { sharedFile } from "../logs/recorded_runs.ts";
import {
  EXAMPLE,
  EXAMPLE_MISTAKES,
  type ExampleMistake,
  exampleModule,
  hostThat,
  sourceWith,
  storm,
  TimedCluster,
} from "../logs/timed_runs.ts";
import { assertOnlySentMessages, shrunk } from "../debugger/shrink/shrunk_logs.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { type HostHabits, type Mistake, ownHost } from "../testing/fuzz/own_host.ts";

const MAX_LINES = 100;

/** Imports a file of the example together with a changed logic. */
async function importWith(mistake: ExampleMistake | null, file: string, edit = (source: string) => source) {
  const source = edit(await Deno.readTextFile(new URL(file, EXAMPLE)));
  const logic = mistake === null ? "./logic.ts" : exampleModule(await sourceWith(mistake));
  return await import(exampleModule(source.replace("./logic.ts", () => logic)));
}

/** The function `start` of the example's test. */
async function exampleStart(mistake: ExampleMistake | null): Promise<StartHost> {
  const withoutTests = (source: string) => source.replace(/^for \(const path.*/ms, "export { start };");
  return (await importWith(mistake, "log_adapter.ts", withoutTests)).start;
}

async function assertFailsUntilFixed(log: string, wrong: StartHost, fixed: StartHost, label: string): Promise<void> {
  await assertRejects(() => rerun(log, wrong), Error, undefined, `${label}: the test must fail with the mistake`);
  await rerun(log, fixed).catch((cause) =>
    Promise.reject(new Error(`${label}: it must pass after the fix`, { cause }))
  );
}

const UNSEEN = "does not restore a snapshot";

for (const mistake of (Object.keys(EXAMPLE_MISTAKES) as ExampleMistake[]).filter((name) => name !== UNSEEN)) {
  releaseTest(`a shrunk log tests the fix if the example ${mistake}`, async () => {
    const [hostClass, wrong, fixed] = [await hostThat(mistake), await exampleStart(mistake), await exampleStart(null)];
    let count = 0;
    for (let seed = 1; count < times(20, 2) && seed <= 100; seed++) {
      const cluster = await storm(seed, { hostClass, rounds: 8, snapshotEvery: seed % 2 === 0 ? 7 : 3 });
      const files = seed % 3 === 0 ? sharedFile(cluster.shared) : cluster.filePerNode;
      const result = await shrunk(files, `seed ${seed}`);
      if (result === null) continue;
      count++;
      assertEquals([result.test, result.lines <= MAX_LINES], ["log", true], `seed ${seed}: ${result.lines} lines`);
      assertOnlySentMessages(result.text, `seed ${seed}`);
      await assertFailsUntilFixed(result.text, wrong, fixed, `seed ${seed}`);
      await assertFailsUntilFixed([...files.values()].join(""), wrong, fixed, `seed ${seed}, the whole log`);
    }
    assertGreater(count, 1, "the mistake must show in some runs");
  });
}

releaseTest(`fuzzRaft tests the fix if the example ${UNSEEN}, which only digests show`, async () => {
  const cluster = await storm(1, { hostClass: await hostThat(UNSEEN), statesDigests: true });
  const result = await shrunk(cluster.filePerNode, UNSEEN);
  assertEquals([result?.violations[0].rule, result?.test], ["invariant", "fuzz"]);

  const fuzz = async (mistake: ExampleMistake | null) =>
    fuzzRaft((await importWith(mistake, "fuzz.ts")).createNode, { exerciseSnapshots: true, seeds: 4 });
  await assertRejects(() => fuzz(UNSEEN), FuzzFailure);
  await fuzz(null);
});

/** This host has its own disk layout, applies entry by entry, and compacts on request. */
function ownStart(habits: HostHabits): StartHost {
  return ({ delay, fail, id, send, step, store, voters }): GiveInput => {
    // Only waits of the same length end in order.
    const queues = new Map<number, Promise<unknown>>();
    const node = ownHost({ ...habits, step })({
      id,
      peers: voters.filter((voter) => voter !== id),
      store,
      send: (_to, json) => send(json),
      clock: {
        setTimeout: (work, ms = 0) => (queues.set(
          ms,
          Promise.resolve(queues.get(ms)).then(delay).then(() => work()).catch(fail),
        ),
          0),
      },
      random: Math.random,
      apply() {},
    });
    return (input) =>
      ["SnapshotAvailable", "Compact"].includes(input.type) ? node.compact(node.state().applied, "") : node.give(input);
  };
}

const OF_THE_TIMER: readonly Mistake[] = ["has a constant random", "has a random out of range", "never ticks"];

for (const [mistake] of MISTAKES) {
  const test = mistake === "loses the vote in a restart" ? landingTest : releaseTest;
  test(`a shrunk log tests the fix if another host ${mistake}`, async () => {
    for (const lag of [{}, { diskMs: 3, applyMs: 5 }]) {
      const habits = { ...lag, isLazy: mistake === "ignores SnapshotWanted" };
      const label = JSON.stringify(lag);
      const result = await shrunk(sharedFile((await story({ ...habits, mistake })).lines), label);
      if (result === null && "diskMs" in lag) continue;
      const expected = OF_THE_TIMER.includes(mistake)
        ? "fuzz"
        : mistake === "bootstraps after a restart"
        ? "none"
        : "log";
      assertEquals(result?.test, expected, label);
      if (expected === "fuzz") continue;
      await assertFailsUntilFixed(result!.text, ownStart({ ...habits, mistake }), ownStart(habits), label);
    }
  });
}

landingTest("a log without any hint tests the fix if the host cannot start from its own writes", async () => {
  const mistake = "drops the log's tail when it compacts";
  const cluster = new TimedCluster(1, { snapshotEvery: 7 });
  cluster.hostClass = await hostThat(mistake);
  for (const id of [1, 2, 3]) cluster.start(id);
  await cluster.run(3_000);
  for (let i = 0; i < 8; i++) await cluster.work(2, 1_000);
  await cluster.work(300);
  cluster.crash(1);
  cluster.start(1);
  assertEquals([cluster.running, await shrunk(cluster.filePerNode, mistake)], [[2, 3], null]);
  const log = cluster.filePerNode.get("node-1.jsonl")!;
  await assertFailsUntilFixed(log, await exampleStart(mistake), await exampleStart(null), mistake);
});

landingTest("a log tests the fix if the host is killed between the two halves of a write", async () => {
  const log = `{"nodes":[1,2,3],"disk":"logged"}
{"type":"Append","from":2,"to":1,"term":1,"prev":{"index":0,"term":0},"entries":[{"index":1,"term":1}],"commit":1}`;
  const fixed = await exampleStart(null);
  // The commit index becomes durable one write before its entries.
  const wrong: StartHost = ({ delay, store, ...others }) => {
    const set = (key: string, writes: object[]) => {
      store.set(key, writes.with(-1, { ...writes.at(-1), entries: [] }));
      delay().then(() => store.set(key, writes));
    };
    return fixed({ ...others, delay, store: { ...store, set } });
  };
  await assertFailsUntilFixed(log, wrong, fixed, "a torn write");
});

releaseTest("the correct example passes the test with the whole log of any run", async () => {
  const start = await exampleStart(null);
  for (let seed = 1; seed <= times(20, 1); seed++) await rerun((await storm(seed)).shared.join("\n"), start);
});
