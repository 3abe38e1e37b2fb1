// The node's own monitor, from which `status` and `doctor` get their evidence. It records elections, unreachable or
// restarted members, clock offsets and stalled writes in the journal. It samples once per tick, which keeps the cost
// off the request path, and never influences what the node does.
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { newestExpect } from "../../../../core/forming/wanted_voters.ts";
import type { Leader } from "../../../../core/node.ts";
import type { RoleChanged } from "../../../../core/outbox.ts";
import type { Instant } from "../../../base/clock/clock.ts";
import { expiryAlarm, type Unwitnessed } from "../../diagnosis/observation.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import { type Contained, containMethods } from "../../../base/logging/contain.ts";
import { decodeRefusal } from "../../transport/refusal.ts";
import type { PeerCounters } from "../../transport/transport.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import { leaderOf } from "../state/engine.ts";
import { LinkWatch, type LinkWatchParts } from "../peers/link_watch.ts";
import type { WriteQueue } from "../requests/write_queue.ts";
import { hiddenBlockMs, type PauseDetector } from "../state/pause_detector.ts";
import type { Delays } from "./delays.ts";
import type { Moves } from "./moves.ts";

interface SelfWatchParts extends LinkWatchParts {
  readonly applier: ApplyProgress;
  readonly delays: Delays;
  readonly moves: Moves;
  readonly pauses: PauseDetector;
  readonly queue: Pick<WriteQueue<never, never>, "pendingCount">;
}

/** The grace period after startup or a join in which absent members are not reported, since nodes start one by one. */
const START_MS = 10_000;

/** Longer than a restart usually takes. */
const DEAD_AFTER_MS = 10_000;

/** A deploy may stop a process this long before its replacement joins. */
const REPLACEMENT_MS = 30_000;

const MIN_APPEND_WAIT_MS = 2_000;

/** A `SelfWatch` whose exceptions are logged. */
export type ContainedSelfWatch = Contained<SelfWatch, keyof SelfWatch>;

export function startSelfWatch(parts: SelfWatchParts): ContainedSelfWatch {
  const methods = ["roleChanged", "connected", "unreachable", "tick", "writeEnded", "appendWaitMs"] as const;
  return containMethods(parts.logger, "self-watch", new SelfWatch(parts), methods);
}

export class SelfWatch {
  readonly #parts: SelfWatchParts;
  readonly #startedAt: number;
  /** The last known leader. */
  #leader: NodeId | null = null;
  /** The leader that transferred leadership to this node, and the term of the resulting election. */
  #successorOf: { readonly id: NodeId; readonly term: number } | null = null;
  /** When this node first saw each member in its configuration. */
  readonly #memberSince = new Map<NodeId, number>();
  readonly #sessions = new Map<NodeId, string>();
  /** Each member's message count, and when it last grew. */
  readonly #heard = new Map<NodeId, { readonly received: number; readonly at: number; readonly wasLeader: boolean }>();
  /** The last contact with each member while neither led. Followers exchange only probes, which `#heard` omits. */
  readonly #probedAt = new Map<NodeId, number>();
  /** The time of the last process pause or leader change. Silence is measured from here. */
  #listensSince: number;
  /** The end of the last process pause. */
  #awakeSince: number;
  readonly #links: LinkWatch;
  /** When the cluster last had as many members as its `expect`. */
  #completeAt: number;
  #tickAt: number;
  /** When the applied index last advanced, or no proposal was pending. */
  #progress: { readonly applied: number; readonly at: number };
  /** The commit index in each of the last seconds, oldest first. */
  #commitPerSecond: readonly number[] = [];
  #secondAt = 0;
  /** On a leader, the match index of each member that lacks entries, and when it was first sampled. */
  #lacking = new Map<NodeId, { readonly match: number; readonly since: number }>();
  readonly #tickMs: number;
  /** A blocked process may keep writes and replication waiting for this long. */
  readonly #toleratedMs: number;
  /** One entry whose latency is being measured, and when it was seen in the log. */
  #probe = { index: 0, at: 0 };
  /** When a write was last seen to be slow. */
  #stalledAt = -Infinity;

  constructor(parts: SelfWatchParts) {
    this.#parts = parts;
    parts.network.track(this.#memberSince, this.#sessions, this.#heard, this.#probedAt);
    this.#links = new LinkWatch(parts);
    this.#completeAt = parts.clock.now();
    parts.journal.pollNotes(() => this.#sizeNotes());
    this.#tickAt = parts.clock.now();
    this.#awakeSince = this.#tickAt;
    this.#listensSince = this.#tickAt;
    this.#startedAt = this.#tickAt;
    this.#progress = { applied: parts.applier.index, at: this.#startedAt };
    const { engine: { node }, journal, settings: { electionMs, tickMs, waits } } = parts;
    this.#tickMs = tickMs;
    this.#toleratedMs = waits.toleratedMs;
    journal.poll(() => {
      const certificate = parts.network.transport?.certificate?.();
      return certificate === undefined ? null : expiryAlarm(node.id, "peer", certificate, journal.now);
    });
    journal.timing = { electionMs, heartbeatMs: this.#tickMs * node.options.heartbeatTick };
  }

  roleChanged({ lead, reason, term, to }: RoleChanged): void {
    const { engine: { node }, journal, moves } = this.#parts;
    const before = this.#leader;
    if (O.isNone(lead)) moves.leaderless(term);
    const moveReason = O.isSome(lead) ? moves.elected(lead.value, term) : undefined;
    if (reason.type === "TransferRequested") this.#successorOf = { id: reason.by, term };
    if (to === "leader") {
      const isSuccessor = this.#successorOf?.term === term;
      journal.add({
        type: "Elected",
        leader: node.id,
        term,
        before: isSuccessor ? this.#successorOf?.id ?? null : before,
        handedOver: isSuccessor,
        ...moveReason && { moveReason },
      });
      this.#leader = node.id;
    } else if (O.isSome(lead)) {
      const leader = lead.value;
      this.#leader = leader;
      if (before !== null && before !== leader) {
        journal.add({ type: "Elected", leader, term, before, handedOver: null, ...moveReason && { moveReason } });
      }
    }
    if (O.isSome(leaderOf(node))) journal.recordOver({ type: "NoLeader", before });
    this.#listensSince = this.#parts.clock.now();
  }

  /** Detects a peer's restart from a change of `session`, which identifies its process. */
  connected(peer: NodeId, session: string, starts: number): void {
    const before = this.#sessions.get(peer);
    this.#sessions.set(peer, session);
    // The time for which a process was down is no wait for its disk.
    if (before !== session) this.#lacking.delete(peer);
    if (before === undefined || before === session) return;
    this.#parts.journal.add({ type: "PeerStarted", peer, start: starts });
  }

  /** A connection that is reset can be back before the next tick. */
  unreachable(peer: NodeId): void {
    const { cluster, engine: { node }, journal, network, signal } = this.#parts;
    const isExpected = this.#heard.has(peer) && node.configuration.members.includes(peer) && !cluster.local.isRemoved;
    if (!isExpected || signal.aborted || network.isConnected(peer)) return;
    journal.recordOngoing({ type: "Unreachable", peer, connected: false });
  }

  /** Unless the node `isActive`, all its recent probes were answered in time. */
  tick(instant: Instant, isActive: boolean): void {
    const { engine: { node }, journal, pauses } = this.#parts;
    const { now } = instant;
    const gapMs = now - this.#tickAt;
    // A node that was paused itself cannot blame its peers for that time.
    if (pauses.endedAt > this.#tickAt) {
      this.#listensSince = now;
      this.#awakeSince = now;
    } else if (gapMs >= this.#tickMs + THRESHOLDS.lateTickMs + this.#toleratedMs) {
      journal.recordOngoing({ type: "Starved", times: 1 }, gapMs);
    }
    this.#tickAt = now;
    if (this.#parts.cluster.local.isRemoved) return journal.recordOngoing({ type: "Removed" });

    const isStarting = now - this.#startedAt < START_MS;
    if (O.isNone(leaderOf(node)) && (this.#leader !== null || !isStarting)) {
      journal.recordOngoing({ type: "NoLeader", before: this.#leader, ...this.#leader === null && this.#unwitnessed });
    }
    this.#checkStall(now);
    this.#checkPeers(now, isActive);
    if (now - this.#secondAt >= 1_000) this.#everySecond(instant);
  }

  #everySecond(instant: Instant): void {
    const { node } = this.#parts.engine;
    const { now } = instant;
    this.#secondAt = now;
    this.#checkClocks(instant);
    this.#sampleMatches(now);
    if (this.#unmetExpect() === null) this.#completeAt = now;
    const lagSeconds = Math.ceil((THRESHOLDS.lagMs + this.#toleratedMs) / 1_000);
    this.#commitPerSecond = node.role === "leader" ? [...this.#commitPerSecond, node.commit].slice(-lagSeconds) : [];
    if (node.role === "leader" && this.#commitPerSecond.length === lagSeconds) this.#checkLaggards(node, now);
  }

  /** A write that takes several entries, as a `dispatch` can, may wait for much longer than the slowest of them. */
  writeEnded(beganAt: number): void {
    if (beganAt > this.#stalledAt) return;
    const ms = this.#parts.clock.now() - beganAt;
    this.#parts.journal.recordOngoing({ type: "Stalled", longestMs: ms }, ms);
  }

  /** For how long this leader has waited for a member to store any entry, whatever the reason. Short waits are omitted. */
  appendWaitMs(id: NodeId): number | undefined {
    const { node } = this.#parts.engine;
    const lacking = this.#lacking.get(id);
    if (node.role !== "leader" || lacking === undefined) return undefined;
    const ms = Math.round(this.#tickAt - Math.max(lacking.since, this.#listensSince));
    const { match } = node.own.progress[positionOf(node.configuration, id)];
    return match === lacking.match && ms >= MIN_APPEND_WAIT_MS ? ms : undefined;
  }

  #sampleMatches(now: number): void {
    const { node } = this.#parts.engine;
    const before = this.#lacking;
    this.#lacking = new Map();
    if (node.role !== "leader") return;
    node.configuration.members.forEach((id, position) => {
      const { match } = node.own.progress[position];
      const known = before.get(id);
      if (match < node.log.lastIndex) this.#lacking.set(id, known?.match === match ? known : { match, since: now });
    });
  }

  /** After a restart, a problem that exists from the start may have begun at any time before. */
  get #unwitnessed(): Unwitnessed {
    return this.#parts.cluster.local.metadata.starts > 1 ? { isStartUnknown: true } : {};
  }

  #checkPeers(now: number, isActive: boolean): void {
    const { engine: { node }, network } = this.#parts;
    const counters = network.transport?.counters();
    const unreachable: NodeId[] = [];
    for (const peer of node.configuration.members) {
      if (peer !== node.id && this.#checkPeer(peer, counters?.get(peer), now, isActive)) unreachable.push(peer);
    }
    if (unreachable.length > 0) this.#checkDeadVoters(unreachable, now);
  }

  /** Records the state of the link to one member. Returns whether the member itself seems to be unreachable. */
  #checkPeer(peer: NodeId, counters: PeerCounters | undefined, now: number, isActive: boolean): boolean {
    const { engine: { node }, journal, probes, settings: { electionMs } } = this.#parts;
    const { connected = false, received = 0, refusal } = counters ?? {};
    const memberSince = this.#memberSince.get(peer) ?? now;
    this.#memberSince.set(peer, memberSince);
    // `DiscoveryServer` reports the nodes without an id, because it can tell a new member from a stranger.
    const refused = connected ? undefined : decodeRefusal(refusal);
    if (refused?.code === "LostData") journal.recordOngoing({ type: "Empty", peer: refused.node });

    const before = this.#heard.get(peer);
    if (connected && received !== before?.received) {
      this.#heard.set(peer, { received, at: now, wasLeader: peer === this.#leader });
    }
    // Only a leader and its followers exchange heartbeats, so between followers only missing probes count.
    const hasHeartbeats = node.role === "leader" || (O.isSome(node.lead) && node.lead.value === peer);
    const lastContactMs = probes.lastContactMs(peer, now) ?? Infinity;
    if (connected && !hasHeartbeats) this.#probedAt.set(peer, now - lastContactMs);
    const silentMs = now - Math.max(before?.at ?? now, hasHeartbeats ? this.#listensSince : 0);
    const missesHeartbeats = hasHeartbeats && silentMs >= electionMs;
    if (!isActive && connected && !missesHeartbeats) return false;

    const { roundTripMs, silentMs: unprobedMs } = this.#links.check(peer, now, this.#awakeSince);
    const isStillStarting = before === undefined && now - memberSince < START_MS;
    const isUnreachable = connected ? missesHeartbeats || unprobedMs > 0 : !isStillStarting;
    if (isUnreachable) {
      // A former leader has been silent since its last heartbeat or probe, not just since the election.
      let missedMs = 0;
      if (before === undefined) missedMs = now - memberSince;
      else if (before.wasLeader) missedMs = Math.min(now - before.at, lastContactMs);
      else if (hasHeartbeats) missedMs = silentMs;
      // Between connected followers, the last message says nothing about when the silence began.
      const ms = connected && !hasHeartbeats ? unprobedMs : Math.max(missedMs, unprobedMs);
      const details = {
        ...refusal !== undefined && { refusal },
        ...!before && !connected && this.#unwitnessed,
        ...!node.configuration.members.includes(node.id) && { isJoining: true },
      };
      journal.recordOngoing({ type: "Unreachable", peer, connected, ...details }, ms);
    } else if (connected && lastContactMs <= 2 * this.#tickMs) {
      journal.recordOver({ type: "Unreachable", peer, connected });
    }

    if (connected && roundTripMs > 2 * THRESHOLDS.slowMessageMs && !this.#links.mayBeBlock(peer)) {
      journal.recordOngoing({ type: "SlowPeer", peer, roundTripMs }, roundTripMs);
    }
    // A follower that misses another may be the one that is cut off.
    return isUnreachable && (hasHeartbeats || !connected);
  }

  #checkClocks(instant: Instant): void {
    const { engine: { node }, journal, probes } = this.#parts;
    for (const peer of node.configuration.members) {
      const aheadMs = probes.aheadOf(peer, instant);
      if (aheadMs !== undefined && Math.abs(aheadMs) >= THRESHOLDS.clockOffsetMs) {
        journal.recordOngoing({ type: "ClockDiffers", peer, aheadMs });
      }
    }
  }

  /** A voter that was replaced but not removed still counts toward the quorum, so the next replacement can lose it. */
  #checkDeadVoters(unreachable: readonly NodeId[], now: number): void {
    const { engine: { node }, journal } = this.#parts;
    const { voters } = node.configuration;
    const aliveAt = (id: NodeId): number =>
      Math.max(this.#heard.get(id)?.at ?? this.#memberSince.get(id) ?? now, this.#probedAt.get(id) ?? -Infinity);
    const dead = unreachable.filter((id) => voters.includes(id) && now - aliveAt(id) >= DEAD_AFTER_MS);
    const live = voters.length - dead.length;
    const spareOf = (size: number): number => live - Math.floor(size / 2) - 1;
    // The alarm is raised only if a removal would help.
    if (spareOf(voters.length) !== 0 || spareOf(live) <= 0 || O.isNone(leaderOf(node))) return;
    const what = "it is unreachable but still a voter, so the cluster loses its quorum if one more voter stops";
    for (const peer of dead) journal.raise({ type: "Alert", peer, code: "DeadVoter", what });
  }

  #unmetExpect(): number | null {
    const { engine: { node: { configuration: { members } } }, system: { cluster: { ephemeral } } } = this.#parts;
    const expect = newestExpect(members.map((id) => ({ id, ephemeralExpect: ephemeral?.get(id) ?? 0 })));
    return expect < Infinity && members.length < expect ? expect : null;
  }

  /**
   * Notes that a cluster of ephemeral members stays smaller than its `expect`. Evicted members leave just as those of a
   * deliberate scale-down do, so this affects neither the health nor an exit code.
   */
  #sizeNotes(): readonly string[] {
    const { clock, engine: { node } } = this.#parts;
    const expect = this.#unmetExpect();
    // Without a leader, the list of members may be outdated.
    if (expect === null || O.isNone(leaderOf(node)) || clock.now() - this.#completeAt < REPLACEMENT_MS) return [];
    const { members } = node.configuration;
    return [
      `The cluster has ${members.length} of the ${expect} expected members. ` +
      (members.length === 1 ? `Node ${members[0]} holds the only copy of the state. ` : "") +
      "Start more processes, or lower `expect` if this size is intended.",
    ];
  }

  #checkStall(now: number): void {
    const { applier: { index }, delays: { applyingMs, syncingMs }, engine: { node }, journal, queue } = this.#parts;
    const limitMs = THRESHOLDS.totalDelayMs + hiddenBlockMs(this.#parts.settings);
    // An fsync is otherwise recorded when it returns, which a failing disk may never do.
    if (syncingMs >= limitMs) {
      journal.recordOngoing({ type: "SlowDisk", leader: node.role === "leader", slowestMs: syncingMs }, syncingMs);
    }
    if (applyingMs >= limitMs) journal.recordOngoing({ type: "SlowApply" }, applyingMs);

    const isIdle = queue.pendingCount === 0;
    if (isIdle || index !== this.#progress.applied) this.#progress = { applied: index, at: now };
    // Pipelined writes can all be slow while the log advances steadily, so one entry is followed as well.
    if (isIdle || index >= this.#probe.index || node.log.lastIndex < this.#probe.index) {
      this.#probe = { index: node.log.lastIndex, at: now };
    }
    const ms = now - Math.min(this.#progress.at, this.#probe.at);
    if (ms < THRESHOLDS.slowWriteMs + this.#toleratedMs) return;
    this.#stalledAt = now;
    journal.recordOngoing({ type: "Stalled", longestMs: ms }, ms);
  }

  #checkLaggards({ commit, configuration, id, own }: Leader, now: number): void {
    configuration.members.forEach((peer, position) => {
      const { match } = own.progress[position];
      const isNew = now - (this.#memberSince.get(peer) ?? now) < THRESHOLDS.lagMs;
      if (peer === id || isNew || match >= this.#commitPerSecond[0] || !this.#heard.has(peer)) return;
      this.#parts.journal.recordOngoing({ type: "Behind", peer, entries: commit - match });
    });
  }
}
