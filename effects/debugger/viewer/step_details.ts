// Builds what the viewer shows about one step: its input, its effects, and every node's state (`node_view.ts`).
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import { describeEntry } from "../explain/describe_entry.ts";
import type { Delivery, Fate, Timeline, TimelineStep } from "../timeline/timeline.ts";
import { describeEffect, describeMessage, describeReason } from "../../describe/describe.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { messageKey } from "../edit/forked_network.ts";
import { dropsIn } from "./forked_view.ts";
import { describeVote, isVoteRequest } from "../../describe/describe_vote.ts";
import { stoppedBy } from "../../recorder/mod.ts";
import { disruptionsUpTo } from "../timeline/index/disruptions.ts";
import { unrecordedDuring } from "../timeline/index/unrecorded.ts";
import { isOver, latestRun } from "../timeline/index/runs.ts";
import { describeChanges } from "./state_changes.ts";
import { changedFields, type LogWindow, logWindow, markedEntries, type NodeView, nodeView } from "./node_view.ts";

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
  /** Set to the sender of a message that none of its steps has sent. */
  readonly unsentBy?: NodeId;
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
  /** Set if the user has dropped the message in a fork. */
  readonly isDropped?: boolean;
  /** The step that received the message. */
  readonly received: number | null;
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
    ...step.cause === null && isFromPeer(step.message) && { unsentBy: step.message.from },
    reason: reasonOf(step),
    vote: isVoteRequest(step.message) ? `Node ${step.node} ${describeVote(before, step.message, step.outbox)}.` : null,
    changes: describeChanges(before, after),
    effects: step.outbox.map(describeEffect),
    deliveries: step.deliveries.map((delivery) => ({
      ...sentMessageView(step.node, delivery),
      ...isDropped(timeline, number, delivery) && { isDropped: true },
    })),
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

function isDropped(timeline: Timeline, sentIn: number, { message, received }: Delivery): boolean {
  return received === null &&
    dropsIn(timeline).some((drop) => drop.cause === sentIn && messageKey(drop.message) === messageKey(message));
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

function reasonOf({ outbox }: TimelineStep): string | null {
  const change = outbox.find((effect) => effect.type === "RoleChanged");
  return change === undefined ? null : describeReason(change.reason);
}
