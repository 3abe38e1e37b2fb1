// Converts the events of another implementation's log to steps, for `logged_timeline.ts`.
//
// A log names the receiver of a message but not the step that sent it. The message is attached to the sender's most
// plausible earlier step, or to a new step that stands for the unlogged timer.
import type { NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import type { CheckedGroup, LogEvent } from "../../logs/mod.ts";
import { isFromPeer } from "../../../core/message_origin.ts";
import { lastEntry, type TracedStep } from "../../checks/mod.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import { describeStatus, type KnownState, reportedBy, stateOfSender, UNKNOWN_STATE } from "./logged_state.ts";
import { findTrigger, latestPossibleSender, type LoggedStep, TIMERS } from "./logged_senders.ts";

const UNKNOWN_TRIGGER = "The log does not show what made the node send a message";

/** The placeholder input of a step in which the node received nothing. */
const TICK: Message = { type: "Tick", random: 0 };

/** How many of a node's latest steps are searched for the one that sent a message. */
const MAX_SEARCHED = 64;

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
      case "message":
        return this.#addReceipt(node, line, happened.message, group);
      case "sent":
        return this.#addSend(node, line, happened.sent);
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
      case "malformed":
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

  #addReceipt(node: NodeId, line: number, message: Message, group: CheckedGroup): void {
    if (!isFromPeer(message) || !isNode(message.from, group)) {
      this.#add(node, line, message, null);
      return;
    }
    const sender = this.#senderOf(message, line);
    const { number } = this.#add(node, line, message, null, sender.number);
    sender.deliveries.push({ message, to: node, fate: "received", received: number, duplicates: [] });
  }

  /** A logged send belongs to the node's latest step. */
  #addSend(node: NodeId, line: number, sent: PeerMessage): void {
    const step = this.#stepsOf(node).at(-1) ?? this.#add(node, line, TICK, "The node sends a message");
    this.byLine.set(line, step.number);
    this.#updateKnownState(step, (known) => stateOfSender(sent, known, step.message));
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
      this.#add(message.from, line, TIMERS[message.type] ?? TICK, UNKNOWN_TRIGGER);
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
