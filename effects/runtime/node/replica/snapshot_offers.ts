// Remembers how the peers have answered this leader's snapshots, and reports what `core/disk/offers.ts` concludes.
//
// An *offer* is an attempt to send a snapshot. A member is *tight* if loading one may fill its volume, and *stranded* if it is
// tight and also needs one. A change of the members must not count on a stranded member for its quorum.
import * as O from "fp-ts/lib/Option.js";
import { positionOf } from "../../../../core/configuration.ts";
import {
  type FailedOffer,
  failuresBefore,
  isStranded,
  isTight,
  pausesOffers,
  type RoomReport,
  type Sizes,
  sizesFromSnapshot,
} from "../../../../core/disk/offers.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { UNACCEPTED_OFFERS } from "../../transport/unaccepted_offers.ts";
import type { Durability } from "../../../machine/state_machine.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { NodeContext } from "../state/engine.ts";
import type { ApplyProgress } from "./apply.ts";
import type { DiskWatch } from "./disk_space.ts";

interface SnapshotOffersParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly cluster: Pick<PeerAdmission, "hasConnected">;
  readonly disk: DiskWatch;
  readonly machine: { readonly durability?: Durability };
  readonly probes: PeerProbes;
}

/** The latest offer to a peer. */
interface Offer {
  readonly message: InstallSnapshot;
  /** The latest failure since a snapshot has arrived. */
  readonly failed?: FailedOffer;
}

/** The beginning of a term in which this node leads. `core/disk/offers.ts` describes the indexes. */
interface LedTerm {
  readonly term: number;
  readonly beganAt: number;
  readonly inherited: number;
  readonly firstApplied: Map<NodeId, number>;
}

export class SnapshotOffers {
  /** The size of the last snapshot that a peer has offered to this node. */
  offeredBytes = 0;
  readonly #parts: SnapshotOffersParts;
  readonly #offers = new Map<NodeId, Offer>();
  #ledTerm: LedTerm | null = null;

  constructor(parts: SnapshotOffersParts) {
    this.#parts = parts;
  }

  /** Call when a transfer begins. */
  began(message: InstallSnapshot): void {
    const { members } = this.#parts.engine.node.configuration;
    for (const id of this.#offers.keys()) if (!members.includes(id)) this.#offers.delete(id);
    this.#offers.set(message.to, { message, failed: this.#offerTo(message.to)?.failed });
  }

  /** Call when the transfer has ended. */
  ended(message: InstallSnapshot, sent: Pick<FailedOffer, "isStream" | "size">, hasArrived: boolean): void {
    const { clock, disk: { stateBytes } } = this.#parts;
    const last = this.#offerTo(message.to)?.failed;
    const earlierFailures = failuresBefore(last, !UNACCEPTED_OFFERS.has(message), this.#roomOf(message.to));
    const failed = { ...sent, at: clock.now(), earlierFailures, stateBytes };
    this.#offers.set(message.to, hasArrived ? { message } : { message, failed });
  }

  /** Whether a snapshot for a peer would only cost this node work and space. */
  isPaused(id: NodeId): boolean {
    const { clock, disk } = this.#parts;
    const failed = this.#offerTo(id)?.failed;
    return disk.declinesSnapshots(id) ||
      (failed !== undefined && pausesOffers(failed, this.#roomOf(id), disk.stateBytes, clock.now()));
  }

  /** Whether a peer has found a snapshot too large. A transfer that has only broken should resume with the same file. */
  wantsSmaller(id: NodeId): boolean {
    return this.#roomOf(id).waitsForRoom;
  }

  /** Whether a peer may have no room for the snapshot that it has yet to load. Only the leader knows that for certain. */
  isStranded(id: NodeId): boolean {
    const { cluster, engine: { node }, probes } = this.#parts;
    const position = positionOf(node.configuration, id);
    if (position < 0) return false;
    if (node.role !== "leader") return this.#seemsStranded(id);
    if (id === node.id) return false;
    const { firstApplied, inherited } = this.#currentTerm();
    const member = {
      ...this.#roomOf(id),
      applied: probes.lastReportOf(id)?.applied ?? 0,
      firstApplied: firstApplied.get(id) ?? Infinity,
      isApplying: firstApplied.has(id) && probes.lastReportOf(id)?.isApplying === true,
      match: node.own.progress[position].match,
      offered: this.#offerTo(id)?.message.snapshot.index ?? 0,
      isReportDue: probes.reportOf(id) === undefined && cluster.hasConnected(id),
    };
    return isStranded(member, { compacted: node.log.snapshot.index, inherited, ...this.#sizes });
  }

  /** A follower sees only that a member is tight, and lags behind the leader. */
  #seemsStranded(id: NodeId): boolean {
    const { applier, disk, engine: { node }, probes } = this.#parts;
    if (O.isNone(node.lead) || node.lead.value === id) return false;
    const leader = probes.peers.get(node.lead.value);
    if (id === node.id) {
      const sizes = sizesFromSnapshot(this.offeredBytes);
      return applier.index < (leader?.report?.applied ?? 0) && isTight({ space: disk.own, waitsForRoom: false }, sizes);
    }
    const report = probes.lastReportOf(id);
    const isBehind = !report?.isApplying && (report?.applied ?? 0) < (leader?.previouslyApplied ?? 0);
    return isBehind && isTight(this.#roomOf(id), this.#sizes);
  }

  /** Notes each peer's first report to this leader. */
  tick(): void {
    const { engine: { node }, probes } = this.#parts;
    if (node.role !== "leader") return;
    const { beganAt, firstApplied } = this.#currentTerm();
    for (const id of firstApplied.keys()) if (!node.configuration.members.includes(id)) firstApplied.delete(id);
    for (const id of node.configuration.members) {
      const report = firstApplied.has(id) ? undefined : probes.reportOf(id);
      if (report !== undefined && probes.deliveredUntil(id) >= beganAt) firstApplied.set(id, report.applied);
    }
  }

  get #sizes(): Sizes {
    const { disk: { own, snapshotBytes, stateBytes }, machine: { durability } } = this.#parts;
    if (durability === undefined || durability.size !== undefined) return { snapshotBytes, stateBytes };
    if (snapshotBytes > 0 || own === undefined) return sizesFromSnapshot(snapshotBytes);
    // Until the first snapshot has been made, the state may be all that this volume holds.
    return { snapshotBytes, stateBytes: own.totalBytes - own.freeBytes };
  }

  #currentTerm(): LedTerm {
    const { clock, engine: { node: { log, term } } } = this.#parts;
    if (this.#ledTerm?.term !== term) {
      this.#ledTerm = { term, beganAt: clock.now(), inherited: log.lastIndex, firstApplied: new Map() };
    }
    return this.#ledTerm;
  }

  /** A peer ignores the snapshots of earlier terms, so their offers do not count. */
  #offerTo(id: NodeId): Offer | undefined {
    const offer = this.#offers.get(id);
    return offer?.message.term === this.#parts.engine.node.term ? offer : undefined;
  }

  #roomOf(id: NodeId): RoomReport {
    const report = this.#parts.probes.lastReportOf(id);
    return { space: report?.disk, waitsForRoom: report?.waitsForRoom ?? false };
  }
}
