// Periodically verifies this replica's stored state and compares its digests with its peers'.
//
// A *digest* is the state machine's own hash of its state at one log index. A state that came from a peer's snapshot is a *copy*.
// It shares that peer's faults, so it does not count towards a majority. It counts again once it has matched every voter,
// because any later difference has arisen after the copying.
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { byIndex, type Comparison, groupsOf, tallyVotes } from "../../../../core/marks/peers.ts";
import { checkPeriodMs, crossesPeriod } from "../../../../core/marks/schedule.ts";
import { reasonOf } from "../../../base/problem.ts";
import { managedOf } from "../../../machine/abilities.ts";
import type { AnyApplier } from "./apply.ts";
import { supports, TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import type { Marks } from "./marks.ts";
import type { AnyMachineSnapshots } from "./snapshots.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { ask, decodeDigests, encodeDigests, type PeerParts, peersOf, type Report } from "./integrity_requests.ts";
import { digestsIn, type Divergence, findDivergence, lastAgreement } from "./divergence.ts";

/** Peers compare digests only if they name the same number. Raise it if RaftKV or a store hashes in another way. */
const SCHEME_VERSION = 8;

const MAX_DIGESTS = 32;

/** Comparing is cheap, so it runs several times per check period to pick up the peers' results promptly. */
const POLLS_PER_PERIOD = 12;

/** Replaying a long log crosses many periods at once, so checks are also this many periods apart on the local clock. */
const MIN_GAP_PERIODS = 0.25;

/** One digest may fail for a passing reason, such as a full disk. */
const MIN_FAILURES_FOR_ALARM = 2;

export interface ReplicaCheckParts extends PeerParts {
  readonly machine: Pick<StateMachine<never, never>, "digest">;
  readonly applier: Pick<
    AnyApplier,
    "corruption" | "dequeued" | "index" | "isRestoring" | "isWithheld" | "suspendIfCorrupt" | "whenAtRest"
  >;
  /** Marks include the `digest`, so a node that has them compares nothing here. */
  readonly marks: Marks | null;
  readonly snapshots: Pick<AnyMachineSnapshots, "failed" | "scrub">;
}

export class ReplicaCheck {
  /** The result of the last comparison. */
  divergence: Divergence | null = null;
  /** Whether a majority has had another digest, or none could reach one, and nothing has settled that since. */
  isDisputed = false;
  /** When this node last noticed a write by another program. */
  editedAt = -Infinity;
  readonly #parts: ReplicaCheckParts;
  /** The number of digests that have failed in a row, and the error of the last one. */
  #failures = { count: 0, reason: "" };
  /** What each peer has last reported, so that a dispute does not end whenever a peer is unreachable. */
  readonly #lastDigests = new Map<NodeId, Report>();
  /** Replaced on restore, which lets work in flight detect that its result is obsolete. */
  #digests = new Map<number, string>();
  #periodMs: number;
  #checkedAt = -Infinity;
  #isChecking = false;
  /** The number of digests in flight. */
  #hashing = 0;
  #isComparing = false;
  /** The time and the applied index of the last comparison with the peers. */
  #poll: { readonly at: number; readonly index: number };

  constructor(parts: ReplicaCheckParts) {
    this.#parts = parts;
    this.#periodMs = parts.settings.integrityCheckMs;
    this.#poll = { at: parts.clock.now(), index: parts.applier.index };
  }

  /** Only nodes that run the same software versions compare digests. A tie-breaker follows its cluster's. */
  get #scheme(): string {
    const { cluster, machine, settings } = this.#parts;
    const { appVersion } = settings.appVersion === TIE_BREAKER_APP_VERSION ? cluster.local.metadata : settings;
    return `state ${SCHEME_VERSION}/${hasOwnDigest(machine) ? 0 : appVersion}`;
  }

  get isHashing(): boolean {
    return this.#hashing > 0;
  }

  /** Why the digests keep failing, or null. */
  get failure(): string | null {
    return this.#failures.count >= MIN_FAILURES_FOR_ALARM ? this.#failures.reason : null;
  }

  /** Whether a majority has had one of this node's digests. */
  get isConfirmed(): boolean {
    const { configuration: { voters }, id } = this.#parts.engine.node;
    return this.comparisons().some(([, votes]) => tallyVotes(votes.get(id) ?? "", votes, voters).type === "Confirmed");
  }

  comparisons(): readonly Comparison[] {
    const { id } = this.#parts.engine.node;
    return byIndex(digestsIn(new Map(this.#lastDigests).set(id, this.#ownReport))).filter(([, votes]) => votes.has(id));
  }

  /** Takes a digest whatever the schedule says. Call between batches. */
  hashNow(): void {
    void this.#takeDigest().then(() => this.compareNow());
  }

  /** Asks the peers for their digests, unless that is in progress. */
  async compareNow(): Promise<void> {
    if (this.#isComparing || this.#digests.size === 0) return;
    this.#isComparing = true;
    await this.#compare();
    this.#isComparing = false;
  }

  /** The response to a peer's `Digests` request. */
  report(): Bytes {
    return encodeDigests(this.#scheme, this.#ownReport);
  }

  get #ownReport(): Report {
    return { digests: this.#digests, isCopy: this.#copiedAt > 0 };
  }

  /** Call before a peer's snapshot can replace the state. Resolves when a restart can no longer hide the copy. */
  async copying(index: number): Promise<void> {
    const { cluster: { local }, signal, storage } = this.#parts;
    local.save({ ...local.metadata, copiedAt: Math.max(index, this.#copiedAt) });
    this.#digests = new Map();
    if (!signal.aborted) await storage.sync();
  }

  /** See `NodeMetadata.copiedAt`. Without a record, the state may be a copy. */
  get #copiedAt(): number {
    return this.#parts.cluster.local.metadata.copiedAt ?? 1;
  }

  timeAdvancing(from: number, to: number): void {
    if (from > 0 && this.#isDue(MIN_GAP_PERIODS) && crossesPeriod(from, to, this.#periodMs)) void this.#check();
  }

  /** Call when another program has written to the state. No earlier digest says anything about it any more. */
  edited(): void {
    this.#digests = new Map();
    this.editedAt = this.#parts.clock.now();
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#digests = new Map();
    this.divergence = null;
    this.isDisputed = false;
  }

  tick(): void {
    const { applier, clock, marks, settings: { integrityCheckMs: checkMs } } = this.#parts;
    if (checkMs === 0 || clock.now() - this.#poll.at < checkMs / POLLS_PER_PERIOD) return;
    const isIdle = applier.index === this.#poll.index && applier.index === applier.dequeued;
    this.#poll = { at: clock.now(), index: applier.index };
    // Log time does not advance in an idle cluster, but then all replicas are at the same index anyway.
    if (isIdle && this.#isDue(1)) {
      const check = (): void => {
        if (this.#isDue(1)) void this.#check();
      };
      // `whenAtRest` would wait for the very decision that needs this digest.
      if (applier.isWithheld && marks === null) check();
      else applier.whenAtRest(check);
    }
    if (this.#digests.size > 0) void this.#compare();
  }

  /** Whether a check may begin, and the last one began at least this many periods ago. */
  #isDue(periods: number): boolean {
    const { applier, clock, signal } = this.#parts;
    if (this.#periodMs === 0 || this.#isChecking || applier.corruption !== null || signal.aborted) return false;
    return clock.now() - this.#checkedAt >= periods * this.#periodMs;
  }

  /** Must be called between batches. */
  async #check(): Promise<void> {
    const { clock, settings: { integrityCheckMs: checkMs }, snapshots } = this.#parts;
    this.#isChecking = true;
    this.#checkedAt = clock.now();
    await this.#takeDigest(); // Even beside marks, it lets an idle machine find its own corruption.
    await snapshots.scrub().catch((error) => snapshots.failed(error));
    this.#periodMs = checkPeriodMs(checkMs, clock.now() - this.#checkedAt);
    this.#isChecking = false;
  }

  async #takeDigest(): Promise<void> {
    const { applier, logger, machine, marks, signal, system } = this.#parts;
    const digests = this.#digests;
    const index = applier.index;
    const wasComparable = marks === null && supports(system.cluster.version, "integrityChecks");
    this.#hashing++;
    try {
      const digest = await machine.digest?.();
      if (digest !== undefined && wasComparable && digests === this.#digests) this.#record(index, String(digest));
      this.#failures.count = 0;
    } catch (error) {
      if (digests === this.#digests && !signal.aborted && !applier.suspendIfCorrupt(error)) {
        this.#failures = { count: this.#failures.count + 1, reason: reasonOf(error) };
        if (this.failure === null) logger.log("warn", "The state machine's digest failed", { error: reasonOf(error) });
      }
    }
    this.#hashing--;
  }

  #record(index: number, digest: string): void {
    this.#digests.set(index, digest);
    if (this.#digests.size > MAX_DIGESTS) this.#digests.delete(Math.min(...this.#digests.keys()));
  }

  async #compare(): Promise<void> {
    const own = this.#digests;
    const reports = await this.#collectReports();
    if (own !== this.#digests || this.#parts.signal.aborted) return;
    this.#reviewDispute();
    const { configuration: { voters, votersOutgoing }, id } = this.#parts.engine.node;
    const agreedAt = lastAgreement(reports, [id, ...voters, ...votersOutgoing]);
    this.#endCopyIfAgreed(agreedAt);
    const found = findDivergence(reports, voters, agreedAt); // Equal states settle earlier differences.
    // Keep the first index while the same nodes differ, so that the alert stays one ongoing problem.
    const sidesOf = (divergence: Divergence | null): string => `${divergence?.differing}/${divergence?.majority}`;
    if (sidesOf(found) !== sidesOf(this.divergence)) this.divergence = found;
  }

  /** Resolves with this node's report, and with those of the peers that respond with comparable digests. */
  async #collectReports(): Promise<ReadonlyMap<NodeId, Report>> {
    const reports = new Map<NodeId, Report>([[this.#parts.engine.node.id, this.#ownReport]]);
    const askPeer = async (peer: NodeId): Promise<void> => {
      const response = await ask(this.#parts, peer, { type: "Digests" });
      if (response === null) return;
      const report = decodeDigests(this.#scheme, response);
      if (report !== null) reports.set(peer, report);
      this.#lastDigests.set(peer, report ?? { digests: new Map(), isCopy: true });
    };
    await Promise.all(peersOf(this.#parts).map(askPeer));
    return reports;
  }

  /** A copy counts again once all voters have had its state. Its earlier digests must not count, so they are dropped. */
  #endCopyIfAgreed(agreedAt: number): void {
    const { applier, cluster: { local } } = this.#parts;
    if (this.#copiedAt === 0 || agreedAt < this.#copiedAt || applier.corruption !== null || applier.isRestoring) return;
    for (const index of this.#digests.keys()) {
      if (index < agreedAt) this.#digests.delete(index);
    }
    local.save({ ...local.metadata, copiedAt: 0 });
  }

  /** A digest covers the whole state, so the latest index at which anything is decided counts. Copies count too. */
  #reviewDispute(): void {
    const { configuration: { members, voters }, id } = this.#parts.engine.node;
    for (const peer of this.#lastDigests.keys()) if (!members.includes(peer)) this.#lastDigests.delete(peer);
    let hasDifference = false;
    for (const [, votes] of this.comparisons()) {
      const own = votes.get(id);
      if (own === undefined) continue;
      const { type } = tallyVotes(own, votes, voters);
      if (type !== "Open") {
        this.isDisputed = type !== "Confirmed";
        return;
      }
      hasDifference ||= groupsOf(votes).length > 1;
    }
    this.isDisputed &&= hasDifference;
  }
}

/** Whether raftfold computes the digest, which is then the same in every release of the program. */
export function hasOwnDigest(machine: object): boolean {
  return managedOf(machine)?.effectOf !== undefined;
}
