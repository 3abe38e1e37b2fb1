// The liveness check of the property tests: with real timeouts, a healthy quorum serves while the other nodes stay
// faulty. Stalled nodes stay stalled. Corrupt and faulty nodes are repaired only once too few voters are left.
//
// The hosts do only what the contract in docs/reference/reducer.md requires.
//
// The check runs with no faulty node, and with as many as possible, which are down, or send but do not receive. The
// cluster has 30 election timeouts.
import type { Leader, Node, NodeId, PeerMessage } from "../../../core/mod.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { hasIntactQuorum, unfinishedWork } from "../../../effects/testing/explore/progress_rules.ts";
import { type Check, violated } from "./check.ts";
import type { World } from "./world.ts";

export const PROGRESS = "The cluster can always make progress";

/** The bound, in minimum election timeouts. A stalled voter waits up to seven before each campaign. */
export const MAX_TIMEOUTS = 30;

/** The conditions under which the cluster must serve. */
export interface Trial {
  /** Which nodes stay faulty: none, or as many as the quorum allows, beginning with the leader or with the others. */
  readonly faulty: "none" | "leader" | "followers";
  /** Whether faulty nodes keep running and sending, but receive nothing. Otherwise they are down. */
  readonly deaf: boolean;
  /** Whether clients write all the time. Otherwise the cluster is idle until it has settled. */
  readonly busy: boolean;
}

const TRIALS: readonly Trial[] = [
  { faulty: "none", deaf: false, busy: false },
  { faulty: "leader", deaf: false, busy: false },
  { faulty: "followers", deaf: false, busy: false },
  { faulty: "leader", deaf: true, busy: true },
  { faulty: "followers", deaf: true, busy: true },
];

/** Checks progress from the state after each action, with all nodes healthy and in the other trials by turns. */
export function progressFromEveryState(): Check {
  let turn = 0;
  return { name: PROGRESS, acted: (world) => assertProgress(world, trialsOfTurn(turn++)) };
}

/** The trial without faulty nodes, and one of the others. */
export function trialsOfTurn(turn: number): readonly Trial[] {
  const [healed, ...others] = TRIALS;
  return [healed, others[turn % others.length]];
}

/** Checks that copies of `world` serve reads and writes on every healthy member, in each of `trials`. */
export function assertProgress(world: World, trials: readonly Trial[] = TRIALS): void {
  for (const trial of trials) new Recovery(world.fork(), trial).run();
}

/** One trial, which changes its world. */
class Recovery {
  readonly #world: World;
  readonly #trial: Trial;
  #faulty: readonly NodeId[] = [];
  /** The hosts' unmet duties: the snapshots whose outcome is not reported, and the nodes that want a snapshot. */
  readonly #sentSnapshots: Pick<PeerMessage, "from" | "to">[] = [];
  readonly #wantSnapshot = new Set<NodeId>();
  readonly #haveRead = new Set<NodeId>();

  constructor(world: World, trial: Trial) {
    [this.#world, this.#trial] = [world, trial];
    world.observers.push({
      released: (message) => void (message.type === "InstallSnapshot" && this.#sentSnapshots.push(message)),
      stepped: ({ host: { id }, outbox }) => {
        for (const { type } of outbox) {
          if (type === "SnapshotWanted") this.#wantSnapshot.add(id);
          if (type === "ReadReady" || type === "ForwardedReadReady") this.#haveRead.add(id);
        }
      },
    });
  }

  run(): void {
    const world = this.#world;
    const [{ options: { electionTick, promiseMs = 0 } }] = world.hosts;
    const random = seededRandom(1);
    this.#begin();
    let why: string | null = null;
    for (let tick = 0; tick < MAX_TIMEOUTS * electionTick; tick++) {
      world.act({ type: "time", ms: promiseMs / electionTick, slow: 0 });
      // Nodes tick one after the other, because real clocks are not in phase.
      for (const { id } of world.hosts) {
        world.act({ type: "tick", node: id, count: 1, random: random.next() });
        if (world.host(id).node?.role === "leader") this.#makeRequests(id, tick);
        this.#quiesce();
      }
      why = this.#whyNoService();
      if (why === null) return;
      if (!hasIntactQuorum(this.#healthy())) this.#repair();
    }
    this.#fail(`for ${MAX_TIMEOUTS} election timeouts, ${why}`);
  }

  /** Starts every node, and then makes the nodes faulty that the others can do without. */
  #begin(): void {
    const world = this.#world;
    const leader = world.resolve(0);
    for (const { id } of world.hosts) world.act({ type: "restart", node: id });
    // The snapshots that were in flight are lost with the original's network.
    for (const node of this.#healthy().filter((node) => node.role === "leader")) {
      const waiting = node.configuration.members.filter((_, i) => node.own.progress[i].state === "snapshot");
      for (const peer of waiting) world.act({ type: "snapshotStatus", node: node.id, peer, arrived: false });
    }
    const followers = world.hosts.filter((host) => host !== leader);
    const candidates = { none: [], leader: [leader, ...followers], followers }[this.#trial.faulty];
    for (const { id } of candidates) {
      if (hasIntactQuorum(this.#healthy().filter((node) => node.id !== id))) this.#faulty = [...this.#faulty, id];
    }
    // Without these options, Raft does not tolerate a node that sends but does not receive.
    const isDeaf = this.#trial.deaf && leader.options.checkQuorum && leader.options.preVote;
    for (const node of isDeaf ? [] : this.#faulty) world.act({ type: "crash", node, restart: false });
    world.network.isCut = ({ to }) => this.#faulty.includes(to);
  }

  /** Clients write, and an operator tries one successor after the other for a leader that hears nobody. */
  #makeRequests(node: NodeId, tick: number): void {
    if (this.#trial.busy) this.#world.act({ type: "propose", node, count: 3 });
    if (!this.#faulty.includes(node)) return;
    const healthy = this.#healthy();
    this.#world.act({ type: "transfer", node, transferee: healthy[tick % healthy.length].id });
  }

  /** Delivers all messages, and then makes the snapshots that nodes want and reports those that they sent. */
  #quiesce(): void {
    const world = this.#world;
    if (!world.quiesce()) this.#fail("the nodes exchange messages without end");
    for (const node of this.#wantSnapshot) world.act({ type: "snapshot", node, keep: Infinity });
    this.#wantSnapshot.clear();
    for (const { from: node, to: peer } of this.#sentSnapshots.splice(0)) {
      world.act({ type: "snapshotStatus", node, peer, arrived: !this.#faulty.includes(peer) });
    }
  }

  /** New requests wait until the cluster has settled, because they would hide work that is stuck. */
  #whyNoService(): string | null {
    const [why, leader] = [this.#whyUnsettled(), this.#leader()];
    if (why !== null || leader === undefined) return why;
    this.#haveRead.clear();
    const members = this.#healthy().map(({ id }) => id).filter((id) => leader.configuration.members.includes(id));
    for (const node of members) this.#world.act({ type: "read", node });
    this.#quiesce();
    const unserved = members.find((id) => !this.#haveRead.has(id));
    if (unserved !== undefined) return `node ${unserved} serves no read`;
    this.#world.act({ type: "propose", node: leader.id, count: 1 });
    this.#quiesce();
    const { commit = 0 } = this.#leader() ?? {};
    return commit > leader.commit ? this.#whyUnsettled() : `leader ${leader.id} commits nothing`;
  }

  #whyUnsettled(): string | null {
    const leader = this.#leader();
    return leader === undefined ? "no healthy node is elected" : unfinishedWork(leader, this.#healthy());
  }

  #repair(): void {
    this.#faulty = [];
    for (const { id } of this.#world.hosts) this.#world.act({ type: "restart", node: id });
    if (hasIntactQuorum(this.#healthy())) return;
    for (const { election: { status }, id } of this.#healthy()) {
      this.#world.act({ type: "status", node: id, status: { ...status, corrupt: false } });
    }
  }

  #leader(): Leader | undefined {
    return this.#healthy().filter((node) => node.role === "leader").sort((a, b) => b.term - a.term).at(0);
  }

  #healthy(): readonly Node[] {
    return this.#world.hosts.flatMap(({ id, node }) => node === null || this.#faulty.includes(id) ? [] : [node]);
  }

  #fail(what: string): never {
    const states = this.#healthy().map(({ commit, configuration: { voters, votersOutgoing }, id, log, role, term }) =>
      `node ${id} is a ${role} in term ${term} with log ${log.lastIndex}/${log.last.term}, commit ${commit} and voters ` +
      `[${voters}] [${votersOutgoing}]`
    );
    const trial = `${JSON.stringify(this.#trial)}, with the faulty nodes [${this.#faulty}]`;
    return violated(PROGRESS, `${what}, in the trial ${trial}: ${states.join("; ")}`);
  }
}
