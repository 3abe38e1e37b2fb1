// Finds the causes of violations about terms: a node acts in a term that it has left, or claims an entry of a term that
// it has not reached. Each `causesOf…` function returns suspects from `bugs.ts`, the most likely first.
//
// The usual bugs are that the term is not persisted, that a handler does not adopt a higher term, or that it adopts a
// lower one. The terms in the node's answers, before and after its restarts, show which. To "consent" is to grant a
// vote or accept an append.
import type { NodeId } from "../../../core/entry.ts";
import { orElse, type Suspect, suspect, suspectAt } from "./bugs.ts";
import { type History, type Span, until } from "./history.ts";
import { hasRealTerm, isResponse, type Transit } from "./transit.ts";
import { type Inquiry, restartSuspects } from "./inquiry.ts";

/** The request, if its receiver consents with an earlier term than the request's. */
export function answerInOldTerm(history: History, request: Transit | undefined): Transit | undefined {
  const reply = history.replyTo(request);
  if (request === undefined || !reply?.isPositive || reply.term >= request.message.term) return undefined;
  // Term 0 is also what a response without a term has.
  const hasTerm = reply.term > 0 ||
    (request.message.term === 1 && history.all.some((one) => (history.replyTo(one)?.term ?? 0) > 0));
  return hasTerm ? request : undefined;
}

/** A request of a lower term than `term` to which the node consents in that lower term. */
export function answerInLowerTerm(history: History, node: NodeId, term: number, span: Span): Transit | undefined {
  return history.receivedBy(node, span).find((request) => {
    const { message } = request;
    const reply = history.replyTo(request);
    return !isResponse(message) && hasRealTerm(message) && message.term < term && reply?.isPositive === true &&
      reply.term === message.term;
  });
}

/**
 * Suspects a handler of not adopting its request's term. That applies if the node is known to have reached the term
 * only because it consented to a request of that term, and neither that answer nor the next one has it.
 */
function unadoptedTerm({ evidence, facts, history }: Inquiry<"term-forgotten" | "old-append-accepted">): Suspect {
  const { node, stored } = facts;
  const requests = evidence.map(({ line }) => answerInOldTerm(history, history.messageAt(line, node)?.trigger));
  const request = requests.find(Boolean);
  const next = history.receivedBy(node, { after: request?.at ?? Infinity, by: Infinity })
    .find((one) => !isResponse(one.message) && history.replyTo(one) !== undefined);
  // The handler of another type of request may have adopted the term.
  const showsOwnTerm = next !== undefined &&
    (next.message.term < stored || next.message.type === request?.message.type);
  const isAdopted = showsOwnTerm && (history.replyTo(next)?.term ?? 0) >= stored;
  const note = `node ${node} answers this request in an earlier term`;
  const id = request?.message.type === "RequestVote" ? "vote-request-term-ignored" : "append-term-ignored";
  return suspectAt(id, isAdopted ? undefined : request, note);
}

export function causesOfForgottenTerm(inquiry: Inquiry<"term-forgotten">): readonly Suspect[] {
  const { facts: { isCampaign, node, stored, term }, history, line } = inquiry;
  const life = history.lifeUntil(node, history.messageAt(line, node)?.sentBy ?? Infinity);
  // A node that has answered in the stored term since its restart had not lost it.
  const answersInLife = history.sentBy(node)
    .filter(({ message, sentAfter, sentBy }) => isResponse(message) && sentAfter > life.after && sentBy < life.by);
  const hadTerm = answersInLife.some(({ message }) => hasRealTerm(message) && message.term >= stored);
  return [
    unadoptedTerm(inquiry),
    suspect("term-not-persisted", !hadTerm),
    suspect("term-not-incremented", hadTerm && isCampaign && term === stored),
    suspect("lower-term-adopted", hadTerm && term < stored),
  ];
}

export function causesOfOldAppend(inquiry: Inquiry<"old-append-accepted">): readonly Suspect[] {
  const { evidence, facts: { node, stored }, history, line } = inquiry;
  const append = history.messageAt(line, node)?.trigger ?? history.messageAt(evidence.at(-1)?.line);
  const replyTerm = history.replyTo(append)?.term ?? 0;
  if (replyTerm >= stored) return [suspect("old-request-accepted", true)];

  const reached = history.sentBy(node).find(({ message }) => message.term >= stored && isResponse(message));
  const span = { after: reached?.sentAfter ?? -Infinity, by: append?.at ?? Infinity };
  const { known } = restartSuspects("term-not-persisted", history, node, span);
  const triggered = [unadoptedTerm(inquiry), known];
  // The answer has the old term. Either the node has adopted that term, or it repeats the term of each request.
  return orElse(triggered, suspect("lower-term-adopted", true), suspect("old-request-accepted", true));
}

export function causesOfHighLastTerm(inquiry: Inquiry<"last-term-too-high">): readonly Suspect[] {
  const { facts: { last, node, term }, history, line } = inquiry;
  const by = history.messageAt(line, node)?.sentBy ?? Infinity;
  // Otherwise the node must really have an entry of that term, and so have been in the term before.
  const mayHaveEntry = history.newestPossibleEntry(node, by).term >= last.term || !history.knows.hasAllSends;
  return [
    suspect("wrong-last-term", last.term === term),
    ...mayHaveEntry ? [restartSuspects("term-not-persisted", history, node, until(by)).known] : [],
    suspect("wrong-last-entry", last.term > term && !mayHaveEntry),
  ];
}
