// Decides whether the state of a node that was killed is still right, after it has replayed its log.
//
// Such a node has no mark for its tail, so it takes new marks and compares them with those of the witnesses. One witness with
// the same state confirms it. Otherwise the node is outvoted, once all other voters have reported or its wait is over.
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { isSameState, type Mark } from "./mark.ts";
import { comparableWith } from "./peers.ts";
import type { Verdict } from "./peers.ts";
import { type Compare, decisiveMarks, type Guard, type Unverified } from "./guard_state.ts";

/** A killed node whose replies have changed stops unless a witness confirms its state. So it waits this many periods. */
export const WITNESS_PERIODS = 2;

export type Finding =
  /** A witness has the same state. */
  | { readonly type: "Confirmed" }
  | Extract<Verdict, { type: "Outvoted" }>
  | { readonly type: "Waiting"; readonly until: number }
  /** The wait is over, and no witness has a mark at the index of one of this node's marks. */
  | { readonly type: "NoWitness" };

/** One of this node's marks, and the witnesses' marks that can be compared with it. */
interface Evidence {
  readonly own: Mark;
  readonly witnesses: readonly (readonly [NodeId, Mark])[];
}

export function consultWitnesses(guard: Guard, standing: Unverified, event: Compare): Finding {
  const others = event.voters.filter((voter) => voter !== guard.id);
  const evidence = standing.marks.map((own): Evidence => ({
    own,
    witnesses: [...comparableWith(own, decisiveMarks(guard))].filter(([id]) => others.includes(id)),
  }));
  if (evidence.some(isConfirmed)) return { type: "Confirmed" };

  const until = endOfWait(standing, event);
  const isOver = event.now >= until || others.length === 0;
  const latest = evidence.findLast(({ witnesses }) => witnesses.length > 0);
  if (latest !== undefined && (isOver || latest.witnesses.length === others.length)) return outvotedBy(latest);
  return isOver ? { type: "NoWitness" } : { type: "Waiting", until };
}

function isConfirmed({ own, witnesses }: Evidence): boolean {
  return witnesses.some(([, { hash }]) => isSameState(hash, own.hash));
}

/** The wait begins anew for as long as this node is the one that holds up the comparison. */
function endOfWait({ hasOtherReplies, until }: Unverified, event: Compare): number {
  const isProgressing = event.isHashing || (event.isCatchingUp && hasOtherReplies);
  if (!isProgressing && O.isSome(until)) return until.value;
  return event.now + Math.max(event.waitMs, hasOtherReplies ? WITNESS_PERIODS * event.periodMs : 0);
}

/** The verdict names the state of the first witness, and all witnesses that share it. */
function outvotedBy({ own, witnesses }: Evidence): Finding {
  const [[, { hash }]] = witnesses;
  const majority = witnesses.filter(([, mark]) => isSameState(mark.hash, hash)).map(([id]) => id);
  return { type: "Outvoted", mark: { ...own, hash }, majority };
}
