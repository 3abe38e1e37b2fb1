// Plays the moves of a directed schedule on a running cluster.
//
// One node at a time, a candidate or a leader, is connected to some of its peers. A partition holds back all other
// messages, and a later move may deliver them.
import { many } from "../../../describe/describe.ts";
import type { Cancel } from "../../../base/clock/clock.ts";
import { groupBy } from "../../../base/group_by.ts";
import { nodesInWords } from "../../../base/words.ts";
import type { Cluster } from "../cluster.ts";
import { choices } from "../schedule.ts";
import type { Envelope } from "../transcript.ts";
import type { MessageKind, Move } from "./moves.ts";
import { isScripted } from "./scripts.ts";
import { type Sent, Traffic } from "./traffic.ts";
import type { Observation } from "./warnings.ts";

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
/** In election timeouts: the silence after which an idle node gets its last heartbeat again. */
const MAX_SILENCE = 0.3;
const MAX_ELECTION_ATTEMPTS = 3;
/** The number of messages that one move delivers late, and the number of times that one message may arrive. */
const MAX_LATE_MESSAGES = 5;
const MAX_DELIVERIES = 2;

// An old message is ranked by the weights that apply to it, plus a random number below 1. Changing a weight changes the
// events of released schedules.

/** Each weight is at least the sum of the later ones and the random number, so chance only breaks ties. */
const ANSWER_WEIGHTS = {
  /** Only the connected candidate or leader counts answers. */
  toConnectedNode: 8,
  /** A caller that has already taken an answer ignores its duplicate. */
  neverDelivered: 3,
  /** A node that does not compare terms counts this answer for its current term. */
  ofEarlierTerm: 2,
} as const;

/** These weights add up to less than 1, so they make a request more likely without excluding any other. */
const REQUEST_WEIGHTS = {
  /** No comparison of terms refuses it, so it reaches the code that changes the vote or the log. */
  ofCurrentTerm: 0.7,
  /** It may carry something that the receiver has not seen. */
  neverDelivered: 0.2,
} as const;

/** A move continues once `until` holds, or after this many election timeouts. */
interface Wait {
  readonly timeouts: number;
  readonly until?: () => boolean;
}

type Script = Generator<Wait, void, void>;

/** The links that carry messages. */
interface Star {
  readonly center: number;
  readonly peers: readonly number[];
  readonly isAnswered: boolean;
  /** Whether the peers' own requests stay cut, although their answers arrive. */
  readonly cutsRequests?: true;
}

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
  readonly #script: Script;
  #wait: Wait | null = null;
  #cancelWait: Cancel = () => {};
  /** Null while all links carry messages. */
  #star: Star | null = null;
  /** The message that is being routed. */
  #undecided: Sent | null = null;
  #firstLeader = 1;
  /** The nodes whose election timers may expire. */
  #restless: readonly number[] = [];
  /** The candidates whose requests wait for their next moves, each with the term of those requests. */
  readonly #timedOut = new Map<number, number>();
  /** For each node, the latest message that should have reset its election timer. */
  readonly #contacts = new Map<number, { readonly message: Sent; readonly at: number }>();
  readonly #doomed = new Set<number>();

  constructor(cluster: Cluster, moves: readonly Move[]) {
    this.#cluster = cluster;
    this.traffic = new Traffic(cluster.machines.transcript);
    this.#script = this.#play(moves);
    cluster.route = (envelope, deliver, lose) => this.#route(envelope, deliver, lose);
    if (!isScripted(cluster.settings.seed)) cluster.network.slowDown();
    this.#resume();
    if (this.#allows("duplicates")) this.#repeatHeartbeats();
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
    this.#star = null;
    this.#cluster.network.heal();
  }

  /** Ends the faults and the recording. */
  stop(): void {
    this.heal();
    this.#cluster.route = null;
  }

  #allows(fault: string): boolean {
    return this.#cluster.settings.omitted?.has(fault) !== true;
  }

  #after(timeouts: number, action: () => void): Cancel {
    const { clock, settings } = this.#cluster;
    return clock.after(Math.ceil(timeouts * settings.electionMs), () => this.isDone || action());
  }

  #resume(): void {
    this.#cancelWait();
    do this.#wait = this.#script.next().value ?? null; while (this.#wait?.until?.());
    if (this.#wait === null) this.isDone = true;
    else this.#cancelWait = this.#after(this.#wait.timeouts, () => this.#resume());
  }

  // ---- Messages ----

  #route(envelope: Envelope, deliver: () => void, lose?: () => void): void {
    const message: Sent = this.traffic.addSend(envelope, () => {
      this.#noteDelivery(message);
      deliver();
    });
    if (message.isAnswer && message.kind !== "other" && this.#doomed.delete(message.from)) this.#restart(message.from);
    // The next move decides on the message that ends the current one, such as a new leader's first append.
    this.#undecided = message;
    if (this.#wait?.until?.()) this.#resume();
    if (this.#isConnected(message)) this.#transmit(message, lose);
    // A caller takes an answer only while it waits, so a call fails only if its answer cannot arrive later.
    else if (!message.isAnswer || !this.#allows("delays")) lose?.();
    this.#undecided = null;
  }

  #isConnected({ from, isAnswer, kind, to }: Sent): boolean {
    if (this.#star === null || from === to) return true;
    const { center, cutsRequests, isAnswered, peers } = this.#star;
    // A message of an unknown kind may be an answer, such as a transport's receipt.
    if (cutsRequests && to === center && !isAnswer && kind !== "other") return false;
    if (kind === "pre-vote") return this.#restless.includes(from) || this.#restless.includes(to);
    return from === center ? peers.includes(to) : to === center && isAnswered && peers.includes(from);
  }

  #transmit(message: Sent, lose?: () => void): void {
    if (message.deliveries++ > 0) this.used.add("duplicates");
    else if (message !== this.#undecided) this.used.add("delays");
    this.#cluster.network.transmit(message.from, message.to, message.deliver, lose);
  }

  #noteDelivery(message: Sent): void {
    const { kind, term, to } = message;
    this.traffic.addDelivery(message);
    const latest = this.#contacts.get(to)?.message;
    const isContact = (kind === "append" || kind === "vote request") && term >= this.traffic.node(to).term;
    if (!isContact || (latest !== undefined && term === latest.term && message.order < latest.order)) return;
    this.#contacts.set(to, { message, at: this.#cluster.clock.now() });
  }

  /** Duplicates keep the idle nodes from campaigning, so that the chosen candidate finds its term unused. */
  #repeatHeartbeats(): void {
    const { clock, settings } = this.#cluster;
    // With pre-votes, an idle node cannot raise its term, and a heartbeat would make it refuse the candidate.
    const isNeeded = this.#star !== null && !this.traffic.usesPreVote;
    for (const [id, { at, message }] of isNeeded ? this.#contacts : []) {
      const isIdle = !this.#restless.includes(id) && message.term >= this.traffic.node(id).term;
      if (isIdle && clock.now() - at >= MAX_SILENCE * settings.electionMs) this.#transmit(message);
    }
    this.#after(MAX_SILENCE / 2, () => this.#repeatHeartbeats());
  }

  #connect(star: Star): void {
    this.#star = star;
    this.used.add("partitions");
  }

  #restart(id: number): void {
    this.#after(0, () => {
      this.#cluster.note(`crash of node ${id}, with a restart at once (it has just answered)`);
      this.used.add("restarts");
      this.#cluster.crash(id);
      this.#cluster.start(id);
      this.traffic.node(id).role = "follower";
      // Its last append could restore what it has forgotten.
      this.#contacts.delete(id);
      this.#reached.add("a restart right after an answer");
    });
  }

  // ---- Moves ----

  *#play(moves: readonly Move[]): Script {
    yield { timeouts: MAX_START_WAIT, until: () => this.traffic.leader !== null };
    yield { timeouts: ROUND_TRIP };
    // No move can react to messages of an unknown format.
    if (this.traffic.leader === null) return;
    this.#firstLeader = this.traffic.leader.node;
    if (moves.length > 0 && this.#allows("partitions")) {
      const repeats = this.#allows("duplicates") ? ", and idle nodes get their last heartbeat again" : "";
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
        if (!this.#timedOut.has(idOf(move.node))) yield* this.#awaitCampaign(idOf(move.node), false);
        return yield* this.#canvass({ center: idOf(move.node), peers, isAnswered: move.isAnswered });
      case "elect":
        return yield* this.#elect(idOf(move.node), peers);
      case "replicate":
        return yield* this.#replicate(peers, move.commands, move.isAnswered);
      case "observe":
        if (move.asCandidate) yield* this.#awaitCampaign(idOf(move.node), false);
        return yield* this.#observe(idOf(move.node), move.hears);
      case "late":
        return yield* this.#deliverLate(move.kind);
      case "restart":
        this.#doomed.add(idOf(move.node));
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
    return this.#star?.center === leader && !this.traffic.usesPreVote ? this.#star.peers : [];
  }

  *#timeOut(nodes: readonly number[]): Script {
    const { leader } = this.traffic;
    const ids = nodes.filter((id) => id !== leader?.node);
    if (leader === null) return;
    this.#cluster.note(`${nodesInWords(ids.toSorted())} hear from no leader`);
    this.#restless = ids;
    const peers = this.#followersOf(leader.node).filter((peer) => !ids.includes(peer));
    this.#connect({ center: leader.node, peers, isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => ids.every((id) => this.traffic.node(id).term > leader.term) };
    for (const id of ids) this.#timedOut.set(id, leader.term + 1);
  }

  /** With `silencesAll`, the other nodes hear from no leader either, because some refuse to vote while they do. */
  *#awaitCampaign(id: number, silencesAll: boolean): Script {
    const node = this.traffic.node(id);
    const { campaigns } = node;
    if (this.#isLeader(id)) return;
    const step = node.role === "leader" ? "learns of the later term, and then " : "";
    this.#cluster.note(`node ${id} ${step}hears from no leader${silencesAll ? ", nor do the others" : ""}`);
    this.#restless = silencesAll && !this.traffic.usesPreVote ? this.#cluster.ids : [id];
    const leader = this.traffic.leader?.node ?? id;
    const followers = silencesAll ? [] : this.#followersOf(leader);
    // A deposed leader must first learn of the later term.
    if (node.role === "leader") {
      this.#connect({ center: id, peers: [leader], isAnswered: true });
      yield { timeouts: 2 * MAX_SILENCE, until: () => node.role !== "leader" };
    }
    // The answers to the leader's last appends are held back for its next term.
    this.#connect({ center: leader, peers: followers.filter((peer) => peer !== id), isAnswered: false });
    yield { timeouts: MAX_CAMPAIGN_WAIT, until: () => node.campaigns > campaigns };
  }

  /** Connects a candidate, and delivers those requests and votes of its term that were held back. */
  *#canvass(star: Star): Script {
    const { center } = star;
    const node = this.traffic.node(center);
    this.#connect(star);
    this.#restless = [];
    const term = this.#timedOut.get(center) ?? node.term;
    this.#timedOut.delete(center);
    this.#cluster.note(`${node.role === "candidate" ? "candidate" : "node"} ${center} ${describeReach(star)}`);
    for (const message of this.#allows("delays") ? this.traffic.sent : []) {
      const isOfCampaign = message.kind.startsWith("vote") && message.term === term && message.deliveries === 0;
      if (isOfCampaign && message !== this.#undecided && this.#isConnected(message)) this.#transmit(message);
    }
    yield { timeouts: 2 * ROUND_TRIP, until: () => node.role === "leader" && star.isAnswered };
  }

  *#elect(id: number, peers: readonly number[]): Script {
    const node = this.traffic.node(id);
    for (let attempt = 0; attempt < MAX_ELECTION_ATTEMPTS && !this.#isLeader(id); attempt++) {
      const isCampaigning = attempt === 0 && node.role === "candidate" && this.#star?.center === id;
      if (!isCampaigning) yield* this.#awaitCampaign(id, attempt === MAX_ELECTION_ATTEMPTS - 1);
      yield* this.#canvass({ center: id, peers: attempt === 0 ? peers : this.#peersOf(id), isAnswered: true });
      // A winner may send nothing until its next heartbeat.
      if (node.role === "candidate") yield { timeouts: MAX_SILENCE, until: () => node.role !== "candidate" };
    }
  }

  *#replicate(peers: readonly number[], commands: number, isAnswered: boolean): Script {
    const { leader, sent } = this.traffic;
    if (leader === null) return;
    const star = { center: leader.node, peers: peers.filter((id) => id !== leader.node), isAnswered };
    const isCut = this.#allows("partitions");
    if (isCut) this.#connect(star);
    const deeds = [
      ...isCut ? [describeReach(star)] : [],
      ...commands > 0 ? [`is offered ${many(commands, "command")}`] : [],
    ];
    if (deeds.length > 0) this.#cluster.note(`leader ${leader.node} ${deeds.join(", and ")}`);
    if (commands > 0) this.used.add("proposal");
    for (let i = 0; i < commands; i++) this.#cluster.propose(leader.node);
    const start = sent.length;
    const hasAnswered = (id: number): boolean =>
      sent.slice(start).some(
        ({ from, kind, isAnswer, term }) =>
          from === id && (isAnswered ? kind === "acknowledgement" || term > leader.term : isAnswer),
      );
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

  *#observe(id: number, hears: "answers" | "leader"): Script {
    const { leader, sent } = this.traffic;
    if (leader === null || leader.node === id) return;
    const center = hears === "answers" ? id : leader.node;
    const role = hears === "answers" ? "node" : "leader";
    this.#cluster.note(`${role} ${center} reaches all nodes, but gets only their answers`);
    this.#connect({ center, peers: this.#peersOf(center), isAnswered: true, cutsRequests: true });
    this.#restless = [id];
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
    const messages = this.#chooseLate(kind);
    if (messages.length === 0) return;
    const links = [...new Set(messages.map(({ from, to }) => `${from} to ${to}`))].join(", ");
    this.#cluster.note(
      `${many(messages.length, `old ${kind}`)} ${messages.length > 1 ? "arrive" : "arrives"} (${links})`,
    );
    this.#reached.add(`a late ${kind}`);
    for (const message of messages) this.#transmit(message);
    yield { timeouts: ROUND_TRIP / 2 };
  }

  /** The highest-ranked message of each link, and one more if an answer of the current term was held back. */
  #chooseLate(kind: MessageKind): readonly Sent[] {
    const { seed } = this.#cluster.settings;
    const { next } = choices(seed, `late ${kind} ${this.traffic.leader?.term}`);
    const isAllowed = ({ deliveries }: Sent): boolean =>
      deliveries === 0 ? this.#allows("delays") : deliveries < MAX_DELIVERIES && this.#allows("duplicates");
    const ranked = this.traffic.sent
      .filter((one) => one.kind === kind && one.from !== one.to && isAllowed(one) && this.traffic.isOutdated(one))
      .map((message) => ({ message, rank: this.#weightOf(message) + next() })).sort((a, b) => b.rank - a.rank)
      .map(({ message }) => message);
    const groupOf = ({ deliveries, from, isAnswer, term, to }: Sent): string =>
      `${from} ${to} ${isAnswer && deliveries === 0 && term === this.traffic.node(to).term}`;
    return [...groupBy(ranked, groupOf).values()].map(([first]) => first).slice(0, MAX_LATE_MESSAGES);
  }

  #weightOf({ deliveries, isAnswer, term, to }: Sent): number {
    const receiverTerm = this.traffic.node(to).term;
    if (!isAnswer) {
      return (term === receiverTerm ? REQUEST_WEIGHTS.ofCurrentTerm : 0) +
        (deliveries === 0 ? REQUEST_WEIGHTS.neverDelivered : 0);
    }
    return (to === this.#star?.center ? ANSWER_WEIGHTS.toConnectedNode : 0) +
      (deliveries === 0 ? ANSWER_WEIGHTS.neverDelivered : 0) +
      (term < receiverTerm ? ANSWER_WEIGHTS.ofEarlierTerm : 0);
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
