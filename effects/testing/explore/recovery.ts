// A liveness check: from any explored state, after all messages are dropped, the cluster must serve again. It is checked
// with every node running, and with each set of nodes that stays down while the others are a quorum.
//
// To serve means: without any further request, a leader brings every healthy member up to date, answers its pending reads
// and finishes its membership change. Every healthy member then serves a read and applies a write.
//
// The bounded search runs out of terms, so this check runs one fixed schedule instead. Each node that hears no leader gets
// three turns to campaign, most up-to-date log first, and messages arrive in order. The hosts do only what the contract in
// docs/reference/reducer.md requires. Corrupt nodes stay corrupt, and lost entries stay lost.
//
// `tests/core/properties/progress.ts` checks the same with real timeouts, from the last state of each random schedule.
import { isVoter } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Leader, Node } from "../../../core/node.ts";
import type { Host } from "../../host/pure_host.ts";
import { isInstance } from "../../base/realm.ts";
import type { HostRules } from "./host_outcome.ts";
import { Fingerprints } from "./tables.ts";
import { DOWN, INPUTS, ScheduledCluster } from "./scheduled_cluster.ts";
import { hasIntactQuorum, unfinishedWork } from "./progress_rules.ts";

/** A node may need a turn to learn of each half of a joint change, and one to win. */
const MAX_TURNS = 3;

/** The first timeout of a leader ends its transfer, and the second checks a quorum that has had time to respond. */
const LEADER_TIMEOUTS = 2;

export class RecoveryCheck {
  readonly #cluster: ScheduledCluster;
  readonly #checksReads: boolean;
  /** The combinations of running hosts that were checked. */
  readonly #checked = new Fingerprints();
  /** For hosts that have settled under a leader, why they fail a new request, or null if they do not. */
  readonly #served = new Map<string, string | null>();

  /** Without `checksReads`, the reducer need not serve reads. */
  constructor(rules: HostRules, { checksReads }: { readonly checksReads: boolean }) {
    this.#cluster = new ScheduledCluster(rules);
    this.#checksReads = checksReads;
  }

  /** Returns null if the hosts recover, otherwise the reason why they do not. */
  failureOf(hosts: readonly Host[]): string | null {
    const numbers = hosts.map((host) => this.#cluster.hostNumber(host));
    // Each bit of the mask marks a host as down. The mask of all hosts is skipped.
    for (let mask = 0; mask < 2 ** hosts.length - 1; mask++) {
      const isDown = (position: number): boolean => (mask >> position & 1) === 1;
      this.#cluster.hosts = numbers.map((host, position) => isDown(position) ? DOWN : host);
      if (!this.#checked.add(Int32Array.from(this.#cluster.hosts), hosts.length)) continue;
      const why = this.#whyNoRecovery();
      if (why === null) continue;
      const down = hosts.filter((_, position) => isDown(position)).map(({ id }) => `node ${id}`);
      return down.length === 0 ? why : `without ${down.join(" and ")}, ${why}`;
    }
    return null;
  }

  #whyNoRecovery(): string | null {
    try {
      this.#cluster.begin();
      // If all nodes run, a leader may still repair the logs that lack entries.
      if (this.#cluster.hosts.includes(DOWN) && !hasIntactQuorum(this.#cluster.running())) return null;
      const why = this.#campaignInTurns();
      // A committed change may have made a node that is down part of every quorum.
      return why !== null && hasIntactQuorum(this.#cluster.running()) ? why : null;
    } catch (error) {
      if (isInstance(error, Error)) return error.message;
      throw error;
    }
  }

  #campaignInTurns(): string | null {
    let why = this.#whyNoService();
    const count = this.#cluster.running().length;
    for (let attempt = 0; why !== null && attempt < MAX_TURNS * count; attempt++) {
      const { id } = this.#cluster.running().sort((a, b) => logRank(b) - logRank(a) || a.id - b.id)[attempt % count];
      why = this.#campaignUntilHighest(id, why);
    }
    return why;
  }

  /** The node campaigns until it reaches a term in which nobody can have voted yet, or stops advancing. */
  #campaignUntilHighest(id: NodeId, whyNoService: string): string | null {
    const highest = Math.max(...this.#cluster.running().map(({ term }) => term));
    let why: string | null = whyNoService;
    while (why !== null) {
      const { term } = this.#cluster.node(id);
      if (term > highest) break;
      this.#campaign(id);
      why = this.#whyNoService();
      if (this.#cluster.node(id).term <= term) break;
    }
    return why;
  }

  // A node that hears a leader never times out, so an election cannot hide that the leader is stuck.
  #campaign(id: NodeId): void {
    const running = this.#cluster.running();
    const silent = running.filter((node) => !running.some((leader) => hears(node, leader))).map(({ id }) => id);
    for (const other of silent) {
      this.#cluster.outwaitPromise(other);
      this.#cluster.run(other, INPUTS.idle);
    }
    if (silent.includes(id)) this.#cluster.run(id, INPUTS.timeout);
  }

  #whyNoService(): string | null {
    this.#cluster.deliver();
    this.#cluster.runOnLeaders(INPUTS.beat);
    let why = this.#probe();
    for (let timeouts = 0; why !== null && timeouts < LEADER_TIMEOUTS; timeouts++) {
      this.#cluster.runOnLeaders(INPUTS.leaderTimeout);
      this.#cluster.runOnLeaders(INPUTS.beat);
      why = this.#probe();
    }
    return why;
  }

  // The cluster must settle while it is idle, because a request would hide stuck work. The requests are undone afterwards.
  #probe(): string | null {
    const why = this.#whyUnsettled();
    const leader = this.#cluster.leader();
    if (why !== null || leader === undefined) return why;
    const key = this.#cluster.hosts.join();
    const settled = [...this.#cluster.hosts];
    if (!this.#served.has(key)) this.#served.set(key, this.#whyRequestsFail(leader));
    this.#cluster.hosts = settled;
    return this.#served.get(key) ?? null;
  }

  #whyRequestsFail(leader: Leader): string | null {
    const members = this.#cluster.running().filter(({ id }) => leader.configuration.members.includes(id));
    for (const { id } of this.#checksReads ? members : []) {
      const before = this.#cluster.answeredReads;
      this.#cluster.run(id, INPUTS.read);
      if (this.#cluster.answeredReads === before) return `node ${id} serves no read`;
    }
    this.#cluster.run(leader.id, INPUTS.propose);
    this.#cluster.runOnLeaders(INPUTS.beat);
    return this.#cluster.node(leader.id).commit > leader.commit
      ? this.#whyUnsettled()
      : `leader ${leader.id} commits nothing`;
  }

  #whyUnsettled(): string | null {
    const leader = this.#cluster.leader();
    return leader === undefined ? "no node can be elected" : unfinishedWork(leader, this.#cluster.running());
  }
}

/** Whether `node` keeps receiving and accepting the heartbeats of `leader`. A host stops a leader that was removed. */
function hears(node: Node, { configuration, id, role, term }: Node): boolean {
  return role === "leader" && term === node.term && configuration.members.includes(node.id) &&
    isVoter(configuration, id);
}

/** Orders logs by how up-to-date they are. Explored logs are far shorter than 1,000 entries. */
function logRank({ log: { last } }: Node): number {
  return last.term * 1_000 + last.index;
}
