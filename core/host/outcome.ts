// What has become of an entry that a leader has appended, as any node can tell from the entries that it applies.
import type { Entry, EntryId } from "../entry.ts";
import { E } from "../fp_ts.ts";

/** An applied entry, and the machine's reply if it is a command. */
export interface Result {
  readonly entry: Entry;
  readonly reply: unknown;
}

/** Results by their index. */
export type Results = ReadonlyMap<number, Result>;

/** Terms never fall within a log, so an applied entry of a later term also ends the wait for an entry. */
export function isPending(applied: EntryId, { index, term }: EntryId): boolean {
  return applied.index < index && applied.term <= term;
}

/** The reply to an entry that is no longer pending. If the node has applied that index, `results` must have it. */
export function replyTo(
  { index, term }: EntryId,
  applied: EntryId,
  results: Results,
): E.Either<"InSnapshot" | "Replaced", unknown> {
  const result = results.get(index);
  if (result?.entry.term === term) return E.right(result.reply);
  return E.left(result === undefined && index <= applied.index ? "InSnapshot" : "Replaced");
}
