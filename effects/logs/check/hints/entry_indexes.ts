// Handler hints about appends whose entries have wrong indexes (see `handlers.ts`). The reader has already marked each
// such append with a `gap` event, because the safety rules cannot use it.
import type { Observation, Report } from "./run_overview.ts";
import { type Events, type LogEvent, type LogGroup, messageOf } from "../../events/log_event.ts";

/** Turns the gaps that the reader has noted for appends with wrong indexes into hints. */
export function checkEntryIndexes({ events }: LogGroup, report: Report): void {
  for (const observation of [findRepeatedIndex(events), findMisplacedEntries(events)]) {
    if (observation !== null) report(observation);
  }
}

/** Finds the first append in which several entries have the same index. */
function findRepeatedIndex(events: Events): Observation | null {
  const repeated = events.find(hasRepeatedIndex);
  if (repeated === undefined) return null;
  const { line } = repeated;
  const leader = messageOf(repeated)?.from;
  // The leader may have numbered the entries wrongly when it received them as a follower.
  const hasFollowed = events.some((event) => event.line < line && event.node === leader && entryCountOf(event) > 0);
  const dependsOnLength = events.some((event) => entryCountOf(event) === 1) &&
    !events.some((event) => entryCountOf(event) > 1 && !hasRepeatedIndex(event));
  return { facts: { kind: "index-repeated", hasFollowed, dependsOnLength }, quotes: [[line, "the append"]], key: line };
}

/** Finds that the entries of most appends do not follow their previous index. */
function findMisplacedEntries(events: Events): Observation | null {
  const misplaced = events.filter(({ happened }) => happened.kind === "gap" && happened.gap === "misplacedEntries");
  if (misplaced.length === 0) return null;
  // A correct handler that trims its request before it is logged misplaces the entries of only some appends.
  const appends = events.filter((event) => entryCountOf(event) > 0);
  if (2 * misplaced.length <= appends.length) return null;
  const { line } = misplaced.get(0);
  const facts = { kind: "misplaced-entries", misplaced: misplaced.length, appends: appends.length } as const;
  return { facts, quotes: [[line, "the first one"]], key: line };
}

function hasRepeatedIndex({ happened }: LogEvent): boolean {
  return happened.kind === "gap" && happened.gap === "repeatedEntries";
}

function entryCountOf(event: LogEvent): number {
  const message = messageOf(event);
  return message?.type === "Append" ? message.entries.length : 0;
}
