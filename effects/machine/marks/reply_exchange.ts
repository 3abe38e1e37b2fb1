// Compares a node's trail with its peers'. `core/marks/replies.ts` draws the conclusions, and both shells use this class.
//
// A short *note* accompanies the ordinary messages between a leader and its followers. It has the hash of the replies since
// the last note. Notes also arrange a comparison of the states: a node says that it wants one, and the leader names the end
// of its log, which no node has passed yet. Every node hashes its state when it has applied that entry.
import type { NodeId } from "../../../core/entry.ts";
import type { Comparison } from "../../../core/marks/peers.ts";
import {
  afterReplies,
  afterStates,
  type Agreement,
  excuseMs,
  extended,
  mustHold,
  type Seat,
} from "../../../core/marks/replies.ts";
import { hashBetween } from "../../../core/marks/trail.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { ReplyTrail } from "./reply_trail.ts";
import { knowsSchemes, type Note, packRange, type Range, rangeIn } from "./note.ts";
import { SCHEME } from "./reply_hash.ts";

/** A node that lags behind keeps this many ranges of each peer. Later ones extend the last. */
const MAX_PENDING_RANGES = 8;

/** What this node has exchanged with one peer. */
interface Link {
  /** The fields `to` and `named` of the last note to the peer. */
  sentTo: number;
  sentNamed: number;
  /** Whether a tick has passed since the last note. */
  isDue: boolean;
  /** The field `run` of the peer's last note, or -1 before the first one. */
  run: number;
  /** Whether its last note has shown that it knows the later schemes. */
  knowsSchemes: boolean;
  /** Whether any reply in this run has differed. */
  hasDiffered: boolean;
  /** The peer's ranges that this node has yet to apply. */
  readonly pending: Range[];
}

export interface ExchangeHost {
  readonly node: () => Node;
  readonly now: () => number;
  /** How long replies are held back for a comparison of the states, or 0 if the states cannot be compared. */
  readonly waitMs: () => number;
  /** Set if the exchange only arranges comparisons of the states. */
  readonly ignoresReplies?: boolean;
  /** How long the last hash of the state has taken. If it is `Infinity`, one comparison excuses all later differences. */
  readonly hashMs: () => number;
  /** Called with each difference from a peer that is not excused. */
  readonly onDifference: (peer: NodeId, isFirst: boolean) => void;
}

export class ReplyExchange {
  readonly agreements: Map<NodeId, Agreement> = new Map();
  /** The entry after which the shell must hash the state and call `hashed`, or 0. */
  hashAt = 0;
  readonly #trail: ReplyTrail;
  readonly #host: ExchangeHost;
  readonly #links = new Map<NodeId, Link>();
  /** The commit index at the start. It suffices, because no replies are compared until a later entry is applied. */
  #run: number;
  /** This node needs a hash at this index or a later one. */
  #needed = 0;
  /** The last named index at which this node has hashed its state. */
  #hashedAt = 0;
  /** No pending range ends before this index. */
  #dueAt = Infinity;
  /** The last index that this node has named as leader, and the term to which that and `hashAt` belong. */
  #named = 0;
  #term = 0;

  constructor(trail: ReplyTrail, commit: number, host: ExchangeHost) {
    this.#trail = trail;
    this.#host = host;
    this.#run = commit;
  }

  /** Whether a peer's replies have differed, and the states have not settled that. */
  get isUnsettled(): boolean {
    for (const { type } of this.agreements.values()) if (type === "Different" || type === "Diverged") return true;
    return false;
  }

  /** Call when a snapshot has replaced the state, and the trail has restarted. */
  restored(index: number): void {
    this.#run = index;
    this.#needed = 0;
    this.agreements.clear();
    if (this.hashAt < index) this.hashAt = 0;
  }

  /** Asks for a comparison of the states at `index` or later. */
  want(index: number): void {
    this.#needed = Math.max(this.#needed, index);
  }

  hashed(): void {
    this.#hashedAt = this.hashAt;
    this.hashAt = 0;
  }

  tick(): void {
    for (const link of this.#links.values()) link.isDue = true;
  }

  /**
   * The note that must reach the peer before `message`, or null if there is no news. New replies are reported only once in
   * a tick, unless they are `urgent`, because the peer may have to hold back replies of its own.
   */
  noteFor({ to: peer, type }: PeerMessage, urgent: boolean): Note | null {
    if (type !== "Append" && type !== "AppendResponse" && type !== "Heartbeat" && type !== "HeartbeatResponse") {
      return null;
    }
    const trail = this.#trail;
    const link = this.#linkTo(peer);
    const wanted = this.#wanted();
    const from = Math.min(Math.max(link.sentTo, trail.first), trail.last);
    const hasReplies = from < trail.last && (urgent || link.isDue);
    if (!hasReplies && wanted === 0 && link.sentNamed === this.#named) return null;
    link.isDue = false;
    link.sentTo = trail.last;
    link.sentNamed = this.#named;
    const newest = trail.readsInstances ? SCHEME.instances : SCHEME.plain;
    const scheme = link.knowsSchemes ? newest : SCHEME.former;
    const sum = hashBetween(trail.pointAt(from, scheme), trail.pointAt(trail.last, scheme));
    return [this.#run, ...packRange({ from, to: trail.last, sum, scheme }), wanted, this.#named];
  }

  /** Call before the reducer gets the message that the note accompanies, and call `compare` afterwards. */
  hear(peer: NodeId, note: Note): void {
    const [run, , , , wanted, named] = note;
    const node = this.#currentNode();
    if (!node.configuration.members.includes(peer)) return;
    const link = this.#linkTo(peer);
    if (link.run !== run) {
      link.run = run;
      link.pending.length = 0;
      link.hasDiffered = false;
      this.agreements.delete(peer);
    }
    link.knowsSchemes = knowsSchemes(note);
    const range = rangeIn(note);
    if (range !== null && !this.#host.ignoresReplies) {
      addRange(link.pending, range);
      this.#dueAt = Math.min(this.#dueAt, range.to);
    }
    if (wanted > 0 && node.role === "leader") {
      this.#nameIndexFor(wanted, node);
      link.sentNamed = 0; // The peer may have missed it.
    }
    if (named >= node.commit && named > this.#hashedAt && node.role !== "leader") this.hashAt = named;
  }

  /** Compares the peers' ranges up to `applied`. Call before the replies up to there leave. */
  compare(applied: number): void {
    if (applied < this.#dueAt) return;
    this.#dueAt = Infinity;
    for (const [peer, { pending }] of this.#links) {
      while (pending.length > 0 && pending[0].to <= applied) {
        this.#compareRange(peer, pending[0]);
        pending.shift();
      }
      if (pending.length > 0) this.#dueAt = Math.min(this.#dueAt, pending[0].to);
    }
  }

  /** Returns whether the node must hold its replies back. With `isHashing`, it waits longer for the states. */
  review(applied: number, comparisons: () => readonly Comparison[], isHashing: boolean): boolean {
    const { configuration: { members, voters }, id } = this.#currentNode();
    if (this.hashAt < applied) this.hashAt = 0; // It was missed, so this node asks again if it needs one.
    this.#wanted(); // A leader names an index for its own need here.
    for (const peer of this.#links.keys()) {
      if (members.includes(peer)) continue;
      this.#links.delete(peer);
      this.agreements.delete(peer);
    }
    if (!this.isUnsettled) return false;
    const seat: Seat = { id, voters };
    const now = this.#host.now();
    const compared = comparisons();
    const excusedUntil = now + excuseMs(this.#host.hashMs());
    for (const [peer, before] of this.agreements) {
      const agreement = isHashing ? extended(before, now, now + this.#host.waitMs()) : before;
      this.agreements.set(peer, afterStates(agreement, peer, compared, seat, excusedUntil));
    }
    return mustHold(this.agreements, seat, now);
  }

  #compareRange(peer: NodeId, { from, scheme, sum, to }: Range): void {
    const trail = this.#trail;
    if (from < trail.first || (scheme === SCHEME.instances && !trail.readsInstances)) return;
    const isSame = hashBetween(trail.pointAt(from, scheme), trail.pointAt(to, scheme)) === sum >>> 0;
    const link = this.#linkTo(peer);
    const waitMs = isSame ? 0 : this.#host.waitMs();
    const holdUntil = waitMs === 0 ? -Infinity : this.#host.now() + waitMs;
    const known = this.agreements.get(peer);
    const before = known?.type === "Excused" && this.#host.now() >= known.until ? undefined : known;
    const agreement = afterReplies(before, to, isSame, holdUntil);
    this.agreements.set(peer, agreement);
    if (agreement === before || agreement.type === "Same") return;
    if (waitMs > 0) this.want(to);
    const isFirst = !link.hasDiffered;
    link.hasDiffered = true;
    this.#host.onDifference(peer, isFirst);
  }

  /** The field `wanted` of a note. A leader serves its own need at once. */
  #wanted(): number {
    const node = this.#currentNode();
    if (this.#needed <= Math.max(this.#hashedAt, this.hashAt)) return 0;
    if (node.role !== "leader") return node.commit;
    this.#named = 0; // It has missed that one.
    this.#nameIndexFor(node.commit, node);
    return 0;
  }

  #nameIndexFor(wanted: number, { log }: Node): void {
    if (wanted > this.#named) {
      this.hashAt = log.lastIndex;
      this.#named = this.hashAt;
    }
  }

  /** An index that an earlier leader has named may never be reached. */
  #currentNode(): Node {
    const node = this.#host.node();
    if (node.term !== this.#term) {
      this.#term = node.term;
      this.#named = 0;
      this.hashAt = 0;
    }
    return node;
  }

  #linkTo(peer: NodeId): Link {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = {
        sentTo: 0,
        sentNamed: 0,
        isDue: true,
        run: -1,
        knowsSchemes: false,
        hasDiffered: false,
        pending: [],
      };
      this.#links.set(peer, link);
    }
    return link;
  }
}

function addRange(pending: Range[], range: Range): void {
  if (pending.length < MAX_PENDING_RANGES) {
    pending.push(range);
    return;
  }
  const { from, scheme, sum, to } = pending[pending.length - 1];
  const isContinued = to === range.from && scheme === range.scheme;
  pending[pending.length - 1] = isContinued ? { ...range, from, sum: sum + range.sum >>> 0 } : range;
}
