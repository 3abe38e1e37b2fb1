// The sender's side of forwarding, as a reducer. protocol.ts has the rules. A leader's own commands pass through here too,
// so that they survive its replacement and keep their order.
//
// The shell names each batch by a ticket, and tickets rise in the order of the calls. It keeps a new batch until `mayPropose`
// or `mayRead` allows it, because requests still join and leave a batch that waits.
import type { Bytes, NodeId } from "../../entry.ts";
import { E } from "../../fp_ts.ts";
import type { Ticket } from "../../message.ts";
import { isPending, replyTo, type Results } from "../outcome.ts";
import * as Q from "../queue.ts";
import {
  type BatchHeader,
  type BatchRequest,
  type BatchResponse,
  bytesOf,
  isSameBatch,
  type ProposeBatch,
  type ProposeBatchResponse,
  type ReadBatch,
  type ReadBatchResponse,
} from "./protocol.ts";
import * as repeat from "./repeat.ts";
import { isRefusal, type LeaderMessage, learn, type Learned, REJOIN_TIMEOUTS_AT_START, routeOf } from "./route.ts";
import type { View } from "./view.ts";
import { countUncertain, seenResults, startWatch, type Watch, withResults } from "./watch.ts";

/** A node's batches of commands are in this order: `appended`, `proposing`, `returned`, and then the new ones. */
export interface SenderState extends Learned {
  /** Unique across restarts (FWD-4). */
  readonly id: string;
  /** The number of the last message. Each new batch gets the next one. */
  readonly lastNumber: number;
  /** The batches whose place in a leader's log is known. They and `proposing` all have the same term. */
  readonly appended: Q.Queue<Appended>;
  /** The one batch that waits for the leader's answer. Its `watch` follows the log, in case that answer is lost. */
  readonly proposing: (Unanswered<ProposeBatch> & { readonly watch: Watch }) | null;
  /** The batches that have provably had no effect, and must be proposed again. */
  readonly returned: Q.Queue<Batch>;
  /** The one batch of reads that waits for its index. */
  readonly reading: Unanswered<ReadBatch> | null;
  /** The measured delay of the link to the leader, which decides when to repeat a message. */
  readonly link: repeat.Link;
}

interface Batch {
  readonly ticket: Ticket;
}

interface Appended extends Batch {
  readonly term: number;
  /** The index of the first command. */
  readonly first: number;
  readonly count: number;
  /** The number of commands that have their outcome. */
  readonly settled: number;
}

/** A message that is repeated until it is answered or abandoned. */
interface Unanswered<Message> extends Batch {
  readonly message: Message;
  readonly attempts: repeat.Attempts;
}

export type SenderInput =
  | { readonly type: "Propose"; readonly view: View; readonly ticket: Ticket; readonly commands: readonly Bytes[] }
  | { readonly type: "Read"; readonly view: View; readonly ticket: Ticket }
  /** This node, as the leader, has appended a batch. */
  | { readonly type: "Appended"; readonly batch: Omit<Appended, "settled"> }
  /**
   * No request of a batch waits any longer. Of `appended` and `returned`, only the oldest batch is removed, because a search for
   * each would take quadratic time. So give this input again when `oldestAppended` or `nextReturned` names such a batch.
   */
  | { readonly type: "Abandon"; readonly ticket: Ticket }
  /** Raft is about to handle a message of a leader. */
  | { readonly type: "Heard"; readonly view: View; readonly message: LeaderMessage }
  | { readonly type: "Response"; readonly view: View; readonly response: BatchResponse }
  /** The view may have changed. `results` has the entries that were applied since the last such input. */
  | { readonly type: "Advance"; readonly view: View; readonly results: Results }
  | { readonly type: "Tick"; readonly view: View };

/** Why a request has had no effect, and never will. */
export type Refusal = "Unsupported" | "Removed" | "Overloaded";
/** Why the outcome of a command is unknown. */
export type Doubt = "InSnapshot" | "AnswerLost" | "SentBeforeRemoval";

export type SenderEffect =
  | { readonly type: "Send"; readonly message: BatchRequest }
  /** Propose the commands to this node's Raft. Report `Appended` before any other input, or fail the batch. */
  | { readonly type: "Append"; readonly ticket: Ticket; readonly commands: readonly Bytes[] }
  /** End the command at this position of its `Propose`. */
  | {
    readonly type: "Settle";
    readonly ticket: Ticket;
    readonly position: number;
    readonly outcome: E.Either<Doubt, unknown>;
  }
  | { readonly type: "Refuse"; readonly ticket: Ticket; readonly why: Refusal }
  /** The remaining requests of the batch have had no effect so far. Submit them again when that is allowed. */
  | { readonly type: "Return"; readonly ticket: Ticket }
  /** Answer the reads once this index is applied. */
  | { readonly type: "ReadAt"; readonly ticket: Ticket; readonly index: number };

type SenderStep = readonly [SenderState, readonly SenderEffect[]];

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

// ---- Applied entries ----

function advance(state: SenderState, view: View, results: Results): SenderStep {
  const appended = settleAppended(state, view, results);
  const unanswered = andThen(appended, (next) => settleUnanswered(next, view, results));
  const settled = routeOf(view, state) === "Removed" ? andThen(unanswered, doubtAll) : unanswered;
  return andThen(settled, (next) => returnStaleRead(next, view));
}

/** Ends the appended commands whose entries are applied, oldest first. It returns the same state if there are none. */
function settleAppended(state: SenderState, { applied }: View, results: Results): SenderStep {
  const effects: SenderEffect[] = [];
  let { appended } = state;
  for (let batch = Q.first(appended); batch !== undefined; batch = Q.first(appended)) {
    for (let position = batch.settled; position < batch.count; position++) {
      const entry = { index: batch.first + position, term: batch.term };
      if (isPending(applied, entry)) {
        if (effects.length === 0) return [state, effects];
        return [{ ...state, appended: Q.prepend(Q.withoutFirst(appended), { ...batch, settled: position }) }, effects];
      }
      const reply = replyTo(entry, applied, results);
      if (E.isLeft(reply) && reply.left === "Replaced") return andThen([{ ...state, appended }, effects], returnAll);
      const outcome = E.isRight(reply) ? reply : E.left<Doubt>("InSnapshot");
      effects.push({ type: "Settle", ticket: batch.ticket, position, outcome });
    }
    appended = Q.withoutFirst(appended);
  }
  return [effects.length === 0 ? state : { ...state, appended }, effects];
}

/** Follows the log for the unanswered batch, and settles it when a later term begins (FWD-6). */
function settleUnanswered(state: SenderState, { applied }: View, results: Results): SenderStep {
  if (state.proposing === null) return [state, []];
  const { message, ticket } = state.proposing;
  if (results.size === 0 && applied.term <= message.term) return [state, []];
  const watch = withResults(state.proposing.watch, results);
  if (applied.term <= message.term) return [{ ...state, proposing: { ...state.proposing, watch } }, []];
  return andThen([state, doubt(ticket, countUncertain(watch, message, applied), "AnswerLost")], returnAll);
}

/** A removed node receives no more entries, so it will never learn the outcome of the commands that it has sent. */
function doubtAll(state: SenderState): SenderStep {
  const { appended, proposing } = state;
  const effects = [
    ...Q.toArray(appended).flatMap(({ count, settled, ticket }) =>
      doubt(ticket, count, "SentBeforeRemoval").slice(settled)
    ),
    ...proposing === null ? [] : doubt(proposing.ticket, proposing.message.commands.length, "SentBeforeRemoval"),
  ];
  return [{ ...state, appended: Q.EMPTY, proposing: null }, effects];
}

/** Ends the first `count` commands of a batch with an unknown outcome. */
function doubt(ticket: Ticket, count: number, why: Doubt): readonly SenderEffect[] {
  return Array.from({ length: count }, (_, position) => ({ type: "Settle", ticket, position, outcome: E.left(why) }));
}

/** All later commands follow one that is not in the log, so they are not in it either. */
function returnAll(state: SenderState): SenderStep {
  const batches = [...Q.toArray(state.appended), ...state.proposing === null ? [] : [state.proposing]];
  return returnBatches({ ...state, appended: Q.EMPTY, proposing: null }, batches);
}

function returnBatches(state: SenderState, batches: readonly Batch[]): SenderStep {
  const returned = batches.reduceRight((later, { ticket }) => Q.prepend(later, { ticket }), state.returned);
  return [{ ...state, returned }, batches.map(({ ticket }) => ({ type: "Return", ticket }))];
}

/** A former leader does not relay a read (FWD-7). */
function returnStaleRead(state: SenderState, view: View): SenderStep {
  const { reading } = state;
  if (reading === null || isCurrent(state, view, reading.message)) return [state, []];
  return [{ ...state, reading: null }, [{ type: "Return", ticket: reading.ticket }]];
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
  const [link, attempts] = isDue ? repeat.afterResend(state.link, waited, wait) : [state.link, waited];
  return [{ ...state, link, [kind]: { ...batch, attempts } }, isDue ? [{ type: "Send", message: batch.message }] : []];
}

function isCurrent(state: SenderState, view: View, { term, to }: BatchHeader): boolean {
  return view.term === term && routeOf(view, state) === to;
}

function andThen([state, outbox]: SenderStep, next: (state: SenderState) => SenderStep): SenderStep {
  const [after, effects] = next(state);
  return [after, effects.length === 0 ? outbox : [...outbox, ...effects]];
}
