// Faults that corrupt one node's files or state. The node must repair itself or stop, and must never use the corrupt data.
import * as E from "fp-ts/lib/Either.js";
import type { EventOf } from "../../trials/events.ts";
import { eventually } from "../checks/eventually.ts";
import {
  type ByteLocation,
  firstAlteredIndex,
  pickByte,
  pickLogTailByte,
  pickSnapshotByte,
} from "../simulated_host/corruption.ts";
import { inspectDisk } from "../simulated_host/inspect.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import type { MembershipFaults } from "./membership_faults.ts";

/** The fraction of flips aimed at the last log record, and the fraction aimed at a running node's snapshot. */
const TARGETED_FLIP_FRACTION = 0.3;

/** Flips one bit. The host counts as lost until it is repaired, and is replaced if it refuses to run. */
export async function flipBit(
  world: FaultyWorld,
  membership: MembershipFaults,
  host: SimulatedHost,
  event: EventOf<"flippedBits">,
): Promise<void> {
  if (!await membership.canLose(host)) return;
  const { clock, plan } = world;
  membership.risk(host);
  // `event.where` is a fraction. Its top range selects a byte of the snapshot, and its bottom range one of the log's tail.
  const inSnapshot = event.where > 1 - TARGETED_FLIP_FRACTION
    ? pickSnapshotByte(host.disk, (1 - event.where) / TARGETED_FLIP_FRACTION)
    : null;
  const restart = inSnapshot === null ? host.holdDown() : null;
  const before = restart === null ? E.left(null) : await inspectDisk(host.disk, clock);
  const place = inSnapshot ?? pickByteOfStoppedNode(host, event.where);
  if (place !== null) {
    world.note({ ...event, node: host.id });
    world.tell(`The bit is in byte ${place.offset} of ${place.path}.`);
    await host.flip(place);
  }
  if (restart !== null) {
    const after = await inspectDisk(host.disk, clock);
    const index = E.isRight(before) && E.isRight(after) ? firstAlteredIndex(before.right.log, after.right.log) : null;
    if (index !== null) world.fail("Damage is noticed", `node ${host.id} recovers a corrupt entry ${index}`);
    await world.sleep(event.forMs);
    await restart();
  }
  // Corruption that the node never reads may outlast the fault phase. The final checks require it to catch up regardless.
  while (!host.lost && clock.now() < plan.ms && !await isDiskRepaired(world, host)) await world.sleep(plan.electionMs);
  if (host.lost) membership.replace(host, plan.electionMs);
  else membership.keep(host);
}

function pickByteOfStoppedNode({ disk }: SimulatedHost, where: number): ByteLocation | null {
  if (where < TARGETED_FLIP_FRACTION) return pickLogTailByte(disk, where / TARGETED_FLIP_FRACTION);
  return pickByte(disk, (10 * where) % 1); // the lower digits are still uniform
}

async function isDiskRepaired({ clock }: FaultyWorld, host: SimulatedHost): Promise<boolean> {
  const found = await inspectDisk(host.disk, clock);
  return E.isRight(found) && found.right.lost === undefined;
}

/** Makes the node's next `apply` report corrupt state, as after a checksum error in a database. */
export async function corruptState(
  world: FaultyWorld,
  host: SimulatedHost,
  event: EventOf<"corruptStates">,
): Promise<void> {
  if (host.raft === null) return;
  const { clock, plan } = world;
  const { faults } = host;
  world.note({ ...event, node: host.id });
  faults.corruption = "latent";
  const isRepaired = () => faults.corruption === "none" || (faults.corruption === "latent" && clock.now() > plan.ms);
  if (!await eventually(world, isRepaired, plan.ms - clock.now())) {
    world.fail("Corrupt state is repaired", `node ${host.id} has not restored a snapshot after healing`);
  }
  faults.corruption = "none";
}
