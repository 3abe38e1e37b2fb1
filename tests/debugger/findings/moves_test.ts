/** `doctor` and `explain` quote the recorded reason for a move of leadership. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { reportOf } from "../../../effects/runtime/diagnosis/node_report.ts";
import { diagnoseReports } from "../../../effects/runtime/diagnosis/report_evidence.ts";
import { describeFinding } from "../../../effects/runtime/findings/describe_finding.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { explained, RecordedCluster } from "./recorded.ts";
import { landingTest } from "../../support/tiers.ts";

const test = testsThatNeed("read", "write");

/** The reason, what causes the move away from node 1, how long it takes, and what else `explain` must say. */
const MOVES: readonly (readonly [string, (cluster: RecordedCluster) => unknown, number, RegExp])[] = [
  [
    "its successor has a higher priority",
    (one) => one.node(2).setLeaderPriority(1),
    6_000,
    /^No problem[^]*^Note: /m,
  ],
  ["it is shutting down", (one) => one.node(1).close(), 500, /leader 1 transfers leadership/],
  ["it is being removed from the cluster", (one) => one.node(2).changeMembers({ remove: [1] }), 500, /^Note: /m],
  ["it reaches a member late or not at all", ({ network }) => network.cut(1, 3), 9_000, /leader 1 transfers/],
  [
    "its round trips to a majority are slow",
    ({ network }) => [{ from: 1 }, { to: 1 }].map((link) => network.set({ minDelayMs: 450, maxDelayMs: 450 }, link)),
    8_000,
    /ignored them, because it wanted that leader replaced/,
  ],
];

for (const [reason, cause, ms, detail] of MOVES) {
  landingTest(`a leader is replaced for the recorded reason "${reason}"`, async () => {
    const cluster = await new RecordedCluster(3).led();
    cause(cluster);
    await cluster.clock.advance(ms);
    // The previous leader may be gone, so its successor must know the reason.
    const diagnosis = diagnoseReports([2, 3].map((id) => reportOf(cluster.node(id)))).map(describeFinding);
    const explanation = await explained([await cluster.finish()]);
    for (const text of [diagnosis.join("\n"), explanation]) {
      assertStringIncludes(text, `for the recorded reason "${reason}"`);
      assertNotMatch(text, /became leader.*Cause unknown/);
    }
    assertMatch(explanation, detail);
  });
}

test("the reason of a failed transfer is not given for a later election", async () => {
  const cluster = await new RecordedCluster(3).led();
  const { term } = cluster.node(1).status();
  cluster.network.setFilter((_from, _to, parcel) => parcel.type !== "Message" || parcel.message.type !== "TimeoutNow");
  await cluster.waitFor(cluster.node(1).transferLeadership(2));
  cluster.network.setFilter(() => true);
  await cluster.clock.advance(1_000);
  await cluster.crash(1);
  const reasons = (await cluster.leader()).journal.observations()
    .flatMap((one) => one.type === "Elected" && one.term > term ? [one.moveReason] : []);
  assertEquals(reasons, [undefined]);
  await cluster.finish();
});
