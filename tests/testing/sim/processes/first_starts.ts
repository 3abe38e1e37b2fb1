// What can happen while the first processes of a fleet look for each other.
import { reasonOf } from "../../../../effects/base/problem.ts";
import { Deployment } from "../../../../effects/testing/sim/deployment/deployment.ts";
import { Application } from "./application.ts";
import type { Fleet } from "./fleet.ts";

export const FIRST_STARTS = {
  calm,
  faultyLink,
  crashedFounder,
  lostFounder,
  staleAddress,
} satisfies Record<string, (fleet: Fleet) => Promise<void>>;

export type FirstStart = keyof typeof FIRST_STARTS;

async function calm(fleet: Fleet): Promise<void> {
  const spreadMs = fleet.world.pick([1, 300]);
  while (fleet.pods.length < fleet.replicas) {
    await fleet.world.sleep(fleet.world.below(spreadMs));
    fleet.add();
  }
}

async function faultyLink(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  await calm(fleet);
  await world.sleep(world.below(1_500));
  await fleet.impair(world.pick(fleet.pods), world.pick(["deaf", "mute", "slow"]), world.pick([300, 4_000]));
}

async function crashedFounder(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  await calm(fleet);
  await world.sleep(world.below(1_500));
  const pod = world.pick(fleet.pods);
  fleet.crash(pod);
  await world.sleep(world.below(3_000));
  fleet.resume(pod);
}

/** A founder is discarded when it has agreed to the cluster: before its node has connected, or soon after. */
async function lostFounder(fleet: Fleet): Promise<void> {
  const { options: { hasList, maxDnsLagMs }, world } = fleet;
  await calm(fleet);
  await world.sleep(200); // each has opened its port for the search
  const victim = world.pick(fleet.ephemeralPods);
  await new Promise<void>((resolve) => {
    fleet.onListen = (pod) => pod === victim && resolve();
    if (victim.machine.node !== null) resolve();
  });
  if (world.below(3) === 0) await world.sleep(world.below(1_500));
  fleet.destroy(victim);
  await world.sleep(world.below(3_000));
  fleet.add();
  if (hasList) return;
  // The others cannot know whether it has started the cluster, and may ask for a restart.
  fleet.excuses.add("a founder was lost during the first start");
  await world.sleep(3_000 + maxDnsLagMs);
  for (const pod of fleet.pods.filter(({ program }) => program === null)) {
    fleet.crash(pod);
    fleet.resume(pod);
  }
}

/** For five seconds, the name also lists an address that has passed to a deployment with the same name. */
async function staleAddress(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  const application = new Application(fleet.options, world);
  const expect = world.pick([1, 1, 1, 3]);
  const ephemeralMember = world.below(2) === 0;
  const neighbor = new Deployment({
    namespace: "neighbor",
    service: "app",
    isShared: true,
    advertises: false,
    expect,
    program: (given, process) => application.start({ ...given, ephemeralMember }, process, { isTieBreaker: false }),
    stopped: ({ pod }, error) => world.fail("Nodes do not stop by themselves", `${pod.name}: ${reasonOf(error)}`),
  }, world);
  while (neighbor.pods.length < expect) neighbor.start(neighbor.add(1_000 + neighbor.pods.length));
  await fleet.until("The cluster forms", () => {
    neighbor.check();
    return neighbor.pods.every(({ member }) => member !== null);
  });
  const record = world.network.attach("app", ["app:7001"], world.pick(neighbor.pods).endpoint?.address);
  record.to = record.from + 5_000;
  world.trace.tell(
    `The name lists ${record.address}, of a neighbor with ${JSON.stringify({ expect, ephemeralMember })}.`,
  );
  await calm(fleet);
  await world.sleep(5_000);
  if (neighbor.pods.some(({ node }) => node?.status().members.length !== expect)) {
    world.fail("Nodes join only their own cluster", "the neighbor has added a member");
  }
}
