// Forwards a node's commands and reads to the leader, as a reducer. `protocol.ts` has the rules, which are cited as
// FWD-n, and `sender_state.ts` has the state and its terms. A leader's own commands pass through here too, so that they
// survive its replacement and keep their order.
//
// One batch of commands and one of reads are in flight at a time, and each is repeated until it is answered. The shell
// keeps a new batch until `mayPropose` or `mayRead` allows it, because requests still join and leave a batch that
// waits. `settlement.ts` finds the outcome of the commands that the leader has appended.
import type { Bytes, NodeId } from "../../entry.ts";
import type { Ticket } from "../../message.ts";
import * as Q from "../queue.ts";
import {
  type BatchHeader,
  type BatchRequest,
  bytesOf,
  isSameBatch,
  type ProposeBatch,
  type ProposeBatchResponse,
  type ReadBatch,
  type ReadBatchResponse,
} from "./protocol.ts";
import * as repeat from "./repeat.ts";
import { isRefusal, learn, REJOIN_TIMEOUTS_AT_START, routeOf } from "./route.ts";
import type { View } from "./view.ts";
import { seenResults, startWatch } from "./watch.ts";
import {
  andThen,
  type Appended,
  type Batch,
  isCurrent,
  type SenderInput,
  type SenderState,
  type SenderStep,
} from "./sender_state.ts";
import { advance, returnBatches, settleAppended } from "./settlement.ts";

export type { Doubt, Refusal, SenderEffect, SenderInput, SenderState } from "./sender_state.ts";

/** `view` is that of the node once it has applied its stored entries. */
export function newSender(id: string, view: Pick<View, "electionTick" | "id" | "members">): SenderState {
  return {
    id,
    offeredTerm: 0,
    endedTerm: 0,
    rejoinTicks: view.members.includes(view.id) ? 0 : REJOIN_TIMEOUTS_AT_START * view.electionTick,
    lastNumber: 0,
    appended: Q.EMPTY,
    proposing: null,
    returned: Q.EMPTY,
    reading: null,
    link: repeat.UNMEASURED_LINK,
  };
}

export function stepSender(state: SenderState, input: SenderInput): SenderStep {
  switch (input.type) {
    case "Propose":
      return propose(state, input.view, input.ticket, input.commands);
    case "Read":
      return read(state, input.view, input.ticket);
    case "Appended":
      return [withAppended(state, input.batch), []];
    case "Abandon":
      return [abandon(state, input.ticket), []];
    case "Heard":
      return [learn(state, input.view, input.message), []];
    case "Response":
      return input.response.type === "ReadBatchResponse"
        ? receiveIndex(state, input.response)
        : receiveAnswer(state, input.view, input.response);
    case "Advance":
      return advance(state, input.view, input.results);
    case "Tick":
      return tick(state, input.view);
  }
}

export function oldestAppended({ appended }: SenderState): Ticket | undefined {
  return Q.first(appended)?.ticket;
}

/** The batch that must be proposed before any new one. */
export function nextReturned({ returned }: SenderState): Ticket | undefined {
  return Q.first(returned)?.ticket;
}

/** Whether the input `Propose` is allowed for this batch (FWD-1). */
export function mayPropose(state: SenderState, view: View, ticket: Ticket): boolean {
  const route = routeOf(view, state);
  if (isRefusal(route)) return true;
  const hasEarlierTerm = (Q.first(state.appended)?.term ?? view.term) !== view.term;
  const isNext = (nextReturned(state) ?? ticket) === ticket;
  return route !== "Wait" && state.proposing === null && !hasEarlierTerm && isNext && !view.isBusy;
}

/** Whether the input `Read` is allowed. A leader confirms its own reads without this reducer. */
export function mayRead(state: SenderState, view: View): boolean {
  const route = routeOf(view, state);
  return route !== "Wait" && route !== "Local" && state.reading === null;
}

/** The batches that wait for an answer of the node's current leader. */
export function awaitedBatches(state: SenderState, view: View): readonly BatchRequest[] {
  return [state.proposing, state.reading].flatMap((batch) => batch?.message ?? []).filter((message) =>
    isCurrent(state, view, message)
  );
}

// ---- Requests ----

function propose(before: SenderState, view: View, ticket: Ticket, commands: readonly Bytes[]): SenderStep {
  const route = routeOf(view, before);
  if (route === "Wait") return [before, [{ type: "Return", ticket }]];
  const state: SenderState = { ...before, returned: withoutOldest(before.returned, ticket) };
  if (route === "Local") return [state, [{ type: "Append", ticket, commands }]];
  if (isRefusal(route)) return [state, [{ type: "Refuse", ticket, why: route }]];
  const message: ProposeBatch = { type: "ProposeBatch", ...nextHeader(state, view, route), commands };
  const proposing = { ticket, message, attempts: repeat.firstAttempt(bytesOf(commands)), watch: startWatch(view) };
  return [{ ...state, lastNumber: message.number, proposing }, [{ type: "Send", message }]];
}

function read(state: SenderState, view: View, ticket: Ticket): SenderStep {
  const route = routeOf(view, state);
  if (route === "Wait" || route === "Local") return [state, [{ type: "Return", ticket }]];
  if (isRefusal(route)) return [state, [{ type: "Refuse", ticket, why: route }]];
  const message: ReadBatch = { type: "ReadBatch", ...nextHeader(state, view, route) };
  const reading = { ticket, message, attempts: repeat.firstAttempt(0) };
  return [{ ...state, lastNumber: message.number, reading }, [{ type: "Send", message }]];
}

function nextHeader({ id: sender, lastNumber }: SenderState, { id: from, term }: View, to: NodeId): BatchHeader {
  return { from, to, term, sender, number: lastNumber + 1 };
}

function abandon(state: SenderState, ticket: Ticket): SenderState {
  if (state.proposing?.ticket === ticket) return { ...state, proposing: null };
  if (state.reading?.ticket === ticket) return { ...state, reading: null };
  return { ...state, appended: withoutOldest(state.appended, ticket), returned: withoutOldest(state.returned, ticket) };
}

function withoutOldest<A extends Batch>(batches: Q.Queue<A>, ticket: Ticket): Q.Queue<A> {
  return Q.first(batches)?.ticket === ticket ? Q.withoutFirst(batches) : batches;
}

// ---- Responses ----

function receiveIndex(state: SenderState, response: ReadBatchResponse): SenderStep {
  const { reading } = state;
  if (reading === null || !isSameBatch(reading.message, response)) return [state, []];
  return [{ ...state, reading: null }, [{ type: "ReadAt", ticket: reading.ticket, index: response.index }]];
}

function receiveAnswer(before: SenderState, view: View, response: ProposeBatchResponse): SenderStep {
  if (before.proposing === null || !isSameBatch(before.proposing.message, response)) return [before, []];
  const { attempts, message: { commands, term }, ticket, watch } = before.proposing;
  const { answer } = response;
  const state: SenderState = { ...before, proposing: null, link: repeat.afterAnswer(before.link, attempts) };
  if (answer === "Overloaded") return [state, [{ type: "Refuse", ticket, why: answer }]];
  if (answer === "NotLeader") return returnBatches({ ...state, endedTerm: term }, [{ ticket }]);
  const batch = { ticket, term, first: answer, count: commands.length };
  return settleAppended(withAppended(state, batch), view, seenResults(watch)); // FWD-5
}

function withAppended(state: SenderState, batch: Omit<Appended, "settled">): SenderState {
  return { ...state, appended: Q.append(state.appended, { ...batch, settled: 0 }) };
}

// ---- Time ----

function tick(before: SenderState, view: View): SenderStep {
  const link = before.proposing === null ? repeat.afterIdleTick(before.link) : before.link;
  const state: SenderState = { ...before, link, rejoinTicks: Math.max(before.rejoinTicks - 1, 0) };
  return andThen(repeatIfDue(state, view, "proposing"), (next) => repeatIfDue(next, view, "reading"));
}

function repeatIfDue(state: SenderState, view: View, kind: "proposing" | "reading"): SenderStep {
  const batch = state[kind];
  if (batch === null) return [state, []];
  const waited = repeat.afterTick(batch.attempts, kind === "proposing" && view.isBusy);
  const wait = repeat.repeatTicks(state.link, waited, view.electionTick);
  const isDue = waited.ticksSinceLast >= wait && isCurrent(state, view, batch.message);
  if (!isDue) return [{ ...state, [kind]: { ...batch, attempts: waited } }, []];
  const [link, attempts] = repeat.afterResend(state.link, waited, wait);
  return [{ ...state, link, [kind]: { ...batch, attempts } }, [{ type: "Send", message: batch.message }]];
}
