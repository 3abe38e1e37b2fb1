// A liveness check: from any explored state, after all messages are dropped, the cluster must serve again. It is checked
// with every node running, and with each set of nodes that stays down while the others are a quorum.
//
// To serve means: without any further request, a leader brings every healthy member up to date, answers its pending reads
// and finishes its membership change. Every healthy member then serves a read and applies a write.
//
// The bounded search runs out of terms, so this check runs one fixed schedule instead. Each node that hears no leader gets
// three turns to campaign, most up-to-date log first, and messages arrive in order. The hosts do only what the contract in
// docs/reference/reducer.md requires. Corrupt nodes stay corrupt, and lost entries stay lost. Membership changes are live
// only with the option `exchangeCommit` (docs/reference/reducer.md#membership-changes).
//
// `tests/core/properties/progress.ts` checks the same with real timeouts, from the last state of each random schedule.
import * as O from "fp-ts/lib/Option.js";
import { isFit } from "../../../core/campaign.ts";
import { isVoter } from "../../../core/configuration.ts";
import { type NodeId, proposal } from "../../../core/entry.ts";
import { isPromised } from "../../../core/lease.ts";
import type { Leader, Node } from "../../../core/node.ts";
import { voteResult } from "../../../core/quorum.ts";
import type { Host } from "../../host/pure_host.ts";
import { isInstance } from "../../base/realm.ts";
import type { Input } from "./input.ts";
import type { HostRules } from "./host_outcome.ts";
import { Fingerprints } from "./tables.ts";
import { Transitions } from "./transitions.ts";
import { MODE } from "./action.ts";

/** The maximum number of messages that one input may cause. */
const MAX_MESSAGES = 1_000;

/** A node may need a turn to learn of each half of a joint change, and one to win. */
const MAX_TURNS = 3;

/** The first timeout of a leader ends its transfer, and the second checks a quorum that has had time to respond. */
const LEADER_TIMEOUTS = 2;

/** Stands for the host of a node that is down. */
const DOWN = -1;

const INPUTS = {
  timeout: { type: "timeout" },
  leaderTimeout: { type: "leaderTimeout" },
  beat: { type: "beat" },
  idle: { type: "idle" },
  time: { type: "time" },
  flush: { type: "flush" },
  apply: { type: "apply" },
  read: { type: "read", number: 99 },
  propose: { type: "propose", number: 99, proposal: proposal(Uint8Array.of(99)) },
} as const satisfies Record<string, Input>;

/**
 * Whether a cluster in which only these nodes run must serve: those without corrupt state or lost entries are a quorum
 * of every configuration in use. With `exchangeCommit`, a quorum of the latest configuration is enough if one of its
 * voters has applied it.
 */
export function hasIntactQuorum(running: readonly Node[]): boolean {
  const intact = running.filter(isFit);
  const hasQuorum = ({ configuration }: Node): boolean =>
    voteResult(configuration, configuration.members.map((member) => intact.some(({ id }) => id === member))) === "won";
  const latest = Math.max(...running.map(({ commit }) => commit));
  const canLead = (node: Node): boolean =>
    node.options.exchangeCommit === true && node.applied === latest && isVoter(node.configuration, node.id) &&
    hasQuorum(node);
  const hasVoters = running.some(({ configuration }) => configuration.voters.length > 0);
  return hasVoters && (running.every(hasQuorum) || intact.some(canLead));
}

/** What is left of the work that a leader must finish without any further request, or null if nothing is. */
export function unfinishedWork(leader: Leader, running: readonly Node[]): string | null {
  const { configuration, heldReads, log: { last }, own } = leader;
  const behind = running.find(({ applied, id, log }) =>
    configuration.members.includes(id) && (applied !== last.index || log.last.term !== leader.term)
  );
  if (behind !== undefined) return `node ${behind.id} does not apply entry ${last.index} of leader ${leader.id}`;
  if (O.isSome(own.transfer)) return `the transfer of leader ${leader.id} does not end`;
  if (configuration.autoLeave) return `leader ${leader.id} does not leave the joint configuration`;
  return own.reads.pending.length + heldReads.length > 0 ? `leader ${leader.id} leaves a read unanswered` : null;
}

export class RecoveryCheck {
  readonly #transitions: Transitions;
  readonly #checksReads: boolean;
  readonly #inputs: ReadonlyMap<Input, number>;
  /** The combinations of running hosts that were checked. */
  readonly #checked = new Fingerprints();
  /** For hosts that have settled under a leader, why they fail a new request, or null if they do not. */
  readonly #served = new Map<string, string | null>();
  /** The search passes the same few hosts in many combinations, and computing a host's key is slow. */
  readonly #hostNumbers = new Map<Host, number>();
  /** The state of the schedule: each node's host and the messages in flight, as their numbers in `#transitions`. */
  #hosts: number[] = [];
  #inFlight: number[] = [];
  #answeredReads = 0;

  /** Without `checksReads`, the reducer need not serve reads. */
  constructor(rules: HostRules, { checksReads }: { readonly checksReads: boolean }) {
    this.#transitions = new Transitions(rules, { discardsStale: true });
    this.#checksReads = checksReads;
    this.#inputs = new Map(Object.values(INPUTS).map((input) => [input, this.#transitions.inputNumber(input)]));
  }

  /** Returns null if the hosts recover, otherwise the reason why they do not. */
  failureOf(hosts: readonly Host[]): string | null {
    const numbers = hosts.map((host) => this.#hostNumber(host));
    // Each bit of the mask marks a host as down. The mask of all hosts is skipped.
    for (let mask = 0; mask < 2 ** hosts.length - 1; mask++) {
      const isDown = (position: number): boolean => (mask >> position & 1) === 1;
      this.#hosts = numbers.map((host, position) => isDown(position) ? DOWN : host);
      if (!this.#checked.add(Int32Array.from(this.#hosts), hosts.length)) continue;
      const why = this.#whyNoRecovery();
      if (why === null) continue;
      const down = hosts.filter((_, position) => isDown(position)).map(({ id }) => `node ${id}`);
      return down.length === 0 ? why : `without ${down.join(" and ")}, ${why}`;
    }
    return null;
  }

  #hostNumber(host: Host): number {
    const number = this.#hostNumbers.get(host) ?? this.#transitions.hostNumber(host);
    this.#hostNumbers.set(host, number);
    return number;
  }

  #whyNoRecovery(): string | null {
    this.#inFlight = [];
    try {
      for (const { id } of this.#running()) this.#settle(id);
      // If all nodes run, a leader may still repair the logs that lack entries.
      if (this.#hosts.includes(DOWN) && !hasIntactQuorum(this.#running())) return null;
      const why = this.#campaignInTurns();
      // A committed change may have made a node that is down part of every quorum.
      return why !== null && hasIntactQuorum(this.#running()) ? why : null;
    } catch (error) {
      if (isInstance(error, Error)) return error.message;
      throw error;
    }
  }

  #campaignInTurns(): string | null {
    let why = this.#whyNoService();
    const count = this.#running().length;
    for (let attempt = 0; why !== null && attempt < MAX_TURNS * count; attempt++) {
      const { id } = this.#running().sort((a, b) => logRank(b) - logRank(a) || a.id - b.id)[attempt % count];
      const highest = Math.max(...this.#running().map(({ term }) => term));
      // The node campaigns until it reaches a term in which nobody can have voted yet, or stops advancing.
      let termBefore = -1;
      while (why !== null) {
        const { term } = this.#node(id);
        if (term <= termBefore || term > highest) break;
        termBefore = term;
        this.#campaign(id);
        why = this.#whyNoService();
      }
    }
    return why;
  }

  // A node that hears a leader never times out, so an election cannot hide that the leader is stuck.
  #campaign(id: NodeId): void {
    const running = this.#running();
    const silent = running.filter((node) => !running.some((leader) => hears(node, leader))).map(({ id }) => id);
    for (const other of silent) {
      this.#outwaitPromise(other);
      this.#run(other, INPUTS.idle);
    }
    if (silent.includes(id)) this.#run(id, INPUTS.timeout);
  }

  /** Lets time pass until the node's promise to a leaseholder has expired, or time changes nothing more. */
  #outwaitPromise(id: NodeId): void {
    while (isPromised(this.#node(id))) {
      if (!this.#applyInput(id, this.#inputId(INPUTS.time))) return;
    }
  }

  #whyNoService(): string | null {
    this.#deliver();
    this.#runOnLeaders(INPUTS.beat);
    let why = this.#probe();
    for (let timeouts = 0; why !== null && timeouts < LEADER_TIMEOUTS; timeouts++) {
      this.#runOnLeaders(INPUTS.leaderTimeout);
      this.#runOnLeaders(INPUTS.beat);
      why = this.#probe();
    }
    return why;
  }

  // The cluster must settle while it is idle, because a request would hide stuck work. The requests are undone afterwards.
  #probe(): string | null {
    const why = this.#whyUnsettled();
    const leader = this.#leader();
    if (why !== null || leader === undefined) return why;
    const key = this.#hosts.join();
    const settled = [...this.#hosts];
    if (!this.#served.has(key)) this.#served.set(key, this.#whyRequestsFail(leader));
    this.#hosts = settled;
    return this.#served.get(key) ?? null;
  }

  #whyRequestsFail(leader: Leader): string | null {
    const members = this.#running().filter(({ id }) => leader.configuration.members.includes(id));
    for (const { id } of this.#checksReads ? members : []) {
      const before = this.#answeredReads;
      this.#run(id, INPUTS.read);
      if (this.#answeredReads === before) return `node ${id} serves no read`;
    }
    this.#run(leader.id, INPUTS.propose);
    this.#runOnLeaders(INPUTS.beat);
    return this.#node(leader.id).commit > leader.commit ? this.#whyUnsettled() : `leader ${leader.id} commits nothing`;
  }

  #whyUnsettled(): string | null {
    const leader = this.#leader();
    return leader === undefined ? "no node can be elected" : unfinishedWork(leader, this.#running());
  }

  #leader(): Leader | undefined {
    return this.#running().filter((node) => node.role === "leader").sort((a, b) => b.term - a.term).at(0);
  }

  #running(): Node[] {
    return this.#hosts.filter((host) => host !== DOWN).map((host) => this.#transitions.hosts.at(host).node);
  }

  #node(id: NodeId): Node {
    return this.#transitions.hosts.at(this.#hosts[id - 1]).node;
  }

  #inputId(input: Input): number {
    return this.#inputs.get(input) ?? this.#transitions.inputNumber(input);
  }

  #runOnLeaders(input: Input): void {
    for (const { id, role } of this.#running()) if (role === "leader") this.#run(id, input);
  }

  // Applies an input and delivers all messages that follow from it.
  #run(id: NodeId, input: Input): void {
    this.#applyInput(id, this.#inputId(input));
    this.#settle(id);
    this.#deliver();
  }

  #deliver(): void {
    for (let count = 0; count < this.#inFlight.length; count++) {
      if (count === MAX_MESSAGES) throw new Error("the nodes exchange messages without end");
      const message = this.#inFlight[count];
      const id = this.#transitions.to.items[message] + 1;
      if ((this.#hosts[id - 1] ?? DOWN) === DOWN) continue;
      this.#applyInput(id, message);
      this.#settle(id);
    }
    this.#inFlight = [];
  }

  // Completes all pending writes and applies.
  #settle(id: NodeId): void {
    const { delayedWrites, delayedApplies } = this.#transitions.rules;
    while (true) {
      const hasFlushed = delayedWrites && this.#applyInput(id, this.#inputId(INPUTS.flush));
      const hasApplied = delayedApplies && this.#applyInput(id, this.#inputId(INPUTS.apply));
      if (!hasFlushed && !hasApplied) return;
    }
  }

  /** Applies one numbered input, and queues the messages that it sends. Returns whether it had any effect. */
  #applyInput(id: NodeId, input: number): boolean {
    const transitions = this.#transitions;
    const transition = transitions.of(this.#hosts[id - 1], input, MODE.plain);
    const { violation = null, reads = [] } = transitions.special[transition] ?? {};
    if (violation !== null) throw violation;
    this.#answeredReads += reads.length;
    const { sent, sentFrom, next } = transitions;
    for (let at = sentFrom.items[transition]; at < sentFrom.items[transition + 1]; at++) {
      this.#inFlight.push(sent.items[at]);
    }
    this.#hosts[id - 1] = next.items[transition];
    return !transitions.isIdle(transition);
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
