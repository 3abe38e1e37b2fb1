// The timeline of another implementation's log. No reducer runs: each step is a logged event, each arrow a logged
// message, and a node's state is what its own messages and remarks show.
//
// A log names the receiver of a message but not the step that sent it. The message is attached to the sender's most
// plausible earlier step, or to a step that stands for the unlogged timer.
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Message, MessageType, PeerMessage } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { RoleName } from "../../../core/outbox.ts";
import { becomeCandidate, becomeLeader } from "../../../core/roles.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import {
  type CheckedGroup,
  follower,
  hasFailed,
  type LogEvent,
  type LogStory,
  type NodeStatus,
} from "../../logs/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { isNewer, lastEntry, type TracedStep } from "../../checks/mod.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { describeMessage, position, roleInWords } from "../../describe/describe.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { type Delivery, MARKS, type Timeline, type TimelineStep } from "./timeline.ts";

export interface LoggedTimeline extends Timeline {
  /** The step of the event on a line, or null. */
  stepAt(file: string, line: number): number | null;
  /** The line of a step, as events number it. */
  lineOf(number: number): number;
  /** What the node received or reported in a step, and where the log says so. */
  describeInput(number: number): string;
  /** What the log shows of the node after a step. */
  describeState(number: number): string;
}

/** What a node has shown of its state. */
interface Shown {
  readonly role: RoleName;
  readonly term: number;
  readonly vote: NodeId;
  readonly lead: NodeId;
  readonly commit: number;
  readonly last: EntryId;
}

interface LoggedStep {
  readonly number: number;
  readonly node: NodeId;
  /** The position among the node's steps, from 1. */
  readonly step: number;
  readonly at: number;
  readonly line: number;
  readonly message: Message;
  /** Replaces the description of `message` for a step in which the node received nothing. */
  readonly label: string | null;
  readonly cause: number | null;
  readonly deliveries: Delivery[];
  shown: Shown;
  /** Whether a trace line gave the state. */
  isExact: boolean;
}

const NOTHING_SHOWN: Shown = { role: "follower", term: 0, vote: 0, lead: 0, commit: 0, last: ORIGIN };
const ROLES: readonly RoleName[] = ["follower", "preCandidate", "candidate", "leader"];
const TICK: Message = { type: "Tick", random: 0 };

/** How many of a node's latest steps are searched for the one that sent a message. */
const MAX_SEARCHED = 64;

/** The inputs that a message answers. */
const TRIGGERS: Readonly<Partial<Record<MessageType, readonly MessageType[]>>> = {
  RequestPreVote: ["Campaign"],
  RequestVote: ["Campaign", "TimeoutNow", "RequestPreVoteResponse"],
  Heartbeat: ["Beat"],
  RequestPreVoteResponse: ["RequestPreVote"],
  RequestVoteResponse: ["RequestVote"],
  AppendResponse: ["Append", "InstallSnapshot"],
  HeartbeatResponse: ["Heartbeat"],
};

export function buildLoggedTimeline(story: LogStory): LoggedTimeline {
  const builder = new StepBuilder();
  const events = story.groups.flatMap((group) => Array.from(group.events, (event) => ({ event, group })));
  // Groups can run side by side. Lines give their order unless the events were merged.
  const isInLineOrder = story.groups.every(({ events }) =>
    events.every(({ line }, i) => i === 0 || line >= events.get(i - 1).line)
  );
  if (isInLineOrder) events.sort((a, b) => a.event.line - b.event.line);
  for (const { event, group } of events) builder.take(event, group);
  return timelineOf(builder, story);
}

/** The groups of a log, with failed tests and violations first. */
export function groupsByRelevance({ groups }: LogStory): readonly CheckedGroup[] {
  const rank = ({ result, test }: CheckedGroup): number =>
    (test === null || hasFailed(test) ? 0 : 2) + (result.violations.length > 0 ? 0 : 1);
  return groups.toSorted((a, b) => rank(a) - rank(b));
}

/** The part of a log that belongs to one Go test, or to none. */
export interface TestStory extends LogStory {
  readonly test: CheckedGroup["test"];
}

/** Splits a log by test, the most relevant first. Each test has its own nodes, so it needs its own timeline. */
export function storiesByTest(story: LogStory): readonly TestStory[] {
  const tests = new Set(
    groupsByRelevance(story).filter(({ events }) => events.some(({ node }) => node !== 0)).map(({ test }) => test),
  );
  return [...tests].map((test) => ({ ...story, test, groups: story.groups.filter((group) => group.test === test) }));
}

/** Id 0 marks a remark about the whole log. A TinyKV test that leaves out a message's sender has no node "0" either. */
function isNode(id: NodeId, { format, nameOf }: CheckedGroup): boolean {
  return id !== 0 && (format !== "tinykv" || nameOf(id) !== "0");
}

class StepBuilder {
  readonly steps: LoggedStep[] = [];
  readonly byNode = new Map<NodeId, LoggedStep[]>();
  readonly byLine = new Map<number, number>();
  /** Each node's steps in its current group. The next test starts with new nodes. */
  readonly #recent = new Map<NodeId, { readonly group: CheckedGroup | null; readonly steps: LoggedStep[] }>();
  #group: CheckedGroup | null = null;
  #at = NaN;

  take({ at, happened, line, node }: LogEvent, group: CheckedGroup): void {
    if (!isNode(node, group)) return;
    this.#group = group;
    if (at !== null && !(at < this.#at)) this.#at = at;
    switch (happened.kind) {
      case "message": {
        const { message } = happened;
        const sender = isFromPeer(message) && isNode(message.from, group) ? this.#senderOf(message, line) : null;
        const { number } = this.#add(node, line, message, null, sender?.number ?? null);
        if (isFromPeer(message)) {
          sender?.deliveries.push({ message, to: node, fate: "received", received: number, duplicates: [] });
        }
        break;
      }
      case "sent": {
        const step = this.#stepsOf(node).at(-1) ?? this.#add(node, line, TICK, "The node sends a message");
        this.byLine.set(line, step.number);
        this.#show(step, (shown) => shownBy(happened.sent, shown, step.message));
        break;
      }
      case "step":
        this.#addTrace(happened.step);
        break;
      case "status": {
        const { status } = happened;
        const step = this.#add(node, line, TICK, `The node reports: ${describeStatus(status)}`);
        step.shown = reportedBy(status, status.isStart ? NOTHING_SHOWN : step.shown, node);
        break;
      }
      case "violation":
        this.#add(node, line, TICK, "The node reports a fault");
        break;
      case "applied":
      case "doubt":
      case "gap":
      case "marker":
      case "possibleChange":
      case "possibleVote":
      case "remark":
      case "rpc":
      case "seam":
      case "state":
      case "voters":
        break;
      default:
        happened satisfies never;
    }
  }

  #addTrace(traced: TracedStep): void {
    const { after, afterLine, node } = traced;
    const step = this.#stepsOf(node).at(-1);
    if (step === undefined) return;
    const { commit, role, term, vote } = after;
    const lead = role === "leader" ? node : term === step.shown.term && role === "follower" ? step.shown.lead : 0;
    step.shown = { role, term, vote, lead, commit, last: lastEntry(after) ?? { index: after.last, term: 0 } };
    step.isExact = true;
    this.byLine.set(afterLine, step.number);
  }

  #stepsOf(node: NodeId): LoggedStep[] {
    if (this.#recent.get(node)?.group !== this.#group) this.#recent.set(node, { group: this.#group, steps: [] });
    return this.#recent.get(node)?.steps ?? [];
  }

  #add(node: NodeId, line: number, message: Message, label: string | null, cause: number | null = null): LoggedStep {
    const recent = this.#stepsOf(node);
    const step: LoggedStep = {
      node,
      line,
      message,
      label,
      cause,
      at: this.#at,
      deliveries: [],
      isExact: false,
      number: this.steps.length + 1,
      step: (this.byNode.get(node)?.length ?? 0) + 1,
      shown: recent.at(-1)?.shown ?? NOTHING_SHOWN,
    };
    this.steps.push(step);
    recent.push(step);
    pushTo(this.byNode, node, step);
    this.byLine.set(line, step.number);
    return step;
  }

  #senderOf(message: PeerMessage, line: number): LoggedStep {
    const { from, term, to, type } = message;
    const recent = this.#stepsOf(from).slice(-MAX_SEARCHED);
    const isResponse = type.endsWith("Response");
    const triggers = recent.filter(({ deliveries, message: input }) =>
      TRIGGERS[type]?.includes(input.type) && (!isResponse || ("from" in input && input.from === to)) &&
      deliveries.every(({ message: sent }) =>
        "to" in sent && (sent.type !== type || (sent.to !== to && sent.term === term))
      )
    );
    const trigger = triggers.findLast((step) => fits(message, step)) ?? (isResponse ? triggers.at(-1) : undefined);
    const earlier = recent.findLast(({ shown }) => shown.term <= term);
    const isTimed = type === "RequestVote" || type === "RequestPreVote" || type === "Heartbeat";
    // A new timer step would come after the node has left the message's term.
    const step = trigger ?? (isTimed && earlier === recent.at(-1) ? undefined : earlier) ?? this.#add(
      from,
      line,
      !isTimed ? TICK : { type: type === "Heartbeat" ? "Beat" : "Campaign" },
      "The log does not show what made the node send a message",
    );
    this.#show(step, (shown) => shownBy(message, shown, step.message));
    return step;
  }

  /** What a message shows also holds for the sender's later steps. */
  #show(from: LoggedStep, change: (shown: Shown) => Shown): void {
    for (const step of this.#stepsOf(from.node).slice(-MAX_SEARCHED)) {
      if (step.number >= from.number && !step.isExact) step.shown = change(step.shown);
    }
  }
}

function fits(message: PeerMessage, { message: input, shown }: LoggedStep): boolean {
  if (message.type === "AppendResponse" && input.type === "Append" && O.isNone(message.hint)) {
    return message.index === input.prev.index + input.entries.length;
  }
  return "term" in input ? input.term === message.term : shown.term <= message.term;
}

function inTerm(shown: Shown, term: number): Shown {
  return term > shown.term ? { ...shown, term, role: "follower", vote: 0, lead: 0 } : shown;
}

/** The sender's state, given that it sent `message` after receiving `input`. */
function shownBy(message: PeerMessage, before: Shown, input: Message): Shown {
  const { from, to, type } = message;
  // A pre-vote carries a term that has not begun.
  if (type === "RequestPreVoteResponse") return before;
  if (type === "RequestPreVote") {
    return message.term > before.term ? { ...before, role: "preCandidate", lead: 0, last: message.last } : before;
  }
  // Some implementations accept a request and respond with the term that they had before it.
  const accepts = (type === "RequestVoteResponse" && message.granted) ||
    (type === "AppendResponse" && O.isNone(message.hint));
  const term = accepts && "term" in input && TRIGGERS[type]?.includes(input.type)
    ? Math.max(message.term, input.term)
    : message.term;
  if (term < before.term) return before;
  const shown = inTerm(before, term);
  const holding = (entry: EntryId | undefined): EntryId =>
    entry !== undefined && isNewer(entry, shown.last) ? { index: entry.index, term: entry.term } : shown.last;
  switch (type) {
    case "RequestVote":
      // The request may be delivered after the election is decided.
      return shown.lead !== 0 ? shown : { ...shown, role: "candidate", vote: from, last: message.last };
    case "RequestVoteResponse":
      return message.granted ? { ...shown, vote: to } : shown;
    case "Append":
    case "Heartbeat": {
      const last = holding(type === "Append" ? message.entries.at(-1) : undefined);
      return { ...shown, role: "leader", lead: from, commit: Math.max(shown.commit, message.commit), last };
    }
    case "InstallSnapshot":
      return { ...shown, role: "leader", lead: from };
    case "AppendResponse":
    case "HeartbeatResponse": {
      if (!("term" in input) || input.term !== term || shown.role === "leader") return shown;
      const acked = type === "AppendResponse" && accepts && input.type === "Append"
        ? [input.prev, ...input.entries].find(({ index }) => index === message.index)
        : undefined;
      return { ...shown, role: "follower", lead: to, last: holding(acked) };
    }
    default:
      return shown;
  }
}

function reportedBy(status: NodeStatus, before: Shown, node: NodeId): Shown {
  const shown = inTerm(before, status.role === "preCandidate" ? 0 : status.term ?? 0);
  const role = status.role ?? shown.role;
  const { commit = shown.commit, last = shown.last, vote = role === "candidate" ? node : shown.vote } = status;
  const impliedLead = role === "leader" ? node : role === shown.role ? shown.lead : 0;
  const lead = status.leader ?? impliedLead;
  return { role, term: shown.term, vote, lead, commit, last };
}

export function describeStatus({ commit, isStart, last, reason, role, term, vote }: NodeStatus): string {
  const unknownRole = term === undefined ? "it is running" : "it is";
  const opening = isStart ? "it starts" : role === undefined ? unknownRole : `it is ${roleInWords(role)}`;
  const parts = [
    opening,
    term === undefined ? "" : ` in term ${term}`,
    vote ? `, and has voted for node ${vote}` : "",
    last === undefined ? "" : `, with last entry ${position(last)}`,
    commit === undefined ? "" : `, commit index ${commit}`,
    reason === undefined ? "" : `, because ${reason}`,
  ];
  return parts.join("");
}

function timelineOf({ byLine, byNode, steps }: StepBuilder, { describeLine, locate }: LogStory): LoggedTimeline {
  const nodes = [...byNode.keys()].sort((a, b) => a - b);
  const lanes = new Map(nodes.map((node, lane) => [node, lane]));
  const firstTime = steps.find(({ at }) => !Number.isNaN(at))?.at ?? NaN;
  const stepsOf = (node: NodeId): readonly LoggedStep[] => byNode.get(node) ?? [];
  const get = (number: number): LoggedStep => {
    if (steps[number - 1] === undefined) throw new RangeError(`step must be from 1 to ${steps.length}, got ${number}`);
    return steps[number - 1];
  };
  const shownBefore = ({ node, step }: LoggedStep): Shown => stepsOf(node)[step - 2]?.shown ?? NOTHING_SHOWN;
  const placeOf = ({ line }: LoggedStep) => ({ file: locate(line).file, at: locate(line).line, unit: "line" } as const);
  const marksOf = (step: LoggedStep): number => {
    const before = shownBefore(step);
    const after = step.shown;
    return (before.role !== after.role || before.term !== after.term ? MARKS.role : 0) |
      (after.commit > before.commit ? MARKS.commit : 0) |
      (step.message.type === "InstallSnapshot" ? MARKS.snapshot : 0);
  };
  const byPlace = new Map<string, Map<number, number>>();
  for (const [logged, number] of byLine) {
    const { file, line } = locate(logged);
    byPlace.set(file, (byPlace.get(file) ?? new Map()).set(line, number));
  }
  const at = Float64Array.from(steps, ({ at }) => Number.isNaN(at) ? firstTime : at);
  return {
    nodes,
    length: steps.length,
    runs: nodes.map((node) => ({
      ...{ node, run: 1, before: 0, outbox: [], end: "cut", leftOut: 0 } as const,
      first: stepsOf(node)[0].number,
      last: stepsOf(node)[stepsOf(node).length - 1].number,
      state: nodeOf(node, NOTHING_SHOWN),
      place: placeOf(stepsOf(node)[0]),
    })),
    columns: {
      node: Uint16Array.from(steps, ({ node }) => lanes.get(node) ?? 0),
      message: Uint8Array.from(steps, ({ message }) => MESSAGE_TYPES.code(message.type)),
      cause: Int32Array.from(steps, ({ cause }) => cause ?? 0),
      at,
      role: Uint8Array.from(steps, ({ shown }) => ROLES.indexOf(shown.role)),
      term: Float64Array.from(steps, ({ shown }) => shown.term),
      commit: Float64Array.from(steps, ({ shown }) => shown.commit),
      marks: Uint8Array.from(steps, marksOf),
    },
    step: (number): TimelineStep => {
      const { cause, deliveries, message, node, step } = get(number);
      return {
        number,
        node,
        step,
        message,
        cause,
        deliveries,
        run: 1,
        place: placeOf(get(number)),
        at: Number.isNaN(at[number - 1]) ? null : at[number - 1],
        outbox: deliveries.flatMap(({ message }) => "to" in message ? [{ type: "Send", message } as const] : []),
      };
    },
    state: (number) =>
      new Map(nodes.map((node) => {
        const own = stepsOf(node);
        return [
          node,
          nodeOf(node, own[countUpTo(own.length, (i) => own[i].number, number) - 1]?.shown ?? NOTHING_SHOWN),
        ];
      })),
    before: (number) => nodeOf(get(number).node, shownBefore(get(number))),
    after: (number) => nodeOf(get(number).node, get(number).shown),
    find: (node, run, step) => run === 1 ? stepsOf(node)[step - 1]?.number ?? null : null,
    stepAt: (file, line) => byPlace.get(file)?.get(line) ?? null,
    lineOf: (number) => get(number).line,
    describeInput: (number) => {
      const { label, line, message } = get(number);
      return `${label ?? describeMessage(message)} (${describeLine(line)})`;
    },
    describeState: (number) => {
      const { commit, last, role, term, vote } = get(number).shown;
      return describeStatus({ role, term, vote, ...last.index > 0 && { last }, ...commit > 0 && { commit } });
    },
  };
}

/** A reducer state with the shown fields. The others are empty. */
function nodeOf(id: NodeId, { commit, last, lead, role, term, vote }: Shown): Node {
  const blank = follower(id, [id], 0, Log.after());
  const shown = {
    ...blank,
    term,
    commit,
    log: Log.after(last),
    stable: last.index,
    configuration: { ...blank.configuration, voters: [] },
    vote: vote === 0 ? O.none : O.some(vote),
    lead: lead === 0 ? O.none : O.some(lead),
  };
  if (role === "leader") return { ...shown, role, own: { ...becomeLeader(becomeCandidate(blank)).own, progress: [] } };
  return role === "follower" ? { ...shown, role, own: null } : { ...shown, role, own: [] };
}

/** The step that delivers the message on `line`, or else the nearest earlier step, in the timeline of a single log. */
export function stepAtLine(timeline: Timeline, line: number): number {
  const last = Math.max(1, countUpTo(timeline.length, (i) => timeline.step(i + 1).place.at, line));
  for (let number = last; number > 0 && timeline.step(number).place.at === line; number--) {
    const { message } = timeline.step(number);
    if ("from" in message && message.from !== message.to) return number;
  }
  return last;
}

/** The same in the timeline of joined logs, whose lines are not in order. A line without a step gets the next one. */
export function stepAtPlace(timeline: Timeline, file: string, line: number): number {
  let found = 0;
  let foundLine = Infinity;
  for (let number = 1; number <= timeline.length && foundLine !== line; number++) {
    const { place } = timeline.step(number);
    if (place.file === file && place.at >= line && place.at < foundLine) {
      found = number;
      foundLine = place.at;
    }
  }
  return found;
}
