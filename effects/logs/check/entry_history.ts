// Traces one index of a node's log through the messages: which entries the node had there, and when it learned that the
// index is committed. `divergence.ts` compares these histories to explain why two nodes applied different commands.
//
// `driven` describes the run if `raftfold fuzz` has written the log, and is otherwise undefined.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Append, Heartbeat, PeerMessage } from "../../../core/message.ts";
import { digestOf } from "../../checks/mod.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../events/log_event.ts";

/** What the messages show of one index in one node's log. */
export interface EntryHistory {
  readonly node: NodeId;
  /** Whether it led before the first of its `copies`, and so may have written an entry that no message shows. */
  hadLed: boolean;
  /** The different entries that the node has sent or accepted at the index, in order. */
  readonly copies: { readonly entry: Entry; readonly line: number; readonly from: NodeId }[];
  /** The first message after the last copy whose commit index or snapshot covers the index. */
  commit: CommitNotice | null;
}

/** A message that says that the index is committed. */
interface CommitNotice {
  /** The position among the events. */
  readonly at: number;
  readonly line: number;
  readonly from: NodeId;
  readonly term: number;
  /** Whether the message also shows that the node's log matches the leader's up to the index. */
  readonly isVerified: boolean;
}

/** The event at position `at`, in which `node` applies `index`. */
interface Target {
  readonly at: number;
  readonly index: number;
  readonly node: NodeId;
}

/** The history of the target's index, up to the moment at which its node applies it. */
export function entryHistoryOf(events: Events, target: Target, driven: DrivenRun | undefined): EntryHistory {
  const tracer = new EntryTracer(target);
  for (let at = 0; at < events.length; at++) {
    // A handler that applies entries prints them before its own line, so the node's next request may belong here too.
    // `fuzz` logs each message before its handler runs.
    const needsNextRequest = tracer.history.commit === null && driven === undefined;
    if (at >= target.at && !needsNextRequest) break;
    const event = events.get(at);
    const message = peerMessageOf(event);
    if (message === null || (message.from !== target.node && message.to !== target.node)) continue;

    tracer.take(message, event, at);
    if (!("commit" in message)) continue;
    if (at > target.at && message.commit < target.index) break;
    tracer.takeLeaderMessage(message, event, at);
  }
  return tracer.history;
}

/** Builds an `EntryHistory` from the messages that the target's node sends and receives. */
class EntryTracer {
  readonly history: EntryHistory;
  readonly #target: Target;
  #latestTerm = 0;
  /** The position of the node's latest rejection of an append. */
  #lastRejectionAt = -Infinity;

  constructor(target: Target) {
    this.#target = target;
    this.history = { node: target.node, hadLed: false, copies: [], commit: null };
  }

  /** Takes any message of the node. Appends and heartbeats go to `takeLeaderMessage` afterwards. */
  take(message: PeerMessage, { line }: LogEvent, at: number): void {
    const { history } = this;
    const { from, term, to } = message;
    const { index, node } = this.#target;
    // A leader that is partitioned at once shows only in the votes that it gets.
    const isVotedFor = message.type === "RequestVoteResponse" && message.granted && to === node;
    const isLeading = "commit" in message && from === node;
    if (history.copies.length === 0) history.hadLed ||= isVotedFor || isLeading;
    if (message.type === "AppendResponse" && from === node && O.isSome(message.hint)) this.#lastRejectionAt = at;

    const isCoveringSnapshot = message.type === "InstallSnapshot" && to === node && message.snapshot.index >= index;
    const isCurrent = at < this.#target.at && term >= this.#latestTerm;
    if (isCoveringSnapshot && isCurrent && !history.commit?.isVerified) {
      history.commit = { at, line, from, term, isVerified: false };
    }
  }

  takeLeaderMessage(message: Append | Heartbeat, event: LogEvent, at: number): void {
    const { history } = this;
    const { from, term } = message;
    const { index, node } = this.#target;
    if (term < this.#latestTerm) return;
    this.#latestTerm = term;

    const isSender = from === node;
    const isAccepted = isSender || (handlerReplyOf(event)?.isPositive ?? true);
    const accepted = isAccepted && message.type === "Append" ? message : null;
    if (accepted !== null) this.#addCopy(accepted, event.line);

    if (message.commit < index) return;
    const isVerified = isSender || (accepted !== null && accepted.prev.index + accepted.entries.length >= index);
    const mayReplaceDoubted = message.type === "Heartbeat" || (isVerified && !isSender);
    if (!history.commit?.isVerified || (mayReplaceDoubted && this.#isInDoubt(history.commit))) {
      history.commit = { at, line: event.line, from, term, isVerified };
    }
  }

  /** Records the append's entry at the index, if it is a new one. An earlier commit notice was about another entry. */
  #addCopy({ entries, from }: Append, line: number): void {
    const { history } = this;
    const entry = entries.find(({ index }) => index === this.#target.index);
    if (entry === undefined || isSameEntry(entry, history.copies.at(-1)?.entry)) return;
    history.copies.push({ entry, line, from });
    history.commit = null;
  }

  /** An append without a response on its line counts as accepted, until a later rejection puts that in doubt. */
  #isInDoubt(notice: CommitNotice): boolean {
    return this.#lastRejectionAt > notice.at;
  }
}

export function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  return a.term === b?.term && digestOf(a.data) === digestOf(b.data);
}
