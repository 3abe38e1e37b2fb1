// Records in the journal which members this node cannot reach, or reaches only slowly. It is a part of `self_watch.ts`.
//
// A leader and its followers exchange heartbeats, so their silence shows at once. Two followers exchange only probes, so
// between them only unanswered probes count.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Unwitnessed } from "../../diagnosis/observation.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import { decodeRefusal } from "../../transport/refusal.ts";
import type { PeerCounters } from "../../transport/transport.ts";
import { leaderOf } from "../state/engine.ts";
import { LinkWatch, type LinkWatchParts } from "../peers/link_watch.ts";

/** The grace period after startup or a join in which absent members are not reported, since nodes start one by one. */
export const START_MS = 10_000;

/** Longer than a restart usually takes. */
const DEAD_AFTER_MS = 10_000;

/** What `SelfWatch` knows at a tick. */
export interface WatchTick {
  readonly now: number;
  /** False if all recent probes were answered in time. */
  readonly isActive: boolean;
  /** The last known leader. */
  readonly leader: NodeId | null;
  /** The end of the last process pause. */
  readonly awakeSince: number;
  /** The time of the last process pause or leader change. */
  readonly listensSince: number;
}

/** A member's message count, and when it last grew. */
interface Heard {
  readonly received: number;
  readonly at: number;
  readonly wasLeader: boolean;
}

/** What is known about the link to one member at a tick. */
interface Contact {
  readonly peer: NodeId;
  readonly connected: boolean;
  readonly refusal: PeerCounters["refusal"];
  /** As of the previous tick. It is undefined if the member has never been heard. */
  readonly heard: Heard | undefined;
  /** For how long this node has known the member. */
  readonly memberMs: number;
  readonly hasHeartbeats: boolean;
  /** The time since its last Raft message, and since its last message or probe. */
  readonly silentMs: number;
  readonly lastContactMs: number;
}

export class ReachabilityWatch {
  readonly #parts: LinkWatchParts;
  readonly #links: LinkWatch;
  /** When this node first saw each member in its configuration. */
  readonly #memberSince = new Map<NodeId, number>();
  readonly #heard = new Map<NodeId, Heard>();
  /** The last contact with each member while neither led. Followers exchange only probes, which `#heard` omits. */
  readonly #probedAt = new Map<NodeId, number>();

  constructor(parts: LinkWatchParts) {
    this.#parts = parts;
    parts.network.track(this.#memberSince, this.#heard, this.#probedAt);
    this.#links = new LinkWatch(parts);
  }

  hasHeard(peer: NodeId): boolean {
    return this.#heard.has(peer);
  }

  /** For how long this node has known that `peer` is a member. */
  memberMs(peer: NodeId, now: number): number {
    return now - (this.#memberSince.get(peer) ?? now);
  }

  /** A connection that is reset can be back before the next tick. */
  connectionClosed(peer: NodeId): void {
    const { cluster, engine: { node }, journal, network, signal } = this.#parts;
    const isExpected = this.#heard.has(peer) && node.configuration.members.includes(peer) && !cluster.local.isRemoved;
    if (!isExpected || signal.aborted || network.isConnected(peer)) return;
    journal.recordOngoing({ type: "Unreachable", peer, connected: false });
  }

  tick(tick: WatchTick): void {
    const { engine: { node }, network } = this.#parts;
    const counters = network.transport?.counters();
    const unreachable: NodeId[] = [];
    for (const peer of node.configuration.members) {
      if (peer === node.id) continue;
      if (this.#checkPeer(this.#sample(peer, counters?.get(peer), tick), tick)) unreachable.push(peer);
    }
    if (unreachable.length > 0) this.#checkDeadVoters(unreachable, tick.now);
  }

  /** Notes any new contact with a member. */
  #sample(peer: NodeId, counters: PeerCounters | undefined, { leader, listensSince, now }: WatchTick): Contact {
    const { engine: { node }, probes } = this.#parts;
    const { connected = false, received = 0, refusal } = counters ?? {};
    if (!this.#memberSince.has(peer)) this.#memberSince.set(peer, now);
    const heard = this.#heard.get(peer);
    if (connected && received !== heard?.received) {
      this.#heard.set(peer, { received, at: now, wasLeader: peer === leader });
    }

    const hasHeartbeats = node.role === "leader" || O.toNullable(node.lead) === peer;
    const lastContactMs = probes.lastContactMs(peer, now) ?? Infinity;
    if (connected && !hasHeartbeats) this.#probedAt.set(peer, now - lastContactMs);
    const silentMs = now - Math.max(heard?.at ?? now, hasHeartbeats ? listensSince : 0);
    const memberMs = this.memberMs(peer, now);
    return { peer, connected, refusal, heard, memberMs, hasHeartbeats, silentMs, lastContactMs };
  }

  /** Records the state of the link to one member. Returns whether the member itself seems to be unreachable. */
  #checkPeer(contact: Contact, { awakeSince, isActive, now }: WatchTick): boolean {
    const { journal, settings: { electionMs, tickMs } } = this.#parts;
    const { connected, hasHeartbeats, peer } = contact;
    // `DiscoveryServer` reports the nodes without an id, because it can tell a new member from a stranger.
    const refused = connected ? undefined : decodeRefusal(contact.refusal);
    if (refused?.code === "LostData") journal.recordOngoing({ type: "Empty", peer: refused.node });

    const missesHeartbeats = hasHeartbeats && contact.silentMs >= electionMs;
    if (!isActive && connected && !missesHeartbeats) return false;

    const { roundTripMs, silentMs: unprobedMs } = this.#links.check(peer, now, awakeSince);
    const isStillStarting = contact.heard === undefined && contact.memberMs < START_MS;
    const isUnreachable = connected ? missesHeartbeats || unprobedMs > 0 : !isStillStarting;
    if (isUnreachable) this.#recordUnreachable(contact, unprobedMs, { awakeSince, now });
    else if (connected && contact.lastContactMs <= 2 * tickMs) {
      journal.recordOver({ type: "Unreachable", peer, connected });
    }

    const isSlow = connected && roundTripMs > 2 * THRESHOLDS.slowMessageMs && !this.#links.mayBeBlock(peer);
    if (isSlow) journal.recordOngoing({ type: "SlowPeer", peer, roundTripMs }, roundTripMs);
    // A follower that misses another may be the one that is cut off.
    return isUnreachable && (hasHeartbeats || !connected);
  }

  /** `unprobedMs` is the time for which probes have gone unanswered. */
  #recordUnreachable(
    contact: Contact,
    unprobedMs: number,
    { awakeSince, now }: Pick<WatchTick, "awakeSince" | "now">,
  ): void {
    const { engine: { node }, journal } = this.#parts;
    const { connected, hasHeartbeats, heard, peer, refusal } = contact;
    // Between connected followers, the last message says nothing about when the silence began.
    const ms = connected && !hasHeartbeats ? unprobedMs : Math.max(missedMs(contact, now), unprobedMs);
    const details = {
      ...refusal !== undefined && { refusal },
      ...heard === undefined && !connected && unwitnessedStart(this.#parts),
      ...!node.configuration.members.includes(node.id) && { isJoining: true },
    };
    // A connection may break while this process is paused, but the silence until its end was not the peer's.
    journal.recordOngoing({ type: "Unreachable", peer, connected, ...details }, Math.min(ms, now - awakeSince));
  }

  /** A voter that was replaced but not removed still counts toward the quorum, so the next replacement can lose it. */
  #checkDeadVoters(unreachable: readonly NodeId[], now: number): void {
    const { engine: { node }, journal } = this.#parts;
    const { voters } = node.configuration;
    const aliveAt = (id: NodeId): number =>
      Math.max(this.#heard.get(id)?.at ?? this.#memberSince.get(id) ?? now, this.#probedAt.get(id) ?? -Infinity);
    const dead = unreachable.filter((id) => voters.includes(id) && now - aliveAt(id) >= DEAD_AFTER_MS);
    const live = voters.length - dead.length;
    /** How many more voters may stop in a cluster with this number of voters. */
    const spareOf = (size: number): number => live - (Math.floor(size / 2) + 1);
    // The alarm is raised only if a removal would help.
    if (spareOf(voters.length) !== 0 || spareOf(live) <= 0 || O.isNone(leaderOf(node))) return;
    const what = "it is unreachable but still a voter, so the cluster loses its quorum if one more voter stops";
    for (const peer of dead) journal.raise({ type: "Alert", peer, code: "DeadVoter", what });
  }
}

/** For how long the messages that this node expects from a member have been missing. */
function missedMs({ hasHeartbeats, heard, lastContactMs, memberMs, silentMs }: Contact, now: number): number {
  if (heard === undefined) return memberMs;
  // A former leader has been silent since its last heartbeat or probe, not just since the election.
  if (heard.wasLeader) return Math.min(now - heard.at, lastContactMs);
  return hasHeartbeats ? silentMs : 0;
}

/** After a restart, a problem that exists from the start may have begun at any time before. */
export function unwitnessedStart({ cluster }: LinkWatchParts): Unwitnessed {
  return cluster.local.metadata.starts > 1 ? { isStartUnknown: true } : {};
}
