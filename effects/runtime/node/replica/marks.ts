// The guard's shell for the policy `Stop` (`core/marks/guard.ts`): takes marks, checks the replay after a start, exchanges marks
// with peers, and executes the guard's actions. docs/maintainers/integrity.md defines the terms.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { roomAbove } from "../../../../core/disk/reserve.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import {
  awaitsPeers,
  comparisonsOf,
  differenceOf,
  dueCheck,
  type Guard,
  type GuardAction,
  type GuardEvent,
  type GuardStep,
  isUndecided,
  isVouching,
  isWaiting,
  type Refusal,
  type ReplayCheck,
  reportOf,
  startGuard,
  stepGuard,
  storedOf,
  takesMarks,
  wantedIndex,
} from "../../../../core/marks/guard.ts";
import { hasMark, type Mark, type MarkKind } from "../../../../core/marks/mark.ts";
import type { Comparison, PeerDifference } from "../../../../core/marks/peers.ts";
import {
  afterHashing,
  afterSwitch,
  initialSchedule,
  isMarkDue,
  isSlowToHash,
  MAX_DUTY,
  unstretched,
} from "../../../../core/marks/schedule.ts";
import type { Occasion, Schedule } from "../../../../core/marks/schedule.ts";
import { reasonOf } from "../../../base/problem.ts";
import { describeRefusal } from "../../../machine/marks/describe_refusal.ts";
import { KEEP_STATE, readChoice } from "../../../machine/marks/keep_state.ts";
import { decodeGuard, encodeGuard } from "../../../machine/marks/stored_marks.ts";
import type { ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import { TrailCheck } from "../../../machine/marks/trail_check.ts";
import { FAILING_TEST } from "../../findings/difference_advice.ts";
import type { NodeMetadata } from "../state/metadata.ts";
import type { AnyApplier } from "./apply.ts";
import type { DiskWatch } from "./disk_space.ts";
import { ask, decodeMarksReport, encodeMarksReport, type PeerParts, peersOf } from "./integrity_requests.ts";
import { hashMachine, type MarkedMachine, markKindFor } from "./mark_hashes.ts";
import { isReproduced, replayAgain } from "./second_replay.ts";
import type { AnyMachineSnapshots } from "./snapshots.ts";
import { encodeTrail, storedPoints } from "./stored_trail.ts";

interface MarksParts extends PeerParts {
  readonly machine: MarkedMachine;
  readonly applier: Pick<
    AnyApplier,
    | "batchEnd"
    | "checkReplay"
    | "corruption"
    | "dequeued"
    | "index"
    | "isChecking"
    | "isDelayed"
    | "setDispute"
    | "suspendIfCorrupt"
  >;
  readonly disk: Pick<DiskWatch, "measure">;
  readonly snapshots: Pick<
    AnyMachineSnapshots,
    "failed" | "keepsOlderFiles" | "make" | "storedIndex"
  >;
  readonly trail: ReplyTrail;
  /** Called after each step of the guard. */
  readonly onChange: () => void;
}

/** A node without callers writes its trail at most this often, because the write costs as much as applying a small batch. */
const TRAIL_INTERVAL_MS = 10;

const SUSPENDED = "This node serves no requests, because its state differs from that of its peers. See its log.";

/** Returns null if the machine has no marks, or the settings turn them off. */
export function startMarks(parts: MarksParts): Marks | null {
  const { cluster: { local }, machine, settings, storage } = parts;
  if (settings.strictReplay && settings.integrityCheckMs > 0 && markKindFor(machine) !== null) return new Marks(parts);
  // Without marks, the history may change unnoticed, and the old ones would then stop a later start.
  local.save({ ...local.metadata, marks: undefined });
  if (storage.found.trail && parts.abilities.machine.managed?.rows === undefined) storage.writeTrail?.("");
  return null;
}

export class Marks {
  /** Whether any peer has another state, as of the last comparison. */
  difference: PeerDifference | null = null;
  /** The error with which the guard stops the node. */
  error: string | null = null;
  /** How long the last mark has taken. */
  hashMs = 0;
  readonly #parts: MarksParts;
  readonly #trailCheck: TrailCheck;
  /** The index of the snapshot from which the replay has started. */
  readonly #replayedFrom: number;
  #guard: Guard;
  #schedule: Schedule;
  /** The number of hashes in flight. */
  #hashing = 0;
  /** The last entry in the stored trail. */
  #storedEnd = 0;
  #trailStoredAt = -Infinity;
  #hasFailed = false;
  /** Whether two voters differ without a majority on either side, as of the last comparison. */
  #isUndecided = false;
  /** Counts the snapshots that have replaced the state, which makes a hash in flight obsolete. */
  #restores = 0;
  /** The applied index at the last tick, and since when the node has been there. */
  #quiet: { readonly index: number; readonly since: number };
  #exchangedAt: number;

  constructor(parts: MarksParts) {
    const { applier, clock, cluster, engine: { node: { commit, id, log } }, logger, settings, storage } = parts;
    this.#parts = parts;
    this.#schedule = initialSchedule(settings.integrityCheckMs);
    this.#quiet = { index: applier.index, since: clock.now() };
    this.#exchangedAt = clock.now();
    cluster.hasMarks = true;
    const choice = readChoice();
    const start = { applied: applier.index, commit, log, skipEntries: settings.skipEntries ?? [] };
    const stored = decodeGuard(cluster.local.metadata.marks);
    const trailCheck = new TrailCheck(storedPoints(storage.found), start);
    this.#trailCheck = trailCheck;
    const lastReplied = trailCheck.last;
    this.#storedEnd = lastReplied;
    const [guard, actions] = startGuard(stored, { ...start, choice, cluster: cluster.local.name, id, lastReplied });
    this.#guard = guard;
    if (O.isSome(choice) && O.isNone(guard.choice)) {
      logger.log("warn", `${KEEP_STATE} is ignored, because its code is not from an error of this cluster`);
    }
    const { standing } = guard;
    const marked = standing.type === "Checking" ? [standing.mark.index] : [];
    this.#replayedFrom = applier.index;
    if (standing.type === "Checking" || standing.type === "Replaying") {
      const indexes = [...new Set([...marked, ...trailCheck.indexes])].sort((a, b) => a - b);
      applier.checkReplay({ indexes, check: () => this.#checkReplay(applier.index === indexes.at(-1)) });
    } else if (actions.length > 0) {
      // The node is not running yet. The applier calls this first, and answers nothing before.
      applier.checkReplay({ indexes: [applier.index], check: () => Promise.resolve(this.#take([guard, actions])) });
    }
  }

  /** The node whose state the operator has chosen, until this one has copied it. */
  get donor(): NodeId | null {
    const { standing } = this.#guard;
    return standing.type === "Copying" ? standing.donor : null;
  }

  get awaitsPeers(): boolean {
    return awaitsPeers(this.#guard);
  }

  get wantedIndex(): number {
    return wantedIndex(this.#guard, this.#parts.engine.node.configuration.members);
  }

  /** The newest mark for which this node vouches. */
  get latest(): Mark | undefined {
    return isVouching(this.#guard) ? this.#guard.marks.at(-1) : undefined;
  }

  get isHashing(): boolean {
    return this.#hashing > 0;
  }

  comparisons(): readonly Comparison[] {
    return comparisonsOf(this.#guard);
  }

  /** Takes a mark whatever the schedule says. Call between batches. */
  hashNow(): void {
    // The peers may lack a mark that this node has already.
    void this.#mark().then((isNew) => isNew || this.#exchange());
  }

  /** Call before replies leave. An unverified node keeps the trail of its last run, which its next start needs again. */
  storeTrail(): void {
    const { applier, clock, engine, storage, trail } = this.#parts;
    if (trail.last <= this.#storedEnd || applier.isChecking || !isVouching(this.#guard)) return;
    this.#storedEnd = trail.last;
    this.#trailStoredAt = clock.now();
    storage.writeTrail?.(encodeTrail(trail, engine.node.log));
  }

  /** Call after commands that have no caller on this node. The next tick stores what this leaves out. */
  storeTrailIfDue(): void {
    if (this.#parts.clock.now() - this.#trailStoredAt >= TRAIL_INTERVAL_MS) this.storeTrail();
  }

  /** Call while the state is still at the previous index. */
  timeAdvancing(from: number, to: number): void {
    this.#markIfDue({ type: "TimeAdvancing", from, to });
  }

  /** Call when the machine has switched its version, before `reconfigured`. */
  switched(): void {
    this.#schedule = afterSwitch(this.#schedule, this.#parts.clock.now());
  }

  reconfigured(): void {
    this.#markIfDue({ type: "Reconfigured" });
  }

  tick(): void {
    const { applier: { index }, clock } = this.#parts;
    const now = clock.now();
    if (this.#isAtRest) this.storeTrail();
    if (index !== this.#quiet.index) this.#quiet = { index, since: now };
    if (this.#isAtRest) this.#markIfDue({ type: "Quiet", quietMs: now - this.#quiet.since });
    // Each new mark is exchanged at once. This repeats an exchange that a peer has missed.
    const isDue = now - this.#exchangedAt >= this.#schedule.baseMs;
    if (isDue) this.#exchange();
    if (isDue || isWaiting(this.#guard)) this.#compare();
  }

  /** Call when a peer's snapshot has replaced the state. `from` is the donor of a repair. */
  restored(from: Option<NodeId>): void {
    this.#restores++;
    this.#storedEnd = 0;
    this.#schedule = initialSchedule(this.#parts.settings.integrityCheckMs);
    this.#step({ type: "Restored", from });
    this.#exchange(); // so that the peers forget the marks of the replaced state
    this.#compare();
  }

  /** Takes a peer's report, and returns this node's. */
  respond(from: NodeId, report: Bytes): Bytes {
    const response = encodeMarksReport(reportOf(this.#guard)); // If this node is outvoted, the peer should know why.
    this.#heard(from, report);
    return response;
  }

  /**
   * Hashes the whole state, and resolves with the metadata to store at a graceful close. Call once the transport has closed,
   * because this may block for long.
   */
  async metadataAtClose(): Promise<NodeMetadata> {
    const { metadata } = this.#parts.cluster.local;
    const mark = this.#isAtRest && isVouching(this.#guard) && this.#hasRoom() ? await this.#newMark() : null;
    if (mark === null) return metadata;
    [this.#guard] = stepGuard(this.#guard, { type: "Marked", mark });
    return { ...metadata, marks: encodeGuard(storedOf(this.#guard)) };
  }

  /** False during a batch or a restore, and after one has failed and may have left half of its changes. */
  get #isAtRest(): boolean {
    const { applier } = this.#parts;
    return applier.index === applier.dequeued;
  }

  #step(event: GuardEvent): void {
    if (!this.#parts.signal.aborted) this.#take(stepGuard(this.#guard, event));
  }

  /** Adopts the result of a step of the guard. */
  #take([guard, actions]: GuardStep): void {
    const { type } = guard.standing;
    this.#guard = guard;
    this.#parts.applier.setDispute(type === "Suspended" || type === "Refused" ? SUSPENDED : null);
    if (actions.length > 0) this.#execute(actions).catch((error) => this.#parts.snapshots.failed(error));
    this.#parts.onChange();
  }

  /** It is synchronous up to the first snapshot. */
  async #execute(actions: readonly GuardAction[]): Promise<void> {
    const { cluster: { local }, logger, signal, snapshots } = this.#parts;
    for (const action of actions) {
      if (signal.aborted) return;
      switch (action.type) {
        case "Store":
          local.save({ ...local.metadata, marks: encodeGuard(storedOf(this.#guard)) });
          break;
        case "TakeSnapshot":
          logger.log("warn", `This node keeps its state, as ${KEEP_STATE} asks`);
          await snapshots.make();
          break;
        case "KeepState":
          snapshots.keepsOlderFiles = true;
          if (!await isReproduced(this.#parts, snapshots.storedIndex, action.mark)) await snapshots.make();
          break;
        case "Stop":
          this.#stop(action.refusal);
      }
    }
  }

  #stop(refusal: Refusal): void {
    const context = { options: "`skipEntries`", failingTest: FAILING_TEST };
    this.error = describeRefusal(this.#guard, refusal, context);
    this.#parts.engine.stop({ type: "StateMachineFailed", message: this.error }); // The stop logs the message.
  }

  #markIfDue(occasion: Occasion): void {
    const { applier, clock, signal } = this.#parts;
    const schedule = this.#isUndecided ? unstretched(this.#schedule) : this.#schedule;
    if (this.isHashing || signal.aborted || !isMarkDue(schedule, occasion, applier.index, clock.now())) return;
    // The calls that wait for a snapshot of a large state would time out if they had to wait for its mark too.
    if (!applier.isDelayed || !isSlowToHash(schedule)) void this.#mark();
  }

  /** Captures the current state before it returns. Resolves with whether that state has got a new mark. */
  async #mark(): Promise<boolean> {
    const mark = await this.#newMark();
    if (mark === null || this.#parts.signal.aborted) return false;
    const [guard, actions] = stepGuard(this.#guard, { type: "Marked", mark });
    this.#take([guard, this.#hasRoom() ? actions : []]);
    this.#exchange(); // The responses lead to a comparison, so the peers have this mark before it stops the node.
    return true;
  }

  /** Captures the current state before it returns. Resolves with null if that state gets no mark. */
  async #newMark(): Promise<Mark | null> {
    const { applier: { corruption, index }, clock, engine: { node: { log } }, machine, settings, snapshots, trail } =
      this.#parts;
    const kind = markKindFor(machine);
    if (kind === null || !takesMarks(this.#guard) || hasMark(this.#guard.marks, index, kind)) return null;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (corruption !== null || index === 0 || index < log.snapshot.index) return null;
    const term = log.termAt(index);
    const restores = this.#restores;
    const began = clock.now();
    trail.anchor(index, snapshots.storedIndex);
    const hash = await this.#hash(kind);
    if (restores !== this.#restores) return null;
    this.hashMs = clock.now() - began;
    this.#schedule = afterHashing(this.#schedule, { index, at: clock.now() }, this.hashMs);
    const skipped = (settings.skipEntries ?? []).filter((entry) => log.snapshot.index < entry && entry <= index);
    return hash === null ? null : { index, term, kind, hash, appVersion: settings.appVersion, skipped };
  }

  /** Captures the state before it returns, and never rejects. Resolves with null if the state cannot be hashed. */
  async #hash(kind: MarkKind): Promise<string | null> {
    const { applier, logger, machine } = this.#parts;
    this.#hashing++;
    try {
      return await hashMachine(machine, kind, applier.index);
    } catch (error) {
      if (this.#hasFailed || applier.suspendIfCorrupt(error)) return null;
      this.#hasFailed = true;
      logger.log("warn", "The state has no marks, because its digest or snapshot failed", { error: reasonOf(error) });
      return null;
    } finally {
      this.#hashing--;
    }
  }

  /** The applier waits at the stored mark, or at a point of the stored trail. */
  async #checkReplay(isLast: boolean): Promise<void> {
    const { applier: { index }, logger, signal, system, trail } = this.#parts;
    this.#trailCheck.reached(index, trail);
    for (let due = dueCheck(this.#guard, index); due && !signal.aborted; due = dueCheck(this.#guard, index)) {
      this.#step(await this.#answer(due));
    }
    if (!isLast || this.#guard.standing.type === "Refused") return;
    if (this.#trailCheck.compare(0) !== "Same" && system.sessions.size > 0) {
      logger.log("warn", "The replay has given other replies than before, so retries of those commands fail");
      system.sessions.forgetReplies();
    }
    if (this.awaitsPeers) this.#compare();
  }

  async #answer(check: ReplayCheck): Promise<GuardEvent> {
    switch (check.type) {
      case "Hash": {
        const kind = O.toNullable(check.kind) ?? markKindFor(this.#parts.machine);
        return { type: "Checked", hash: O.fromNullable(kind && await this.#hash(kind)) };
      }
      case "CompareReplies":
        return { type: "RepliesCompared", replies: this.#trailCheck.compare(check.confirmed) };
      case "ReplayAgain": {
        const second = await replayAgain(this.#parts, this.#replayedFrom, check.last);
        return { type: "Replayed", hasOtherReplies: second !== null && this.#trailCheck.isRepeatedBy(second.trail) };
      }
    }
  }

  /** Sends this node's marks to every peer, which responds with its own. */
  #exchange(): void {
    const { clock, cluster } = this.#parts;
    this.#exchangedAt = clock.now();
    const report = encodeMarksReport(reportOf(this.#guard));
    for (const peer of peersOf(this.#parts)) {
      // A peer that has restarted without marks no longer vouches for its earlier ones.
      if (!cluster.peerHasMarks(peer)) this.#step({ type: "Heard", from: peer, report: { marks: [], choice: "" } });
      else void this.#ask(peer, report);
    }
  }

  async #ask(peer: NodeId, report: Bytes): Promise<void> {
    const known = this.#guard.reports.get(peer);
    const response = await ask(this.#parts, peer, { type: "Marks", report });
    // A request that the peer has sent after this response may have overtaken it. The peer sends every new mark by itself.
    if (response !== null && this.#guard.reports.get(peer) === known) this.#heard(peer, response);
  }

  #heard(from: NodeId, encoded: Bytes): void {
    const report = decodeMarksReport(encoded);
    if (report === null) return;
    this.#step({ type: "Heard", from, report });
    this.#compare();
  }

  #compare(): void {
    const { applier, clock, engine: { node: { configuration: { members, voters } } }, settings } = this.#parts;
    if (applier.corruption !== null) return; // A repair is about to replace the state and its marks.
    const { baseMs, periodMs } = this.#schedule;
    // A witness takes about as long to hash its state as this node, which is at most a hundredth of the period.
    const waitMs = settings.electionMs / 2 + (periodMs - baseMs) * MAX_DUTY;
    const progress = { isHashing: this.isHashing, isCatchingUp: applier.batchEnd > applier.index };
    this.#step({ type: "Compare", members, voters, now: clock.now(), periodMs: baseMs, waitMs, ...progress });
    this.difference = differenceOf(this.#guard);
    this.#isUndecided = isUndecided(this.#guard, voters);
  }

  /** A write that fails stops the node, and the reserve is for more urgent ones. */
  #hasRoom(): boolean {
    try {
      return roomAbove(1, this.#parts.disk.measure()) > 0;
    } catch {
      return false; // The next tick measures the disk too, and handles the failure.
    }
  }
}
