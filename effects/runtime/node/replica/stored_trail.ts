// A node's trail in its storage: the hashes of its replies, or its ballot. The text begins with the term of the last entry in it.
import * as O from "fp-ts/lib/Option.js";
import { type Ballot, NO_BALLOT } from "../../../../core/confirm/confirmer.ts";
import type { Log } from "../../../../core/log.ts";
import type { HardState } from "../../../../core/outbox.ts";
import { pointsIn, type ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import type { Found } from "../../storage/storage.ts";

const TERM_AND_POINTS = /^(\d{1,15}) (.*)$/;

/** The fields are the term, the vote's index and hash, the confirmed index, and the proof's index and hash. */
const BALLOT = /^(\d{1,15}) vote (\d{1,15}) (\d{1,16}) (\d{1,15}) (\d{1,15}) (\d{1,16})$/;

export function encodeBallot({ confirmed, proof, vote: { hash, index } }: Ballot, log: Log): string {
  const term = log.termAt(Math.max(index, log.snapshot.index));
  return `${term} vote ${index} ${hash} ${confirmed} ${proof.index} ${proof.hash}`;
}

/** A vote for an entry that the log has lost does not count, because another entry may have taken its place. */
export function storedBallot({ log, trail = "" }: Pick<Found, "log" | "trail">): Ballot {
  const [, term, index, hash, confirmed, proofIndex, proofHash] = BALLOT.exec(trail)?.map(Number) ?? [];
  const isValid = confirmed !== undefined && (index <= log.snapshot.index || log.matches(index, term));
  return isValid ? { vote: { index, hash }, confirmed, proof: { index: proofIndex, hash: proofHash } } : NO_BALLOT;
}

export function encodeTrail(trail: ReplyTrail, log: Log): string {
  return `${log.termAt(Math.max(trail.end, log.snapshot.index))} ${trail.text}`;
}

/** The points in the form of `ReplyTrail.text`, or "". */
export function storedPoints({ trail = "" }: Pick<Found, "trail">): string {
  return TERM_AND_POINTS.exec(trail)?.[2] ?? "";
}

/**
 * The commit index is stored only with the next sync, so after a kill, it lags behind the replies that have left. An entry
 * that the node has applied is committed, and the replay must reach it without a leader.
 */
export function hardStateAfterTrail({ hardState, log, trail = "" }: Found): O.Option<HardState> {
  const [, term, points = ""] = TERM_AND_POINTS.exec(trail) ?? [];
  const index = pointsIn(points).at(-1)?.index ?? storedBallot({ log, trail }).vote.index;
  if (O.isNone(hardState) || index <= hardState.value.commit || !log.matches(index, Number(term))) return hardState;
  return O.some({ ...hardState.value, commit: index });
}
