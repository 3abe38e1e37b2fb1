// What `doctor` says about ephemeral members that are no members any more.
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { type ClusterMember, runOnLeader } from "../../../effects/mod.ts";
import { diagnose } from "../../../effects/runtime/diagnosis/diagnose.ts";
import { decodeReport } from "../../../effects/runtime/diagnosis/node_report.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import { reportJson } from "../../../effects/runtime/monitor/status.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";

async function started() {
  const world = simulatedWorld(4);
  const cluster = ["n1:1", "n2:1", "n3:1"];
  const start = (n: number): Promise<ClusterMember> =>
    runOnLeader({ ...world.options(n), id: undefined, address: `n${n}:1`, cluster, ephemeralMember: true }, () => {});
  const members = await world.run(Promise.all([1, 2, 3].map(start)));
  await world.clock.advance(5_000);
  const leaver = members.find(({ isLeader }) => !isLeader)!;
  return { ...world, leaver, others: members.filter((member) => member !== leaver), start };
}

function silencesOf(peer: number, members: readonly ClusterMember[]): string {
  const reports = members.map(({ node }) => {
    const json = JSON.stringify(reportJson({ node, dataDir: undefined, stopped: () => undefined }));
    const report = decodeReport(JSON.parse(json));
    assert(E.isRight(report), json);
    return report.right;
  });
  const silences = diagnoseReports(reports).filter(({ cause }) => "node" in cause && cause.node === peer);
  return silences.map(describeFinding).join("\n");
}

releaseTest("a silence that ends with a removal says so", async () => {
  const { clock, isolate, leaver, others, run, start } = await started();
  isolate(leaver.node.id);
  await run(start(4));
  await clock.advance(20_000);
  assertMatch(silencesOf(leaver.node.id, others), /heard nothing.*removed/);
});

landingTest("a silence that ended is not blamed for a later departure", async () => {
  const { clock, isolate, leaver, network, others, run } = await started();
  const { id } = leaver.node;
  isolate(id);
  await clock.advance(4_000);
  network.healAll();
  await clock.advance(15_000);
  const leader = others.find(({ isLeader }) => isLeader)!;
  await run(leader.node.changeMembers({ remove: [id] }));
  await clock.advance(5_000);
  assertMatch(silencesOf(id, [leader]), /heard nothing.*has since left/);
  assertNotMatch(silencesOf(id, [leader]), /then removed/);
});

landingTest("a slow joiner does not miss a founder that left before it came", async () => {
  const { clock, isolate, leaver, others, run, start } = await started();
  await run(leaver.close());
  const joiner = await run(start(4));
  isolate(4);
  await clock.advance(10_700);
  assertEquals(joiner.node.id, 4);
  assertEquals(silencesOf(leaver.node.id, [...others, joiner]), "");
});

Deno.test("a stall is not blamed for the move that a deploy makes at the same time", () => {
  const findings = diagnose({
    facts: [{ cause: { type: "StoodStill", node: 1, leader: true }, from: 5_000, to: 6_100 }],
    elections: [{ node: 2, term: 2, at: 7_000, before: 1, moveReason: "Deploy" }],
    leaderAt: (at) => at < 7_000 ? 1 : 2,
    voters: [1, 2, 3],
    timeoutMs: 1_000,
    end: 20_000,
  });
  assertEquals(findings.map(({ cause, effects }) => [cause.type, effects]), [["StoodStill", []], [
    "LeaderChanged",
    [],
  ]]);
});
