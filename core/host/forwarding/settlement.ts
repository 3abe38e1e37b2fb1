// Finds the outcome of forwarded commands in the entries that this node applies. `protocol.ts` has the rules, which are
// cited as FWD-n.
//
// The leader answers a batch only with its place in the log. When this node applies that place, the entry there is
// either the batch's command, which is then *settled* with its reply, or that of another term. In the second case the
// batch and all later ones have had no effect, and are *returned* to be proposed again. If neither can be proved, as
// after a snapshot, the command is settled with a *doubt*.
import { E } from "../../fp_ts.ts";
import type { Ticket } from "../../message.ts";
import { isPending, replyTo, type Results } from "../outcome.ts";
import * as Q from "../queue.ts";
import { routeOf } from "./route.ts";
import type { View } from "./view.ts";
import { countUncertain, withResults } from "./watch.ts";
import {
  andThen,
  type Batch,
  type Doubt,
  isCurrent,
  type SenderEffect,
  type SenderState,
  type SenderStep,
} from "./sender_state.ts";

/** Settles what the newly applied entries and the new view decide. */
export function advance(state: SenderState, view: View, results: Results): SenderStep {
  const appended = settleAppended(state, view, results);
  const unanswered = andThen(appended, (next) => settleUnanswered(next, view, results));
  const settled = routeOf(view, state) === "Removed" ? andThen(unanswered, doubtAll) : unanswered;
  return andThen(settled, (next) => returnStaleRead(next, view));
}

/** Ends the appended commands whose entries are applied, oldest first. It returns the same state if there are none. */
export function settleAppended(state: SenderState, { applied }: View, results: Results): SenderStep {
  const effects: SenderEffect[] = [];
  let { appended } = state;
  for (let batch = Q.first(appended); batch !== undefined; batch = Q.first(appended)) {
    for (let position = batch.settled; position < batch.count; position++) {
      const entry = { index: batch.first + position, term: batch.term };
      if (isPending(applied, entry)) {
        if (effects.length === 0) return [state, effects];
        const partlySettled = { ...batch, settled: position };
        return [{ ...state, appended: Q.prepend(Q.withoutFirst(appended), partlySettled) }, effects];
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
  const why = "SentBeforeRemoval";
  const ofAppended = Q.toArray(appended).flatMap(({ count, settled, ticket }) =>
    doubt(ticket, count, why).slice(settled)
  );
  const ofProposing = proposing === null ? [] : doubt(proposing.ticket, proposing.message.commands.length, why);
  const effects = [...ofAppended, ...ofProposing];
  return [{ ...state, appended: Q.EMPTY, proposing: null }, effects];
}

/** Ends the first `count` commands of a batch with an unknown outcome. */
function doubt(ticket: Ticket, count: number, why: Doubt): readonly SenderEffect[] {
  return Array.from({ length: count }, (_, position) => ({ type: "Settle", ticket, position, outcome: E.left(why) }));
}

/** All later commands follow one that is not in the log, so they are not in it either. */
function returnAll(state: SenderState): SenderStep {
  const appended = Q.toArray(state.appended);
  const batches = state.proposing === null ? appended : [...appended, state.proposing];
  return returnBatches({ ...state, appended: Q.EMPTY, proposing: null }, batches);
}

/** Puts batches, oldest first, before those that are already returned. */
export function returnBatches(state: SenderState, batches: readonly Batch[]): SenderStep {
  const returned = batches.reduceRight((later, { ticket }) => Q.prepend(later, { ticket }), state.returned);
  return [{ ...state, returned }, batches.map(({ ticket }) => ({ type: "Return", ticket }))];
}

/** A former leader does not relay a read (FWD-7). */
function returnStaleRead(state: SenderState, view: View): SenderStep {
  const { reading } = state;
  if (reading === null || isCurrent(state, view, reading.message)) return [state, []];
  return [{ ...state, reading: null }, [{ type: "Return", ticket: reading.ticket }]];
}
