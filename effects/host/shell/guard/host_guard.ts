// Reports events to the guard of core/marks/, and carries out its actions. A stop is an exception, like any failure of a host.
import type { Bytes, EntryId } from "../../../../core/entry.ts";
import { O } from "../../../../core/fp_ts.ts";
import * as guards from "../../../../core/marks/guard.ts";
import { hasMark, type Mark, type MarkKinds, markKinds } from "../../../../core/marks/mark.ts";
import type { PeerMessage } from "../../../../core/message.ts";
import type { Node } from "../../../../core/node.ts";
import { describeDifference, describeRefusal, MARKS_ADVICE } from "../../../machine/marks/describe_refusal.ts";
import { readChoice } from "../../../machine/marks/keep_state.ts";
import { decodeGuard, encodeGuard } from "../../../machine/marks/stored_marks.ts";
import type { Replica } from "../../../machine/replica.ts";
import type { Network } from "../network.ts";
import type { Settings, Warn } from "../settings.ts";
import type { StateMessage } from "../shell_messages.ts";
import { snapshotIndex } from "../snapshots.ts";
import { Marker } from "./marker.ts";
import { Reports } from "./reports.ts";
import { StateCopy } from "./state_copy.ts";

const FAILING_TEST = "For a failing test, pass your commands to checkMachine, with the last release as `previous`.";

export interface GuardParts {
  readonly network: Network;
  readonly replica: Replica;
  readonly settings: Settings;
  readonly warn: Warn;
  /** Takes a snapshot, and discards the applied entries, from which a peer might compute another state. */
  readonly replaceLog: () => void;
  /** Encodes the state. If that fails, it warns, and returns null. */
  readonly trySave: () => Bytes | null;
}

export class HostGuard {
  /** The field `marks` of the hard state. */
  text: string;
  readonly #parts: GuardParts;
  readonly #kinds: MarkKinds;
  readonly #marker: Marker;
  readonly #reports = new Reports();
  #guard: guards.Guard;
  #copy: StateCopy | null = null;
  #isCompareDue = false;
  #isSnapshotDue = false;
  #hasWarned = false;

  /** Returns null for a host that takes no marks. Throws if a stored verdict stops the host. */
  static start(node: Node, stored: unknown, parts: GuardParts): HostGuard | null {
    const { machine, strictReplay } = parts.settings;
    const kinds = markKinds({ state: machine?.stateCodec === undefined ? "plain" : "encoded", hasDigest: false });
    if (machine === undefined || !strictReplay || kinds === null) return null;
    return new HostGuard(node, typeof stored === "string" ? stored : "", kinds, parts);
  }

  private constructor(node: Node, text: string, kinds: MarkKinds, parts: GuardParts) {
    const { network, replica, settings, warn } = parts;
    const { commit, id, log } = node;
    this.text = text;
    this.#parts = parts;
    this.#kinds = kinds;
    this.#marker = new Marker(settings, replica, commit, kinds.running);
    const [guard, actions] = guards.startGuard(decodeGuard(O.toNullable(O.tryCatch(() => JSON.parse(text)))), {
      id,
      log,
      commit,
      kinds,
      applied: snapshotIndex(node),
      skipEntries: [],
      cluster: settings.voters.toSorted((a, b) => a - b).join(),
      choice: readChoice(),
    });
    this.#guard = guard;
    this.#execute(actions);
    if (guard.standing.type === "Copying") this.#copy = new StateCopy(guard.standing.donor, network, warn);
  }

  /** Whether answers, callbacks and snapshots may come from the state. */
  get isServing(): boolean {
    return this.#guard.standing.type === "Serving";
  }

  /** Whether the machine must get no entry and no snapshot, because a copy will replace its state. */
  get isCopying(): boolean {
    return this.#copy !== null;
  }

  /** Call after the stored snapshot has been loaded, and after each entry. */
  applied(entry: EntryId): void {
    if (guards.takesMarks(this.#guard)) return this.#add(this.#marker.applied(entry));
    for (let mark = this.#pendingAt(entry); mark !== null; mark = this.#pendingAt(entry)) {
      const hash = O.fromNullable(this.#marker.markNow(entry, mark.kind)?.hash);
      this.#give({ type: "Checked", hash, replies: "" });
    }
  }

  /** Call after the leader's snapshot has been loaded. */
  restored(): void {
    this.#marker.cancel();
    this.#give({ type: "Restored", from: O.none });
  }

  tick(node: Node, applied: EntryId): void {
    const mayMark = guards.takesMarks(this.#guard) && !this.#hasMark(applied, "running");
    this.#add(this.#marker.tick(applied, mayMark));
    this.#reports.tick(node);
    this.#copy?.tick(node);
    this.#isCompareDue ||= guards.isWaiting(this.#guard);
  }

  reportFor(message: PeerMessage, node: Node): string | undefined {
    return this.#reports.textFor(message, node, this.#guard);
  }

  hear(text: string, node: Node): void {
    const event = this.#reports.read(text, node, this.#guard);
    if (event === null) return;
    this.#give(event);
    this.#isCompareDue = true;
  }

  receive(message: StateMessage, { configuration, id, term }: Node, applied: EntryId): void {
    if (message.type === "StateResponse") return this.#copy?.receive(message);
    const { network, trySave } = this.#parts;
    const to = message.from;
    if (!guards.takesMarks(this.#guard) || !configuration.members.includes(to) || network.parts.hasTransfer(to)) return;
    const data = trySave();
    if (data !== null) network.send({ type: "StateResponse", from: id, to, term, index: applied.index, data });
  }

  /** Call only when a snapshot could be taken. Returns whether a copy has replaced the state. */
  endTurn(node: Node, applied: EntryId): boolean {
    const copy = this.#copy;
    const isCopied = copy !== null && copy.finish(this.#parts.replica, node, applied.index);
    if (isCopied) {
      this.#copy = null;
      this.#give({ type: "Restored", from: O.some(copy.donor) });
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
    if (!guards.takesMarks(this.#guard) || this.#hasMark(applied, "closing")) return;
    this.#add(this.#marker.markNow(applied, this.#kinds.closing));
  }

  #hasMark({ index }: EntryId, occasion: "running" | "closing"): boolean {
    return index === 0 || hasMark(this.#guard.marks, index, this.#kinds[occasion]);
  }

  #pendingAt({ index }: EntryId): Mark | null {
    const { standing } = this.#guard;
    return standing.type === "Checking" && standing.pending[0].index === index ? standing.pending[0] : null;
  }

  #add(mark: Mark | null): void {
    if (mark === null) return;
    this.#give({ type: "Marked", mark });
    this.#isCompareDue = true;
  }

  #compare({ configuration: { members, voters } }: Node): void {
    this.#isCompareDue = false;
    this.#give({ type: "Compare", members, voters, now: this.#marker.now, periodMs: this.#marker.periodMs });
    const difference = guards.differenceOf(this.#guard);
    if (difference !== null && !this.#hasWarned) {
      this.#parts.warn(`has found an integrity problem: ${describeDifference(difference)}. ${MARKS_ADVICE}`);
    }
    this.#hasWarned = difference !== null;
  }

  #give(event: guards.GuardEvent): void {
    const [guard, actions] = guards.stepGuard(this.#guard, event);
    this.#guard = guard;
    this.#execute(actions);
  }

  #execute(actions: readonly guards.GuardAction[]): void {
    for (const action of actions) {
      switch (action.type) {
        case "Store":
          this.text = JSON.stringify(encodeGuard(guards.storedOf(this.#guard)));
          this.#reports.repeat(this.#guard.id);
          break;
        case "TakeSnapshot":
          this.#isSnapshotDue = true;
          break;
        case "ForgetReplies": // a host keeps none
          break;
        case "Stop":
          // A state that cannot be saved must not hide the reason for the stop.
          if (this.#isSnapshotDue) O.tryCatch(this.#parts.replaceLog);
          throw new Error(describeRefusal(this.#guard, action.refusal, { failingTest: FAILING_TEST }));
      }
    }
  }
}
