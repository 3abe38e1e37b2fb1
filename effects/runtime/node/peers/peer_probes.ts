// Polls the other members for their clock, lease promise, priority and health. Every node does this, so that a new
// leader already has the answers. The Raft reducer gets a summary of each peer as a `PeerStatus` event. Leadership
// decisions and the diagnosis read the details from here.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import {
  linkOf,
  PROBE_INTERVAL_MS,
  type Timing,
  timingOf,
  type Trip,
  withTrip,
} from "../../../../core/leadership/links.ts";
import { isFit } from "../../../../core/campaign.ts";
import { isHeard } from "../../../../core/leadership/contact.ts";
import type { LeadershipState } from "../../../../core/leadership/decide.ts";
import { silenceLimitMs } from "../../../../core/leadership/fitness.ts";
import type { Peer } from "../../../../core/leadership/view.ts";
import { isLeaseRevoked } from "../../../../core/lease.ts";
import { type Instant, instantOf } from "../../../base/clock/clock.ts";
import { DateJumps } from "../../../base/clock/date_jumps.ts";
import type { PeerAdmission } from "./admission.ts";
import { TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerClient } from "./peer_rpc.ts";
import { hiddenBlockMs, type PauseDetector } from "../state/pause_detector.ts";
import type { ProbeReport } from "./probe_report.ts";
import { estimateDate, maxRoundTripToReplace } from "./clock_sample.ts";
import { type ProbedPeer, unprobedPeer } from "./probed_peer.ts";

interface PeerProbesParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly isLeaving: (id: NodeId) => boolean;
  readonly network: PeerNetwork;
  readonly pauses: Pick<PauseDetector, "latest" | "sinceLatestMs">;
  readonly rpc: PeerClient;
}

/** A tick or heartbeat may come this much early. Waiting for the next one would cost a keepalive. */
const JITTER_MS = 20;
/** After this silence, the timers that follow the loss of a member have run out, so it need not be checked on every tick. */
const DOWN_AFTER_MS = 30_000;

/** A clock sample is dropped after this many timeouts of a probe. */
const SAMPLE_TIMEOUTS = 2.5;

type Directions = Pick<LeadershipState, "demoted" | "probeIntervalMs">;

type Writable<A> = { -readonly [K in keyof A]: A[K] };

export class PeerProbes {
  readonly #parts: PeerProbesParts;
  readonly #peers = new Map<NodeId, ProbedPeer>();
  readonly peers: ReadonlyMap<NodeId, Peer> = this.#peers;
  readonly timing: Timing;
  /** Whether each peer's connection to this node is open, if the transport reports that. */
  readonly #inbound = new Map<NodeId, boolean>();
  #directions: Directions = { demoted: [], probeIntervalMs: PROBE_INTERVAL_MS };
  #probeCount = 0;
  readonly #jumps = new DateJumps();
  /** The last term that this node has led. */
  #ledTerm = 0;
  /** The last tick that had work to do. */
  #activeAt = -Infinity;
  readonly #startedAt: number;

  constructor(parts: PeerProbesParts) {
    this.#parts = parts;
    this.#startedAt = parts.clock.now();
    parts.network.track(this.#inbound);
    this.timing = timingOf(parts.settings, parts.engine.node.options.promiseMs ?? 0);
  }

  /** Follows the latest decision on who should lead. */
  follow(directions: Directions): void {
    this.#directions = directions;
    for (const id of directions.demoted) this.report(id);
  }

  /** Call when a peer connects. It may have restarted with other settings, so its report is discarded. */
  connected(id: NodeId): void {
    const peer = this.#peer(id);
    if (peer.reportedAt > -Infinity) peer.reconnectedAt = this.#parts.clock.now();
    peer.report = undefined;
    peer.isAnswering = undefined;
    peer.outdated = this.#probeCount;
    peer.probeAt = -Infinity;
    this.report(id);
  }

  /** Reports that a peer makes no promise, until it has answered a new probe. */
  forgetPromise(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    peer.isPromiseVoid = true;
    peer.outdated = this.#probeCount;
    this.report(id);
  }

  /** Probes a peer on the next tick. */
  refresh(id: NodeId): void {
    this.#peer(id).probeAt = -Infinity;
  }

  /** Probes a peer at once. Resolves when the probe has ended. */
  async probeNow(id: NodeId): Promise<void> {
    const { clock, cluster } = this.#parts;
    if (cluster.hasConnected(id)) await this.#probe(id, this.#peer(id), clock.now());
  }

  isInboundOpen(id: NodeId): boolean {
    return this.#inbound.get(id) === true;
  }

  /** Notes whether a peer's connection to this node is open. Call `report` afterwards. */
  setInbound(id: NodeId, isOpen: boolean): void {
    this.#inbound.set(id, isOpen);
  }

  /** Call before stepping a heartbeat. A probe that is due then shares the socket write of the response. */
  heartbeatReceived(from: NodeId): void {
    const peer = this.#peers.get(from);
    const now = this.#parts.clock.now();
    // Only a peer that has answered before is known to support probes.
    if (peer?.sample !== undefined && now >= peer.probeAt) void this.#probe(from, peer, now);
  }

  lastContactMs(id: NodeId, now: number = this.#parts.clock.now()): number | undefined {
    const ms = now - this.#parts.cluster.heardAt(id);
    return ms === Infinity ? undefined : ms;
  }

  reportOf(id: NodeId): ProbeReport | undefined {
    return this.#peers.get(id)?.report;
  }

  /** Unlike `reportOf`, this outlasts a new connection, which each offer of a snapshot opens. */
  lastReportOf(id: NodeId): ProbeReport | undefined {
    return this.#peers.get(id)?.lastReport;
  }

  /** When the latest answered probe left. Whatever was sent to the peer before that has arrived or is lost. */
  deliveredUntil(id: NodeId): number {
    return this.#peers.get(id)?.trips.findLast(({ ms }) => ms !== null && ms < Infinity)?.sentAt ?? -Infinity;
  }

  /** The links for this node's own report. */
  links(): ProbeReport["links"] {
    const { clock, engine: { node }, pauses } = this.#parts;
    const prober = { now: clock.now(), timing: this.timing, pauses: pauses.latest };
    const others = node.configuration.members.filter((id) => id !== node.id);
    return new Map(others.map((id) => [id, linkOf(this.#peers.get(id)?.trips, prober)]));
  }

  /** For this node's own report, so that its peers do not take a tolerated block for a slow link. */
  sinceBlockMs(): ProbeReport["sinceBlockMs"] {
    return this.timing.waits.isLong ? this.#parts.pauses.sinceLatestMs() : undefined;
  }

  #isSlowWithoutBlock(roundTripMs: number, report: ProbeReport | undefined): boolean {
    return this.timing.waits.isLong && roundTripMs > hiddenBlockMs(this.#parts.settings) &&
      roundTripMs < Math.min(this.sinceBlockMs() ?? Infinity, report?.sinceBlockMs ?? Infinity);
  }

  /** The length of a peer's promise, or 0 while it is unknown. */
  #promiseMs(id: NodeId): number {
    return this.#peers.get(id)?.isPromiseVoid ? 0 : this.reportOf(id)?.promiseMs ?? 0;
  }

  /** Reports any change of a peer's condition to the reducer. */
  report(peer: NodeId): void {
    this.#report(peer, this.#promiseMs(peer), this.#parts.clock.now());
  }

  #report(peer: NodeId, promiseMs: number, now: number): void {
    const { engine, signal } = this.#parts;
    const isUnheard = this.#isUnheard(peer, now);
    // The reducer must not start a transfer to an unheard peer.
    const priority = isUnheard || this.#directions.demoted.includes(peer) ? 0 : this.reportOf(peer)?.priority ?? 0;
    // Such a peer may only be blocked, so it stays healthy unless the reducer is looking for any successor.
    const healthy = this.#isHealthy(peer, now) && !(isUnheard && this.#needsAnySuccessor);
    const connected = this.#isConnected(peer);

    const known = engine.node.election.peers.find((status) => status.peer === peer);
    const isUnchanged = known?.healthy === healthy && known.priority === priority && known.promiseMs === promiseMs &&
      known.connected === connected;
    if (isUnchanged || signal.aborted) return;
    engine.step({
      type: "PeerStatus",
      peer,
      healthy,
      priority,
      promiseMs,
      ...connected !== undefined && { connected },
    });
  }

  get #needsAnySuccessor(): boolean {
    const { node } = this.#parts.engine;
    return this.#needsNewTerm || node.election.status.stalled || !isFit(node);
  }

  /** Whether a peer is willing and able to lead. */
  #isHealthy(peer: NodeId, now: number): boolean {
    const { cluster, engine: { node }, isLeaving } = this.#parts;
    const probed = this.#peers.get(peer);
    const isWilling = (probed?.report?.isEligible !== false || this.#isLastResort(peer)) && !isLeaving(peer);
    // Only a leader hears from its peers in every heartbeat interval.
    const isSilent = node.role === "leader" &&
      now - cluster.heardAt(peer) >= silenceLimitMs(this.timing, this.#needsNewTerm);
    const isGone = this.#inbound.get(peer) === false && this.timing.waits.isLong;
    return isWilling && !isSilent && !isGone && probed?.keepsUp !== false;
  }

  /** Undefined if it is unknown. An open connection is reported only once the peer's messages would count. */
  #isConnected(peer: NodeId): boolean | undefined {
    const { cluster } = this.#parts;
    const isOpen = this.#inbound.get(peer);
    const isReady = this.#peers.get(peer)?.isAnswering === true && cluster.isConfirmed(peer) &&
      !cluster.isRefused(peer);
    return isOpen === true && !isReady ? undefined : isOpen;
  }

  /** Whether a leader with a long timeout has heard other voters recently, but not `peer`. */
  #isUnheard(peer: NodeId, now: number): boolean {
    const { cluster, engine: { node } } = this.#parts;
    if (node.role !== "leader" || !this.timing.waits.isLong) return false;
    const silentMs = (id: NodeId): number => now - cluster.heardAt(id);
    return !isHeard(silentMs(peer), node.configuration.voters.map(silentMs), this.timing);
  }

  /**
   * A tie-breaker is never eligible, but a leader whose lease is revoked needs a new term for its job. While the other
   * server is down, only a transfer to the tie-breaker and back provides one.
   */
  #isLastResort(peer: NodeId): boolean {
    return this.#needsNewTerm && this.#parts.cluster.versionsOf(peer)?.appVersion === TIE_BREAKER_APP_VERSION;
  }

  get #needsNewTerm(): boolean {
    const { node } = this.#parts.engine;
    return node.role === "leader" && node.election.status.needsLease && isLeaseRevoked(node);
  }

  /** The estimated dates of the voters whose clocks are known, including this node's. */
  voterDates({ date: ownDate, now }: Instant): readonly number[] {
    const { engine: { node } } = this.#parts;
    const dates: number[] = [];
    for (const id of node.configuration.voters) {
      const sample = this.#peers.get(id)?.sample;
      if (sample !== undefined) dates.push(estimateDate(sample, now, ownDate));
      else if (id === node.id) dates.push(ownDate);
    }
    return dates;
  }

  /** How far a peer's clock is ahead of this node's, in milliseconds. */
  aheadOf(id: NodeId, { date, now }: Instant = instantOf(this.#parts.clock)): number | undefined {
    const sample = this.#peers.get(id)?.sample;
    return sample === undefined ? undefined : Math.round(estimateDate(sample, now, date) - date);
  }

  /** A peer's round-trip time in milliseconds, ignoring a single outlier. */
  roundTripTo(id: NodeId): number | undefined {
    const roundTrips = this.#peers.get(id)?.roundTrips;
    return roundTrips === undefined ? undefined : Math.min(...roundTrips);
  }

  /** Whether no probe is due, and every member either answers or is down. */
  #isQuiet(now: number): boolean {
    const { cluster, engine: { node }, settings: { electionMs } } = this.#parts;
    if (node.role === "leader" && node.own.lease.isRevoked) return false;
    for (const id of node.configuration.members) {
      if (id === node.id) continue;
      const peer = this.#peers.get(id);
      if (peer !== undefined && now >= peer.probeAt && now >= peer.probeAt + this.#heartbeatWaitMs(id)) return false;
      const isSilent = node.role === "leader" && now - cluster.heardAt(id) >= electionMs;
      if ((!peer?.isAnswering || peer.sample === undefined || isSilent) && !this.#isDown(id, now)) return false;
    }
    return this.#peers.size > 0 && this.#peers.size < node.configuration.members.length;
  }

  #isDown(id: NodeId, now: number): boolean {
    const { cluster, network } = this.#parts;
    return now - Math.max(cluster.heardAt(id), this.#startedAt) >= DOWN_AFTER_MS && !network.isConnected(id);
  }

  /** Returns false if it had nothing to do, which is possible only if the node `isIdle`, and for one probe interval. */
  tick({ date, now }: Instant, isIdle: boolean): boolean {
    const { cluster, engine } = this.#parts;
    const { configuration: { members }, id: self, role, term } = engine.node;
    // If the date jumped because the machine was suspended, every sample is now wrong.
    const hasJumped = Math.abs(this.#jumps.measure(date, now)) > PROBE_INTERVAL_MS;
    // The previous leader may have lowered its priority just before it left.
    const isNewLeader = role === "leader" && term !== this.#ledTerm;
    if (isNewLeader) this.#ledTerm = term;
    const isDue = hasJumped || isNewLeader || now - this.#activeAt > PROBE_INTERVAL_MS + JITTER_MS;
    if (isIdle && !isDue && this.#isQuiet(now)) return false;

    this.#activeAt = now;
    for (const id of this.#peers.keys()) if (!members.includes(id)) this.#peers.delete(id);
    for (const id of members) {
      if (id === self) continue;
      this.#report(id, this.#promiseMs(id), now);
      if (!cluster.hasConnected(id)) continue;
      const peer = this.#peer(id);
      const sampleAgeMs = now - (peer.sample?.receivedAt ?? now);
      if (sampleAgeMs > SAMPLE_TIMEOUTS * this.timing.timeoutMs) peer.sample = undefined;
      if (hasJumped || isNewLeader || this.#isProbeDue(id, peer, now)) void this.#probe(id, peer, now);
    }
    return true;
  }

  #isProbeDue(id: NodeId, peer: ProbedPeer, now: number): boolean {
    if (now >= peer.probeAt + this.#heartbeatWaitMs(id)) return true;
    // Writes and leases wait for a live peer's first answer, so it is asked on every tick until then.
    const isAwaited = peer.sample === undefined || this.#promiseMs(id) === 0;
    return isAwaited && now - this.#parts.cluster.heardAt(id) < PROBE_INTERVAL_MS;
  }

  /** A probe to the leader waits for the next heartbeat, whose response it can accompany. */
  #heartbeatWaitMs(id: NodeId): number {
    const { engine: { node: { lead } }, settings: { tickMs } } = this.#parts;
    return O.isSome(lead) && lead.value === id ? 2 * tickMs : 0;
  }

  async #probe(id: NodeId, peer: ProbedPeer, sentAt: number): Promise<void> {
    const { clock, cluster, engine, network, rpc } = this.#parts;
    const number = ++this.#probeCount;
    peer.probeAt = sentAt + this.#directions.probeIntervalMs - JITTER_MS;
    const sentBytes = network.sentBytes(id);
    const trip: Writable<Trip> = { sentAt, backlogBytes: sentBytes - peer.confirmedBytes, ms: null, isLost: false };
    peer.trips = withTrip(peer.trips, trip, this.timing);
    const response = await rpc.ask(id, { type: "Probe" }, { timeoutMs: this.timing.timeoutMs });
    const answer = O.isSome(response) && E.isRight(response.value) ? response.value.right : undefined;

    if (answer === undefined) {
      trip.ms = Infinity;
      trip.isLost = cluster.heardAt(id) > sentAt;
    } else {
      trip.ms = clock.now() - sentAt;
      peer.confirmedBytes = Math.max(peer.confirmedBytes, sentBytes);
      peer.lastReport = answer.report;
    }
    if (number <= peer.outdated) return;
    peer.isAnswering = answer !== undefined;
    if (answer === undefined) return;

    const { date, durableIndex, report } = answer;
    const receivedAt = clock.now();
    const roundTripMs = receivedAt - sentAt;
    if (this.#isSlowWithoutBlock(roundTripMs, report)) trip.isSlowWithoutBlock = true;
    cluster.holds(id, durableIndex);
    peer.outdated = number;

    peer.roundTrips = [peer.roundTrips?.[1] ?? 0, roundTripMs];
    const maxRoundTripMs = peer.sample === undefined ? this.timing.timeoutMs : maxRoundTripToReplace(peer.sample);
    if (peer.sample === undefined) engine.wake(); // writes may be waiting for a majority's date
    if (roundTripMs <= maxRoundTripMs) peer.sample = { date, receivedAt, roundTripMs };

    peer.previouslyApplied = peer.report?.applied ?? 0;
    peer.report = report;
    peer.isPromiseVoid = false;
    peer.reportedAt = receivedAt;
    peer.keepsUp = report === undefined || report.applied >= peer.previousCommit;
    peer.previousCommit = engine.node.commit;
    this.report(id);
  }

  #peer(id: NodeId): ProbedPeer {
    let peer = this.#peers.get(id);
    if (peer === undefined) {
      peer = unprobedPeer();
      this.#peers.set(id, peer);
    }
    return peer;
  }
}
