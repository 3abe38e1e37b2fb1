// The guard's shell for the policy `Repair` (`core/marks/repair.ts`): takes digests, asks the peers for theirs, and executes the
// guard's actions. It also verifies the stored files. docs/maintainers/integrity.md defines the terms.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import * as guards from "../../../../core/marks/guard.ts";
import { digestMark } from "../../../../core/marks/mark.ts";
import type { Comparison, Divergence } from "../../../../core/marks/peers.ts";
import { checkPeriodMs, crossesPeriod } from "../../../../core/marks/schedule.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { AnyApplier } from "./apply.ts";
import { supports, TIE_BREAKER_APP_VERSION } from "../state/cluster_versions.ts";
import type { Marks } from "./marks.ts";
import type { AnyMachineSnapshots } from "./snapshots.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { ask, decodeDigests, encodeDigests, type PeerParts, peersOf } from "./integrity_requests.ts";
import { doubtIn, withDoubt } from "../state/metadata.ts";

/** Peers compare digests only if they name the same number. Raise it if RaftKV or a store hashes in another way. */
const SCHEME_VERSION = 8;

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
    | "corruption"
    | "dequeued"
    | "index"
    | "isChecking"
    | "isRestoring"
    | "isWithheld"
    | "suspendIfCorrupt"
    | "whenAtRest"
  >;
  /** Marks include the `digest`, so a node that has them compares nothing here. */
  readonly marks: Marks | null;
  readonly snapshots: Pick<AnyMachineSnapshots, "failed" | "scrub">;
}

type RepairAction = Extract<guards.GuardAction, { type: "Repair" }>;

export class ReplicaCheck {
  readonly #parts: ReplicaCheckParts;
  readonly #repair: (action: RepairAction) => void;
  #guard: guards.Guard;
  /** The number of digests that have failed in a row, and the error of the last one. */
  #failures = { count: 0, reason: "" };
  /** Counts the events that make a digest in flight obsolete. */
  #changes = 0;
  /** The members that have not answered the last request for their digests. */
  #unreachable: readonly NodeId[] = [];
  #periodMs: number;
  #checkedAt = -Infinity;
  #isChecking = false;
  /** The number of digests in flight. */
  #hashing = 0;
  #isComparing = false;
  /** The time and the applied index of the last comparison with the peers. */
  #poll: { readonly at: number; readonly index: number };

  /** `isConfirmable` says whether anything asks the peers for a comparison. It may call `repair` at once. */
  constructor(parts: ReplicaCheckParts, isConfirmable: boolean, repair: (action: RepairAction) => void) {
    const { cluster: { local }, identity, machine, marks, settings } = parts;
    this.#parts = parts;
    this.#repair = repair;
    const keepsDoubt = settings.strictReplay && marks === null;
    if (!keepsDoubt) local.save(withDoubt(local.metadata, null));
    // Without a record, the state may be a copy.
    const stored = { copiedAt: local.metadata.copiedAt ?? 1, doubt: O.fromNullable(doubtIn(local.metadata)?.donors) };
    const step = guards.startRepairing(
      identity.id,
      stored,
      keepsDoubt && isConfirmable && machine.digest !== undefined,
    );
    [this.#guard] = step;
    this.#take(step);
    this.#periodMs = parts.settings.integrityCheckMs;
    this.#poll = { at: parts.clock.now(), index: parts.applier.index };
  }

  /** Only nodes that run the same software versions compare digests. A tie-breaker follows its cluster's. */
  get #scheme(): string {
    const { abilities, cluster, settings } = this.#parts;
    const { appVersion } = settings.appVersion === TIE_BREAKER_APP_VERSION ? cluster.local.metadata : settings;
    return `state ${SCHEME_VERSION}/${abilities.machine.hasOwnDigest ? 0 : appVersion}`;
  }

  get isHashing(): boolean {
    return this.#hashing > 0;
  }

  /** Why the digests keep failing, or null. */
  get failure(): string | null {
    return this.#failures.count >= MIN_FAILURES_FOR_ALARM ? this.#failures.reason : null;
  }

  /** The result of the last comparison. */
  get divergence(): Divergence | null {
    const { policy } = this.#guard;
    return policy.type === "Repair" ? policy.divergence : null;
  }

  /** Whether the node must refuse requests. */
  get isDisputed(): boolean {
    return this.#guard.standing.type === "Suspended";
  }

  /** Whether the state has come from a peer, and has not matched every voter since. */
  get isCopy(): boolean {
    return guards.reportOf(this.#guard).isCopy ?? false;
  }

  get awaitsPeers(): boolean {
    return guards.awaitsPeers(this.#guard);
  }

  comparisons(): readonly Comparison[] {
    return guards.comparisonsOf(this.#guard);
  }

  /** Takes a digest whatever the schedule says. Call between batches. */
  hashNow(): void {
    void this.#takeDigest(true).then(() => this.compareNow());
  }

  /** Asks the peers for their digests, unless that is in progress. */
  async compareNow(): Promise<void> {
    if (this.#isComparing || this.#guard.marks.length === 0) return;
    this.#isComparing = true;
    await this.#askPeers();
    this.#isComparing = false;
  }

  /** The response to a peer's `Digests` request. */
  report(): Bytes {
    const { isCopy = false, marks } = guards.reportOf(this.#guard);
    return encodeDigests(this.#scheme, { digests: new Map(marks.map(({ hash, index }) => [index, hash])), isCopy });
  }

  /** Call before a peer's snapshot can replace the state. Resolves when a restart can no longer hide the copy. */
  async copying(index: number): Promise<void> {
    const { signal, storage } = this.#parts;
    this.#change({ type: "Copying", index });
    if (!signal.aborted) await storage.sync();
  }

  timeAdvancing(from: number, to: number): void {
    if (from > 0 && this.#isDue(MIN_GAP_PERIODS) && crossesPeriod(from, to, this.#periodMs)) void this.#check();
  }

  /** Call when another program has written to the state. */
  edited(): void {
    this.#change({ type: "Edited", voters: this.#parts.engine.node.configuration.voters });
  }

  /** Call when a majority has had other results. The repair then continues after a restart. */
  outvoted(donors: readonly NodeId[]): void {
    this.#change({ type: "Outvoted", donors });
  }

  /** Call when a snapshot has replaced the state. */
  restored(): void {
    this.#change({ type: "Restored", from: O.none });
  }

  tick(): void {
    const { applier, clock, marks, settings: { integrityCheckMs: checkMs } } = this.#parts;
    if (O.isSome(this.#guard.doubtSince)) this.#compare();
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
    if (this.#guard.marks.length > 0) void this.#askPeers();
  }

  /** Whether a check may begin, and the last one began at least this many periods ago. */
  #isDue(periods: number): boolean {
    const { applier, clock, marks, signal } = this.#parts;
    if (this.#periodMs === 0 || this.#isChecking || applier.corruption !== null || signal.aborted) return false;
    if (applier.isChecking && marks === null) return false; // A digest would commit a replay that may differ.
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

  async #takeDigest(isQuick = false): Promise<void> {
    const { abilities, applier, logger, machine, marks, signal, system } = this.#parts;
    const changes = this.#changes;
    const index = applier.index;
    const wasComparable = marks === null && supports(system.cluster.version, "integrityChecks");
    this.#hashing++;
    try {
      const digest = await ((isQuick ? abilities.machine.managed?.quickDigest?.() : null) ?? machine.digest?.());
      if (digest !== undefined && wasComparable && changes === this.#changes) {
        this.#step({ type: "Marked", mark: digestMark(index, String(digest)) });
      }
      this.#failures.count = 0;
    } catch (error) {
      if (changes === this.#changes && !signal.aborted && !applier.suspendIfCorrupt(error)) {
        this.#failures = { count: this.#failures.count + 1, reason: reasonOf(error) };
        if (this.failure === null) logger.log("warn", "The state machine's digest failed", { error: reasonOf(error) });
      }
    }
    this.#hashing--;
  }

  async #askPeers(): Promise<void> {
    const changes = this.#changes;
    const answered: NodeId[] = [];
    await Promise.all(
      peersOf(this.#parts).map(async (from) => {
        const response = await ask(this.#parts, from, { type: "Digests" });
        if (response === null) return;
        answered.push(from);
        // The digests of another scheme are never compared.
        const { digests = [], isCopy = true } = decodeDigests(this.#scheme, response) ?? {};
        const marks = [...digests].map(([index, digest]) => digestMark(index, digest));
        this.#step({ type: "Heard", from, report: { marks, choice: "", isCopy } });
      }),
    );
    const { configuration: { members }, id } = this.#parts.engine.node;
    this.#unreachable = members.filter((member) => member !== id && !answered.includes(member));
    if (changes === this.#changes && !this.#parts.signal.aborted) this.#compare();
  }

  #compare(): void {
    const { applier, clock, engine: { node: { configuration } }, settings } = this.#parts;
    this.#step({
      type: "Compare",
      members: configuration.members,
      voters: configuration.voters,
      outgoing: configuration.votersOutgoing,
      unreachable: this.#unreachable,
      now: clock.now(),
      periodMs: settings.integrityCheckMs / POLLS_PER_PERIOD,
      waitMs: 0,
      isHashing: this.isHashing,
      isCatchingUp: false,
      isReplacing: applier.corruption !== null || applier.isRestoring,
    });
  }

  #change(event: guards.GuardEvent): void {
    this.#changes++;
    this.#step(event);
  }

  #step(event: guards.GuardEvent): void {
    this.#take(guards.stepGuard(this.#guard, event));
  }

  #take([guard, actions]: guards.GuardStep): void {
    const { local } = this.#parts.cluster;
    const { policy } = guard;
    this.#guard = guard;
    for (const action of actions) {
      if (action.type === "Repair") this.#repair(action);
      if (action.type !== "Store" || policy.type !== "Repair") continue;
      local.save(withDoubt({ ...local.metadata, copiedAt: policy.copiedAt }, O.toNullable(policy.doubt)));
    }
  }
}
