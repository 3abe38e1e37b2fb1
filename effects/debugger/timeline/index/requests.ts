// Traces a request from its submission through forwarding, and a proposal on to its log position or rejection.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId, Proposal } from "../../../../core/entry.ts";
import type { ForwardedPropose, Message, Propose, Ticket } from "../../../../core/message.ts";
import type { RefusedReason, RejectReason } from "../../../../core/outbox.ts";
import type { Timeline, TimelineStep } from "../timeline.ts";
import { nodeAt } from "./steps.ts";
import { type SentDelivery, sentIn } from "./step_contents.ts";

/** The end of a route: a step that handled the request, or whose forwarding message has no recorded receipt. */
export interface RouteEnd {
  /** The forwarding messages, in order. */
  readonly hops: readonly SentDelivery[];
  /** The last step that received the request. */
  readonly step: number;
  /** The node that took that step. */
  readonly node: NodeId;
  /** The forwarding message that has no recorded receipt, if any. */
  readonly lost: SentDelivery | null;
  /** Whether this route results from a duplicated message. */
  readonly again: boolean;
}

/** The message types that forward a request. */
export type ForwardedType = "ForwardedPropose" | "ForwardedReadIndex";

/** The ends of the routes of the request in step `first`. A duplicated message yields two. */
export function traceRoutes(timeline: Timeline, first: number, type: ForwardedType): readonly RouteEnd[] {
  const follow = (here: RouteEnd): readonly RouteEnd[] => {
    const forwarded = sentIn(timeline.step(here.step)).filter(({ message }) => message.type === type);
    return forwarded.length === 0 ? [here] : forwarded.flatMap((hop) => {
      if (hop.received === null) return [{ ...here, hops: [...here.hops, hop], lost: hop }];
      return [hop.received, ...hop.duplicates].flatMap((step, i) =>
        follow({ ...here, hops: [...here.hops, hop], step, node: hop.to, again: here.again || i > 0 })
      );
    });
  };
  return follow({ hops: [], step: first, node: nodeAt(timeline, first), again: false, lost: null });
}

/** The earliest recorded step on the route of the request in step `number`. */
export function firstStepOf(timeline: Timeline, number: number, type: ForwardedType): number {
  let first = timeline.step(number);
  while (first.message.type === type && first.cause !== null) first = timeline.step(first.cause);
  return first.number;
}

/** Where a request was submitted. */
export interface Submission {
  readonly node: NodeId;
  /** The step of the submission; null if not recorded. */
  readonly asked: number | null;
  /** The ticket of the submission; null if not recorded. */
  readonly ticket: Ticket | null;
}

/** The submission of the request that a step received from its host or from a node without a recording. */
export function submissionOf({ message, node, number }: TimelineStep): Submission {
  if ("ticket" in message) return { node, asked: number, ticket: message.ticket };
  return { node: "from" in message ? message.from : node, asked: null, ticket: null };
}

export interface ProposalHistory extends Submission {
  /** The first recorded step that handled the proposal. */
  readonly first: number;
  readonly entries: readonly Proposal[];
  /** One outcome, or several if the network duplicated a forwarding message. */
  readonly ends: readonly ProposalOutcome[];
}

/** The outcome of a proposal, and its route. */
export interface ProposalOutcome extends RouteEnd {
  /** The log position; null if the proposal was not appended. */
  readonly appended: { readonly first: number; readonly term: number } | null;
  /** Why the proposal, or a configuration change in it, was rejected. */
  readonly rejected: RejectReason | null;
  /** Why the reducer refused the message as invalid. */
  readonly refused: RefusedReason | null;
}

export function isProposal(message: Message): message is Propose | ForwardedPropose {
  return message.type === "Propose" || message.type === "ForwardedPropose";
}

/** The history of the proposal received in step `number`; null for other steps. */
export function proposalAt(timeline: Timeline, number: number): ProposalHistory | null {
  const first = timeline.step(firstStepOf(timeline, number, "ForwardedPropose"));
  const { message } = first;
  if (!isProposal(message)) return null;
  const ends = traceRoutes(timeline, first.number, "ForwardedPropose").map((end) => outcomeAt(timeline, end));
  return { ...submissionOf(first), first: first.number, entries: message.entries, ends };
}

function outcomeAt(timeline: Timeline, end: RouteEnd): ProposalOutcome {
  const { message, outbox } = timeline.step(end.step);
  const ticket = message.type === "Propose" ? message.ticket : null;
  const rejections = outbox.filter((effect) => effect.type === "Rejected");
  const first = timeline.before(end.step).log.last.index + 1;
  const { log, term } = timeline.after(end.step);
  return {
    ...end,
    appended: log.last.index >= first ? { first, term } : null,
    rejected: rejections.find((effect) => O.toNullable(effect.ticket) === ticket)?.reason ?? null,
    refused: outbox.find((effect) => effect.type === "Refused")?.reason ?? null,
  };
}
