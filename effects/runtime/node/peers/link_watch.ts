// Tells a silent link from a slow or lossy one, by the probes that all members exchange, followers included.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { PROBE_INTERVAL_MS, unblockedTripMs } from "../../../../core/leadership/links.ts";
import type { PeerAdmission } from "./admission.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerProbes } from "./peer_probes.ts";
import type { PeerClient } from "./peer_rpc.ts";
import type { ProbeReport } from "./probe_report.ts";

export interface LinkWatchParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly network: PeerNetwork;
  readonly probes: PeerProbes;
  readonly rpc: PeerClient;
}

/** After this time, two probes in a row are missing. */
const OVERDUE_MS = 2.5 * PROBE_INTERVAL_MS;

/** The longest round trip that is measured. */
const MAX_ROUND_TRIP_MS = 30_000;

/** A link is lossy if this many of its recent probes were lost. */
const MIN_LOST_PROBES = 3;

/** What is known about the link to one member. */
export interface LinkCondition {
  /** For how long the member's probes and answers have been missing, or 0. */
  readonly silentMs: number;
  /** The current round trip, or 0 if it is unknown. */
  readonly roundTripMs: number;
}

interface WatchedLink {
  /** The member's last answer to a regular probe, and when it arrived. */
  readonly report: ProbeReport;
  readonly answeredAt: number;
  /** The round trip of a probe without the regular timeout, since the last regular answer. */
  slowTripMs: number;
  isMeasuring: boolean;
}

export class LinkWatch {
  readonly #parts: LinkWatchParts;
  readonly #links = new Map<NodeId, WatchedLink>();
  /** When the last lost probe that the journal knows of was sent. */
  readonly #recordedUntil = new Map<NodeId, number>();

  constructor(parts: LinkWatchParts) {
    this.#parts = parts;
    parts.network.track(this.#links, this.#recordedUntil);
  }

  /** Call on every tick, unless the node is at rest. This process has run without a pause since `awakeSince`. */
  check(peer: NodeId, now: number, awakeSince: number): LinkCondition {
    const { cluster, probes, settings: { electionMs } } = this.#parts;
    this.#recordLosses(peer, now, awakeSince);
    const report = probes.reportOf(peer);
    if (report !== undefined && report !== this.#links.get(peer)?.report) {
      const answeredAt = probes.peers.get(peer)?.reportedAt ?? now;
      this.#links.set(peer, { report, answeredAt, slowTripMs: 0, isMeasuring: false });
    }

    const link = this.#links.get(peer);
    // Without a report, the peer may run a release that has no such probes.
    if (link === undefined) return { silentMs: 0, roundTripMs: probes.roundTripTo(peer) ?? 0 };
    const answeredAt = Math.max(link.answeredAt, awakeSince);
    if (now - answeredAt < OVERDUE_MS) return { silentMs: 0, roundTripMs: probes.roundTripTo(peer) ?? 0 };

    const quietMs = now - Math.max(answeredAt, cluster.heardAt(peer));
    // The link may have worked until the next probe was due.
    if (quietMs >= Math.max(OVERDUE_MS, electionMs)) return { silentMs: quietMs - PROBE_INTERVAL_MS, roundTripMs: 0 };
    if (!link.isMeasuring && quietMs < PROBE_INTERVAL_MS) void this.#measure(peer, link);
    return { silentMs: 0, roundTripMs: link.slowTripMs };
  }

  /** Whether tolerated blocks of this process or of the peer can explain slow round trips. */
  mayBeBlock(peer: NodeId): boolean {
    const { probes, settings: { waits } } = this.#parts;
    return waits.isLong && unblockedTripMs(probes.peers.get(peer)?.trips ?? []) === 0;
  }

  /** Records a lossy link in the journal. Each probe is counted only once. */
  #recordLosses(peer: NodeId, now: number, awakeSince: number): void {
    const { journal, probes } = this.#parts;
    const { reconnectedAt = -Infinity, trips = [] } = probes.peers.get(peer) ?? {};
    const lost = trips.filter(({ isLost, sentAt }) => isLost && sentAt > Math.max(awakeSince, reconnectedAt));
    if (lost.length < MIN_LOST_PROBES) return;

    const until = lost[lost.length - 1].sentAt;
    const period = trips.filter(({ sentAt }) => sentAt >= lost[0].sentAt && sentAt <= until);
    // Without a quick answer among the lost probes, the link may have been slow or down instead.
    const roundTripMs = Math.min(...period.map(({ ms }) => ms ?? Infinity));
    const fresh = period.filter(({ sentAt }) => sentAt > (this.#recordedUntil.get(peer) ?? -Infinity));
    if (roundTripMs > probes.timing.lateMs || fresh.length === 0) return;

    this.#recordedUntil.set(peer, until);
    const counts = { lost: fresh.filter(({ isLost }) => isLost).length, of: fresh.length };
    journal.recordOngoing({ type: "SlowPeer", peer, roundTripMs, probes: counts }, now - fresh[0].sentAt, now - until);
  }

  /** The peer is heard, but its answers do not come in time. Either they are late, or this node's probes are lost. */
  async #measure(peer: NodeId, link: WatchedLink): Promise<void> {
    const { clock, rpc } = this.#parts;
    const sentAt = clock.now();
    link.isMeasuring = true;
    const response = await rpc.ask(peer, { type: "Date" }, { timeoutMs: MAX_ROUND_TRIP_MS });
    link.slowTripMs = O.isSome(response) && E.isRight(response.value) ? clock.now() - sentAt : 0;
    link.isMeasuring = false;
  }
}
