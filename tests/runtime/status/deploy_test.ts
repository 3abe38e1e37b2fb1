// What an operator sees during a deploy of ephemeral members.
import { assertMatch, assertNotMatch } from "@std/assert";
import { LOST_MAJORITY } from "../../../effects/runtime/findings/lost_majority.ts";
import { replicate, runOnLeader } from "../../../effects/mod.ts";
import { adviseCollected } from "../../../effects/runtime/diagnosis/fetch_reports.ts";
import { nextSteps } from "../../../effects/runtime/findings/next_steps.ts";
import { explainWait } from "../../../effects/runtime/node/forming/wording.ts";
import { landingTest } from "../../support/tiers.ts";
import { Pods } from "../node/forming/pods.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { screenOf } from "./screen.ts";

async function started(size: number) {
  const world = simulatedWorld(size);
  const cluster = world.ids.map((id) => `n${id}:1`);
  const members = await world.run(
    Promise.all(
      cluster.map((address, i) =>
        runOnLeader({ ...world.options(i + 1), id: undefined, address, cluster, ephemeralMember: true }, () => {})
      ),
    ),
  );
  await world.clock.advance(5_000);
  return { ...world, members };
}

landingTest("a leader that leaves causes neither a note nor a setback", async () => {
  const { clock, members, run } = await started(3);
  const others = members.filter(({ isLeader }) => !isLeader);
  await run(members.find(({ isLeader }) => isLeader)!.close());
  await clock.advance(5_000);
  assertMatch(screenOf(others), /^Healthy.*\n {2}The job has been running.*\n\n/);
});

landingTest("a cluster that stays below its expected size gets a note, and is still healthy", async () => {
  const { clock, members, run } = await started(3);
  await clock.advance(35_000);
  await run(members[2].close());
  await clock.advance(20_000);
  assertNotMatch(screenOf(members.slice(0, 2)), /Note/);
  await clock.advance(15_000);
  assertMatch(screenOf(members.slice(0, 2)), /^Healthy.*Note: The cluster has 2 of the 3 expected members\. Start/s);
  await run(members[1].close());
  await clock.advance(3_000);
  assertMatch(screenOf([members[0]]), /^Healthy.*1 of the 3 expected members\. Node \d holds the only copy/s);
});

landingTest("a voter that gives up leaving is named", async () => {
  const { clock, members, network, run } = await started(4);
  const ids = members.map(({ node }) => node.id);
  network.partition([ids.slice(0, 2), ids.slice(2)]);
  await run(members[1].close());
  await clock.advance(3_000);
  assertMatch(screenOf([members[0]]), new RegExp(`Note: Node ${ids[1]} gave up leaving`));
});

landingTest("the departure of the only member with the job is a note until another one comes", async () => {
  const { clock, options, run } = simulatedWorld(4);
  const cluster = ["n1:1", "n2:1", "n3:1"];
  const start = (n: number, job?: () => void) =>
    replicate({ ...options(n), id: undefined, address: `n${n}:1`, cluster, ephemeralMember: true }, () => 0, 0, job);
  const [worker, ...others] = await run(Promise.all([start(1, () => {}), start(2), start(3)]));
  await clock.advance(10_000);
  assertNotMatch(screenOf(others), /Note/);
  await run(worker.close());
  await clock.advance(3_000);
  assertMatch(screenOf(others), /^Healthy.*\n {2}Note: No member has the job.*\n\n/);
  await run(start(4, () => {}));
  await clock.advance(5_000);
  assertNotMatch(screenOf(others), /Note/);
});

landingTest("a DNS outage is a note on the members while it lasts", async () => {
  await using pods = new Pods();
  const members = await pods.add(3);
  pods.isDnsDown = true;
  await pods.clock.advance(35_000);
  assertMatch(screenOf(members), /^Healthy.*Note: .*Cannot resolve.*app:1.*EAI_AGAIN/s);
  pods.isDnsDown = false;
  await pods.clock.advance(35_000);
  assertNotMatch(screenOf(members), /Note/);
});

Deno.test("a new process tells a failed lookup from a silent peer", () => {
  const name = "app:1";
  const waitFor = (address: string): string =>
    explainWait({ type: "SilentUnderName", address, name }, [{ address, name, error: "timed out" }]);
  assertMatch(waitFor(name), /^app:1 leads to no node \(timed out\); check DNS/);
  assertMatch(waitFor("10.0.0.1:1"), /do not delete it.*timed out/);
});

Deno.test("the remedy for a lost majority is not shown while the cluster has a leader", () => {
  const report = { cluster: "c", at: 0, since: 0, members: [{ id: 1, connected: true }], observations: [] };
  const joiner = { ...report, id: 2, lead: null, forming: { waitsFor: `a leader. ${LOST_MAJORITY}` } };
  const advice = (lead: number | null): string =>
    adviseCollected([], { reports: [{ ...report, id: 1, lead }, joiner], unanswered: [] }).join();
  assertMatch(advice(null), /empty directories/);
  assertMatch(advice(1), /^Node 2 waits for a leader\.$/);
});

Deno.test("the advice for ephemeral voters that keep crashing keeps their pods", () => {
  const [advice] = nextSteps(
    [2, 3].map((node) => ({ cause: { type: "Down", node, leader: false }, from: 0, to: null, effects: [] })),
    { voters: [1, 2, 3], hasLeader: false, ephemeral: new Map([[2, 3], [3, 3]]) },
  );
  assertMatch(advice, /change the image of the existing pods/);
  assertNotMatch(advice, /delete/);
});
