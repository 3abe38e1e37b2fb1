// Incidents that a cluster must survive without an operator, each with a second fault while it does: a nearly full
// disk, a corrupt log on every node, and a replica that diverges silently.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Random } from "../../../base/random/random.ts";
import type { EventOf } from "../../trials/events.ts";
import { eventually } from "../checks/eventually.ts";
import { crashKeepingMark, entryRecords, pickByte } from "../simulated_host/corruption.ts";
import { commitOf, inspectDisk, VOLUME_BYTES } from "../simulated_host/inspect.ts";
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";

/** Long enough for two replica checks, in election timeouts. */
const DIVERGENCE_TIMEOUTS = 45;

/** A low disk has between one and two times this share of its volume free. */
const LOW_DISK_SHARE = 0.06;

/** Leaves a disk about as much room as its reserve. Unlike a full disk, that is no excuse for the node to stop. */
export async function shrinkDisk(world: FaultyWorld, host: SimulatedHost, event: EventOf<"lowDisks">): Promise<void> {
  if (host.raft === null || host.diskFaults.size > 0) return;
  const random = world.chance(`lowDisks ${event.at}`);
  world.note({ ...event, node: host.id });
  host.limitDisk(Math.floor((LOW_DISK_SHARE + LOW_DISK_SHARE * random.next()) * VOLUME_BYTES));
  await world.sleep(random.next() * event.forMs / 2);
  // The node must also be able to restart and catch up there.
  if (random.next() < 0.5) await restartAfter(world, host, random.next() * event.forMs / 2);
  await world.sleep(Math.min(event.at + event.forMs, world.plan.ms) - world.clock.now());
  host.makeRoom();
}

/** After a power failure, every member has one corrupt record. Each entry is intact on all members but one. */
export async function corruptEveryLog(world: FaultyWorld, event: EventOf<"corruptLogs">): Promise<void> {
  const random = world.chance(`corruptLogs ${event.at}`);
  const hosts = membersOf(world);
  if (hosts.some(({ raft }) => raft === null)) return;
  const hasMark = random.next() < 0.5;
  const restarts = await Promise.all(hosts.map((host) => hasMark ? crashKeepingMark(host) : host.holdDown()));
  const victims = await flipDistinctRecords(world, hosts, random);
  if (victims.length > 0) world.note(event);
  for (const host of victims) {
    if (random.next() < 0.5) continue;
    // The node repairs what it can alone, and its new log is corrupted before any peer is back.
    const position = hosts.indexOf(host);
    await restarts[position]();
    const isRepaired = host.raft !== null;
    restarts[position] = await crashKeepingMark(host);
    const place = isRepaired ? pickByte(host.disk, random.next(), /\.seg$/) : null;
    if (place === null) continue;
    world.tell(`Byte ${place.offset} of ${place.path} on node ${host.id} is corrupted too.`);
    await host.flip(place);
  }
  await Promise.all(restarts.map((restart) => restart()));
  if (victims.length === 0) return;
  await world.sleep(random.next() * world.plan.electionMs);
  await restartAfter(world, pick(random, hosts), world.plan.heartbeatMs);
  const isWaiting = ({ lost, node }: SimulatedHost): boolean => lost || node === null || O.isSome(node.election.lost);
  const remainingMs = Math.max(0, world.plan.ms - world.clock.now());
  if (!await eventually(world, () => !hosts.some(isWaiting), remainingMs)) {
    const ids = hosts.filter(isWaiting).map(({ id }) => id);
    world.fail("Intact entries are recovered", `nodes ${ids.join(", ")} still lack entries that their peers have`);
  }
}

/** Corrupts records whose entries every host has committed and none has compacted. Returns the hosts that it hit. */
async function flipDistinctRecords(
  world: FaultyWorld,
  hosts: readonly SimulatedHost[],
  random: Random,
): Promise<readonly SimulatedHost[]> {
  let compacted = 0;
  let committed = Infinity;
  for (const { disk } of hosts) {
    const found = await inspectDisk(disk, world.clock);
    if (E.isLeft(found) || found.right.lost !== undefined) return [];
    compacted = Math.max(compacted, found.right.log.snapshot.index);
    committed = Math.min(committed, commitOf(found.right));
  }
  const corrupted: { readonly first: number; readonly last: number }[] = [];
  const victims: SimulatedHost[] = [];
  for (const host of hosts) {
    const records = entryRecords(host.disk).filter(({ first, last }) =>
      first > compacted && last <= committed && corrupted.every((other) => last < other.first || first > other.last)
    );
    if (records.length === 0) continue;
    const record = pick(random, records);
    world.tell(`The record with entries ${record.first} to ${record.last} of node ${host.id} is corrupted.`);
    await host.flip(record);
    corrupted.push(record);
    victims.push(host);
  }
  return victims;
}

/**
 * Changes a replica's digest while other voters are down, so that they may catch up from its snapshot. The state
 * machine's wrapper checks that no replica is outvoted unless it has diverged.
 */
export async function divergeState(
  world: FaultyWorld,
  host: SimulatedHost,
  event: EventOf<"divergedStates">,
): Promise<void> {
  const { clock, configuration, plan } = world;
  // A node with marks is not repaired. It stops, and waits for an operator.
  if (host.raft === null || configuration === null || host.hasMarks) return;
  const random = world.chance(`divergedStates ${event.at}`);
  world.note({ ...event, node: host.id });
  const others = membersOf(world).filter((other) => other !== host);
  const largestMinority = Math.floor((configuration.voters.length - 1) / 2);
  const down = random.next() < 0.25 ? [] : others.slice(0, largestMinority);
  const restarts = down.map((other) => other.holdDown());
  // Any positive number would do that differs from event to event.
  const label = Math.floor(event.at) + 1;
  for (const { faults } of world.hosts) faults.activeDivergence = label;
  host.faults.diverge(label);
  await world.sleep(2 * plan.electionMs);
  void host.raft?.compact().catch(() => {}); // Other faults may stop the node meanwhile.
  await world.sleep(plan.electionMs);
  await Promise.all(restarts.map((restart) => restart()));
  await world.sleep(3 * plan.electionMs);
  // A node that has copied the diverged state must still know that after a restart.
  if (random.next() < 0.5) await Promise.all(down.map((other) => restartAfter(world, other, plan.heartbeatMs)));
  await world.sleep(Math.min(DIVERGENCE_TIMEOUTS * plan.electionMs, plan.ms - clock.now()));
  for (const { faults } of world.hosts) faults.activeDivergence = null;
}

async function restartAfter(world: FaultyWorld, host: SimulatedHost, ms: number): Promise<void> {
  const restart = host.holdDown();
  await world.sleep(ms);
  await restart();
}

function membersOf({ configuration, hosts }: FaultyWorld): readonly SimulatedHost[] {
  return hosts.filter(({ gone, id }) => !gone && configuration?.members.includes(id));
}

function pick<A>(random: Random, values: readonly A[]): A {
  return values[Math.floor(random.next() * values.length)];
}
