// The node's own monitor, from which `status` and `doctor` get their evidence. It records elections, unreachable or
// restarted members, clock offsets and stalled writes in the journal. It samples once per tick, which keeps the cost
// off the request path, and never influences what the node does.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { newestExpect } from "../../../../core/forming/wanted_voters.ts";
import type { RoleChanged } from "../../../../core/outbox.ts";
import type { Instant } from "../../../base/clock/clock.ts";
import { expiryAlarm } from "../../diagnosis/observation.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import { type Contained, containMethods } from "../../../base/logging/contain.ts";
import { leaderOf } from "../state/engine.ts";
import type { LinkWatchParts } from "../peers/link_watch.ts";
import type { PauseDetector } from "../state/pause_detector.ts";
import type { Moves } from "./moves.ts";
import { LagWatch } from "./lag_watch.ts";
import { ReachabilityWatch, START_MS, unwitnessedStart } from "./reachability_watch.ts";
import { StallWatch, type StallWatchParts } from "./stall_watch.ts";

interface SelfWatchParts extends LinkWatchParts, StallWatchParts {
  readonly moves: Moves;
  readonly pauses: PauseDetector;
}

/** A deploy may stop a process this long before its replacement joins. */
const REPLACEMENT_MS = 30_000;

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
  /** The process of each peer, as of its last connection. */
  readonly #sessions = new Map<NodeId, string>();
  /** The time of the last process pause or leader change. Silence is measured from here. */
  #listensSince: number;
  /** The end of the last process pause. */
  #awakeSince: number;
  /** When the cluster last had as many members as its `expect`. */
  #completeAt: number;
  #tickAt: number;
  /** When `#everySecond` was last called. */
  #secondAt = 0;
  readonly #reachability: ReachabilityWatch;
  readonly #stalls: StallWatch;
  readonly #lags: LagWatch;

  constructor(parts: SelfWatchParts) {
    const { clock, engine: { node }, journal, network, settings: { electionMs, tickMs } } = parts;
    this.#parts = parts;
    this.#startedAt = clock.now();
    this.#tickAt = this.#startedAt;
    this.#awakeSince = this.#startedAt;
    this.#listensSince = this.#startedAt;
    this.#completeAt = this.#startedAt;
    network.track(this.#sessions);
    this.#reachability = new ReachabilityWatch(parts);
    this.#stalls = new StallWatch(parts);
    this.#lags = new LagWatch(parts, this.#reachability);
    journal.pollNotes(() => this.#sizeNotes());
    journal.poll(() => {
      const certificate = parts.network.transport?.certificate?.();
      return certificate === undefined ? null : expiryAlarm(node.id, "peer", certificate, journal.now);
    });
    journal.timing = { electionMs, heartbeatMs: tickMs * node.options.heartbeatTick };
  }

  roleChanged({ lead, reason, term, to }: RoleChanged): void {
    const { engine: { node }, journal, moves } = this.#parts;
    const before = this.#leader;
    if (O.isNone(lead)) moves.leaderless(term);
    const moveReason = O.isSome(lead) ? moves.elected(lead.value, term) : undefined;
    if (reason.type === "TransferRequested") this.#successorOf = { id: reason.by, term };
    const leader = to === "leader" ? node.id : O.toNullable(lead);
    const isNews = to === "leader" || (before !== null && before !== leader);
    if (leader !== null && isNews) {
      const predecessor = to === "leader" && this.#successorOf?.term === term ? this.#successorOf.id : null;
      // Only the new leader knows whether leadership was transferred.
      const handedOver = to === "leader" ? predecessor !== null : null;
      journal.add({
        type: "Elected",
        leader,
        term,
        before: predecessor ?? before,
        handedOver,
        ...moveReason && { moveReason },
      });
    }
    this.#leader = leader ?? before;
    if (O.isSome(leaderOf(node))) journal.recordOver({ type: "NoLeader", before });
    this.#listensSince = this.#parts.clock.now();
  }

  /** Detects a peer's restart from a change of `session`, which identifies its process. */
  connected(peer: NodeId, session: string, starts: number): void {
    const before = this.#sessions.get(peer);
    this.#sessions.set(peer, session);
    // The time for which a process was down is no wait for its disk.
    if (before !== session) this.#lags.forget(peer);
    if (before === undefined || before === session) return;
    this.#parts.journal.add({ type: "PeerStarted", peer, start: starts });
  }

  unreachable(peer: NodeId): void {
    this.#reachability.connectionClosed(peer);
  }

  writeEnded(beganAt: number): void {
    this.#stalls.writeEnded(beganAt);
  }

  /** For how long this leader has waited for a member to store any entry, whatever the reason. Short waits are omitted. */
  appendWaitMs(id: NodeId): number | undefined {
    return this.#lags.appendWaitMs(id, this.#listensSince, this.#tickAt);
  }

  /** Unless the node `isActive`, all its recent probes were answered in time. */
  tick(instant: Instant, isActive: boolean): void {
    const { cluster, engine: { node }, journal, pauses, settings: { tickMs, waits } } = this.#parts;
    const { now } = instant;
    const gapMs = now - this.#tickAt;
    // A node that was paused itself cannot blame its peers for that time.
    if (pauses.endedAt > this.#tickAt) {
      this.#listensSince = now;
      this.#awakeSince = now;
    } else if (gapMs >= tickMs + THRESHOLDS.lateTickMs + waits.toleratedMs) {
      journal.recordOngoing({ type: "Starved", times: 1 }, gapMs);
    }
    this.#tickAt = now;
    if (cluster.local.isRemoved) return journal.recordOngoing({ type: "Removed" });

    const isStarting = now - this.#startedAt < START_MS;
    if (O.isNone(leaderOf(node)) && (this.#leader !== null || !isStarting)) {
      const start = this.#leader === null ? unwitnessedStart(this.#parts) : {};
      journal.recordOngoing({ type: "NoLeader", before: this.#leader, ...start });
    }
    this.#stalls.tick(now);
    const since = { awakeSince: this.#awakeSince, listensSince: this.#listensSince };
    this.#reachability.tick({ now, isActive, leader: this.#leader, ...since });
    if (now - this.#secondAt >= 1_000) this.#everySecond(instant);
  }

  #everySecond(instant: Instant): void {
    const { now } = instant;
    this.#secondAt = now;
    this.#checkClocks(instant);
    if (this.#unmetExpect() === null) this.#completeAt = now;
    this.#lags.everySecond(now);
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
}
