// Upgrades a versioned state machine (`defineMachine`) node by node while the plan's faults strike, with occasional
// rollbacks. The cluster may switch to a version only when every member has it. Some rollouts begin with a build whose
// `migrate` throws, which a fix with the same version then replaces in any order.
import type { FaultyWorld, SimulatedHost } from "./faulty_world.ts";
import type { Random } from "../../../base/random/random.ts";

const FAULTY_BUILD_CHANCE = 0.3;
const ROLLBACK_CHANCE = 0.3;

/** A log of this length has commands. Before the first one, a cluster switches without a founder that is down. */
const ESTABLISHED_INDEX = 30;

/** Resolves when every host runs the newest version, at the latest when the faults end. */
export function rollOut(world: FaultyWorld, versions: readonly number[]): Promise<void> {
  return new Rollout(world, versions).run();
}

class Rollout {
  readonly #world: FaultyWorld;
  readonly #versions: readonly number[];
  readonly #random: Random;
  readonly #buildRandom: Random;

  constructor(world: FaultyWorld, versions: readonly number[]) {
    this.#world = world;
    this.#versions = versions;
    this.#random = world.chance("rollout");
    this.#buildRandom = world.chance("faulty builds");
  }

  async run(): Promise<void> {
    for (let i = 1; i < this.#versions.length; i++) {
      const version = this.#versions[i];
      // A node that joins later may not have connected yet, and then holds no switch back.
      const awaited = new Set(this.#outdated(version).filter(({ id }) => id <= this.#world.plan.nodes));

      const hasFaultyBuild = this.#buildRandom.next() < FAULTY_BUILD_CHANCE;
      for (const host of hasFaultyBuild ? awaited : []) {
        await this.#pause();
        if (this.#canGetFaultyBuild(host, version)) await this.#deploy(host, version, { isFaulty: true });
      }

      for (const { host, others } of this.#nextUpgrades(version)) {
        await this.#pause();
        requireNoSwitch(this.#world, version, awaited);
        awaited.delete(host);
        await this.#deploy(host, version);
        if (this.#rollsBack(others)) await this.#pause().then(() => this.#deploy(host, this.#versions[i - 1]));
      }
    }
  }

  /** Yields a random outdated host and the other outdated ones, until none is left. A host may come up again after a rollback. */
  *#nextUpgrades(
    version: number,
  ): Generator<{ readonly host: SimulatedHost; readonly others: readonly SimulatedHost[] }> {
    for (
      let hosts = this.#outdated(version);
      hosts.length > 0 && !this.#world.failed;
      hosts = this.#outdated(version)
    ) {
      const host = hosts[Math.floor(this.#random.next() * hosts.length)];
      yield { host, others: hosts.filter((other) => other !== host) };
    }
  }

  #outdated(version: number): readonly SimulatedHost[] {
    return this.#world.hosts.filter((host) => !host.gone && (host.release < version || host.isBuildFaulty));
  }

  #canGetFaultyBuild(host: SimulatedHost, version: number): boolean {
    const isEstablished = (this.#world.leader?.raft?.status().applied ?? 0) >= ESTABLISHED_INDEX;
    return isEstablished && host.release < version && isMember(this.#world, host);
  }

  /** A rollback is safe while another member has yet to get the version. */
  #rollsBack(outdated: readonly SimulatedHost[]): boolean {
    const { clock, plan } = this.#world;
    const isSafe = outdated.some((host) => isMember(this.#world, host));
    return isSafe && clock.now() < plan.ms && this.#random.next() < ROLLBACK_CHANCE;
  }

  /** Each version takes about two steps for each host, and the last third of the run is left to the newest one. */
  #pause(): Promise<void> {
    const { clock, hosts, plan } = this.#world;
    const stepMs = plan.ms / (3 * hosts.length * (this.#versions.length - 1));
    return this.#world.sleep(Math.max(0, Math.min(2 * this.#random.next() * stepMs, plan.ms - clock.now())));
  }

  async #deploy(host: SimulatedHost, version: number, { isFaulty = false } = {}): Promise<void> {
    if (this.#world.failed || host.gone) return;
    this.#world.tell(`Node ${host.id} gets ${isFaulty ? "a faulty build of " : ""}version ${version} of the machine.`);
    await host.deploy(version, isFaulty);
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
