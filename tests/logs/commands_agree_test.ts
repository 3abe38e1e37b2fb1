/** All commands see the same run in a message log, and `explain` reports exactly the faults that were injected. */
import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { view } from "../../effects/cli/replay/view.ts";
import { explainLeadership, openTimeline } from "../../effects/debugger/public.ts";
import { explainOddities } from "../../effects/debugger/explain/anomalies.ts";
import { findingsOf } from "../../effects/debugger/findings/findings_of.ts";
import type { LogReport } from "../../effects/logs/public.ts";
import type { Finding } from "../../effects/runtime/findings/finding.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { run } from "../cli/replay/command_line.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { LANDING, landingTest, RELEASE, releaseTest, tieredTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import { filePerNode, type Files, MISTAKES, recordRun, saved, sharedFile, withLostEndings } from "./recorded_runs.ts";
import {
  EXAMPLE_MISTAKES,
  type ExampleMistake,
  type Fault,
  hostThat,
  START_MS,
  storm,
  TICK_MS,
  TimedCluster,
  type TimedOptions,
} from "./timed_runs.ts";

const seeds = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i + 1);

// ---- Violations and hints ----

function kindsIn(json: string): readonly string[] {
  const { hints, violations }: Pick<LogReport, "hints" | "violations"> = JSON.parse(json);
  return [...new Set([...violations.map(({ rule }) => rule), ...hints.map(({ kind }) => kind)])].sort();
}

async function viewed(path: string): Promise<string> {
  const output = new CapturedOutput();
  const options = { files: [path], run: undefined, port: 0, open: false, follow: false, json: false };
  assertEquals(await view(options, output, AbortSignal.abort()), 0);
  return output.errors.join("\n");
}

/** Returns whether `replay` has found anything. Files that are not joined have no single run to agree on. */
async function assertAgreement(files: Files, label: string): Promise<boolean> {
  const [logs, copy] = [saved(files), `${tempDirectory()}/copy.jsonl`];
  const { out } = await run("replay", logs, "--json");
  const { hints, recordings, violations } = JSON.parse(out);
  if (recordings.length > 1) return false;
  const kinds = kindsIn(out);
  assertEquals(kindsIn((await run("explain", logs, "--json")).out), kinds, `${label}: explain`);
  const shown = await viewed(logs);
  for (const { message } of [...violations.slice(0, 1), ...hints]) {
    assertStringIncludes(shown, message, `${label}: view`);
  }
  for (const command of [["export", logs], ["fork", logs, "--at", "5"]]) {
    const { code, err } = await run(...command, "--to", "log", "--out", copy);
    assertEquals(code, 0, `${label}: ${err}`);
    assertEquals(kindsIn((await run("replay", copy, "--json")).out), kinds, `${label}: ${command[0]}`);
  }
  return kinds.length > 0;
}

for (const [name, mistake] of Object.entries({ "is correct": {}, ...MISTAKES })) {
  const test = ["is correct", "forgets its vote"].includes(name) ? landingTest : releaseTest;
  test(`all commands name the violations and hints of replay if a host ${name}`, async () => {
    let found = 0;
    for (const seed of seeds(times(60, test === landingTest ? 2 : 8))) {
      const recorded = recordRun(seed, mistake);
      const layouts = {
        shared: sharedFile(recorded.shared),
        whole: filePerNode(recorded),
        killed: filePerNode(withLostEndings(recorded, seed)),
      };
      for (const [layout, files] of Object.entries(layouts)) {
        found += Number(await assertAgreement(files, `seed ${seed}, ${layout}`));
      }
    }
    if (name in MISTAKES) assertGreater(found, 0, "the mistake must show in some run");
  });
}

landingTest("all commands agree if a process restarts in its former state, with another clock", async () => {
  await assertAgreement(filePerNode(recordRun(20)), "seed 20");
  assertEquals(await assertAgreement(filePerNode(recordRun(20, MISTAKES["restarts node 1 empty"])), "seed 20"), true);
});

landingTest("all commands agree on a hint that depends on the order of concurrent steps", async () => {
  const files = filePerNode(withLostEndings(recordRun(5, MISTAKES["forgets its term"]), 5));
  assertEquals(await assertAgreement(files, "seed 5"), true);
});

landingTest("all commands agree on a restart that a concatenation of the files would hide", async () => {
  const files = filePerNode(recordRun(19, MISTAKES["restarts node 1 empty"]));
  assertEquals(await assertAgreement(files, "seed 19"), true);
  const killed = filePerNode(withLostEndings(recordRun(41, MISTAKES["restarts node 1 empty"]), 41));
  assertEquals(await assertAgreement(killed, "seed 41"), true);
});

for (const mistake of Object.keys(EXAMPLE_MISTAKES) as ExampleMistake[]) {
  releaseTest(`all commands name the violations and hints of replay if the example ${mistake}`, async () => {
    const hostClass = await hostThat(mistake);
    for (const seed of seeds(times(12, 1))) {
      const cluster = await storm(seed, { hostClass, statesDigests: seed % 2 === 1 });
      await assertAgreement(sharedFile(cluster.shared), `seed ${seed}, shared`);
      await assertAgreement(cluster.filePerNode, `seed ${seed}, a file per node`);
    }
  });
}

releaseTest("a fork that changes nothing keeps every step of a long log", async () => {
  const ticks = Array.from({ length: 100_100 }, () => '{"node":1,"message":{"type":"Tick","random":0.5}}');
  const logs = saved(sharedFile(['{"nodes":[1],"disk":"logged"}', ...ticks]));
  const { out } = await run(
    "fork",
    logs,
    "--at",
    "5",
    "--to",
    "log",
    "--out",
    `${tempDirectory()}/copy.jsonl`,
    "--json",
  );
  assertEquals(JSON.parse(out).steps, ticks.length - 5);
});

// ---- Incidents ----

/** A log shows a crash up to one tick early, and a start up to one tick late. */
const TOLERANCE_MS = 3.5 * TICK_MS;

function isNear(a: number, b: number): boolean {
  return a === b || Math.abs(a - b) <= TOLERANCE_MS;
}

/** Whether the injected faults make a finding true. Findings about symptoms, such as slow writes, need no fault. */
function isTrue({ cause, from, to }: Finding, cluster: TimedCluster, isShared: boolean): boolean {
  const { faults } = cluster;
  const end = to ?? Infinity;
  const within = (kind: Fault["kind"], node: number): readonly Fault[] =>
    faults.filter((one) => one.kind === kind && one.node === node && one.from < end && one.to > from);
  switch (cause.type) {
    case "Crashed":
      return [cause.node, ...cause.others ?? []].every((node) => {
        const crashes = within("crash", node);
        return crashes.length > 0 && isNear(crashes[0].from, from) && isNear(crashes.at(-1)!.to, end) &&
          (cause.others !== undefined || crashes.length >= cause.times);
      });
    case "Refused":
      return !cause.stopped ||
        faults.some((one) => one.kind === "crash" && one.node === cause.node && isNear(one.from, from));
    case "Down":
      return within("crash", cause.node).some((one) => isNear(one.from, from));
    case "StoodStill": {
      const pauses = within("pause", cause.node);
      return pauses.length > 0 && isNear(pauses[0].from, from) && isNear(pauses.at(-1)!.to, end);
    }
    case "ClockDiffers":
      return !isShared && [from, end].every((at) => isNear(cause.byMs, cluster.aheadMs(cause.node, at)));
    case "Cut":
    case "LostMessages":
      return [...cause.senders, ...cause.receivers].some((node) => within("partition", node).length > 0);
    case "Restarted":
    case "SlowDisk":
    case "SlowMessages":
      return false;
    case "Empty":
    case "LostData":
      return false;
    default:
      return true;
  }
}

/** The example stops after a fault of the reducer, and `explain` then reports the outage with that reason. */
function stoppedNodesIn(cause: Finding["cause"]): readonly number[] {
  if (cause.type === "Crashed") return [cause.node, ...cause.others ?? []];
  return cause.type === "Refused" && cause.stopped ? [cause.node] : [];
}

async function assertIncidents(cluster: TimedCluster, isShared: boolean, label: string): Promise<void> {
  const timeline = right(await openTimeline([saved(isShared ? sharedFile(cluster.shared) : cluster.filePerNode)]));
  const findings = findingsOf(timeline);
  assertEquals(
    findings.filter((one) => !isTrue(one, cluster, isShared)),
    [],
    `${label}: ${JSON.stringify(cluster.faults)}`,
  );

  const anomalies = explainOddities(timeline).map(({ text }) => text).join("\n");
  for (const node of timeline.nodes) {
    const restarts = cluster.faults.filter((one) => one.kind === "crash" && one.node === node && one.to < Infinity);
    const [said, count = 1] = new RegExp(`Node ${node} stopped abruptly(?: (\\d+) times)?`).exec(anomalies) ?? [];
    assertEquals(said === undefined ? 0 : Number(count), restarts.length, `${label}: the restarts of node ${node}`);
    for (const { from, to } of restarts) {
      const isReported = findings.some(({ cause, ...span }) =>
        stoppedNodesIn(cause).includes(node) && span.from <= from + TOLERANCE_MS &&
        (span.to ?? Infinity) >= to - TOLERANCE_MS
      );
      assert(isReported, `${label}: the outage of node ${node} from ${from} is not reported`);
    }
  }
  for (const node of isShared ? [] : cluster.options.skews?.keys() ?? []) {
    assert(findings.some(({ cause }) => cause.type === "ClockDiffers" && cause.node === node), `${label}: the clock`);
  }
  const [, leaders, elections] = /(\d+) leaders? w\w+ elected, in (\d+) election/.exec(
    explainLeadership(timeline)[0].text,
  )!;
  assert(Number(leaders) <= Number(elections), `${label}: ${leaders} leaders in ${elections} elections`);
}

/** A host that steps stale states can flood the network. With seed 76, it writes a log of 380 MB. */
const SEEDS_PER_TEST = 20;
const FLOOD_TIMEOUT_MS = 1_800_000;

for (const mistake of [null, "steps a stale state after an await"] as const) {
  const options = mistake === null ? LANDING : { ...RELEASE, timeout: FLOOD_TIMEOUT_MS };
  const name = `explain reports the injected faults and no others if the example ${mistake ?? "is correct"}`;
  for (const own of Map.groupBy(seeds(times(100, 3)), (seed) => Math.ceil(seed / SEEDS_PER_TEST)).values()) {
    tieredTest(`${name}, from seed ${own[0]}`, options, async () => {
      const hostClass = mistake === null ? undefined : await hostThat(mistake);
      const kinds = new Set<string>();
      for (const seed of own) {
        const skews = new Map(seed % 2 === 0 ? [[1 + seed % 3, seed % 4 === 0 ? 2_500 : -60_000]] : []);
        const cluster = await storm(seed, { hostClass, skews });
        for (const { kind } of cluster.faults) kinds.add(kind);
        for (const isShared of [true, false]) {
          await assertIncidents(cluster, isShared, `seed ${seed}, shared: ${isShared}`);
        }
      }
      assertEquals([...kinds].sort(), ["crash", "partition", "pause"]);
    });
  }
}

landingTest("explain reports no wrong clock if the times count from the start of each process", async () => {
  const cluster = new TimedCluster(1, { skews: new Map([[1, -START_MS], [2, -START_MS], [3, -START_MS - 5_000]]) });
  for (const ids of [[1, 2], [3]]) {
    for (const id of ids) cluster.start(id);
    await cluster.work(5_000);
  }
  const findings = findingsOf(right(await openTimeline([saved(cluster.filePerNode)])));
  assertEquals(findings.filter(({ cause }) => cause.type === "ClockDiffers"), []);
});

landingTest("explain takes a clock that is set during the run for no other fault", async () => {
  for (const seed of seeds(times(40, 2))) {
    const byMs = [-60_000, 3_600_000, -2_500, 2_500][seed % 4];
    const cluster = await storm(seed, {
      clockJump: { node: 1 + seed % 3, at: START_MS + 4_000 + seed * 1_733 % 20_000, byMs },
    });
    await assertIncidents(cluster, false, `seed ${seed}`);
  }
});

landingTest(
  "explain reports no cut for a time in which the link carried messages, also on a lossy network",
  async () => {
    let cuts = 0;
    for (const seed of seeds(times(100, 5))) {
      const cluster = new TimedCluster(seed, { loss: 0.05 });
      for (const id of [1, 2, 3]) cluster.start(id);
      await cluster.work(4_000);
      for (let round = 0; round < 3; round++) {
        const ms = 1_500 + Math.round(2_000 * cluster.random());
        cluster.partition(1 + Math.floor(3 * cluster.random()), ms);
        await cluster.work(ms + 600 + 2_000 * cluster.random());
      }
      await cluster.work(3_000);
      const timeline = right(await openTimeline([saved(sharedFile(cluster.shared))]));
      for (const { cause, from, to } of findingsOf(timeline)) {
        if (cause.type !== "Cut" || cause.times !== undefined) continue;
        cuts++;
        const isCut = (a: number, b: number): boolean => cause.senders.includes(a) && cause.receivers.includes(b);
        const carried = cluster.carried.filter((one) =>
          (isCut(one.from, one.to) || (cause.bothWays && isCut(one.to, one.from))) &&
          one.at > from + TOLERANCE_MS && one.at < (to ?? Infinity) - TOLERANCE_MS
        );
        assertEquals(carried.length, 0, `seed ${seed}: ${JSON.stringify({ cause, from, to, faults: cluster.faults })}`);
      }
    }
    assertGreater(cuts, 0);
  },
);

// ---- Single incidents ----

async function startedCluster(seed: number, options: TimedOptions = {}): Promise<TimedCluster> {
  const cluster = new TimedCluster(seed, options);
  for (const id of [1, 2, 3]) cluster.start(id);
  await cluster.work(4_000);
  return cluster;
}

async function agreedFindings({ filePerNode }: TimedCluster, seed: number): Promise<readonly Finding[]> {
  assertEquals(await assertAgreement(filePerNode, `seed ${seed}`), false);
  return findingsOf(right(await openTimeline([saved(filePerNode)])));
}

releaseTest("an incident: all nodes crash, and one of them also crashes alone", async () => {
  for (const seed of seeds(times(12, 1))) {
    const cluster = await startedCluster(seed);
    const outages = seed % 2 === 1 ? [[1, 2, 3], [1 + seed % 3]] : [[1 + seed % 3], [1, 2, 3]];
    for (const ids of outages) {
      for (const id of ids) cluster.crash(id);
      await cluster.work(2_000);
      for (const id of ids) cluster.start(id);
      await cluster.work(5_000);
    }
    const findings = (await agreedFindings(cluster, seed)).toSorted((a, b) => a.from - b.from);
    assertEquals(
      findings.map(({ cause }) => stoppedNodesIn(cause).toSorted()).filter(({ length }) => length > 0),
      outages,
    );
    const { out } = await run("replay", saved(cluster.filePerNode));
    for (const note of ["4 restarts", "becomes leader"]) assertStringIncludes(out, note);
    assert(out.trimEnd().split("\n").length <= 24, `a passing report must fit on a screen:\n${out}`);
  }
});

releaseTest("an incident: the leader is removed or demoted", async () => {
  for (const seed of seeds(times(12, 2))) {
    const cluster = await startedCluster(seed);
    cluster.change(seed % 2 === 0 ? "removeNode" : "addLearnerNode", cluster.leader!.node.id);
    await cluster.work(4_500);
    const reasons = (await agreedFindings(cluster, seed)).map(({ cause }) =>
      "moveReason" in cause ? cause.moveReason : cause
    );
    assertEquals(reasons, [seed % 2 === 0 ? "Removal" : "Demotion"], `seed ${seed}`);
  }
});

releaseTest("an incident: messages are lost soon after a pause", async () => {
  let count = 0;
  for (const seed of seeds(times(12, 3))) {
    const network = { loss: 0 };
    const cluster = await startedCluster(seed, network);
    const paused = 1 + cluster.leader!.node.id % 3;
    // Its transport drops what arrives meanwhile, so the silence outlasts the pause.
    cluster.pause(paused, 1_500);
    cluster.partition(paused, 1_500);
    await cluster.work(3_000);
    const began = cluster.now;
    for (network.loss of [0.3, 0]) await cluster.work(4_000);
    for (const { cause, from } of await agreedFindings(cluster, seed)) {
      if (cause.type !== "LostMessages") continue;
      assertGreater(from, began - TOLERANCE_MS, `seed ${seed}`);
      count++;
    }
  }
  assertGreater(count, 0);
});
