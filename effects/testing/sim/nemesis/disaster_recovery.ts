// A fault that plays an operator's disaster recovery: `recover --force-new-cluster` makes one node the only member of a new
// cluster, while the rest of the old cluster comes back.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type KnownConfiguration, planRecovery, runRecovery } from "../../../kv/operations/recover.ts";
import { type Clock, systemClock } from "../../../base/clock/clock.ts";
import type { MemoryDisk } from "../../../base/disk/memory_disk.ts";
import { type Random, seededRandom } from "../../../base/random/random.ts";
import type { EventOf } from "../../trials/events.ts";
import { trueDate } from "../simulated_host/host_clock.ts";
import { storageOn } from "../simulated_host/inspect.ts";
import type { FaultyWorld } from "./faulty_world.ts";
import type { MembershipFaults } from "./membership_faults.ts";

/**
 * Crashes all members and recovers the one with the most up-to-date log, so that no acknowledged write may be lost. The others
 * restart on their old data and must be refused. New voters then replace them.
 */
export async function recoverOneNode(
  world: FaultyWorld,
  membership: MembershipFaults,
  event: EventOf<"recoveries">,
): Promise<void> {
  const { clock, configuration } = world;
  const members = world.up.flatMap((host) => host.node === null ? [] : [{ host, node: host.node }]);
  if (members.length !== configuration?.members.length) return;
  world.note(event);
  const restarts = members.map(({ host }) => host.holdDown());
  await world.sleep(world.plan.heartbeatMs); // after a crash, `log` returns the log on disk
  const { host, node } = members.reduce((best, other) =>
    best.host.log().isUpToDate(other.host.log().last) ? other : best
  );

  const applied = { index: node.applied, configuration: node.configuration };
  host.replaceDisk(await recoveredCopy(host.disk, clock, world.chance(`recover ${event.at}`), applied));

  const others = members.map((member) => member.host).filter((other) => other !== host);
  const refused = others.map(({ disk, id }) => world.lose(id, 0, event.forMs, disk));
  await Promise.all([...refused, ...restarts.map((restart) => restart())]);
  await membership.addVoters(configuration.voters.length - 1);
}

/** Returns a copy of `source` on which `recover --force-new-cluster` has run. */
export async function recoveredCopy(
  source: MemoryDisk,
  clock: Clock,
  random: Random,
  applied: KnownConfiguration,
): Promise<MemoryDisk> {
  const disk = source.crash(seededRandom(1));
  const opened = await storageOn(disk, clock).open();
  const storage = orThrow(opened);
  const { snapshot } = storage.found;
  const known = O.isSome(snapshot) && snapshot.value.index > applied.index ? snapshot.value : applied;
  const wallClock = { ...systemClock, date: () => trueDate(clock) };
  await runRecovery(storage, orThrow(planRecovery(storage, known)), random, wallClock);
  await storage.close();
  return disk;
}

export function orThrow<A>(result: E.Either<unknown, A>): A {
  if (E.isLeft(result)) throw new Error(Object(result.left).message ?? JSON.stringify(result.left));
  return result.right;
}
