// The shell of the guard (`core/marks/guard.ts`) in a node: takes marks, checks the replay after a start, exchanges marks
// with peers, and executes the guard's actions. docs/reference/integrity.md describes the result.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { roomAbove } from "../../../../core/disk/reserve.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import {
  differenceOf,
  type Guard,
  type GuardAction,
  type GuardEvent,
  type GuardStep,
  isWaiting,
  type Refusal,
  reportOf,
  startGuard,
  stepGuard,
  storedOf,
  takesMarks,
} from "../../../../core/marks/guard.ts";
import { hasMark, type Mark, type MarkKind, type MarkKinds } from "../../../../core/marks/mark.ts";
import type { PeerDifference } from "../../../../core/marks/peers.ts";
import { afterHashing, initialSchedule, isMarkDue } from "../../../../core/marks/schedule.ts";
import type { Occasion, Schedule } from "../../../../core/marks/schedule.ts";
import { TimeSlice } from "../../../base/clock/clock.ts";
import { reasonOf } from "../../../base/problem.ts";
import { describeRefusal } from "../../../machine/marks/describe_refusal.ts";
import { KEEP_STATE, readChoice } from "../../../machine/marks/keep_state.ts";
import { decodeGuard, encodeGuard } from "../../../machine/marks/stored_marks.ts";
import { FAILING_TEST } from "../../findings/difference_advice.ts";
import type { NodeMetadata } from "../state/metadata.ts";
import type { Applier } from "./apply.ts";
import type { DiskWatch } from "./disk_space.ts";
import { ask, decodeMarksReport, encodeMarksReport, type PeerParts, peersOf } from "./integrity_requests.ts";
import { hashMachine, type MarkedMachine, markKindsOf } from "./mark_hashes.ts";
import type { MachineSnapshots } from "./snapshots.ts";

interface MarksParts extends PeerParts {
  readonly machine: MarkedMachine;
  readonly applier: Pick<
    Applier<never, never, never, never>,
    "checkReplay" | "corruption" | "dequeued" | "index" | "setDispute" | "suspendIfCorrupt"
  >;
  readonly disk: Pick<DiskWatch, "measure">;
  readonly snapshots: Pick<MachineSnapshots<never, never, never, never>, "failed" | "keepsOlderFiles" | "make">;
}

const SUSPENDED = "This node serves no requests, because its state differs from that of its peers. See its log.";

/** Returns null if the machine has no marks, or the settings turn them off. */
export function startMarks(parts: MarksParts): Marks | null {
  const { cluster: { local }, machine, settings } = parts;
  const kinds = settings.strictReplay && settings.integrityCheckMs > 0 ? markKindsOf(machine) : null;
  if (kinds !== null) return new Marks(parts, kinds);
  // Without marks, the history may change unnoticed, and the old ones would then stop a later start.
  local.save({ ...local.metadata, marks: undefined });
  return null;
}

export class Marks {
  /** Whether any peer has another state, as of the last comparison. */
  difference: PeerDifference | null = null;
  /** The error with which the guard stops the node. */
  error: string | null = null;
  readonly #parts: MarksParts;
  readonly #kinds: MarkKinds;
  #guard: Guard;
  #schedule: Schedule;
  #isHashing = false;
  #hasFailed = false;
  /** Counts the snapshots that have replaced the state, which makes a hash in flight obsolete. */
  #restores = 0;
  /** The applied index at the last tick, and since when the node has been there. */
  #quiet: { readonly index: number; readonly since: number };
  #exchangedAt: number;

  constructor(parts: MarksParts, kinds: MarkKinds) {
    const { applier, clock, cluster, engine: { node: { commit, id, log } }, logger, settings } = parts;
    this.#parts = parts;
    this.#kinds = kinds;
    this.#schedule = initialSchedule(settings.integrityCheckMs);
    this.#quiet = { index: applier.index, since: clock.now() };
    this.#exchangedAt = clock.now();
    cluster.hasMarks = true;
    const choice = readChoice();
    const start = { applied: applier.index, commit, kinds, log, skipEntries: settings.skipEntries ?? [] };
    const stored = decodeGuard(cluster.local.metadata.marks);
    const [guard, actions] = startGuard(stored, { ...start, choice, cluster: cluster.local.name, id });
    this.#guard = guard;
    if (O.isSome(choice) && O.isNone(guard.choice)) {
      logger.log("warn", `${KEEP_STATE} is ignored, because its code is not from an error of this cluster`);
    }
    const { standing } = guard;
    if (standing.type === "Checking") {
      applier.checkReplay({ indexes: standing.pending.map(({ index }) => index), check: () => this.#checkNext() });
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

  /** Call while the state is still at the previous index. */
  timeAdvancing(from: number, to: number): void {
    this.#markIfDue({ type: "TimeAdvancing", from, to });
  }

  reconfigured(): void {
    this.#markIfDue({ type: "Reconfigured" });
  }

  tick(): void {
    const { applier: { index }, clock } = this.#parts;
    const now = clock.now();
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
    const mark = this.#isAtRest && this.#hasRoom() ? await this.#newMark(this.#kinds.closing) : null;
    if (mark === null) return metadata;
    const [guard] = stepGuard(this.#guard, { type: "Marked", mark });
    return { ...metadata, marks: encodeGuard(storedOf(guard)) };
  }

  /** False during a batch or a restore, and after one has failed and may have left half of its changes. */
  get #isAtRest(): boolean {
    const { applier } = this.#parts;
    return applier.index === applier.dequeued;
  }

  #step(event: GuardEvent): void {
    if (!this.#parts.signal.aborted) this.#take(stepGuard(this.#guard, event));
  }

  #take([guard, actions]: GuardStep): void {
    const { type } = guard.standing;
    this.#guard = guard;
    this.#parts.applier.setDispute(type === "Suspended" || type === "Refused" ? SUSPENDED : null);
    if (actions.length > 0) this.#execute(actions).catch((error) => this.#parts.snapshots.failed(error));
  }

  /** It is synchronous up to the first snapshot. */
  async #execute(actions: readonly GuardAction[]): Promise<void> {
    const { cluster: { local }, logger, signal, snapshots, system } = this.#parts;
    for (const action of actions) {
      if (signal.aborted) return;
      switch (action.type) {
        case "Store":
          local.save({ ...local.metadata, marks: encodeGuard(storedOf(this.#guard)) });
          break;
        case "TakeSnapshot":
          if (takesMarks(this.#guard)) logger.log("warn", `This node keeps its state, as ${KEEP_STATE} asks`);
          else snapshots.keepsOlderFiles = true;
          await snapshots.make();
          break;
        case "ForgetReplies":
          logger.log("warn", "The replay has given other replies than before, so retries of those commands fail");
          system.sessions.forgetReplies();
          break;
        case "Stop":
          this.#stop(action.refusal);
      }
    }
  }

  #stop(refusal: Refusal): void {
    const context = { options: "`sessions` or `skipEntries`", failingTest: FAILING_TEST };
    this.error = describeRefusal(this.#guard, refusal, context);
    this.#parts.engine.stop({ type: "StateMachineFailed", message: this.error }); // The stop logs the message.
  }

  #markIfDue(occasion: Occasion): void {
    const { applier, clock, signal } = this.#parts;
    if (this.#isHashing || signal.aborted || !isMarkDue(this.#schedule, occasion, applier.index, clock.now())) return;
    void this.#newMark(this.#kinds.running).then((mark) => {
      if (mark === null || signal.aborted) return;
      const [guard, actions] = stepGuard(this.#guard, { type: "Marked", mark });
      this.#take([guard, this.#hasRoom() ? actions : []]);
      this.#exchange(); // The responses lead to a comparison, so the peers have this mark before it stops the node.
    });
  }

  /** Captures the current state before it returns. Resolves with null if that state gets no mark. */
  async #newMark(kind: MarkKind): Promise<Mark | null> {
    const { applier: { corruption, index }, clock, engine: { node: { log } }, settings } = this.#parts;
    if (!takesMarks(this.#guard) || hasMark(this.#guard.marks, index, kind)) return null;
    // Below the compaction point the term is unknown, and a leader's snapshot is about to replace the state.
    if (corruption !== null || index === 0 || index < log.snapshot.index) return null;
    const term = log.termAt(index);
    const restores = this.#restores;
    const { hash, ms, replies } = await this.#hash(kind);
    if (restores !== this.#restores) return null;
    this.#schedule = afterHashing(this.#schedule, { index, at: clock.now() }, ms);
    const skipped = (settings.skipEntries ?? []).filter((entry) => log.snapshot.index < entry && entry <= index);
    return hash === null ? null : { index, term, kind, hash, appVersion: settings.appVersion, skipped, replies };
  }

  /** Captures the state before it returns, and never rejects. `hash` is null if the state cannot be hashed. */
  async #hash(
    kind: MarkKind,
  ): Promise<{ readonly hash: string | null; readonly replies: string; readonly ms: number }> {
    const { applier, clock, logger, machine, system } = this.#parts;
    const began = clock.now();
    const hashingReplies = system.sessions.hashReplies(new TimeSlice(clock));
    this.#isHashing = true;
    const hash = await hashMachine(machine, kind, applier.index).catch((error) => {
      if (this.#hasFailed || applier.suspendIfCorrupt(error)) return null;
      this.#hasFailed = true;
      logger.log("warn", "The state has no marks, because its digest or snapshot failed", { error: reasonOf(error) });
      return null;
    });
    const replies = await hashingReplies;
    this.#isHashing = false;
    return { hash, replies, ms: clock.now() - began };
  }

  /** Compares the state with the first pending mark, at whose index the applier waits. */
  async #checkNext(): Promise<void> {
    const { standing } = this.#guard;
    if (standing.type !== "Checking") return;
    const { hash, replies } = await this.#hash(standing.pending[0].kind);
    this.#step({ type: "Checked", hash: O.fromNullable(hash), replies });
  }

  #exchange(): void {
    const { clock, cluster } = this.#parts;
    this.#exchangedAt = clock.now();
    const report = encodeMarksReport(reportOf(this.#guard));
    for (const peer of peersOf(this.#parts)) {
      // The hashes of 0.15.0 differ for the same state, so such a peer has no vote.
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
    const { applier, clock, engine: { node: { configuration: { members, voters } } } } = this.#parts;
    if (applier.corruption !== null) return; // A repair is about to replace the state and its marks.
    this.#step({ type: "Compare", members, voters, now: clock.now(), periodMs: this.#schedule.baseMs });
    this.difference = differenceOf(this.#guard);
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
