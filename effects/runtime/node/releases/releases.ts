// The shell of `core/releases/`, for a machine of `defineMachine`: lets the leader switch to the next version, and finds out
// when the earlier ones are no longer needed.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { proposeConfChange } from "../../../../core/conf_change_bytes.ts";
import { isJoint } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { awaitedVersion, type Blockers, blockersOf, isHeld } from "../../../../core/releases/hold.ts";
import {
  type AppliedSwitch,
  awaitedMembers,
  deployedSwitch,
  dueCompaction,
  dueSwitch,
  newestOf,
  oldestOwnVersion,
  REDECLARE_MS,
  type Rollout,
  type Switch,
} from "../../../../core/releases/rollout.ts";
import {
  advance,
  afterPassedTrial,
  type FinalTrial,
  holdsCommands,
  IDLE,
  isTrying,
  type LeaderPlan,
  leaderPlan,
  NO_PLAN,
  shouldJoinTrial,
  type Switching,
} from "../../../../core/releases/switching.ts";
import { nodeList } from "../../../machine/marks/describe_refusal.ts";
import type { Migrating } from "../../findings/finding.ts";
import { THRESHOLDS } from "../../findings/thresholds.ts";
import type { MachineStatus, ProposeError, WhyRejected } from "../contract/raft_node.ts";
import { hasNoCommands, type RecordUpdates } from "../peers/record_updates.ts";
import type { AnyCompaction } from "../replica/compaction.ts";
import type { AnyMachineSnapshots } from "../replica/snapshots.ts";
import type { SeenMember } from "../state/planned_update.ts";
import { memberChange } from "../state/record_codec.ts";
import { supports } from "../state/cluster_versions.ts";
import { leaderOf } from "../state/engine.ts";
import { switchIn } from "../state/switch_entries.ts";
import { Trials, type TrialsParts } from "./trials.ts";
import { ViewReads } from "./view_reads.ts";

interface ReleasesParts extends TrialsParts {
  readonly compaction: Pick<AnyCompaction, "compactThrough">;
  readonly recordUpdates: RecordUpdates;
  readonly snapshots: Pick<AnyMachineSnapshots, "failed" | "storedIndex">;
}

/** The reasons for which a request is rejected at its deadline, if it has not been sent. */
const WAITED_REASONS: readonly WhyRejected[] = ["Aborted", "NoLeader"];

const BLOCKERS: Readonly<Record<Blockers["type"], (members: readonly NodeId[]) => string>> = {
  Failed: (members) => `Its \`migrate\` has failed. See the log of ${nodeList(members)}.`,
  Outdated: (members) =>
    `The switch waits until ${nodeList(members)} run${members.length === 1 ? "s" : ""} the same release.`,
  Down: (members) => `The switch waits for the trial on ${nodeList(members)}, which this node cannot reach.`,
};

const HELD = "The release is held. To switch, call `node.release()` or run `raftfold release`.";

export class Releases {
  readonly #parts: ReleasesParts;
  readonly #trials: Trials;
  readonly #viewReads: ViewReads | null;
  #switching: Switching = IDLE;
  #trialCount = 0;
  /** When this leader first saw that every member has the release. */
  #deployedAt: number | null = null;
  #hasServed = false;
  /** The number of pending calls of `release`. */
  #requestCount = 0;
  #declaredAt = -Infinity;
  /** Whether the machine is migrating its state at the entry of a switch. */
  #isSwitching = false;
  /** The final trial that this leader announces, or null. */
  #announced: FinalTrial | null = null;
  /** The last announced trial that this node has run as a follower. */
  #joined: O.Option<FinalTrial> = O.none;
  /** The log time for which this leader's final trial has passed. */
  #passedTime = 0;
  readonly #switches: AppliedSwitch[] = [];
  #isCompacting = false;
  /** The activity as the journal last saw it, and since when it has lasted. */
  #noted: { readonly phase: Migrating["phase"]; readonly at: number } | null = null;
  /** What the log has last said, so that each line appears once. */
  #logged: { readonly awaited: string; readonly isReady: boolean; readonly oldestNeeded: number };

  constructor(parts: ReleasesParts) {
    this.#parts = parts;
    const { applier, clock, engine: { node: { log } }, isDurable } = parts;
    // A durable machine resumes after the switches that it has applied, although its log may still have them.
    for (let index = log.first; isDurable && index <= Math.min(applier.index, log.last.index); index++) {
      const change = switchIn(log.at(index));
      if (change !== undefined) this.#switches.push({ ...change, index, at: clock.now() });
    }
    const { view } = parts.versions;
    const trials = new Trials(parts, () => this.#trialEnded());
    this.#trials = trials;
    parts.cluster.onProfileChanged = () => trials.reviewResults();
    this.#viewReads = view === undefined ? null : new ViewReads({ ...parts, trials, view });
    this.#logged = { awaited: "", isReady: false, oldestNeeded: parts.versions.all[0] };
    parts.journal.poll(() => {
      const { failure } = trials;
      const what = `its trial of version ${this.#newest} of the machine has failed. ${failure?.replace(/\.$/, "")}`;
      return failure === null ? null : { type: "Alert", peer: parts.identity.id, code: "MigrationFailed", what };
    });
    this.#declare();
  }

  get status(): MachineStatus {
    const { failure } = this.#trials;
    const { cluster: { local: { metadata: { lastSwitch } } }, versions: { inForce } } = this.#parts;
    const activity = this.#activity;
    return {
      version: inForce,
      ...lastSwitch?.to === inForce && { since: lastSwitch.index },
      oldestNeeded: this.#oldestNeeded,
      waitsFor: awaitedMembers(this.#rollout),
      ...this.#isHeld && { held: true },
      ...activity !== null && { activity },
      ...failure !== null && { failure },
      ...this.#haltsDeploy && { haltsDeploy: true },
    };
  }

  get inForce(): number {
    return this.#parts.versions.inForce;
  }

  get awaitedVersion(): number {
    return awaitedVersion(this.#rollout);
  }

  /** Whether this node may hold migrated copies of its state. */
  get isMigrating(): boolean {
    return this.#activity !== null;
  }

  get isRehearsing(): boolean {
    return this.#activity === "trial" && !this.#trials.isRunningFinal;
  }

  /**
   * Whether all nodes are calling `migrate` about now, which blocks each of them. Silence then shows no fault, so this node stops
   * its election timer and does not challenge its leader. That ends with its own migration, before which it could apply no write
   * anyway. A durable machine migrates in another thread.
   */
  get mayBlockNodes(): boolean {
    return !this.#parts.isDurable && (this.#isSwitching || this.#trials.isRunningFinal);
  }

  /** Whether a leader may switch soon, as far as this node knows. */
  get isSwitchDue(): boolean {
    const { all, inForce } = this.#parts.versions;
    // A new cluster has no rules before its first switch, which may precede the members' declarations.
    const isDeployed = inForce < all[0] || O.isSome(deployedSwitch(this.#rollout));
    return isDeployed && this.#failedMembers.length === 0 && !this.#isHeld;
  }

  /** Lifts the hold until the returned function is called. */
  request(): () => void {
    const count = (change: number): void => {
      this.#requestCount += change;
      if (!this.#parts.signal.aborted) this.#declare();
    };
    count(1);
    return () => count(-1);
  }

  /** Why the switch needs more than a call of `release`, or null. */
  whyBlocked(): string | null {
    const { engine: { node }, network } = this.#parts;
    const down = node.configuration.members.filter((id) => id !== node.id && !network.isConnected(id));
    const blockers = blockersOf(this.#rollout, { down, failed: this.#failedMembers });
    return O.isNone(blockers) ? null : BLOCKERS[blockers.value.type](blockers.value.members);
  }

  /** Returns null if the version in force knows the command. */
  whyNotReleased(command: unknown): string | null {
    const { versions } = this.#parts;
    if (!versions.isTooNew(command)) return null;
    const cause = this.whyBlocked() ?? (this.#isHeld ? HELD : "The switch has not happened yet. Try again.");
    return `The command needs version ${this.#newest} of the machine, which is not in force. ${cause}`;
  }

  /** Null if a query can run now. Otherwise, it must run as soon as the promise resolves. */
  beforeQuery(deadline: number): Promise<void> | null {
    return this.#viewReads?.ready(deadline) ?? null;
  }

  /** Names the migration in the error of a request that has waited for it in vain. */
  explain<A>(request: Promise<Either<ProposeError, A>>): Promise<Either<ProposeError, A>> {
    if (this.#parts.versions.inForce === this.#newest) return request;
    return request.then(E.mapLeft((error) => {
      const hasWaited = error.type === "Rejected" ? WAITED_REASONS.includes(error.reason) : error.type === "Timeout";
      const isBusy = this.#activity !== null || (O.isSome(dueSwitch(this.#rollout)) && !this.#isHeld);
      if (!hasWaited || !isBusy || this.#parts.signal.aborted) return error;
      return { message: `The request has waited for \`migrate\` to version ${this.#newest} of the machine.`, ...error };
    }));
  }

  /** Call before a leader appends commands. */
  holdsCommands(): boolean {
    const [switching, isHeld] = holdsCommands(this.#switching, this.#plan);
    this.#switching = switching;
    this.#hasServed ||= !isHeld;
    return isHeld;
  }

  /** Call before the machine migrates its state at the entry of a switch. */
  switching(index: number, { from, to }: Switch): void {
    this.#isSwitching = true;
    this.#noteActivity();
    this.#parts.logger.log("info", "The machine is switching to a new version", { index, from, to });
  }

  switched(index: number, change: Switch): void {
    const { clock, cluster: { local }, engine, logger } = this.#parts;
    this.#isSwitching = false;
    this.#noteActivity();
    local.save({ ...local.metadata, lastSwitch: { to: change.to, index } });
    this.#switches.push({ ...change, index, at: clock.now() });
    logger.log("info", "The machine has switched to a new version", { index, from: change.from, to: change.to });
    engine.wake(); // submits the commands that have waited
  }

  tick(): void {
    this.#trials.reviewResults();
    if (!this.#isSwitching) {
      this.#trials.tick();
      this.#joinFinalTrial();
    }
    this.#declare();
    this.#advance();
    this.#compactIfDue();
    this.#logChanges();
    this.#noteActivity();
  }

  /** Call whenever the activity may have changed, because a migration in memory leaves no time for ticks. */
  #noteActivity(): void {
    const { clock, journal, versions } = this.#parts;
    // A new cluster has nothing to migrate.
    const phase = versions.inForce < versions.all[0] ? null : this.#activity;
    if (this.#noted !== null) {
      const ms = clock.now() - this.#noted.at;
      const noticed = { type: "Migrating", phase: this.#noted.phase, version: this.#newest } as const;
      if (ms >= THRESHOLDS.totalDelayMs) journal.recordOngoing(noticed, ms);
      if (phase === noticed.phase) return;
      journal.recordOver(noticed);
    }
    this.#noted = phase === null ? null : { phase, at: clock.now() };
  }

  get #newest(): number {
    return newestOf({ versions: this.#parts.versions.all });
  }

  get #activity(): NonNullable<MachineStatus["activity"]> | null {
    if (this.#isSwitching || this.#switching.type !== "Idle") return "switch";
    return this.#trials.isRunning ? "trial" : null;
  }

  /** A node that fails its readiness probe must leave another one that serves. */
  get #haltsDeploy(): boolean {
    if (this.#trials.hasPassed) return false;
    const { engine: { node }, network } = this.#parts;
    const { declared } = this.#rollout;
    return node.configuration.voters.some((id) =>
      id !== node.id && network.isConnected(id) && (declared.get(id) ?? Infinity) < this.#newest
    );
  }

  get #isHeld(): boolean {
    const { cluster, engine: { node }, network, settings, versions: { all, inForce } } = this.#parts;
    if (inForce === this.#newest) return false;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    const connected = peers.filter((id) => network.isConnected(id)).map((id) => cluster.machineOf(id));
    return isHeld({
      isManual: settings.release === "manual" || peers.some((id) => cluster.machineOf(id)?.isManual),
      isUnborn: inForce < all[0] || (inForce === 0 && hasNoCommands(node.log)),
      isRequested: this.#requestCount > 0 || connected.some((peer) => peer?.requestsSwitch),
      hasBegun: this.#activity === "switch" || connected.some((peer) => peer?.trial !== undefined),
    });
  }

  get #rollout(): Rollout {
    const { cluster, recordUpdates, system, versions } = this.#parts;
    // A machine without a version may have the same `appVersion`, and would stop at the switch. For a member that has not
    // connected, only its last `appVersion` is known.
    const hasVersion = ({ appVersion, id, version }: SeenMember): boolean =>
      cluster.machineOf(id) !== undefined ||
      (!cluster.hasConnected(id) && supports(version, "machineVersions") && appVersion > system.cluster.appVersion);
    const declared = new Map(
      cluster.seenMembers().map((member) => [member.id, hasVersion(member) ? member.appVersion : 0]),
    );
    const unproven = [...declared.keys()].filter((id) => !this.#hasPassed(id));
    const joining = recordUpdates.joiningAppVersions;
    return { versions: versions.all, inForce: versions.inForce, declared, unproven, joining };
  }

  /** For a member that has not connected, its last declaration counts. */
  #hasPassed(id: NodeId): boolean {
    const { cluster, identity } = this.#parts;
    if (id === identity.id) return this.#trials.hasPassed;
    return (cluster.machineOf(id) ?? cluster.local.metadata.peers.get(id))?.hasPassed === true;
  }

  get #plan(): LeaderPlan {
    const { applier, clock, engine: { node }, settings: { electionMs }, versions: { all, inForce } } = this.#parts;
    if (node.role !== "leader" || inForce === all[all.length - 1]) return NO_PLAN;
    // Commands must not wait for a repair, or for a member that a joint change needs.
    if (applier.corruption !== null || isJoint(node.configuration) || this.#isHeld) return NO_PLAN;
    const rollout = this.#rollout;
    const now = clock.now();
    this.#deployedAt = O.isSome(deployedSwitch(rollout)) ? this.#deployedAt ?? now : null;
    return leaderPlan(rollout, {
      isNewCluster: inForce < all[0] || hasNoCommands(node.log),
      hasServed: this.#hasServed,
      hasFailure: this.#failedMembers.length > 0,
      waitedTimeouts: (now - (this.#deployedAt ?? now)) / electionMs,
      hasOwnPass: this.#trials.hasPassed,
    });
  }

  get #failedMembers(): readonly NodeId[] {
    const { cluster, engine: { node } } = this.#parts;
    return node.configuration.members.filter((id) => cluster.machineOf(id)?.hasFailed === true);
  }

  /** A member that has not said what it needs may need any version. */
  get #oldestNeeded(): number {
    const { cluster, engine: { node }, versions } = this.#parts;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    return Math.min(this.#oldestOwn, ...peers.map((id) => cluster.machineOf(id)?.oldestNeeded ?? versions.all[0]));
  }

  get #oldestOwn(): number {
    const { engine, isDurable, snapshots, versions } = this.#parts;
    // A durable machine needs no snapshot, but a new member replays whatever the log still has.
    const start = isDurable ? engine.node.log.snapshot.index : snapshots.storedIndex;
    return Math.max(versions.all[0], oldestOwnVersion(this.#switches, start, versions.inForce));
  }

  #declare(): void {
    const { clock, cluster, settings, versions } = this.#parts;
    const before = cluster.machine;
    if (this.#switching.type === "Idle") this.#announced = null;
    const trial = this.#announced ?? undefined;
    cluster.machine = {
      oldestNeeded: this.#oldestOwn,
      ...this.#trials.declaration,
      trial,
      ...settings.release === "manual" && { isManual: true },
      ...this.#requestCount > 0 && { requestsSwitch: true },
    };
    if (before === undefined || versions.inForce === this.#newest) return;
    const { hasPassed, requestsSwitch, result } = cluster.machine;
    const hasChanged = before.hasPassed !== hasPassed || before.trial !== trial || before.result !== result ||
      before.requestsSwitch !== requestsSwitch;
    if (!hasChanged && clock.now() < this.#declaredAt + REDECLARE_MS) return;
    this.#declaredAt = clock.now();
    cluster.resendProfiles();
  }

  #trialEnded(): void {
    if (this.#parts.signal.aborted) return;
    this.#declare();
    this.#advance();
    this.#noteActivity();
    this.#parts.engine.wake();
  }

  #advance(): void {
    const { applier, cluster, engine, system } = this.#parts;
    const { node } = engine;
    const isDrained = applier.index === node.log.last.index && node.applied === applier.index && !applier.isWithheld &&
      supports(system.cluster.version, "machineVersions");
    const view = { due: this.#plan.due, term: node.term, isDrained, trial: this.#trialCount + 1 };
    const [switching, action] = advance(this.#switching, view);
    this.#switching = switching;
    if (O.isNone(action)) return;
    const { due, type } = action.value;
    if (type === "Try") {
      void this.#try(++this.#trialCount);
      return;
    }
    const machineSwitch = { ...due, time: this.#passedTime, ...this.#parts.versions.triedSql };
    const update = { appVersion: due.to, machineSwitch };
    cluster.local.require(system.cluster.version, due.to);
    engine.append([proposeConfChange(memberChange([{ type: "updateNode", id: node.id }], update))]);
  }

  async #try(trial: number): Promise<void> {
    const { applier, versions } = this.#parts;
    // A node that has run the trial of an earlier leader need not repeat a slow `migrate`.
    const final = { index: applier.index, to: this.#newest, time: versions.triedTime ?? this.#trials.currentTime };
    this.#announced = final;
    this.#declare();
    const isCurrent = (): boolean => isTrying(this.#switching, trial);
    if (await this.#trials.tryAsLeader(final, isCurrent) && isCurrent()) {
      this.#passedTime = final.time;
      this.#switching = afterPassedTrial(this.#switching, trial);
    }
    this.#trialEnded();
  }

  #joinFinalTrial(): void {
    const { applier, cluster, engine: { node }, versions } = this.#parts;
    if (node.role !== "follower" || versions.inForce === this.#newest) return;
    const leader = O.toNullable(leaderOf(node));
    const trial = leader === null ? undefined : cluster.machineOf(leader)?.trial;
    if (trial === undefined || !this.#trials.hasPassed) return;
    if (!shouldJoinTrial(trial, { applied: applier.index, newest: this.#newest, last: this.#joined })) return;
    this.#joined = O.some(trial);
    void this.#trials.tryAsFollower(trial);
  }

  #compactIfDue(): void {
    const { applier, clock, compaction, engine: { node }, probes, snapshots } = this.#parts;
    if (this.#isCompacting || this.#switches.length === 0) return;
    // A snapshot pauses writes again, so the commands that have waited for the switch come first.
    if (applier.index === this.#switches.at(-1)?.index && applier.index < node.commit) return;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    const appliedByPeers = peers.map((id) => probes.reportOf(id)?.applied ?? 0);
    const due = dueCompaction({
      switches: this.#switches,
      compacted: node.log.snapshot.index,
      appliedByPeers,
      now: clock.now(),
    });
    if (O.isNone(due)) return;
    this.#isCompacting = true;
    compaction.compactThrough(due.value).catch((error) => snapshots.failed(error)).finally(() =>
      this.#isCompacting = false
    );
  }

  #logChanges(): void {
    const { logger, versions } = this.#parts;
    const { held = false, oldestNeeded, version, waitsFor } = this.status;
    const awaited = waitsFor.join(", ");
    if (awaited !== "" && awaited !== this.#logged.awaited) {
      logger.log("info", "The machine's next version waits for members", { version, members: awaited });
    }
    const isReady = held && awaited === "";
    if (isReady && !this.#logged.isReady) logger.log("info", HELD, { version, next: this.#newest });
    if (oldestNeeded > this.#logged.oldestNeeded) {
      const unused = versions.all.filter((one) => one < oldestNeeded).join(", ");
      logger.log("info", "No member needs these versions of the machine, so you can delete them", { versions: unused });
    }
    this.#logged = { awaited, isReady, oldestNeeded: Math.max(oldestNeeded, this.#logged.oldestNeeded) };
  }
}
