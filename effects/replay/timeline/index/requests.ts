// Traces a proposal from its submission through forwarding to its log position or rejection.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId, Proposal } from "../../../../core/entry.ts";
import type { ForwardedPropose, Message, Propose, Ticket } from "../../../../core/message.ts";
import type { RefusedReason, RejectReason } from "../../../../core/outbox.ts";
import type { Timeline } from "../timeline.ts";
import { firstStepOf, type Hop, submitterOf, traceRoutes } from "../../explain/route.ts";

/** The history of one proposal. */
export interface ProposalHistory {
  /** The node on which the proposal was submitted. */
  readonly node: NodeId;
  /** The step of the submission; null if not recorded. */
  readonly asked: number | null;
  /** The ticket of the submission; null if not recorded. */
  readonly ticket: Ticket | null;
  /** The first recorded step that handled the proposal. */
  readonly first: number;
  readonly entries: readonly Proposal[];
  /** One outcome, or several if the network duplicated a forwarding message. */
  readonly ends: readonly ProposalOutcome[];
}

/** The outcome of a proposal, and its route. */
export interface ProposalOutcome {
  /** The forwarding messages, in order. */
  readonly hops: readonly Hop[];
  /** Whether this outcome results from a duplicated message. */
  readonly again: boolean;
  /** The last step that received the proposal. */
  readonly step: number;
  /** The node that last received the proposal. */
  readonly node: NodeId;
  /** The log position; null if the proposal was not appended. */
  readonly appended: { readonly first: number; readonly term: number } | null;
  /** Why the proposal, or a configuration change in it, was rejected. */
  readonly rejected: RejectReason | null;
  /** Why the reducer refused the message as invalid. */
  readonly refused: RefusedReason | null;
  /** The forwarding message that has no recorded receipt, if any. */
  readonly lost: Hop | null;
}

export function isProposal(message: Message): message is Propose | ForwardedPropose {
  return message.type === "Propose" || message.type === "ForwardedPropose";
}

/** The history of the proposal received in step `number`; null for other steps. */
export function proposalAt(timeline: Timeline, number: number): ProposalHistory | null {
  const first = timeline.step(firstStepOf(timeline, number, "ForwardedPropose"));
  const { message } = first;
  if (!isProposal(message)) return null;
  const own = message.type === "Propose";
  return {
    node: submitterOf(first),
    asked: own ? first.number : null,
    ticket: own ? message.ticket : null,
    first: first.number,
    entries: message.entries,
    ends: traceOutcomes(timeline, first.number),
  };
}

function traceOutcomes(timeline: Timeline, first: number): readonly ProposalOutcome[] {
  return traceRoutes(timeline, first, "ForwardedPropose").map(({ again, hops, step }) => {
    const { node, outbox } = timeline.step(step);
    const last = hops[hops.length - 1];
    const rejected = outbox.find((effect) =>
      effect.type === "Rejected" && matchesTicket(timeline, step, effect.ticket)
    );
    const refused = outbox.find((effect) => effect.type === "Refused");
    return {
      hops,
      again,
      step,
      node,
      appended: appendedPosition(timeline, step),
      rejected: rejected?.type === "Rejected" ? rejected.reason : null,
      refused: refused?.type === "Refused" ? refused.reason : null,
      lost: last !== undefined && last.received === null ? last : null,
    };
  });
}

function matchesTicket(timeline: Timeline, step: number, ticket: O.Option<Ticket>): boolean {
  const { message } = timeline.step(step);
  return message.type === "Propose" ? O.isSome(ticket) && ticket.value === message.ticket : O.isNone(ticket);
}

/** The position at which the leader appended the proposal of `step`, or null. */
function appendedPosition(timeline: Timeline, step: number): ProposalOutcome["appended"] {
  const [before, after] = [timeline.before(step), timeline.after(step)];
  const first = before.log.last.index + 1;
  return after.log.last.index >= first ? { first, term: after.term } : null;
}
