// Remembers how the peers have answered this leader's snapshots, and reports what `core/disk/offers.ts` concludes.
import { positionOf } from "../../../../core/configuration.ts";
import {
  type FailedOffer,
  failuresBefore,
  isStranded,
  pausesOffers,
  type RoomReport,
} from "../../../../core/disk/offers.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { InstallSnapshot } from "../../../../core/message.ts";
import { UNACCEPTED_OFFERS } from "../../transport/unaccepted_offers.ts";
import type { ClusterGuard } from "../peers/admission.ts";
import { type PeerProbes, PROBES_SINCE_MINOR } from "../peers/peer_probes.ts";
import type { NodeContext } from "../state/engine.ts";
import type { DiskWatch } from "./disk_space.ts";

interface SnapshotOffersParts extends NodeContext {
  readonly cluster: Pick<ClusterGuard, "speaks">;
  readonly disk: DiskWatch;
  readonly probes: PeerProbes;
}

/** The latest offer to a peer. */
interface Offer {
  readonly message: InstallSnapshot;
  readonly state: "inTransit" | "arrived" | "failed";
  /** The latest failure since a snapshot has arrived. */
  readonly failed?: FailedOffer;
}

export class SnapshotOffers {
  readonly #parts: SnapshotOffersParts;
  readonly #offers = new Map<NodeId, Offer>();

  constructor(parts: SnapshotOffersParts) {
    this.#parts = parts;
  }

  /** Call when a transfer begins. */
  began(message: InstallSnapshot): void {
    const { members } = this.#parts.engine.node.configuration;
    for (const id of this.#offers.keys()) if (!members.includes(id)) this.#offers.delete(id);
    this.#offers.set(message.to, { message, state: "inTransit", failed: this.#offerTo(message.to)?.failed });
  }

  /** Call when the transfer has ended. */
  ended(message: InstallSnapshot, sent: Pick<FailedOffer, "isStream" | "size">, hasArrived: boolean): void {
    const { clock, disk: { stateBytes } } = this.#parts;
    const last = this.#offerTo(message.to)?.failed;
    const earlierFailures = failuresBefore(last, !UNACCEPTED_OFFERS.has(message), this.#roomOf(message.to));
    const failed = { ...sent, at: clock.now(), earlierFailures, stateBytes };
    this.#offers.set(message.to, hasArrived ? { message, state: "arrived" } : { message, state: "failed", failed });
  }

  /** Whether a snapshot for a peer would only cost this node work and space. */
  isPaused(id: NodeId): boolean {
    const { clock, disk } = this.#parts;
    const failed = this.#offerTo(id)?.failed;
    return disk.declinesSnapshots(id) ||
      (failed !== undefined && pausesOffers(failed, this.#roomOf(id), disk.stateBytes, clock.now()));
  }

  /** Whether this node leads, and a peer may have no room for the snapshot that it needs. */
  isStranded(id: NodeId): boolean {
    const { cluster, disk, engine: { node }, probes } = this.#parts;
    const position = positionOf(node.configuration, id);
    if (node.role !== "leader" || position < 0) return false;
    const member = {
      ...this.#roomOf(id),
      applied: probes.lastReportOf(id)?.applied ?? 0,
      match: node.own.progress[position].match,
      hasAccepted: this.#hasAccepted(id),
      isReportDue: probes.reportOf(id) === undefined && cluster.speaks(id, PROBES_SINCE_MINOR),
    };
    return isStranded(member, node.log.snapshot.index, disk.stateBytes);
  }

  #hasAccepted(id: NodeId): boolean {
    const offer = this.#offerTo(id);
    if (offer?.state === "inTransit") return !UNACCEPTED_OFFERS.has(offer.message);
    return offer?.state === "arrived" && offer.message.snapshot.index >= this.#parts.engine.node.log.snapshot.index;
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
