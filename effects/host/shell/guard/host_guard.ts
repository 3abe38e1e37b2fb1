// Stops a host whose state differs from its peers', or from its own before a restart. The guard of core/marks/ decides. This
// class reports events to it, and carries out its actions. A stop is an exception, like any failure of a host.
// docs/maintainers/integrity.md defines the terms.
import type { Bytes, EntryId, NodeId } from "../../../../core/entry.ts";
import { O } from "../../../../core/fp_ts.ts";
import * as guards from "../../../../core/marks/guard.ts";
import { hasMark, type Mark, type MarkKind } from "../../../../core/marks/mark.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { describeDifference, describeRefusal, MARKS_ADVICE } from "../../../machine/marks/describe_refusal.ts";
import { readChoice } from "../../../machine/marks/keep_state.ts";
import { ReplyExchange } from "../../../machine/marks/reply_exchange.ts";
import { formatNote, parseNote } from "../../../machine/marks/note.ts";
import { ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import { decodeGuard, hostMarksFormatter, trailIn } from "../../../machine/marks/stored_marks.ts";
import { TrailCheck } from "../../../machine/marks/trail_check.ts";
import type { Replica } from "../../../machine/replica.ts";
import type { Network } from "../network.ts";
import type { Settings, Warn } from "../settings.ts";
import type { StateMessage } from "../shell_messages.ts";
import { snapshotIndex } from "../snapshots.ts";
import { Marker } from "./marker.ts";
import { Reports } from "./reports.ts";
import { isReproduced, replayAgain } from "./second_replay.ts";
import { StateCopy } from "./state_copy.ts";

const FAILING_TEST = "For a failing test, pass your commands to checkMachine, with the last release as `previous`.";

export interface GuardParts {
  readonly network: Network;
  readonly node: () => Node;
  readonly replica: Replica;
  readonly settings: Settings;
  readonly warn: Warn;
  /** Takes a snapshot, and discards the applied entries, from which a peer might compute another state. */
  readonly replaceLog: () => void;
  /** Encodes the state. If that fails, it warns, and returns null. */
  readonly trySave: () => Bytes | null;
}

export class HostGuard {
  /** Whether replies, reads, callbacks and snapshots wait for a comparison of the states. */
  isHolding = false;
  /** Whether a peer may be waiting for the latest mark, which travels only with a heartbeat. The driver resets it. */
  isHeartbeatDue = false;
  readonly #parts: GuardParts;
  readonly #kind: MarkKind;
  readonly #marker: Marker;
  readonly #reports = new Reports();
  readonly #trail: ReplyTrail;
  readonly #trailCheck: TrailCheck;
  readonly #exchange: ReplyExchange;
  /** The field `marks` of the hard state, which has the stored guard and the stored trail. */
  #text: string;
  #formatText: (trail: string) => string;
  #storedTrail: { readonly text: string; readonly last: number };
  #applied: EntryId | null = null;
  #guard: guards.Guard;
  #copy: StateCopy | null = null;
  #isCompareDue = false;
  #isSnapshotDue = false;
  #hasWarned = false;

  /** Returns null for a host that takes no marks. Throws if a stored verdict stops the host. */
  static start(node: Node, stored: unknown, parts: GuardParts): HostGuard | null {
    const { machine, strictReplay } = parts.settings;
    if (machine === undefined || !strictReplay) return null;
    return new HostGuard(node, typeof stored === "string" ? stored : "", parts);
  }

  private constructor(node: Node, text: string, parts: GuardParts) {
    const { network, replica, settings, warn } = parts;
    const { commit, id, log } = node;
    const json: unknown = O.toNullable(O.tryCatch(() => JSON.parse(text)));
    const stored = decodeGuard(json);
    const start = { log, commit, applied: snapshotIndex(node), skipEntries: [] };
    this.#parts = parts;
    this.#kind = settings.machine?.stateCodec === undefined ? "value" : "encoded";
    this.#trail = new ReplyTrail(start.applied);
    this.#trail.readsInstances = true;
    this.#trailCheck = new TrailCheck(trailIn(json), start);
    this.#text = text;
    this.#storedTrail = { text: trailIn(json), last: Math.max(start.applied, this.#trailCheck.last) };
    this.#formatText = hostMarksFormatter(stored);
    this.#marker = new Marker(settings, replica, commit, this.#kind, (index) => this.anchor(index));
    this.#exchange = new ReplyExchange(this.#trail, commit, {
      node: parts.node,
      now: () => this.#marker.now,
      waitMs: () => settings.raft.electionTick * settings.tickMs,
      hashMs: () => this.#marker.hashMs,
      onDifference: () => this.#review(),
    });
    const [guard, actions] = guards.startGuard(stored, {
      ...start,
      id,
      lastReplied: this.#trailCheck.last,
      cluster: settings.voters.toSorted((a, b) => a - b).join(),
      choice: readChoice(),
    });
    this.#guard = guard;
    this.#execute(actions);
    if (guard.standing.type === "Copying") this.#copy = new StateCopy(guard.standing.donor, network, warn);
  }

  /** The field `marks` of the hard state. */
  get text(): string {
    if (this.#trail.last > this.#storedTrail.last && guards.isVouching(this.#guard)) this.#store();
    return this.#text;
  }

  /** Whether requests are accepted. */
  get isServing(): boolean {
    return this.#guard.standing.type === "Serving" || this.#guard.standing.type === "Unverified";
  }

  /** Whether the machine must get no entry and no snapshot, because a copy will replace its state. */
  get isCopying(): boolean {
    return this.#copy !== null;
  }

  /** Call with the reply of each command, before `applied`. */
  replied(index: number, reply: unknown): void {
    this.#trail.add(index, reply);
  }

  /** Call after the stored snapshot has been loaded, and after each entry. */
  applied(entry: EntryId): void {
    this.#applied = entry;
    if (entry.index <= this.#trailCheck.last) this.#trailCheck.reached(entry.index, this.#trail);
    if (!guards.takesMarks(this.#guard)) return this.#checkReplay(entry);
    this.#exchange.compare(entry.index);
    this.#markIfNamed();
    this.#add(this.#marker.applied(entry));
  }

  /** Call at each mark and snapshot. */
  anchor(index: number): void {
    this.#trail.anchor(index, snapshotIndex(this.#parts.node()));
  }

  /** Call after the leader's snapshot at `entry` has been loaded. */
  restored(entry: EntryId): void {
    this.#marker.cancel();
    this.#restarted(entry, O.none);
  }

  tick(node: Node, applied: EntryId): void {
    const mayMark = guards.takesMarks(this.#guard) && !this.#hasMark(applied);
    this.#add(this.#marker.tick(applied, mayMark));
    this.#reports.tick(node);
    this.#exchange.tick();
    this.#copy?.tick(node);
    this.#isCompareDue ||= guards.isWaiting(this.#guard);
    this.#review();
  }

  /** The field `replies` for an outgoing message. It is one string, so that it fits any schema. */
  noteFor(message: PeerMessage): string | undefined {
    const { node, settings } = this.#parts;
    const note = this.#exchange.noteFor(message, node().role !== "leader" || settings.forward);
    return note === null ? undefined : formatNote(note);
  }

  /** Call before the reducer gets the message that has this field `replies`. */
  hearNote(from: NodeId, text: string): void {
    const note = parseNote(text);
    if (note === null || this.#applied === null || !guards.takesMarks(this.#guard)) return;
    const [, , , , wanted] = note;
    if (wanted > 0) this.#reports.forget(from); // It may have restarted, and an idle cluster has no new mark for it.
    this.#exchange.hear(from, note);
    this.#exchange.compare(this.#applied.index);
    this.#markIfNamed();
  }

  reportFor(message: PeerMessage, node: Node): string | undefined {
    return this.#reports.textFor(message, node, this.#guard);
  }

  hear(text: string, node: Node): void {
    const event = this.#reports.read(text, node, this.#guard);
    if (event === null) return;
    this.#step(event);
    this.#isCompareDue = true;
  }

  receive(message: StateMessage, { configuration, id, term }: Node, applied: EntryId): void {
    if (message.type === "StateResponse") return this.#copy?.receive(message);
    const { network, trySave } = this.#parts;
    const to = message.from;
    if (!guards.isVouching(this.#guard) || !configuration.members.includes(to) || network.parts.hasTransfer(to)) return;
    const data = trySave();
    if (data !== null) network.send({ type: "StateResponse", from: id, to, term, index: applied.index, data });
  }

  /** Call only when a snapshot could be taken. Returns whether a copy has replaced the state. */
  endTurn(node: Node, applied: EntryId): boolean {
    const copy = this.#copy;
    const isCopied = copy !== null && copy.finish(this.#parts.replica, node, applied.index);
    if (isCopied) {
      this.#copy = null;
      this.#restarted(applied, O.some(copy.donor));
    }
    // The snapshot and the new marks go into one write.
    if (isCopied || this.#isSnapshotDue) this.#parts.replaceLog();
    this.#isSnapshotDue = false;
    if (this.#isCompareDue) this.#compare(node);
    return isCopied;
  }

  /** Marks all of the state, for the next start. */
  close(applied: EntryId): void {
    if (this.#isSnapshotDue) this.#parts.replaceLog();
    if (guards.isVouching(this.#guard)) this.#markNow(applied);
  }

  #restarted(entry: EntryId, from: O.Option<NodeId>): void {
    this.#applied = entry;
    this.#trail.restart(entry.index);
    this.#exchange.restored(entry.index);
    this.#step({ type: "Restored", from });
    this.#review();
  }

  #checkReplay(entry: EntryId): void {
    for (let due = guards.dueCheck(this.#guard, entry.index); due; due = guards.dueCheck(this.#guard, entry.index)) {
      this.#step(this.#answer(due, entry));
      if (guards.takesMarks(this.#guard)) this.#compare(this.#parts.node());
    }
  }

  #answer(check: guards.ReplayCheck, entry: EntryId): guards.GuardEvent {
    const { node, settings: { machine } } = this.#parts;
    switch (check.type) {
      case "Hash": {
        const mark = this.#marker.markNow(entry, O.toNullable(check.kind) ?? this.#kind);
        return { type: "Checked", hash: O.fromNullable(mark?.hash) };
      }
      case "CompareReplies":
        return { type: "RepliesCompared", replies: this.#trailCheck.compare(check.confirmed) };
      case "ReplayAgain": {
        const second = machine === undefined ? null : replayAgain(machine, node(), check.last);
        return { type: "Replayed", hasOtherReplies: second !== null && this.#trailCheck.isRepeatedBy(second.trail) };
      }
    }
  }

  #hasMark({ index }: EntryId): boolean {
    return index === 0 || hasMark(this.#guard.marks, index, this.#kind);
  }

  #markNow(entry: EntryId): void {
    if (this.#hasMark(entry)) return;
    this.anchor(entry.index);
    this.#add(this.#marker.markNow(entry, this.#kind));
  }

  /** Takes the mark that the leader has named, if the state is at that entry. */
  #markIfNamed(): void {
    if (this.#exchange.hashAt === 0 || this.#applied?.index !== this.#exchange.hashAt) return;
    this.#exchange.hashed();
    this.#markNow(this.#applied);
    this.isHeartbeatDue = this.#parts.node().role === "leader";
  }

  /** Holds or releases the replies. */
  #review(): void {
    this.#exchange.want(guards.wantedIndex(this.#guard, this.#parts.node().configuration.members));
    const mustHold = this.#exchange.review(this.#applied?.index ?? 0, () => guards.comparisonsOf(this.#guard), false);
    this.isHolding = guards.awaitsPeers(this.#guard) || (mustHold && this.#guard.standing.type === "Serving");
    this.#markIfNamed();
  }

  /** Until a host vouches for its state, it keeps the trail of its last run, which its next start needs again. */
  #store(): void {
    if (guards.isVouching(this.#guard)) this.#storedTrail = { text: this.#trail.text, last: this.#trail.last };
    this.#text = this.#formatText(this.#storedTrail.text);
  }

  #add(mark: Mark | null): void {
    if (mark === null) return;
    this.#step({ type: "Marked", mark });
    this.#isCompareDue = true;
  }

  #compare({ configuration: { members, voters } }: Node): void {
    this.#isCompareDue = false;
    const { now, periodMs } = this.#marker;
    const { raft, tickMs } = this.#parts.settings;
    // A host blocks while it hashes, and its clock does not advance meanwhile.
    const waitMs = raft.electionTick * tickMs / 2;
    const isCatchingUp = this.#exchange.hashAt > 0;
    this.#step({ type: "Compare", members, voters, now, periodMs, waitMs, isHashing: false, isCatchingUp });
    this.#review();
    const difference = guards.differenceOf(this.#guard);
    if (difference !== null && !this.#hasWarned) {
      this.#parts.warn(`has found an integrity problem: ${describeDifference(difference)}. ${MARKS_ADVICE}`);
    }
    this.#hasWarned = difference !== null;
  }

  #step(event: guards.GuardEvent): void {
    const [guard, actions] = guards.stepGuard(this.#guard, event);
    this.#guard = guard;
    this.#execute(actions);
  }

  #execute(actions: readonly guards.GuardAction[]): void {
    for (const action of actions) {
      switch (action.type) {
        case "Store":
          this.#formatText = hostMarksFormatter(guards.storedOf(this.#guard));
          this.#store();
          this.#reports.repeat(this.#guard.id);
          break;
        case "TakeSnapshot":
          this.#isSnapshotDue = true;
          break;
        case "KeepState": {
          const { node, settings: { machine } } = this.#parts;
          this.#isSnapshotDue ||= machine === undefined || !isReproduced(machine, node(), action.mark);
          break;
        }
        case "Stop":
          // A state that cannot be saved must not hide the reason for the stop.
          if (this.#isSnapshotDue) O.tryCatch(this.#parts.replaceLog);
          throw new Error(describeRefusal(this.#guard, action.refusal, { failingTest: FAILING_TEST }));
      }
    }
  }
}
