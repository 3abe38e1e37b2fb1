// Faults that play an operator's mistakes, which the cluster must refuse or survive: removing too many voters, starting a
// node from an old copy of its disk, and bringing removed nodes back empty. Each does nothing if its precondition fails.
import * as E from "fp-ts/lib/Either.js";
import { loadMetadata } from "../../../runtime/node/state/metadata.ts";
import type { EventOf } from "../../trials/events.ts";
import { eventually } from "../checks/eventually.ts";
import { commitOf, inspectDisk } from "../simulated_host/inspect.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import type { MembershipFaults } from "./membership_faults.ts";

/** The time that a leader gets to notice that a voter is down, in election timeouts. */
const DETECTION_TIMEOUTS = 6;

/** Stops one voter, then tries to remove all others but the leader, which would leave one live voter out of two. */
export async function removeLiveVoters(
  world: FaultyWorld,
  down: SimulatedHost,
  event: EventOf<"unsafeRemovals">,
): Promise<void> {
  const { electionMs } = world.plan;
  const voters = world.configuration?.voters ?? [];
  if (!voters.includes(down.id)) return;
  const restart = down.holdDown();
  await world.sleep(DETECTION_TIMEOUTS * electionMs);
  const { leader } = world;
  if (leader !== null && leader.raft !== null && !leader.delayed) {
    world.note({ ...event, node: down.id });
    const remove = voters.filter((id) => id !== down.id && id !== leader.id);
    await leader.raft.changeMembers({ remove }, { timeoutMs: 2 * electionMs });
    if (world.configuration?.voters.length === 2) {
      world.fail("Membership changes keep a live quorum", `${remove.join(", ")} removed while node ${down.id} is down`);
    }
  }
  await restart();
}

/** Copies a stopped node's disk, lets the node run again, and then starts it from the copy. */
export async function startFromOldCopy(
  world: FaultyWorld,
  membership: MembershipFaults,
  host: SimulatedHost,
  event: EventOf<"staleDisks">,
): Promise<void> {
  const restart = host.holdDown();
  const copy = host.disk.crash(world.chance("copy"));
  const copied = await inspectDisk(copy, world.clock);
  await restart();
  await world.sleep(DETECTION_TIMEOUTS * world.plan.electionMs);
  if (E.isLeft(copied)) return;
  // Only a peer that has recorded a later start can detect the rollback.
  for (const { disk } of world.hosts.filter((peer) => peer !== host && !peer.gone)) {
    const peer = await inspectDisk(disk, world.clock);
    const startsSeenByPeer = E.isRight(peer) ? loadMetadata(peer.right).peers.get(host.id)?.starts ?? 0 : 0;
    if (startsSeenByPeer <= loadMetadata(copied.right).starts) return;
  }
  if (!await membership.isDurable(host)) return;
  world.note({ ...event, node: host.id });
  membership.replace(host, 0, copy);
}

/**
 * Scales the cluster down to one node, then starts the removed nodes with their original configuration and empty disks. They may
 * form a second cluster while the survivor is unreachable, but must never exchange messages with it.
 */
export async function scaleInAndReturnEmpty(
  world: FaultyWorld,
  membership: MembershipFaults,
  survivor: SimulatedHost,
  event: EventOf<"scaleIns">,
): Promise<void> {
  const { configuration } = world;
  if (configuration === null || !configuration.voters.includes(survivor.id)) return;
  world.note({ ...event, node: survivor.id });
  const removed = configuration.members.filter((id) => id !== survivor.id);
  const changedAt = await membership.removeAll(removed);
  // Until the survivor has stored the new configuration, it needs the others for a quorum.
  await eventually(world, () => storesCommit(world, survivor, changedAt), world.plan.ms);
  await Promise.all(removed.map((id) => world.lose(id, 0, event.forMs)));
  await membership.addVoters(configuration.voters.length - 1);
}

async function storesCommit({ clock }: FaultyWorld, host: SimulatedHost, index: number): Promise<boolean> {
  const copied = await inspectDisk(host.disk, clock);
  if (E.isRight(copied) && commitOf(copied.right) >= index) return true;
  // The commit index is not synced by itself, but a new session's entry forces an fsync.
  await host.raft?.openSession();
  return false;
}
