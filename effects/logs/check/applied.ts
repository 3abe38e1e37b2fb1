// State Machine Safety (§5.4.3) from the lines `raftfold: applied`, with the messages that led to a violation.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, NodeId } from "../../../core/entry.ts";
import {
  describePosition,
  digestOf,
  type Divergence,
  type FoundViolation,
  type ProofLine,
  violation,
} from "../../checks/mod.ts";
import { CommandTexts } from "../events/command_text.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import {
  type AppliedCommand,
  type Events,
  handlerReplyOf,
  type NodeNames,
  peerMessageOf,
} from "../events/log_event.ts";

/** Each one costs a search of the log, and the later ones usually follow from the first. */
const MAX_REPORTED = 5;

const FIELDS_DROPPED = "Compared applied commands without their trailing fields, which seem to come from a logger.";

interface Application extends AppliedCommand {
  readonly line: number;
  /** The position among the events. */
  readonly at: number;
}

/** What the messages show of one index in one node's log. */
interface History {
  readonly node: NodeId;
  /** Whether it led before the first of its `copies`, and so may have written an entry that no message shows. */
  hadLed: boolean;
  /** The different entries that it sent or was sent, in order. */
  readonly copies: { readonly entry: Entry; readonly line: number; readonly from: NodeId }[];
  /** The first message since the last of them whose commit index or snapshot covers the index. */
  commit: {
    readonly at: number;
    readonly line: number;
    readonly from: NodeId;
    readonly term: number;
    readonly isVerified: boolean;
  } | null;
}

interface AppliedOptions {
  /** What was added to the indexes of the messages. */
  readonly indexOffset: number;
  readonly names: NodeNames;
  readonly driven?: DrivenRun | undefined;
}

export function checkApplied(
  events: Events,
  options: AppliedOptions,
): { readonly violations: readonly FoundViolation[]; readonly notes: readonly string[] } {
  const { indexOffset, names } = options;
  const texts = new CommandTexts(events, names.nameOf);
  const bare = (one: Application): Application => ({ ...one, text: texts.commandOf(one) });
  const notes: string[] = [];
  const firsts = new Map<number, Application>();
  const found = new Map<number, FoundViolation>();
  for (let at = 0; at < events.length && found.size < MAX_REPORTED; at++) {
    const { happened, line } = events.get(at);
    if (happened.kind !== "applied") continue;
    const index = happened.applied.index + indexOffset;
    const first = firsts.get(index);
    const second = { ...happened.applied, index, line, at };
    if (first === undefined) firsts.set(index, second);
    if (first === undefined || found.has(index)) continue;
    const outcome = texts.compare(first, second);
    if (outcome === "different") found.set(index, conflict(events, bare(first), bare(second), options));
    if (outcome === "sameWithoutFields" && notes.length === 0) {
      notes.push(FIELDS_DROPPED);
    }
  }
  return { violations: [...found.values()], notes };
}

function conflict(
  events: Events,
  first: Application,
  second: Application,
  { driven, indexOffset }: AppliedOptions,
): FoundViolation {
  const histories = [historyOf(events, first, driven), historyOf(events, second, driven)];
  const { divergence, step } = selfContradiction(events, second, histories, indexOffset) ??
    divergenceOf(events, histories, second.index, driven);
  const { index, line, node, text: command } = second;
  const agreed = { other: first.node, otherCommand: first.text };
  const facts = { kind: "applied-differ", node, index, command, ...agreed, divergence } as const;
  return violation(line, facts, proofOf(first, histories, step));
}

/**
 * A node need not report an entry without a command. One that seems to skip a command may therefore have applied such an
 * entry in its place. Returns that violation if the messages show it, and otherwise `found`.
 */
export function withSilentEntry(found: FoundViolation, events: Events, options: AppliedOptions): FoundViolation {
  const { facts, line } = found;
  if (facts.kind !== "apply-skipped") return found;
  const { node, skipped: index } = facts;
  const at = events.findIndex(({ happened }) =>
    happened.kind === "applied" && happened.applied.index + options.indexOffset === index
  );
  const { happened, line: firstLine } = events.get(at);
  if (happened.kind !== "applied") return found;
  const first = { ...happened.applied, index, line: firstLine, at };
  const own = historyOf(events, { at: events.findIndex((event) => event.line === line), index, node }, options.driven);
  const histories = [historyOf(events, first, options.driven), own];
  const [agreed, silent] = histories.map(({ copies }) => copies.at(-1)?.entry);
  const hasSnapshot = events.some((event) => {
    const message = event.line < line ? peerMessageOf(event) : null;
    return message?.type === "InstallSnapshot" && message.to === node && message.snapshot.index >= index;
  });
  if (agreed === undefined || silent === undefined || agreed.term === silent.term || hasSnapshot) return found;
  const { divergence, step } = divergenceOf(events, histories, index, options.driven);
  const differ = { kind: "commits-differ", node, index, other: first.node, divergence } as const;
  return violation(line, differ, proofOf(first, histories, step));
}

function proofOf(first: Application, histories: readonly History[], step: ProofLine | undefined): readonly ProofLine[] {
  const proof = [
    { line: first.line, note: `node ${first.node} applies index ${first.index}` },
    ...histories.flatMap(({ copies, node }) =>
      copies.slice(-2).map(({ entry, from, line }) => ({
        line,
        note: `node ${node} ${from === node ? "sends" : "is sent"} ${describePosition(entry)}`,
      }))
    ),
    ...step === undefined ? [] : [step],
  ];
  return [...new Map(proof.map((one) => [one.line, one])).values()];
}

/** A node that once applied the agreed command had the right entry, so its handler of appends is not at fault. */
function selfContradiction(
  events: Events,
  { at, index, node }: Application,
  [, { copies }]: readonly History[],
  indexOffset: number,
): { readonly divergence: Divergence; readonly step: ProofLine } | null {
  const earlier = events.slice(0, at).findLast(({ happened }) =>
    happened.kind === "applied" && happened.applied.node === node && happened.applied.index + indexOffset === index
  );
  // A leader that has sent it another entry since then is the better explanation.
  if (earlier === undefined || copies.slice(1).some(({ from, line }) => from !== node && line > earlier.line)) {
    return null;
  }
  return {
    divergence: { kind: "changedOwn" },
    step: { line: earlier.line, note: `node ${node} applies index ${index}` },
  };
}

function historyOf(
  events: Events,
  { at, index, node }: Pick<Application, "at" | "index" | "node">,
  driven: DrivenRun | undefined,
): History {
  const history: History = { node, hadLed: false, copies: [], commit: null };
  let latestTerm = 0;
  // An append without a response on its line counts as accepted, until a later rejection puts that in doubt.
  let rejectedAt = -1;
  // A handler that applies entries prints them before its own line, so the node's next request may belong here too.
  // `fuzz` logs each message before its handler runs.
  for (let i = 0; i < events.length && (i < at || (history.commit === null && driven === undefined)); i++) {
    const event = events.get(i);
    const { line } = event;
    const message = peerMessageOf(event);
    // A leader that is partitioned at once shows only in the votes that it gets.
    const isVotedFor = message?.type === "RequestVoteResponse" && message.granted && message.to === node;
    const isLeading = message !== null && "commit" in message && message.from === node;
    history.hadLed ||= history.copies.length === 0 && (isVotedFor || isLeading);
    if (message?.type === "AppendResponse" && message.from === node && O.isSome(message.hint)) rejectedAt = i;
    const isCovering = message?.type === "InstallSnapshot" && message.to === node && message.snapshot.index >= index;
    if (isCovering && i < at && message.term >= latestTerm && !history.commit?.isVerified) {
      history.commit = { at: i, line, from: message.from, term: message.term, isVerified: false };
    }
    if (message === null || !("commit" in message) || (message.from !== node && message.to !== node)) continue;
    const { commit, from, term } = message;
    if (i > at && commit < index) break;
    if (term < latestTerm) continue;
    latestTerm = term;
    const isTaken = from === node || (handlerReplyOf(event)?.isPositive ?? true);
    const entry = isTaken && message.type === "Append" ? message.entries.find((one) => one.index === index) : undefined;
    if (entry !== undefined && !isSameEntry(entry, history.copies.at(-1)?.entry)) {
      history.copies.push({ entry, line, from });
      history.commit = null;
    }
    const isVerified = from === node ||
      (isTaken && message.type === "Append" && message.prev.index + message.entries.length >= index);
    const isOpen = !history.commit?.isVerified ||
      ((message.type === "Heartbeat" || (isVerified && from !== node)) && rejectedAt > history.commit.at);
    if (commit >= index && isOpen) history.commit = { at: i, line, from, term, isVerified };
  }
  return history;
}

function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  return a.term === b?.term && digestOf(a.data) === digestOf(b.data);
}

/** How the logs diverge, and the step at which they do if the messages show it. */
function divergenceOf(
  events: Events,
  histories: readonly History[],
  index: number,
  driven: DrivenRun | undefined,
): { readonly divergence: Divergence; readonly step?: ProofLine } {
  const at = (line: number, what: string, divergence: Divergence) => ({
    divergence,
    step: { line, note: `the logs diverge: ${what}` },
  });
  for (const { commit, copies, node } of histories) {
    if (commit === null || commit.from === node) continue;
    // A leader does not resend an inherited entry if every follower claims to have it.
    const wanted = entrySentIn(events, commit.term, index) ??
      historyOf(events, { at: commit.at, index, node: commit.from }, driven).copies.at(-1)?.entry;
    if (wanted === undefined || wanted.term === copies.at(-1)?.entry.term) continue;
    if (commit.isVerified && copies.length === 0 && mayHold(events, node, wanted, driven)) continue;
    const what =
      `node ${node} learns that index ${index} is committed, but has not accepted the leader's entry of term ${wanted.term}`;
    return at(commit.line, what, { kind: "neverAccepted", node, line: commit.line, coversIndex: commit.isVerified });
  }
  const [a, b] = histories.map(({ copies }) => copies.at(-1));
  if (a === undefined || b === undefined) return { divergence: { kind: "unknown" } };
  if (!isSameEntry(a.entry, b.entry)) {
    const { entry, from, line } = a.entry.term > b.entry.term ? a : b;
    const areCommitted = histories.every(({ commit }) => commit?.isVerified);
    return at(line, `leader ${from} sends another entry, ${describePosition(entry)}`, {
      kind: "differentEntries",
      areCommitted,
    });
  }
  const { term } = a.entry;
  // Two entries of one term have no conflict that a follower could notice.
  const replaced = histories.findLast(({ copies, node }) =>
    copies.at(-1)?.from !== node && copies.some(({ entry }) => entry.term !== term)
  );
  if (replaced !== undefined) {
    const { copies, node } = replaced;
    const what = `node ${node} must replace its entry with ${describePosition(a.entry)}`;
    return at(copies[copies.length - 1].line, what, { kind: "notReplaced", node, term, isOldEntryShown: true });
  }
  const node = histories.findLast(({ copies, hadLed, node }) => hadLed && copies[0].from !== node)?.node;
  return {
    divergence: node === undefined
      ? { kind: "sameEntry" }
      : { kind: "notReplaced", node, term, isOldEntryShown: false },
  };
}

/** Only a log of `fuzz` can show that a node has got an entry neither in an append nor in a snapshot. */
function mayHold(events: Events, node: NodeId, wanted: Entry, driven: DrivenRun | undefined): boolean {
  if (!driven?.isComplete || driven.facts.some((one) => one.kind === "possibleSnapshot" && one.node === node)) {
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
