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
import type { Cluster } from "../cluster.ts";
import { allows } from "../run_settings.ts";
import type { MessageKind, Move } from "./moves.ts";
import { isScripted } from "./scripts.ts";
import { type Sent, Traffic } from "./traffic.ts";
import type { Observation } from "./role_warnings.ts";
import { MAX_SILENCE, Router, type Star } from "./router.ts";
import { chooseLateMessages } from "./late_messages.ts";
import { describeReach, MAX_CAMPAIGN_WAIT, peersOf, ROUND_TRIP, type Script, type Wait } from "./waits.ts";
import { Elections } from "./elections.ts";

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
const MAX_REPLICATION_WAIT = 1;
/** In election timeouts: how long a move observes a node. That is enough for any node's timer to expire. */
const OBSERVATION = 2.5;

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
  readonly #elections: Elections;
  readonly #script: Script;
  #wait: Wait | null = null;
  #cancelWait: Cancel = () => {};
  /** Moves name nodes by their position, counted from the first leader. */
  #firstLeader = 1;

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
    this.#elections = new Elections(cluster, this.traffic, this.#router);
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
        return yield* this.#elections.timeOut(move.nodes.map(idOf));
      case "campaign":
        return yield* this.#elections.campaign({ center: idOf(move.node), peers, isAnswered: move.isAnswered });
      case "elect":
        return yield* this.#elections.elect(idOf(move.node), peers);
      case "replicate":
        return yield* this.#replicate({ ...move, peers });
      case "observe":
        if (move.asCandidate) yield* this.#elections.awaitCampaign(idOf(move.node), "candidate");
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

  *#replicate({ commands, isAnswered, peers }: Extract<Move, { readonly type: "replicate" }>): Script {
    const { leader, sent } = this.traffic;
    if (leader === null) return;
    const star = { center: leader.node, peers: peers.filter((id) => id !== leader.node), isAnswered };
    this.#offerCommands(star, commands);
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

  /** Connects the leader at the center of `star`, and proposes commands to it. */
  #offerCommands(star: Star, commands: number): void {
    const actions: string[] = [];
    if (allows(this.#cluster.settings, "partitions")) {
      this.#router.connect(star);
      actions.push(describeReach(star));
    }
    if (commands > 0) actions.push(`is offered ${many(commands, "command")}`);
    if (actions.length > 0) this.#cluster.note(`leader ${star.center} ${actions.join(", and ")}`);
    if (commands > 0) this.used.add("proposal");
    for (let i = 0; i < commands; i++) this.#cluster.propose(star.center);
  }

  /** Waits until the messages in flight have arrived, and the leader has sent its commit index. */
  *#awaitAnnouncement(): Script {
    const { sent } = this.traffic;
    yield { timeouts: ROUND_TRIP / 2 };
    const start = sent.length;
    yield { timeouts: MAX_SILENCE, until: () => sent.length > start && sent[sent.length - 1].kind === "append" };
    yield { timeouts: ROUND_TRIP / 2 };
  }

  /** Limits what node `id` hears, and records its reaction for `role_warnings.ts`. */
  *#observe(id: number, hears: "answers" | "leader"): Script {
    const { leader, sent } = this.traffic;
    if (leader === null || leader.node === id) return;
    const center = hears === "answers" ? id : leader.node;
    const role = hears === "answers" ? "node" : "leader";
    this.#cluster.note(`${role} ${center} reaches all nodes, but gets only their answers`);
    this.#router.connect({ center, peers: peersOf(this.#cluster, center), isAnswered: true, cutsRequests: true });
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
