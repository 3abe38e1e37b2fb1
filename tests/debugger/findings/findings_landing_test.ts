/** Each incident in a recording yields one finding with its time, cause and consequences. */
import { assertEquals, assertGreater, assertLess } from "@std/assert";
import type { Finding } from "../../../effects/runtime/findings/finding.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import * as simulated from "./simulated.ts";
import { releaseTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** With this seed, node 1 leads first. */
const findingsWith: typeof simulated.findingsWith = (events, setup) =>
  simulated.findingsWith(events, { seed: 3, ...setup });

/** The start and duration of every incident, in milliseconds. */
const [at, forMs] = [1_500, 1_500];

/** Asserts that there is one finding, at the right time. */
function assertSingleFinding(findings: readonly Finding[]): Finding {
  assertEquals(findings.length, 1, JSON.stringify(findings));
  const [finding] = findings;
  assertLess(Math.abs(finding.from - at), 100);
  assertLess(Math.abs((finding.to ?? NaN) - at - forMs), 500);
  return finding;
}

releaseTest("a healthy cluster has no findings", async () => {
  assertEquals(await findingsWith([], { seconds: 4 }), []);
});

releaseTest("a stalled leader is reported with its successor", async () => {
  const { cause, effects } = assertSingleFinding(
    await findingsWith([{ type: "freezes", at, node: "leader", forMs }], { seconds: 4 }),
  );
  assertEquals(cause, { type: "StoodStill", node: 1, leader: true });
  const [elected, waited] = effects;
  assertEquals([elected.type, waited.type], ["Elected", "WritesWaited"]);
  assertGreater(elected.type === "Elected" ? elected.at : NaN, at);
});

test("a crashed node is reported", async () => {
  const { cause } = assertSingleFinding(await findingsWith([{ type: "crashes", at, node: 2, forMs }], { seconds: 4 }));
  assertEquals(cause, { type: "Crashed", node: 2, leader: false, times: 1 });
});

test("a partitioned node is reported", async () => {
  const { cause } = assertSingleFinding(
    await findingsWith([{ type: "partitions", at, mask: 1, forMs }], { seconds: 4 }),
  );
  assertEquals(cause, { type: "Cut", senders: [1], receivers: [2, 3], bothWays: true });
});

test("a cut between two nodes is not extended to a node that only ignored vote requests", async () => {
  const [{ cause }] = await findingsWith([{ type: "partialCuts", at, pairs: [[1, 2]], forMs: 3_000 }], { seconds: 6 });
  assertEquals(cause.type === "Cut" && [...cause.senders, ...cause.receivers].sort(), [1, 2]);
});

test("no writes are said to have waited if the clients had stopped before the leader failed", async () => {
  const findings = await findingsWith([{ type: "crashes", at: 4_000, node: "leader", forMs }], {
    seconds: 7,
    idleAt: 2_000,
  });
  const types = findings.flatMap(({ cause, effects }) => [cause, ...effects].map(({ type }) => type));
  assertEquals(types, ["Crashed", "Elected"]);
});

test("slow messages are reported", async () => {
  const event = { type: "slowLinks", at, node: 2, delayMs: 300, forMs } as const;
  const { cause } = assertSingleFinding(await findingsWith([event], { seconds: 4 }));
  assertEquals(cause.type, "SlowMessages");
});

test("a power failure is one crash of all nodes", async () => {
  const [{ cause }] = await findingsWith([{ type: "blackouts", at, forMs }], { seconds: 4 });
  assertEquals(cause, { type: "Crashed", node: 1, leader: true, times: 1, others: [2, 3] });
});

test("a transfer is reported, and a removed member is not", async () => {
  const [{ cause }] = await findingsWith([{ type: "transfers", at, to: 2 }], { seconds: 4 });
  assertEquals(cause, { type: "HandedOver", from: 1, to: 2 });
  assertEquals(await findingsWith([{ type: "memberChanges", at, node: 3, change: "remove" }], { seconds: 4 }), []);
});

test("a node that stopped on an error is reported with the reason", async () => {
  const [{ cause }] = await findingsWith([{ type: "failedSyncs", at, node: 2, forMs }], { seconds: 4 });
  assertEquals(
    cause.type === "Refused" && cause.stopped && /Input\/output error/.test(cause.what),
    true,
    JSON.stringify(cause),
  );
});

test("a node without a recording is only reported as silent", async () => {
  const [{ cause, from }] = await findingsWith([{ type: "freezes", at, node: 1, forMs }], { seconds: 4, only: 2 });
  assertEquals(cause, { type: "Unheard", node: 1, leader: true, by: [2], isRecorded: false });
  assertLess(Math.abs(from - at), 150);
});

test("a one-way partition is one finding", async () => {
  const events = [{ type: "oneWayCuts", at, from: 2, to: "leader", forMs }] as const;
  const { cause } = assertSingleFinding(await findingsWith(events, { seconds: 6, seed: 2 }));
  assertEquals(cause.type, "Cut");
});

test("a node that lost its disk is missed only until its removal", async () => {
  const findings = await findingsWith([{ type: "wipedDisks", at, node: 2, forMs }], { seconds: 8 });
  const own = findings.filter(({ cause }) => "node" in cause && cause.node === 2);
  assertGreater(own.length, 0);
  assertEquals(own.filter(({ cause, to }) => to === null || !["Down", "Empty"].includes(cause.type)), []);
});
