// Guesses which step sent a message in another implementation's log, which shows only the receipt. `recent` holds the
// latest steps of the sender, the oldest first.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Message, MessageType, PeerMessage } from "../../../core/message.ts";
import type { Delivery } from "./timeline.ts";
import { type KnownState, TRIGGERS } from "./logged_state.ts";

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

/** The inputs that stand for the unlogged timers that send these messages. */
export const TIMERS: Readonly<Partial<Record<MessageType, Message>>> = {
  RequestPreVote: { type: "Campaign" },
  RequestVote: { type: "Campaign" },
  Heartbeat: { type: "Beat" },
};

/** The latest of the `recent` steps whose input causes a message like this one, and that has not sent one yet. */
export function findTrigger(message: PeerMessage, recent: readonly LoggedStep[]): LoggedStep | undefined {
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
export function latestPossibleSender(
  { term, type }: PeerMessage,
  recent: readonly LoggedStep[],
): LoggedStep | undefined {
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
