// Upgrades a versioned state machine (`defineMachine`) node by node while the plan's faults strike, with occasional
// rollbacks. The cluster may switch to a version only when every member has it. Some rollouts begin with a build whose
// `migrate` throws, which a fix with the same version then replaces in any order.
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";

const FAULTY_BUILD_CHANCE = 0.3;
const ROLLBACK_CHANCE = 0.3;

/** A log of this length has commands. Before the first one, a cluster switches without a founder that is down. */
const ESTABLISHED_INDEX = 30;

/** Resolves when every host runs the newest version, at the latest when the faults end. */
export async function rollOut(world: FaultyWorld, versions: readonly number[]): Promise<void> {
  const random = world.chance("rollout");
  const buildRandom = world.chance("faulty builds");
  const { clock, plan } = world;
  const pause = (): Promise<void> => {
    // Each version takes about two steps for each host, and the last third of the run is left to the newest one.
    const stepMs = plan.ms / (3 * world.hosts.length * (versions.length - 1));
    return world.sleep(Math.max(0, Math.min(2 * random.next() * stepMs, plan.ms - clock.now())));
  };
  const deploy = async (host: SimulatedHost, version: number, { isFaulty = false } = {}): Promise<void> => {
    if (world.failed || host.gone) return;
    world.tell(`Node ${host.id} gets ${isFaulty ? "a faulty build of " : ""}version ${version} of the machine.`);
    await host.deploy(version, isFaulty);
  };
  for (let i = 1; i < versions.length; i++) {
    const previous = versions[i - 1];
    const version = versions[i];
    const outdated = (): readonly SimulatedHost[] =>
      world.hosts.filter((host) => !host.gone && (host.release < version || host.isBuildFaulty));
    // A node that joins later may not have connected yet, and then holds no switch back.
    const awaited = new Set(outdated().filter(({ id }) => id <= plan.nodes));
    const hasFaultyBuild = buildRandom.next() < FAULTY_BUILD_CHANCE;
    for (const host of hasFaultyBuild ? awaited : []) {
      await pause();
      const isEstablished = (world.leader?.raft?.status().applied ?? 0) >= ESTABLISHED_INDEX;
      if (isEstablished && host.release < version && isMember(world, host)) {
        await deploy(host, version, { isFaulty: true });
      }
    }
    for (let hosts = outdated(); hosts.length > 0 && !world.failed; hosts = outdated()) {
      const host = hosts[Math.floor(random.next() * hosts.length)];
      await pause();
      requireNoSwitch(world, version, awaited);
      awaited.delete(host);
      await deploy(host, version);
      // A rollback is safe while another member has yet to get the version.
      const isSafe = hosts.some((other) => other !== host && isMember(world, other));
      const rollsBack = isSafe && clock.now() < plan.ms && random.next() < ROLLBACK_CHANCE;
      if (rollsBack) await pause().then(() => deploy(host, previous));
    }
  }
}

function isMember(world: FaultyWorld, { gone, id }: SimulatedHost): boolean {
  return !gone && world.configuration?.members.includes(id) === true;
}

/** `awaited` are hosts that have never run a working build of `version`. */
function requireNoSwitch(world: FaultyWorld, version: number, awaited: ReadonlySet<SimulatedHost>): void {
  const member = [...awaited].find((host) => isMember(world, host));
  const switched = world.hosts.find(({ raft }) => (raft?.status().machine?.version ?? 0) >= version);
  if (member === undefined || switched === undefined) return;
  world.fail(
    "The machine switches",
    `node ${switched.id} has switched to version ${version} before node ${member.id} got it`,
  );
}
