// The liveness check of the property tests: once the network heals and every node runs, real timeouts elect a leader
// that commits a new entry. Stalled nodes stay stalled, and corrupt nodes stay corrupt unless too few voters are intact.
import type { Node } from "../../../core/mod.ts";
import { seededRandom } from "../../../effects/runtime/random/random.ts";
import { hasIntactQuorum } from "../../../effects/testing/explore/recovery.ts";
import { type Check, violated } from "./check.ts";
import type { World } from "./world.ts";

export const PROGRESS = "The cluster can always make progress";

/** The bound, in minimum election timeouts. A stalled voter waits up to seven before each campaign. */
export const MAX_TIMEOUTS = 30;

/** Checks progress from the state after each action. */
export function progressFromEveryState(): Check {
  return { name: PROGRESS, acted: (world) => void assertProgress(world) };
}

/** Heals a copy of `original`, and returns how many election timeouts it took to commit a new entry. */
export function assertProgress(original: World): number {
  const world = original.fork();
  for (const { id } of world.hosts) world.act({ type: "restart", node: id });
  const [{ options: { electionTick, promiseMs = 0 } }] = world.hosts;
  const random = seededRandom(1);
  const healedAt = Math.max(...nodesOf(world).map(({ log }) => log.lastIndex));
  for (let tick = 0; tick < MAX_TIMEOUTS * electionTick; tick++) {
    world.act({ type: "time", ms: promiseMs / electionTick, slow: 0 });
    // Nodes tick one after the other, because real clocks are not in phase.
    for (const { id } of world.hosts) {
      world.act({ type: "tick", node: id, count: 1, random: random.next() });
      if (world.host(id).node?.role === "leader") serve(world, id);
      world.quiesce();
    }
    if (nodesOf(world).some(({ commit, role }) => role === "leader" && commit > healedAt)) return tick / electionTick;
    if (!hasIntactQuorum(nodesOf(world))) repair(world);
  }
  const states = nodesOf(world).map(({ commit, configuration: { voters, votersOutgoing }, id, log, role, term }) =>
    `node ${id} is a ${role} in term ${term} with log ${log.lastIndex}/${log.last.term}, commit ${commit} and voters ` +
    `[${voters}] [${votersOutgoing}]`
  );
  return violated(PROGRESS, `nothing commits within ${MAX_TIMEOUTS} election timeouts: ${states.join("; ")}`);
}

/** What a host does for a leader: it proposes, offers a current snapshot and reports snapshots that were lost. */
function serve(world: World, node: number): void {
  world.act({ type: "snapshot", node, keep: Infinity });
  for (const { id: peer } of world.hosts) world.act({ type: "snapshotStatus", node, peer, arrived: false });
  world.act({ type: "propose", node, count: 3 });
}

function repair(world: World): void {
  for (const { election: { status }, id } of nodesOf(world)) {
    world.act({ type: "status", node: id, status: { ...status, corrupt: false } });
  }
}

function nodesOf(world: World): readonly Node[] {
  return world.hosts.flatMap(({ node }) => node ?? []);
}
