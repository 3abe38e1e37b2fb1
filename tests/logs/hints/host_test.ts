/** `replay` names the rule of the contract that a recorded host has broken, and blames no correct host. */
import { assertEquals, assertGreater, assertMatch, assertStringIncludes } from "@std/assert";
import * as raft from "../../../core/mod.ts";
import { type Breach, BREACHES } from "../../../effects/logs/fold/host_contract/rules.ts";
import { checkLog, type LogReport, type RecordedLog, recordLog } from "../../../effects/logs/public.ts";
import { fuzzRaft } from "../../../effects/testing/fuzz/fuzz_raft.ts";
import { RunRecording } from "../../../effects/testing/sim/batch/recording.ts";
import { clientWorkload } from "../../../effects/testing/sim/clients/workload.ts";
import { kvApp } from "../../../effects/testing/sim/kv_app.ts";
import { makePlan } from "../../../effects/testing/sim/plan/make_plan.ts";
import { PROFILES } from "../../../effects/testing/sim/plan/profiles.ts";
import { run } from "../../cli/replay/command_line.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { times } from "../../support/times.ts";
import { type Mistake, ownHost } from "../../testing/fuzz/own_host.ts";
import { Hosts, IDS, MISTAKES, story, TICK_MS } from "./host_story.ts";
import { runPlan } from "../../testing/sim/strict_changes.ts";

function hostHints(lines: readonly string[]): LogReport["hints"] {
  return right(checkLog(lines)).hints.filter(({ kind }) => kind.startsWith("host-rule-"));
}

function assertNamed(lines: readonly string[], breach: Breach): void {
  const [first] = hostHints(lines);
  assertStringIncludes(first?.cause ?? "no hint", BREACHES[breach].text, first?.message);
  assertEquals(first.kind, `host-rule-${BREACHES[breach].rule}`);
  assertGreater(first.evidence.length, 0);
  for (const { line, text } of first.evidence) assertStringIncludes(lines[line - 1], text.slice(0, 20));
}

const IN_QUICK_RUN: readonly Mistake[] = [
  "never gives Applied",
  "loses the vote in a restart",
  "vetoes changes on one node",
];

for (const [mistake, breach] of MISTAKES) {
  (IN_QUICK_RUN.includes(mistake) ? Deno.test : landingTest)(`replay names the rule if a host ${mistake}`, async () => {
    assertNamed((await story({ mistake, isLazy: mistake === "ignores SnapshotWanted" })).lines, breach);
  });
}

Deno.test("replay names the line and the rule if a host delivers to the wrong node", () => {
  const { hints: [{ evidence, kind, message }], verdict } = right(
    checkLog(logOf([HEARTBEAT, { ...HEARTBEAT, to: 3 }])),
  );
  assertEquals([verdict, kind, evidence[0].line], ["failed", "host-rule-3", 3]);
  assertMatch(message, /a Heartbeat that is addressed to node 3/);
});

Deno.test("replay names a write that was acknowledged before a crash lost it", async () => {
  const hosts = new Hosts({ mistake: "delivers then before its write" });
  await hosts.run(40);
  hosts.on(hosts.leader, (node) => node.propose("lost"));
  await hosts.run(1);
  hosts.start(hosts.leader % 3 + 1);
  await hosts.run(1);
  assertNamed(hosts.log.lines, "entries");
});

Deno.test("replay names a follower that gets no ticks, also in the log of its own process", async () => {
  const hosts = new Hosts({ mistake: "does not tick after a restart" });
  await hosts.run(40);
  const follower = hosts.leader % 3 + 1;
  hosts.start(follower);
  await hosts.run(60);
  const { lines } = hosts.log;
  assertNamed(lines, "tick");
  assertNamed(lines.filter((line, i) => i === 0 || line.startsWith(`{"node":${follower},`)), "tick");
});

/** The log of one node of three. */
function logOf(inputs: readonly raft.Message[], others: readonly (readonly number[])[] = []): readonly string[] {
  const log = recordLog();
  const boot = (id: number, voters: readonly number[]): raft.Node =>
    right(raft.bootstrap({ id, options: raft.DEFAULT_OPTIONS }, voters));
  inputs.reduce((node, message) => log.step(node, message)[0], boot(1, IDS));
  others.forEach((voters, i) => log.step(boot(4 + i, voters), { type: "Tick", random: 0 }));
  return log.lines;
}

const HEARTBEAT = { type: "Heartbeat", from: 2, to: 1, term: 1, commit: 0, read: { _tag: "None" } } as const;

Deno.test("replay names an Applied for an entry that no Apply has had", () => {
  const entries = [{ ...raft.proposal(new Uint8Array()), index: 1, term: 1 }];
  const append = { type: "Append", from: 2, to: 1, term: 1, prev: { index: 0, term: 0 }, entries, commit: 1 } as const;
  assertNamed(logOf([append, { type: "Applied", index: 1 }]), "apply");
});

Deno.test("replay names a host that never keeps the next state", () => {
  const [log, node] = [recordLog(), right(raft.bootstrap({ id: 1, options: raft.DEFAULT_OPTIONS }, IDS))];
  for (let i = 0; i < 20; i++) log.step(node, { type: "Tick", random: i / 20 });
  assertNamed(log.lines, "oldState");
});

Deno.test("replay names a read context that is used twice, but not a retry", () => {
  const read = (ticket: number): raft.Message => ({ type: "ReadIndex", ticket, context: Uint8Array.of(1) });
  assertNamed(logOf([HEARTBEAT, read(1), read(2)]), "readContext");
  assertEquals(hostHints(logOf([HEARTBEAT, read(1), read(1)])), []);

  const log = recordLog();
  for (const term of [0, 1]) { // the same ticket after a restart
    const node = { ...right(raft.bootstrap({ id: 1, options: raft.DEFAULT_OPTIONS }, IDS)), term };
    log.step(log.step(node, HEARTBEAT)[0], read(1));
  }
  assertNamed(log.lines, "readContext");
});

Deno.test("replay names a node that starts with another configuration", () => {
  assertNamed(logOf([HEARTBEAT], [[1, 2, 3, 4]]), "firstConfiguration");
  assertEquals(hostHints(logOf([HEARTBEAT], [IDS])), []);
});

Deno.test("replay names a node that keeps running after a Fault", () => {
  const rest = Array.from({ length: 60 }, (_, i) => [HEARTBEAT, { type: "Tick", random: i / 60 } as const]).flat();
  const hints = hostHints(logOf([{ type: "Applied", index: 7 }, ...rest]));
  assertEquals(hints.map(({ kind }) => kind), ["host-rule-4", "host-rule-9"]);
});

landingTest("a correct host gets no hint, wherever its log ends", async () => {
  for (const habits of [{}, { isLazy: true, diskMs: 3, applyMs: 15, options: raft.NODE_OPTIONS }]) {
    const { lines } = await story(habits);
    for (const word of ["InstallSnapshot", "ApplyConfChange", '"state"']) assertStringIncludes(lines.join(), word);
    for (let end = lines.length; end > 100; end -= times(97, 661)) assertEquals(hostHints(lines.slice(0, end)), []);
  }
});

for (const field of ["diskMs", "applyMs"] as const) {
  Deno.test(`a lag in ${field} gets a hint only from five election timeouts on, and until it ends`, async () => {
    const habits = { diskMs: 0, applyMs: 0 };
    const hosts = new Hosts(habits);
    await hosts.run(40);
    habits[field] = 60 * TICK_MS;
    hosts.on(hosts.leader, (node) => node.propose("slow"));
    const counts: number[] = [];
    for (const ticks of [50, 5, 15]) {
      await hosts.run(ticks);
      counts.push(Math.min(1, hostHints(hosts.log.lines).length));
    }
    assertEquals(counts, [0, 1, 0]);
  });
}

for (const habits of [{ diskMs: 15, applyMs: 30, isLazy: true }, { diskMs: 4, options: raft.NODE_OPTIONS }]) {
  releaseTest(`a correct host gets no hint under the faults of fuzzRaft (disk of ${habits.diskMs} ms)`, async () => {
    const logs: RecordedLog[] = [];
    await fuzzRaft((host) => {
      if (host.id === 1 && host.clock.now() === 0 && host.store.get("disk") === undefined) logs.push(recordLog());
      return ownHost({ ...habits, step: logs[logs.length - 1].step })(host);
    }, { seeds: times(60, 3), exerciseSnapshots: true });
    assertEquals(logs.flatMap(({ lines }) => hostHints(lines)), []);
  });
}

releaseTest("the exported log of a simulated run gets no hint for hosts", async () => {
  for (let seed = 1; seed <= times(6, 1); seed++) {
    const [folder, recording] = [tempDirectory(), new RunRecording()];
    const plan = makePlan(seed, { faults: PROFILES.chaos, seconds: 30, clients: 2 });
    assertEquals((await runPlan(kvApp(), plan, recording.hooks(clientWorkload))).failure, null);
    await recording.copyTo(`${folder}/nodes`);
    assertEquals((await run("export", `${folder}/nodes`, "--to", "log", "--out", `${folder}/log.jsonl`)).code, 0);
    assertEquals(hostHints((await Deno.readTextFile(`${folder}/log.jsonl`)).split("\n")), []);
  }
});
