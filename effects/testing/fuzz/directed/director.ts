// Plays the moves of a directed schedule (`moves.ts`) on a running cluster.
//
// Random faults rarely line up into the situations that break a Raft, such as a deposed leader that is elected again. So the
// director creates them on purpose. It cannot call into the nodes, and can only choose which messages arrive (`router.ts`) and
// watch what the nodes send (`traffic.ts`). To elect node 2, for example, it cuts node 2 off from the leader until it
// campaigns, and then connects it to enough voters.
//
// Each move is a generator that yields what it waits for. The director resumes it when that happens, or after a timeout.
import { many } from "../../../describe/describe.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { nodesInWords } from "../../../base/words.ts";
import { allows, type Cluster } from "../cluster.ts";
import type { MessageKind, Move } from "./moves.ts";
import { isScripted } from "./scripts.ts";
import { type Sent, Traffic } from "./traffic.ts";
import type { Observation } from "./warnings.ts";
import { MAX_SILENCE, Router, type Star } from "./router.ts";
import { chooseLateMessages } from "./late_messages.ts";

/** What a directed run can reach, in the words of a summary. */
export const SITUATIONS = [
  "a late vote request",
  "a late vote",
  "a late append",
  "a late acknowledgement",
  "a late rejection",
  "a late snapshot",
  "a leader that returns after its log was overwritten",
  "a restart right after an answer",
  "uneven compaction",
] as const;

export type Situation = typeof SITUATIONS[number];

/** In election timeouts: how long a move waits for the first leader, for a campaign and for replication. */
const MAX_START_WAIT = 6;
const MAX_CAMPAIGN_WAIT = 3;
const MAX_REPLICATION_WAIT = 1;
/** In election timeouts: how long a move observes a node. That is enough for any node's timer to expire. */
const OBSERVATION = 2.5;
/** In election timeouts: the time for a message and its answer. */
const ROUND_TRIP = 0.1;
const MAX_ELECTION_ATTEMPTS = 3;

/** A move continues once `until` holds, or after this many election timeouts. */
interface Wait {
  readonly timeouts: number;
  readonly until?: () => boolean;
}

type Script = Generator<Wait, void, void>;

export class Director {
  isDone = false;
  /** For each move that has begun, the length of the log at that time. */
  readonly starts: number[] = [];
  /** The faults so far, by the names of the events of a random schedule. */
  readonly used: Set<string> = new Set();
  readonly observations: Observation[] = [];
  readonly traffic: Traffic;
  readonly #reached = new Set<Situation>();
  readonly #cluster: Cluster;
  readonly #router: Router;
  readonly #script: Script;
  #wait: Wait | null = null;
  #cancelWait: Cancel = () => {};
  #firstLeader = 1;
  /** The candidates whose vote requests are held back for a later move, each with the term of those requests. */
  readonly #timedOut = new Map<number, number>();

  constructor(cluster: Cluster, moves: readonly Move[]) {
    this.#cluster = cluster;
    this.traffic = new Traffic(cluster.machines.transcript);
    this.#router = new Router(cluster, this.traffic, {
      after: (timeouts, action) => this.#after(timeouts, action),
      onSend: () => {
        if (this.#wait?.until?.()) this.#resume();
      },
      onFault: (fault) => this.used.add(fault),
      onRestart: () => this.#reached.add("a restart right after an answer"),
    });
    this.#script = this.#play(moves);
    cluster.route = (envelope, deliver, lose) => this.#router.route(envelope, deliver, lose);
    if (!isScripted(cluster.settings.seed)) cluster.network.slowDown();
    this.#resume();
    if (allows(cluster.settings, "duplicates")) this.#router.repeatHeartbeats();
  }

  get reached(): ReadonlySet<Situation> {
    if (this.traffic.hasReturningLeader) this.#reached.add("a leader that returns after its log was overwritten");
    return this.#reached;
  }

  /** Ends the faults, but keeps recording the traffic. Messages that are still held back are lost. */
  heal(): void {
    this.isDone = true;
    this.#cancelWait();
    this.#wait = null;
    this.#router.connectAll();
    this.#cluster.network.heal();
  }

  /** Ends the faults and the recording. */
  stop(): void {
    this.heal();
    this.#cluster.route = null;
  }

  /** Runs `action` after this many election timeouts, unless the schedule has ended by then. */
  #after(timeouts: number, action: () => void): Cancel {
    const { clock, settings } = this.#cluster;
    return clock.after(Math.ceil(timeouts * settings.electionMs), () => {
      if (!this.isDone) action();
    });
  }

  /** Runs the script until it waits for something that has not happened yet. */
  #resume(): void {
    this.#cancelWait();
    do {
      this.#wait = this.#script.next().value ?? null;
    } while (this.#wait?.until?.());
    if (this.#wait === null) this.isDone = true;
    else this.#cancelWait = this.#after(this.#wait.timeouts, () => this.#resume());
  }

  // ---- Moves ----

  *#play(moves: readonly Move[]): Script {
    yield { timeouts: MAX_START_WAIT, until: () => this.traffic.leader !== null };
    yield { timeouts: ROUND_TRIP };
    // No move can react to messages of an unknown format.
    if (this.traffic.leader === null) return;
    this.#firstLeader = this.traffic.leader.node;
    if (moves.length > 0 && allows(this.#cluster.settings, "partitions")) {
      const repeats = allows(this.#cluster.settings, "duplicates")
        ? ", and idle nodes get their last heartbeat again"
        : "";
      this.#cluster.note(`from now on, partitions cut all links except those named below${repeats}`);
    }
    for (const move of moves) {
      this.starts.push(this.#cluster.lines.length);
      yield* this.#perform(move);
    }
    yield { timeouts: MAX_SILENCE };
  }

  *#perform(move: Move): Script {
    const idOf = (position: number): number => (this.#firstLeader - 1 + position) % this.#cluster.ids.length + 1;
    const peers = "peers" in move ? move.peers.map(idOf) : [];
    switch (move.type) {
      case "timeout":
        return yield* this.#timeOut(move.nodes.map(idOf));
      case "campaign":
        if (!this.#timedOut.has(idOf(move.node))) yield* this.#awaitCampaign(idOf(move.node), "candidate");
        return yield* this.#collectVotes({ center: idOf(move.node), peers, isAnswered: move.isAnswered });
      case "elect":
        return yield* this.#elect(idOf(move.node), peers);
      case "replicate":
        return yield* this.#replicate({ ...move, peers });
      case "observe":
        if (move.asCandidate) yield* this.#awaitCampaign(idOf(move.node), "candidate");
        return yield* this.#observe(idOf(move.node), move.hears);
      case "late":
        return yield* this.#deliverLate(move.kind);
      case "restart":
        this.#router.restartAfterNextAnswer(idOf(move.node));
        return;
      case "compact":
        return this.#compact(idOf(move.node), move.kept);
    }
  }

  #peersOf(id: number): readonly number[] {
    return this.#cluster.ids.filter((other) => other !== id);
  }

  #isLeader(id: number): boolean {
    return this.traffic.leader?.node === id && this.traffic.node(id).role === "leader";
  }

  /** The nodes that still hear from the leader during a campaign. With pre-votes, they would refuse the candidate. */
  #followersOf(leader: number): readonly number[] {
    return this.#router.star?.center === leader && !this.traffic.usesPreVote ? this.#router.star.peers : [];
  }

  /** Cuts these nodes off from the leader until each has begun a campaign. Their requests are held back. */
  *#timeOut(nodes: readonly number[]): Script {
    const { leader } = this.traffic;
    const ids = nodes.filter((id) => id !== leader?.node);
    if (leader === null) return;
    this.#cluster.note(`${nodesInWords(ids.toSorted())} hear from no leader`);
    this.#router.mayTimeOut = ids;
    const peers = this.#followersOf(leader.node).filter((peer) => !ids.includes(peer));
    this.#router.connect({ center: leader.node, peers, isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => ids.every((id) => this.traffic.node(id).term > leader.term) };
    for (const id of ids) this.#timedOut.set(id, leader.term + 1);
  }

  /**
   * Cuts node `id` off from the leader until it campaigns. With `cutOff` set to "all", the other nodes hear from no leader
   * either, because some implementations refuse to vote while they do.
   */
  *#awaitCampaign(id: number, cutOff: "candidate" | "all"): Script {
    const silencesAll = cutOff === "all";
    const node = this.traffic.node(id);
    const { campaigns } = node;
    if (this.#isLeader(id)) return;
    const step = node.role === "leader" ? "learns of the later term, and then " : "";
    this.#cluster.note(`node ${id} ${step}hears from no leader${silencesAll ? ", nor do the others" : ""}`);
    this.#router.mayTimeOut = silencesAll && !this.traffic.usesPreVote ? this.#cluster.ids : [id];
    const leader = this.traffic.leader?.node ?? id;
    const followers = silencesAll ? [] : this.#followersOf(leader);
    // A deposed leader must first learn of the later term.
    if (node.role === "leader") {
      this.#router.connect({ center: id, peers: [leader], isAnswered: true });
      yield { timeouts: 2 * MAX_SILENCE, until: () => node.role !== "leader" };
    }
    // The answers to the leader's last appends are held back for its next term.
    this.#router.connect({ center: leader, peers: followers.filter((peer) => peer !== id), isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => node.campaigns > campaigns };
  }

  /** Connects a candidate, and delivers those requests and votes of its term that were held back. */
  *#collectVotes(star: Star): Script {
    const { center } = star;
    const node = this.traffic.node(center);
    this.#router.connect(star);
    this.#router.mayTimeOut = [];
    const term = this.#timedOut.get(center) ?? node.term;
    this.#timedOut.delete(center);
    this.#cluster.note(`${node.role === "candidate" ? "candidate" : "node"} ${center} ${describeReach(star)}`);
    if (allows(this.#cluster.settings, "delays")) this.#router.releaseCampaign(term);
    yield { timeouts: 2 * ROUND_TRIP, until: () => node.role === "leader" && star.isAnswered };
  }

  /** Lets node `id` campaign until it leads. The first attempt reaches only `peers`, and later ones reach all nodes. */
  *#elect(id: number, peers: readonly number[]): Script {
    const node = this.traffic.node(id);
    for (let attempt = 0; attempt < MAX_ELECTION_ATTEMPTS && !this.#isLeader(id); attempt++) {
      const isCampaigning = attempt === 0 && node.role === "candidate" && this.#router.star?.center === id;
      if (!isCampaigning) yield* this.#awaitCampaign(id, attempt === MAX_ELECTION_ATTEMPTS - 1 ? "all" : "candidate");
      yield* this.#collectVotes({ center: id, peers: attempt === 0 ? peers : this.#peersOf(id), isAnswered: true });
      // A winner may send nothing until its next heartbeat.
      if (node.role === "candidate") yield { timeouts: MAX_SILENCE, until: () => node.role !== "candidate" };
    }
  }

  *#replicate({ commands, isAnswered, peers }: Extract<Move, { readonly type: "replicate" }>): Script {
    const { leader, sent } = this.traffic;
    if (leader === null) return;
    const star = { center: leader.node, peers: peers.filter((id) => id !== leader.node), isAnswered };
    const actions: string[] = [];
    if (allows(this.#cluster.settings, "partitions")) {
      this.#router.connect(star);
      actions.push(describeReach(star));
    }
    if (commands > 0) actions.push(`is offered ${many(commands, "command")}`);
    if (actions.length > 0) this.#cluster.note(`leader ${leader.node} ${actions.join(", and ")}`);
    if (commands > 0) this.used.add("proposal");
    for (let i = 0; i < commands; i++) this.#cluster.propose(leader.node);
    const start = sent.length;
    // If the leader gets the answers, it retries after a rejection, so wait for the acknowledgement or a later term.
    const isFinal = ({ isAnswer, kind, term }: Sent): boolean =>
      isAnswered ? kind === "acknowledgement" || term > leader.term : isAnswer;
    const hasAnswered = (id: number): boolean =>
      sent.slice(start).some((message) => message.from === id && isFinal(message));
    yield { timeouts: ROUND_TRIP };
    yield {
      timeouts: commands > 0 ? MAX_REPLICATION_WAIT : MAX_REPLICATION_WAIT / 2,
      until: () => star.peers.every(hasAnswered),
    };
    if (isAnswered) yield* this.#awaitAnnouncement();
  }

  /** Waits until the messages in flight have arrived, and the leader has sent its commit index. */
  *#awaitAnnouncement(): Script {
    const { sent } = this.traffic;
    yield { timeouts: ROUND_TRIP / 2 };
    const start = sent.length;
    yield { timeouts: MAX_SILENCE, until: () => sent.length > start && sent[sent.length - 1].kind === "append" };
    yield { timeouts: ROUND_TRIP / 2 };
  }

  /** Limits what node `id` hears, and records its reaction for `warnings.ts`. */
  *#observe(id: number, hears: "answers" | "leader"): Script {
    const { leader, sent } = this.traffic;
    if (leader === null || leader.node === id) return;
    const center = hears === "answers" ? id : leader.node;
    const role = hears === "answers" ? "node" : "leader";
    this.#cluster.note(`${role} ${center} reaches all nodes, but gets only their answers`);
    this.#router.connect({ center, peers: this.#peersOf(center), isAnswered: true, cutsRequests: true });
    this.#router.mayTimeOut = [id];
    const node = this.traffic.node(id);
    const { campaigns } = node;
    const start = sent.length;
    // Only a leader gets answers without a new campaign.
    if (hears === "answers" && node.role !== "leader") {
      yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => node.campaigns > campaigns };
    }
    const begun = node.campaigns;
    yield { timeouts: OBSERVATION, until: () => node.campaigns > begun };
    this.observations.push({ node: id, start, end: sent.length });
  }

  *#deliverLate(kind: MessageKind): Script {
    const messages = chooseLateMessages(kind, this.traffic, this.#cluster.settings, this.#router.star?.center);
    if (messages.length === 0) return;
    const links = [...new Set(messages.map(({ from, to }) => `${from} to ${to}`))].join(", ");
    this.#cluster.note(
      `${many(messages.length, `old ${kind}`)} ${messages.length > 1 ? "arrive" : "arrives"} (${links})`,
    );
    this.#reached.add(`a late ${kind}`);
    for (const message of messages) this.#router.transmit(message);
    yield { timeouts: ROUND_TRIP / 2 };
  }

  #compact(id: number, kept: number): void {
    const { ids, machines } = this.#cluster;
    const index = machines.uncompactedIndexes(id).slice(-1 - kept).at(0);
    if (index === undefined) return;
    this.#cluster.note(`node ${id} compacts its log up to index ${index}`);
    this.#cluster.compact(id, index);
    this.used.add("snapshots");
    if (ids.some((other) => other !== id && machines.indexesOf(other).snapshot !== index)) {
      this.#reached.add("uneven compaction");
    }
  }
}

function describeReach({ isAnswered, peers }: Star): string {
  if (peers.length === 0) return "reaches no node";
  return `reaches ${nodesInWords(peers.toSorted())}${isAnswered ? "" : " but gets no answers"}`;
}
