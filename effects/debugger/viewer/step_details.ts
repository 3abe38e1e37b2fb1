// The viewer's details for one step: its input, its effects and every node's state.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Log } from "../../../core/log.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { RoleName } from "../../../core/outbox.ts";
import type { Progress } from "../../../core/progress.ts";
import { describeEntry } from "../explain/describe_entry.ts";
import type { Delivery, Fate, Timeline, TimelineStep } from "../timeline/timeline.ts";
import { describeConfiguration, describeEffect, describeMessage, describeReason } from "../../describe/describe.ts";
import { describeVote, isVoteRequest } from "../../describe/describe_vote.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import { disruptionsUpTo } from "../timeline/index/disruptions.ts";
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import { isOver, latestRun } from "../timeline/index/runs.ts";
import { describeChanges } from "./state_changes.ts";

/** A described step and the cluster after it. It is plain data, so that the worker can post it to the page. */
export interface StepDetails {
  readonly number: number;
  readonly node: NodeId;
  readonly run: number;
  /** The step's number within its run. */
  readonly step: number;
  /** The step's time in milliseconds, as in the timeline. */
  readonly at: number | null;
  /** A description of the step's input. */
  readonly input: string;
  /** Descriptions of the message's first few entries. */
  readonly contents: readonly string[];
  /** The step that sent the message. */
  readonly cause: number | null;
  /** Why role, term or leader changed; null if they did not. */
  readonly reason: string | null;
  /** How the node answers a vote request, and why; null for any other input. */
  readonly vote: string | null;
  /** One line per state change. */
  readonly changes: readonly string[];
  /** One line per effect. */
  readonly effects: readonly string[];
  /** The outcomes of the messages that the step sent. */
  readonly deliveries: readonly SentMessageView[];
  /** The range of log indexes that is shown. */
  readonly window: LogWindow;
  /** Every node after the step. */
  readonly nodes: readonly NodeView[];
}

/** An outgoing message and its delivery outcome. */
export interface SentMessageView {
  readonly what: string;
  readonly to: NodeId;
  readonly fate: Fate;
  readonly ignored?: Delivery["ignored"];
  /** The step that received the message. */
  readonly received: number | null;
}

/** A node's state after a step, as the page displays it. */
export interface NodeView {
  readonly id: NodeId;
  /** Whether the node is running. A stopped node shows its last state. */
  readonly running: boolean;
  /** Set if no recording shows the node at this time. Its other fields are then from another time. */
  readonly isUnrecorded?: true;
  readonly role: RoleName;
  readonly term: number;
  readonly vote: NodeId | null;
  readonly lead: NodeId | null;
  readonly commit: number;
  readonly applied: number;
  /** The last durable index. */
  readonly stable: number;
  /** The snapshot position, which precedes the first log entry. */
  readonly snapshot: { readonly index: number; readonly term: number };
  /** The position of the last log entry. */
  readonly last: { readonly index: number; readonly term: number };
  /** The terms of the entries that are shown, from {@linkcode LogWindow.from} on; 0 where there is none. */
  readonly log: readonly number[];
  /** The types of entries other than commands, by index. */
  readonly special: Readonly<Record<number, string>>;
  /** The visible indexes that the step appended, overwrote, truncated or committed. */
  readonly marked: readonly number[];
  /** The formatted configuration, or "" if it has no voters. */
  readonly configuration: string;
  /** A candidate's votes so far. */
  readonly votes: readonly { readonly from: NodeId; readonly granted: boolean }[];
  /** A leader's progress for each member. */
  readonly progress: readonly ProgressView[];
  /** The names of the fields that the step changed. */
  readonly changed: readonly string[];
}

/** A leader's replication progress for one member. */
export interface ProgressView {
  readonly id: NodeId;
  readonly match: number;
  readonly next: number;
  readonly state: Progress["state"];
}

/** The range of log indexes that is shown. */
export interface LogWindow {
  readonly from: number;
  readonly count: number;
}

/** The last `max` indexes or fewer, ending with the longest log. */
export function logWindow(nodes: Iterable<Node>, max: number): LogWindow {
  let first = Infinity;
  let last = 0;
  for (const { log } of nodes) {
    first = Math.min(first, log.first);
    last = Math.max(last, log.last.index);
  }
  const from = Math.max(1, last - max + 1, Math.min(first - 1, last));
  return { from, count: Math.max(0, last - from + 1) };
}

/** Builds the details of step `number`, with up to `entries` entries of each log. */
export function stepDetails(timeline: Timeline, number: number, entries: number): StepDetails {
  const states = timeline.state(number);
  const window = logWindow(states.values(), entries);
  if (number === 0) return initialDetails(timeline, states, window);
  const step = timeline.step(number);
  const before = timeline.before(number);
  const after = timeline.after(number);
  const changed = changedFields(before, after);
  const marked = markedEntries(before, after, window);
  const unrecorded = unrecordedDuring(timeline, number, number);
  return {
    number,
    node: step.node,
    run: step.run,
    step: step.step,
    at: step.at,
    input: describeMessage(step.message),
    contents: describeEntries(step.message),
    cause: step.cause,
    reason: reasonOf(step),
    vote: isVoteRequest(step.message) ? `Node ${step.node} ${describeVote(before, step.message, step.outbox)}.` : null,
    changes: describeChanges(before, after),
    effects: step.outbox.map(describeEffect),
    deliveries: step.deliveries.map((delivery) => sentMessageView(step.node, delivery)),
    window,
    nodes: [...states.values()].map((node) => ({
      ...node.id === step.node ? nodeView(node, window, changed, marked) : nodeView(node, window),
      running: isRunning(timeline, node.id, number),
      ...unrecorded.some((period) => period.node === node.id) && { running: false, isUnrecorded: true },
    })),
  };
}

/** The maximum number of entries described per message, and of characters per entry. */
const MAX_ENTRIES = 3;
const MAX_CHARS = 100;

function describeEntries(message: Message): readonly string[] {
  if (!("entries" in message)) return [];
  const { entries } = message;
  const lines = entries.slice(0, MAX_ENTRIES).map((entry) => describeEntry(entry))
    .map((line) => line.length > MAX_CHARS ? `${line.slice(0, MAX_CHARS)} …` : line);
  return entries.length > MAX_ENTRIES ? [...lines, `${entries.length - MAX_ENTRIES} more`] : lines;
}

/** Self-addressed reports may arrive in any order, so they never count as late. */
function sentMessageView(node: NodeId, { fate, ignored, message, received, to }: Delivery): SentMessageView {
  return {
    what: describeMessage(message),
    to,
    fate: fate === "late" && to === node ? "received" : fate,
    received,
    ...ignored && { ignored },
  };
}

function isRunning(timeline: Timeline, node: NodeId, number: number): boolean {
  if (timeline.disruptions !== undefined) return !stoppedBy(disruptionsUpTo(timeline, number)).has(node);
  const run = latestRun(timeline, node, number);
  return run === undefined || number <= run.last || !isOver(timeline, run);
}

function initialDetails(timeline: Timeline, states: ReadonlyMap<NodeId, Node>, window: LogWindow): StepDetails {
  return {
    number: 0,
    node: 0,
    run: 0,
    step: 0,
    at: null,
    input: "Initial state",
    contents: [],
    cause: null,
    reason: null,
    vote: null,
    changes: [],
    effects: [],
    deliveries: [],
    window,
    nodes: [...states.values()].map((node) => ({
      ...nodeView(node, window),
      running: isRunning(timeline, node.id, 0),
    })),
  };
}

function nodeView(
  node: Node,
  window: LogWindow,
  changed: readonly string[] = [],
  marked: readonly number[] = [],
): NodeView {
  const log: number[] = [];
  const special: Record<number, string> = {};
  for (let index = window.from; index < window.from + window.count; index++) {
    const term = termAtIndex(node.log, index);
    log.push(term);
    if (term > 0 && node.log.at(index).type !== "normal") special[index] = node.log.at(index).type;
  }
  return {
    id: node.id,
    running: true,
    role: node.role,
    term: node.term,
    vote: O.toNullable(node.vote),
    lead: O.toNullable(node.lead),
    commit: node.commit,
    applied: node.applied,
    stable: node.stable,
    snapshot: { index: node.log.snapshot.index, term: node.log.snapshot.term },
    last: { index: node.log.last.index, term: node.log.last.term },
    log,
    special,
    marked,
    configuration: node.configuration.voters.length === 0 ? "" : describeConfiguration(node.configuration),
    votes: node.role === "candidate" || node.role === "preCandidate" ? node.own : [],
    progress: node.role === "leader"
      ? node.own.progress.map((progress, at) => progressView(node.configuration.members[at], progress))
      : [],
    changed,
  };
}

function progressView(id: NodeId, { match, next, state }: Progress): ProgressView {
  return { id, match, next, state };
}

const FIELDS = ["role", "term", "vote", "lead", "commit", "applied", "stable", "log", "configuration"] as const;

/** The term of the entry at `index`; 0 if the log does not hold it. */
function termAtIndex(log: Log, index: number): number {
  return index >= log.first && index <= log.last.index ? log.termAt(index) : 0;
}

function markedEntries(before: Node, after: Node, { count, from }: LogWindow): readonly number[] {
  return Array.from({ length: count }, (_, i) => from + i).filter((index) => {
    if (index > before.commit && index <= after.commit) return true;
    // Compaction does not count as a change to an entry.
    return index > after.log.snapshot.index && termAtIndex(before.log, index) !== termAtIndex(after.log, index);
  });
}

function changedFields(before: Node, after: Node): readonly string[] {
  return FIELDS.filter((member) => {
    const previous = before[member];
    const current = after[member];
    if (member === "vote" || member === "lead") {
      return O.toNullable(before[member]) !== O.toNullable(after[member]);
    }
    return previous !== current;
  });
}

function reasonOf({ outbox }: TimelineStep): string | null {
  for (const effect of outbox) if (effect.type === "RoleChanged") return describeReason(effect.reason);
  return null;
}
