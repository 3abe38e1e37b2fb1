// A node's trail in its storage. The text begins with the term of the trail's last entry.
import * as O from "fp-ts/lib/Option.js";
import type { Log } from "../../../../core/log.ts";
import type { HardState } from "../../../../core/outbox.ts";
import { pointsIn, type ReplyTrail } from "../../../machine/marks/reply_trail.ts";
import type { Found } from "../../storage/storage.ts";

const TERM_AND_POINTS = /^(\d{1,15}) (.*)$/;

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
  const index = pointsIn(points).at(-1)?.index ?? 0;
  if (O.isNone(hardState) || index <= hardState.value.commit || !log.matches(index, Number(term))) return hardState;
  return O.some({ ...hardState.value, commit: index });
}
