// A liveness check: a cluster must replace its leader even if an fsync takes longer than an election timeout. Each vote
// waits for an fsync, so candidates that never extended their timeout would start new elections forever.
import { isFit } from "../../../../core/campaign.ts";
import type { World } from "../world.ts";
import { eventually } from "./eventually.ts";

/** The range of an fsync's duration, in election timeouts. */
const MIN_SYNC_TIMEOUTS = 1.2;
const MAX_SYNC_TIMEOUTS = 4;

/** An election takes three fsyncs in a row, and some fail before the nodes wait long enough. */
const ALLOWED_SYNCS = 40;

/** Makes some or all disks of a healed cluster slow, and partitions its leader from the others until they have another. */
export async function checkSlowElection<C, R, Q, A>(world: World<C, R, Q, A>): Promise<void> {
  const { configuration, leader, plan } = world;
  const voters = configuration?.voters ?? [];
  const others = world.up.filter(({ id, node }) => id !== leader?.id && voters.includes(id) && node && isFit(node));
  const canElect = others.length > voters.length / 2;
  if (!leader?.node || !canElect) return;

  const random = world.chance("slow election");
  const electionMs = Math.max(...others.map(({ timeScale }) => timeScale)) * plan.electionMs;
  const syncTimeouts = MIN_SYNC_TIMEOUTS + random.next() * (MAX_SYNC_TIMEOUTS - MIN_SYNC_TIMEOUTS);
  const syncMs = Math.round(syncTimeouts * electionMs);
  const slow = others.slice(Math.floor(random.next() * others.length));
  const problem = `each fsync takes ${syncMs} ms on node ${slow.map(({ id }) => id).join(" and ")}`;
  world.tell(`Node ${leader.id} is partitioned, and ${problem}.`);
  for (const host of slow) host.syncMs = [syncMs, syncMs];
  const heal = world.links.begin((from, to) => from === leader.id || to === leader.id ? { isCut: true } : {});

  const { term } = leader.node;
  const hasSuccessor = (): boolean => others.some(({ node }) => node !== null && node.log.termAt(node.commit) > term);
  if (!await eventually(world, hasSuccessor, ALLOWED_SYNCS * syncMs)) {
    world.fail("The cluster recovers", `no leader has replaced node ${leader.id}, while ${problem}`);
  }
  heal();
  for (const host of slow) host.syncMs = plan.faults.syncMs;
}
