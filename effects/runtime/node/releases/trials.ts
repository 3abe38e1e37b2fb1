// Runs this node's trials of `migrate`, one at a time: its rehearsal (`core/releases/rehearsal.ts`), and the final trial before a
// switch (`core/releases/switching.ts`). The outcome of either becomes the node's `rehearsal`, which it declares to its peers.
import * as O from "fp-ts/lib/Option.js";
import type { MachineDeclaration } from "../../../../core/forming/handshake.ts";
import {
  afterOutcome,
  afterPeerFailures,
  isRehearsalDue,
  PENDING,
  type Rehearsal,
} from "../../../../core/releases/rehearsal.ts";
import { newestOf } from "../../../../core/releases/rollout.ts";
import { compareResults, type FinalTrial, type TrialResult } from "../../../../core/releases/switching.ts";
import { heapUsage, RAISE_HEAP } from "../../../base/platform/heap.ts";
import { reasonOf } from "../../../base/problem.ts";
import type { Codec } from "../../../machine/codec.ts";
import type { MachineVersions } from "../../../machine/managed.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import { checksum } from "../../../wire/checksum.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { LocalState } from "../peers/local_state.ts";
import type { PeerNetwork } from "../peers/peer_network.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { AnyApplier } from "../replica/apply.ts";
import type { ClusterClock } from "../requests/cluster_clock.ts";
import { fieldNamesOf } from "../requests/next_fields.ts";
import { hasAppliedEarlierTerms, leaderOf, type NodeContext } from "../state/engine.ts";

export interface TrialsParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly network: Pick<PeerNetwork, "isConnected">;
  readonly versions: MachineVersions;
  readonly machine: { readonly codec: { readonly command: Codec<unknown> } };
  /** Whether the machine stores its own state. */
  readonly isDurable: boolean;
  /** Whether the nodes would stop if they migrated to different states. */
  readonly needsEqualStates: boolean;
  readonly applier: Pick<
    AnyApplier,
    "corruption" | "hold" | "index" | "isRestoring" | "isWithheld" | "runAtRest" | "time"
  >;
  readonly probes: PeerProbes;
  readonly time: ClusterClock;
}

/** The codes of the log lines about a failed trial, and about one that has ended the last process. */
export const MIGRATION_FAILED = "MigrationFailed";
export const MIGRATION_CRASHED = "MigrationCrashed";

const ADVICE = "Roll the release back, or deploy a fix with the same version, in any order.";

const DIFFERENT_RESULTS = "All members must run the same migration, and it must not use a value that differs between " +
  "processes, such as the time of their start.";

/** A shorter trial is not worth a line in the log. */
const MIN_LOGGED_MS = 100;

/** A rehearsal, or the final trial in one of two roles. */
type TrialKind = "rehearsal" | "leader" | "follower";

export class Trials {
  rehearsal: Rehearsal = PENDING;
  readonly #parts: TrialsParts;
  readonly #crashNote: CrashNote;
  readonly #ended: () => void;
  readonly #fieldNames: readonly string[] | undefined;
  /** Settles when the latest trial has ended. Null while none runs. */
  #latest: Promise<unknown> | null = null;
  #runningKind: TrialKind | null = null;
  /** The outcome of the last final trial that this node has run as a follower. */
  #result: TrialResult | undefined;
  /** Resumes a leader that waits for the results of its followers. */
  #resume = (): void => {};

  /** `ended` is called after each trial, except for that of a leader. */
  constructor(parts: TrialsParts, ended: () => void) {
    this.#parts = parts;
    this.#crashNote = new CrashNote(parts.cluster.local, parts.versions, parts.signal);
    parts.signal.addEventListener("abort", () => this.reviewResults(), { once: true });
    this.#ended = ended;
    this.#fieldNames = fieldNamesOf(parts.machine.codec.command);
  }

  get isRunning(): boolean {
    return this.#latest !== null;
  }

  get isRunningFinal(): boolean {
    return this.#runningKind === "leader" || this.#runningKind === "follower";
  }

  /** The log time for a trial that begins now. It comes from the clocks, because log time stops in an idle cluster. */
  get currentTime(): number {
    const { system, time } = this.#parts;
    return Math.max(system.time.now, Math.floor(time.best()));
  }

  /** Whether this node can switch to its newest version, or has done so. */
  get hasPassed(): boolean {
    return !this.#isNeeded || this.rehearsal.type === "Passed";
  }

  /** Why the last trial has failed, or null. */
  get failure(): string | null {
    return this.#isNeeded && this.rehearsal.type === "Failed" ? this.rehearsal.reason : null;
  }

  get declaration(): Omit<MachineDeclaration, "oldestNeeded"> {
    const { hasPassed, rehearsal } = this;
    const failedAt = this.#isNeeded && rehearsal.type === "Failed" ? rehearsal.index : undefined;
    return {
      hasPassed,
      hasFailed: failedAt !== undefined,
      failedAt,
      fields: this.#isNeeded ? this.#fieldNames : undefined,
      result: this.#isNeeded ? this.#result : undefined,
    };
  }

  /** Starts a rehearsal if one is due. */
  tick(): void {
    if (!this.#isNeeded || this.isRunning) return;
    const { applier, clock, cluster, engine: { node }, versions } = this.#parts;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    const failures = peers.flatMap((id) => cluster.machineOf(id)?.failedAt ?? []);
    this.rehearsal = afterPeerFailures(this.rehearsal, failures);
    const isCaughtUp = this.#isCaughtUp && failures.every((index) => index <= applier.index);
    if (!isRehearsalDue(this.rehearsal, isCaughtUp, clock.now())) return;
    void this.#run("rehearsal", (to) => versions.rehearse(to, this.currentTime)).then(this.#ended);
  }

  /** Runs `migrate` for a view. A failure withdraws a pass on an earlier state, so that a deploy halts. */
  async runForView(refresh: () => Promise<void>): Promise<void> {
    const { applier, clock, signal } = this.#parts;
    const began = clock.now();
    // Until it has run once, `migrate` may crash the process, and a read must not cause that at every start.
    const isRisky = this.rehearsal.type === "Pending" || this.#crashNote.refusal !== null;
    try {
      await (isRisky ? this.#crashNote.run(refresh) : refresh());
    } catch (error) {
      if (signal.aborted || !this.#isNeeded || this.rehearsal.type !== "Passed") throw error;
      this.#failed(applier.index, reasonOf(error), began);
      this.#ended();
      throw error;
    }
  }

  /** Resolves with whether the trial has passed, and no follower has had another result. */
  async tryAsLeader(trial: FinalTrial, isCurrent: () => boolean): Promise<boolean> {
    const hasPassed = await this.#run("leader", async () => {
      const began = this.#parts.clock.now();
      const hash = await this.#tryFinal(trial);
      if (hash !== null) await this.#requireSameResults({ ...trial, hash }, began, isCurrent);
      return true;
    });
    return hasPassed ?? false;
  }

  /** Call when a peer's declaration has changed, and at each tick, which ends an overdue wait. */
  reviewResults(): void {
    this.#resume();
  }

  /**
   * Rejects if a follower has migrated to another state. Writes are paused, so a slow follower gets only as long again as the
   * leader's own trial has taken, and an election timeout. Once commands have resumed, a follower may have a later state.
   */
  async #requireSameResults(own: Required<TrialResult>, began: number, isCurrent: () => boolean): Promise<void> {
    const { clock, cluster, engine, network, settings, signal } = this.#parts;
    const deadline = clock.now() + (clock.now() - began) + settings.electionMs;
    while (isCurrent()) {
      signal.throwIfAborted();
      const followers = engine.node.configuration.members.filter((id) =>
        id !== engine.node.id && network.isConnected(id) && cluster.machineOf(id) !== undefined
      );
      const results = new Map(followers.map((id) => [id, cluster.machineOf(id)?.result]));
      const { differing, isComplete } = compareResults(own, results);
      if (differing.length > 0) {
        const where = nodeList(differing);
        throw new Error(`\`migrate\` gives another state on ${where} than on the leader. ${DIFFERENT_RESULTS}`);
      }
      if (isComplete || clock.now() >= deadline) return;
      await new Promise<void>((resolve) => this.#resume = resolve);
    }
  }

  /** A durable machine rolls its trial back, so its switch would gain nothing. It only reports its hash. */
  async tryAsFollower(trial: FinalTrial): Promise<void> {
    const hash = this.#parts.isDurable
      ? await this.#hashMigration(trial.to)
      : await this.#run("follower", () => this.#tryFinal(trial));
    this.#result = { ...trial, hash: hash ?? undefined };
    this.#ended();
  }

  async #tryFinal({ time, to }: FinalTrial): Promise<string | null> {
    await this.#parts.versions.trySwitch(to, time);
    return await this.#hashMigration(to);
  }

  async #hashMigration(to: number): Promise<string | null> {
    return this.#parts.needsEqualStates ? await this.#parts.versions.hashMigration(to) : null;
  }

  get #isNeeded(): boolean {
    const { all, inForce } = this.#parts.versions;
    return inForce < newestOf({ versions: all });
  }

  get #isCaughtUp(): boolean {
    const { applier, engine: { node }, probes } = this.#parts;
    const leader = O.toNullable(leaderOf(node));
    if (leader === null || applier.isWithheld || applier.isRestoring || applier.corruption !== null) return false;
    // Until a follower has caught up, its commit index is only as far as its own log.
    const needed = leader === node.id ? 0 : probes.lastReportOf(leader)?.applied ?? node.commit;
    return hasAppliedEarlierTerms(node) && applier.index >= needed;
  }

  /** Trials run in turn, because each needs the heap. */
  #run<A>(kind: TrialKind, trial: (to: number) => Promise<A>): Promise<A | null> {
    const result = Promise.resolve(this.#latest).then(() => this.#runNow(kind, trial)).finally(() => {
      if (this.#latest === result) this.#latest = null;
    });
    this.#latest = result;
    return result;
  }

  /** Resolves with null if the trial has failed. */
  async #runNow<A>(kind: TrialKind, trial: (to: number) => Promise<A>): Promise<A | null> {
    const { applier, clock, logger, signal, versions } = this.#parts;
    const isRehearsal = kind === "rehearsal";
    const to = newestOf({ versions: versions.all });
    const began = clock.now();
    let { index } = applier;
    const begin = async (): Promise<A> => {
      signal.throwIfAborted();
      index = applier.index;
      return await trial(to);
    };
    const beginAtRest = (): Promise<A> => applier.runAtRest(begin);
    if (this.rehearsal.type !== "Failed") {
      logger.log("info", isRehearsal ? "Trying `migrate` on a copy of the state" : "Writes wait for `migrate`", { to });
    }
    this.#runningKind = kind;
    try {
      // A follower only does the work of the switch early, so a kill meanwhile must not count against its `migrate`.
      const result = await (kind === "follower" ? beginAtRest() : this.#crashNote.run(beginAtRest));
      this.#record(index, null, began);
      const ms = Math.round(clock.now() - began);
      if (isRehearsal || ms >= MIN_LOGGED_MS) logger.log("info", "The trial of `migrate` has passed", { to, ms });
      return result;
    } catch (error) {
      if (!signal.aborted && this.#isNeeded) this.#failed(index, reasonOf(error), began);
      return null;
    } finally {
      this.#runningKind = null;
    }
  }

  #failed(index: number, reason: string, began: number): void {
    const { logger, versions } = this.#parts;
    const code = this.#crashNote.refusal === null ? MIGRATION_FAILED : MIGRATION_CRASHED;
    if (reason !== this.failure) {
      logger.log("error", `The machine keeps version ${versions.inForce}. ${reason} ${ADVICE}`, { code });
    }
    this.#record(index, reason, began);
  }

  #record(index: number, failure: string | null, began: number): void {
    const now = this.#parts.clock.now();
    this.rehearsal = afterOutcome(this.rehearsal, {
      index,
      failure: O.fromNullable(failure),
      durationMs: now - began,
      now,
    });
  }
}

const CRASHED =
  "The last process of this node ended while it tried `migrate`. If it was killed, or if this process has " +
  `a fix, restart this node once more. Otherwise the trial may have exhausted the heap, so raise its limit, ${RAISE_HEAP}.`;

/**
 * Keeps a `migrate` that exhausts the heap from crashing its node at every start. No handler runs in such a crash, so a note in
 * the node's metadata says that the process is in a trial. The next process finds it, and does not repeat that trial.
 */
class CrashNote {
  /** Why this process must run no trial, or null. */
  readonly refusal: string | null;
  readonly #local: LocalState;
  readonly #signal: AbortSignal;
  readonly #fingerprint: string;
  #running = 0;
  #isNoted: Promise<void> = Promise.resolve();

  constructor(local: LocalState, { all, migrationSource = "" }: MachineVersions, signal: AbortSignal) {
    const { crashes, starts, trial } = local.metadata;
    this.#local = local;
    this.#signal = signal;
    // Another build, or a larger heap, deserves its own trial.
    const source = checksum(new TextEncoder().encode(migrationSource));
    this.#fingerprint = `${all.at(-1)} ${source} ${heapUsage().limitBytes}`;
    const hasCrashed = crashes.includes(starts) && trial?.start === starts - 1;
    this.refusal = hasCrashed && trial.fingerprint === this.#fingerprint ? CRASHED : null;
  }

  /** Calls `work` once the note is durable. */
  async run<A>(work: () => Promise<A>): Promise<A> {
    if (this.refusal !== null) throw new Error(this.refusal);
    const local = this.#local;
    if (this.#running++ === 0) {
      const trial = { start: local.metadata.starts, fingerprint: this.#fingerprint };
      this.#isNoted = new Promise((resolve) => local.save({ ...local.metadata, trial }, resolve));
    }
    try {
      await this.#isNoted;
      return await work();
    } finally {
      if (--this.#running === 0 && !this.#signal.aborted) local.save({ ...local.metadata, trial: undefined });
    }
  }
}
