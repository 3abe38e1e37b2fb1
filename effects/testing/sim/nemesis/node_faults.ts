// Faults that leave a node running: hangs, wrong clocks and failed leadership transfers.
import * as O from "fp-ts/lib/Option.js";
import type { EventOf } from "../../trials/events.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";

/** The longest that a hung node may keep leading a healthy quorum, in its own election timeouts (at least a second each). */
const STEP_DOWN_TIMEOUTS = 12;

/** Nodes probe each other at most once a second, however short their election timeout is. */
const MIN_PROBE_INTERVAL_MS = 1_000;

/** For how many probe intervals peers remember a clock reading. */
const CLOCK_MEMORY_PROBES = 5;
/** Hangs a node's disk or state machine, and checks that the node does not keep leading. */
export async function hang(
  world: FaultyWorld,
  host: SimulatedHost,
  event: EventOf<"hungDisks" | "hungMachines">,
): Promise<void> {
  const { clock, plan } = world;
  const component = host.faults[event.type];
  if (!host.up || component.active) return;
  world.note({ ...event, node: host.id });
  component.begin();
  const { incarnation } = host;
  const end = clock.now() + event.forMs;
  let shouldStepDownSince = clock.now();
  while (component.active && clock.now() < end) {
    await world.sleep(plan.heartbeatMs);
    if (host.incarnation !== incarnation) return;
    const shouldStepDown = component.isBlocking && world.leader === host && !host.delayed &&
      hasHealthyQuorumWithout(world, host);
    const elapsedMs = clock.now() - shouldStepDownSince;
    if (!shouldStepDown) {
      shouldStepDownSince = clock.now();
    } else if (elapsedMs > STEP_DOWN_TIMEOUTS * Math.max(MIN_PROBE_INTERVAL_MS, host.timeScale * plan.electionMs)) {
      world.fail("A hung leader steps down", `node ${host.id} still leads after ${elapsedMs} ms`);
    }
  }
  component.end();
}

function hasHealthyQuorumWithout({ configuration, links, up }: FaultyWorld, hung: SimulatedHost): boolean {
  if (configuration === null || configuration.votersOutgoing.length > 0) return false;
  const healthy = up.filter(({ delayed, faults, id }) =>
    configuration.voters.includes(id) && !delayed && !faults.hungDisks.active && !faults.hungMachines.active &&
    !links.get(id, hung.id).isCut && !links.get(hung.id, id).isCut
  );
  return healthy.length > configuration.voters.length / 2;
}

/** Sets one wall clock wrong. The caller ensures that the other voters are a majority throughout. */
export async function setWrongClock(
  world: FaultyWorld,
  host: SimulatedHost,
  event: EventOf<"wrongClocks">,
): Promise<void> {
  world.note({ ...event, node: host.id });
  host.clockErrorMs = event.offsetMs;
  await world.sleep(event.forMs);
  host.clockErrorMs = 0;
  // While peers remember the wrong reading, a second wrong clock could form a majority with it.
  await world.sleep(CLOCK_MEMORY_PROBES * Math.max(MIN_PROBE_INTERVAL_MS, 2 * world.plan.electionMs));
}

/** Transfers leadership to a node that answers the leader's poll, and then receives no more of its messages. */
export async function failTransfer(
  world: FaultyWorld,
  target: SimulatedHost,
  event: EventOf<"failedTransfers">,
): Promise<void> {
  const { leader, links } = world;
  if (leader === null || leader.raft === null || leader === target) return;
  world.note({ ...event, node: target.id });
  const endsAt = world.clock.now() + event.forMs;
  let hasEnded = false;
  world.watch(leader.raft.transferLeadership(target.id).then(() => hasEnded = true));
  const isPolling = (): boolean => !hasEnded && leader.node?.role === "leader" && O.isNone(leader.node.own.transfer);
  // `TimeoutNow` is still in flight after the shortest delay.
  while (isPolling() && world.clock.now() < endsAt) await world.sleep(Math.max(0.1, world.plan.faults.delayMs[0]));
  const heal = links.begin((from, to) => from === leader.id && to === target.id ? { isCut: true } : {});
  await world.sleep(Math.max(0, endsAt - world.clock.now()));
  heal();
}
