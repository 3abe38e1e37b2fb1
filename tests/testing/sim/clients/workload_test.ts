// The default workload and its checks, against a fake cluster with planted bugs.
import { assert, assertEquals } from "@std/assert";
import type { Judgement } from "../../../../effects/testing/sim/checks/guarantees.ts";
import { FakeCluster, type PlantedBug } from "../checks/fake_cluster.ts";
import { landingTest } from "../../../support/tiers.ts";

const FOUND_BY: Readonly<Record<PlantedBug, Judgement>> = {
  "applies a command with a key twice": "Exactly Once",
  "acknowledges what it does not apply": "Lasting Writes",
  "rejects what it applies": "Rejected Is Not Applied",
  "answers reads with an earlier state": "Real-Time Order",
  "answers reads without its state machine": "Right Replies",
  "replies another sum": "Right Replies",
  "does not answer": "Timely Answers",
  "throws": "Timely Answers",
  "skips a command on one node": "Equal Replicas",
  "leaves a node behind in the end": "Lasting Writes",
  "never serves on one node again": "Recovery",
  "lets the commands of a session overtake each other": "Session Order",
};

for (const bug of Object.keys(FOUND_BY).filter((name): name is PlantedBug => name in FOUND_BY)) {
  Deno.test(`detects a cluster that ${bug}`, async () => {
    const { failure } = await FakeCluster.of(bug);
    assert(failure?.startsWith(`${FOUND_BY[bug]}: `), failure ?? "nobody has objected");
  });
}

Deno.test("a correct cluster passes", async () => {
  const { failure, workload } = await FakeCluster.of(null);
  const { operations } = workload;
  assertEquals(failure, null);
  const manners = new Set(operations.map((operation) => operation.type === "Write" ? operation.manner : "read"));
  assertEquals([...manners].sort(), ["keyed", "plain", "read", "session"]);
  assert(
    operations.some((operation) => operation.type === "Write" && operation.replies.length > 1),
    "nobody has repeated",
  );
  assertEquals(workload.told?.(), { answered: operations.length, rejected: 0, unknown: 0 });
});

landingTest("a seed determines the requests and their timing", async () => {
  const [once, again] = [await FakeCluster.of(null), await FakeCluster.of(null)];
  assertEquals(once.workload.operations, again.workload.operations);
});
