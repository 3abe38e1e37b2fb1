// Traces one index of a node's log through the messages, and finds where two nodes' logs came to differ at that index.
// `applied.ts` uses it to explain why they applied different commands.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../core/entry.ts";
import type { Append, Heartbeat, PeerMessage } from "../../../core/message.ts";
import { describePosition, digestOf, type Divergence, type ProofLine } from "../../checks/mod.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../events/log_event.ts";

/** What the messages show of one index in one node's log. */
export interface EntryHistory {
  readonly node: NodeId;
  /** Whether it led before the first of its `copies`, and so may have written an entry that no message shows. */
  hadLed: boolean;
  /** The different entries that it sent or was sent, in order. */
  readonly copies: { readonly entry: Entry; readonly line: number; readonly from: NodeId }[];
  /** The first message since the last of them whose commit index or snapshot covers the index. */
  commit: CommitNotice | null;
}

interface CommitNotice {
  /** The position among the events. */
  readonly at: number;
  readonly line: number;
  readonly from: NodeId;
  readonly term: number;
  /** Whether the message also shows that the node's log matches the leader's up to the index. */
  readonly isVerified: boolean;
}

/** A node applies an index, at this position among the events. */
interface Target {
  readonly at: number;
  readonly index: number;
  readonly node: NodeId;
}

/** How two logs diverge, and the step at which they do if the messages show it. */
interface Explanation {
  readonly divergence: Divergence;
  readonly step?: ProofLine;
}

/** The history of the target's index, up to the moment at which its node applies it. */
export function entryHistoryOf(events: Events, target: Target, driven: DrivenRun | undefined): EntryHistory {
  const tracer = new EntryTracer(target);
  for (let at = 0; at < events.length; at++) {
    // A handler that applies entries prints them before its own line, so the node's next request may belong here too.
    // `fuzz` logs each message before its handler runs.
    if (at >= target.at && (tracer.history.commit !== null || driven !== undefined)) break;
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
  /** An append without a response on its line counts as accepted, until a later rejection puts that in doubt. */
  #lastRejectionAt = -Infinity;

  constructor(target: Target) {
    this.#target = target;
    this.history = { node: target.node, hadLed: false, copies: [], commit: null };
  }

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
    const append = isAccepted && message.type === "Append" ? message : null;
    const entry = append?.entries.find((entry) => entry.index === index);
    if (entry !== undefined && !isSameEntry(entry, history.copies.at(-1)?.entry)) {
      history.copies.push({ entry, line: event.line, from });
      history.commit = null;
    }

    if (message.commit < index) return;
    const isVerified = isSender || (append !== null && append.prev.index + append.entries.length >= index);
    const mayReplaceDoubted = message.type === "Heartbeat" || (isVerified && !isSender);
    if (!history.commit?.isVerified || (mayReplaceDoubted && this.#lastRejectionAt > history.commit.at)) {
      history.commit = { at, line: event.line, from, term, isVerified };
    }
  }
}

function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  return a.term === b?.term && digestOf(a.data) === digestOf(b.data);
}

/** Explains how the logs of two nodes came to differ at `index`. */
export function divergenceOf(
  events: Events,
  histories: readonly EntryHistory[],
  index: number,
  driven: DrivenRun | undefined,
): Explanation {
  for (const history of histories) {
    const explanation = findUnacceptedEntry(events, history, index, driven);
    if (explanation !== null) return explanation;
  }

  const [a, b] = histories.map(({ copies }) => copies.at(-1));
  if (a === undefined || b === undefined) return { divergence: { kind: "unknown" } };
  if (isSameEntry(a.entry, b.entry)) return explainSameEntry(histories, a.entry);

  const { entry, from, line } = a.entry.term > b.entry.term ? a : b;
  const areCommitted = histories.every(({ commit }) => commit?.isVerified);
  const step = divergeAt(line, `leader ${from} sends another entry, ${describePosition(entry)}`);
  return { divergence: { kind: "differentEntries", areCommitted }, step };
}

/** Explains a follower that takes the index for committed, although it has not accepted the leader's entry there. */
function findUnacceptedEntry(
  events: Events,
  { commit, copies, node }: EntryHistory,
  index: number,
  driven: DrivenRun | undefined,
): Explanation | null {
  if (commit === null || commit.from === node) return null;
  // A leader does not resend an inherited entry if every follower claims to have it.
  const ofLeader = entrySentIn(events, commit.term, index) ??
    entryHistoryOf(events, { at: commit.at, index, node: commit.from }, driven).copies.at(-1)?.entry;
  if (ofLeader === undefined || ofLeader.term === copies.at(-1)?.entry.term) return null;
  if (commit.isVerified && copies.length === 0 && mayHold(events, node, ofLeader, driven)) return null;

  const what =
    `node ${node} learns that index ${index} is committed, but has not accepted the leader's entry of term ${ofLeader.term}`;
  return {
    divergence: { kind: "neverAccepted", node, line: commit.line, coversIndex: commit.isVerified },
    step: divergeAt(commit.line, what),
  };
}

/** Both nodes were last sent the same entry, so one of them may have failed to replace an older one with it. */
function explainSameEntry(histories: readonly EntryHistory[], entry: Entry): Explanation {
  const { term } = entry;
  // Two entries of one term have no conflict that a follower could notice.
  const withOldEntry = histories.findLast(({ copies, node }) =>
    copies.at(-1)?.from !== node && copies.some((copy) => copy.entry.term !== term)
  );
  if (withOldEntry !== undefined) {
    const { copies, node } = withOldEntry;
    return {
      divergence: { kind: "notReplaced", node, term, isOldEntryShown: true },
      step: divergeAt(
        copies[copies.length - 1].line,
        `node ${node} must replace its entry with ${describePosition(entry)}`,
      ),
    };
  }

  const formerLeader = histories.findLast(({ copies, hadLed, node }) => hadLed && copies[0].from !== node);
  if (formerLeader === undefined) return { divergence: { kind: "sameEntry" } };
  return { divergence: { kind: "notReplaced", node: formerLeader.node, term, isOldEntryShown: false } };
}

function divergeAt(line: number, what: string): ProofLine {
  return { line, note: `the logs diverge: ${what}` };
}

/** Only a log of `fuzz` can show that a node has got an entry neither in an append nor in a snapshot. */
function mayHold(events: Events, node: NodeId, wanted: Entry, driven: DrivenRun | undefined): boolean {
  if (!driven?.isComplete || driven.facts.some((fact) => fact.kind === "possibleSnapshot" && fact.node === node)) {
    return true;
  }
  return events.some((event) => {
    const message = peerMessageOf(event);
    if (message?.type === "InstallSnapshot") return message.to === node;
    return message?.type === "Append" && (message.to === node || message.from === node) &&
      message.entries.some(({ index, term }) => index === wanted.index && term === wanted.term);
  });
}

/** The entry at `index` that the leader of `term` sends to any node. */
function entrySentIn(events: Events, term: number, index: number): Entry | undefined {
  for (const event of events) {
    const message = peerMessageOf(event);
    const entry = message?.type === "Append" && message.term === term
      ? message.entries.find((one) => one.index === index)
      : undefined;
    if (entry !== undefined) return entry;
  }
  return undefined;
}
