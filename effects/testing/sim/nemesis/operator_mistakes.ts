/**
 * Operator mistakes that the cluster must refuse or survive.
 *
 * @module
 */
import type { EventOf } from "../../trials/events.ts";
import { eventually } from "../checks/eventually.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import type { Membership } from "./membership_faults.ts";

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
  await down.whileDown(async () => {
    await world.sleep(DETECTION_TIMEOUTS * electionMs);
    const { leader } = world;
    if (leader === null || leader.raft === null || leader.delayed) return;
    world.note({ ...event, node: down.id });
    const remove = voters.filter((id) => id !== down.id && id !== leader.id);
    await leader.raft.changeMembers({ remove }, { timeoutMs: 2 * electionMs });
    if (
      leader.node === null ||
      leader.node.configuration.voters.join() !== voters.filter((id) => !remove.includes(id)).join()
    ) return;
    world.fail("Membership changes keep a live quorum", `${remove.join(", ")} removed while node ${down.id} is down`);
  });
}

/**
 * Scales the cluster down to one node, then starts the removed nodes with their original configuration and empty disks. They may
 * form a second cluster while the survivor is unreachable, but must never exchange messages with it.
 */
export async function scaleInAndReturnEmpty(
  world: FaultyWorld,
  membership: Membership,
  survivor: SimulatedHost,
  event: EventOf<"scaleIns">,
): Promise<void> {
  const { configuration } = world;
  if (configuration === null || !configuration.voters.includes(survivor.id)) return;
  world.note({ ...event, node: survivor.id });
  const removed = configuration.members.filter((id) => id !== survivor.id);
  const changedAt = await membership.removeAll(removed);
  // Until the survivor has stored the new configuration, it needs the others for a quorum.
  await eventually(world, () => survivor.storeCommit(changedAt), world.plan.ms);
  await Promise.all(removed.map((id) => world.lose(id, 0, event.forMs)));
  await membership.addVoters(configuration.voters.length - 1);
}
