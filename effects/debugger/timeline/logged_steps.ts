// Converts the events of another implementation's log to steps, for `logged_timeline.ts`.
//
// A log names the receiver of a message but not the step that sent it. The message is attached to the sender's most
// plausible earlier step, or to a new step that stands for the unlogged timer.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message, MessageType, PeerMessage } from "../../../core/message.ts";
import type { CheckedGroup, LogEvent } from "../../logs/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { lastEntry, type TracedStep } from "../../checks/mod.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { Delivery } from "./timeline.ts";
import { describeStatus, type KnownState, reportedBy, stateOfSender, TRIGGERS, UNKNOWN_STATE } from "./logged_state.ts";

export interface LoggedStep {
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
  /** What the log has shown of the node's state after this step. */
  known: KnownState;
  /** Whether a trace line gave the state. */
  isExact: boolean;
}

const TICK: Message = { type: "Tick", random: 0 };

/** How many of a node's latest steps are searched for the one that sent a message. */
const MAX_SEARCHED = 64;

/** The inputs that stand for the unlogged timers that send these messages. */
const TIMERS: Readonly<Partial<Record<MessageType, Message>>> = {
  RequestPreVote: { type: "Campaign" },
  RequestVote: { type: "Campaign" },
  Heartbeat: { type: "Beat" },
};

/** Id 0 marks a remark about the whole log. A TinyKV test that leaves out a message's sender has no node "0" either. */
function isNode(id: NodeId, { format, nameOf }: CheckedGroup): boolean {
  return id !== 0 && (format !== "tinykv" || nameOf(id) !== "0");
}

/** Pass it the events of a log in order. */
export class StepBuilder {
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
    // The time never goes back. It is NaN until the first timestamp.
    if (at !== null && (Number.isNaN(this.#at) || at > this.#at)) this.#at = at;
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
        this.#updateKnownState(step, (known) => stateOfSender(happened.sent, known, step.message));
        break;
      }
      case "step":
        this.#addTrace(happened.step);
        break;
      case "status": {
        const { status } = happened;
        const step = this.#add(node, line, TICK, `The node reports: ${describeStatus(status)}`);
        step.known = reportedBy(status, status.isStart ? UNKNOWN_STATE : step.known, node);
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

  /** A trace line gives the exact state after the node's latest step. */
  #addTrace(traced: TracedStep): void {
    const { after, afterLine, node } = traced;
    const step = this.#stepsOf(node).at(-1);
    if (step === undefined) return;
    const { commit, role, term, vote } = after;
    const keepsLeader = role === "follower" && term === step.known.term;
    const knownLeader = keepsLeader ? step.known.lead : 0;
    const lead = role === "leader" ? node : knownLeader;
    step.known = { role, term, vote, lead, commit, last: lastEntry(after) ?? { index: after.last, term: 0 } };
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
      known: recent.at(-1)?.known ?? UNKNOWN_STATE,
    };
    this.steps.push(step);
    recent.push(step);
    pushTo(this.byNode, node, step);
    this.byLine.set(line, step.number);
    return step;
  }

  /** The step that has most plausibly sent `message`. Adds a step if no logged one fits. */
  #senderOf(message: PeerMessage, line: number): LoggedStep {
    const recent = this.#stepsOf(message.from).slice(-MAX_SEARCHED);
    const step = findTrigger(message, recent) ?? latestPossibleSender(message, recent) ??
      this.#add(
        message.from,
        line,
        TIMERS[message.type] ?? TICK,
        "The log does not show what made the node send a message",
      );
    this.#updateKnownState(step, (known) => stateOfSender(message, known, step.message));
    return step;
  }

  /** What a message shows also holds for the sender's later steps. */
  #updateKnownState(from: LoggedStep, change: (known: KnownState) => KnownState): void {
    for (const step of this.#stepsOf(from.node).slice(-MAX_SEARCHED)) {
      if (step.number >= from.number && !step.isExact) step.known = change(step.known);
    }
  }
}

/** The latest of the `recent` steps whose input causes a message like this one, and that has not sent one yet. */
function findTrigger(message: PeerMessage, recent: readonly LoggedStep[]): LoggedStep | undefined {
  const { term, to, type } = message;
  const isResponse = type.endsWith("Response");
  const isTrigger = (input: Message): boolean =>
    TRIGGERS[type]?.includes(input.type) === true && (!isResponse || ("from" in input && input.from === to));
  // A step may send the same type of message to several peers, but all in one term.
  const isCompatible = ({ message: sent }: Delivery): boolean =>
    "to" in sent && (sent.type !== type || (sent.to !== to && sent.term === term));
  const triggers = recent.filter((step) => isTrigger(step.message) && step.deliveries.every(isCompatible));
  return triggers.findLast((step) => fits(message, step)) ?? (isResponse ? triggers.at(-1) : undefined);
}

/**
 * The latest step before the sender left the message's term. A message that a timer sends gets a new step instead, unless
 * the sender has already left that term.
 */
function latestPossibleSender({ term, type }: PeerMessage, recent: readonly LoggedStep[]): LoggedStep | undefined {
  const step = recent.findLast(({ known }) => known.term <= term);
  return type in TIMERS && step === recent.at(-1) ? undefined : step;
}

/** Whether the numbers in `message` match the input of a step. */
function fits(message: PeerMessage, { message: input, known }: LoggedStep): boolean {
  if (message.type === "AppendResponse" && input.type === "Append" && O.isNone(message.hint)) {
    return message.index === input.prev.index + input.entries.length;
  }
  return "term" in input ? input.term === message.term : known.term <= message.term;
}
