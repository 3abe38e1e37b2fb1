// A node that stops while it loads a snapshot may be left with its old durable state, and without the snapshot from which
// its log continues. No log can continue from the old state, because the term of its last entry is unknown.
//
// `rebuild_folder.ts` then empties the log and records its end as lost, so that the node still votes as if it had every
// entry that it acknowledged. The old state stays on disk, unused, until a peer's snapshot replaces it.
import type { Found } from "./storage.ts";

/** Whether the log was rebuilt in that way, and has not reached the index `applied` of the durable state again. */
export function isStateOutdated(
  applied: number,
  { former, log, lost }: Pick<Found, "former" | "log" | "lost">,
): boolean {
  const isInGap = log.snapshot.index === 0 && applied > log.last.index && applied < (lost?.index ?? 0);
  return isInGap && former !== undefined && former.termAt(applied) === undefined;
}
