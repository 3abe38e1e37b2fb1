// Filters the lines `raftfold: voters A B C`, with which a program tells the checker its voters. Wrong voters would
// make the majority rules accuse a correct cluster. So a statement is ignored, with a note, if it seems to be about
// another group, or if one of its words does not look like a node's name.
import type { NodeId } from "../../../core/entry.ts";
import type { Events, LogEvent } from "../events/log_event.ts";
import { mayBeVoter } from "../events/statements.ts";
import type { ParsedLog } from "./checked_log.ts";
import { withStatements } from "./group_options.ts";

export const STRAY_VOTERS: string =
  "A line `raftfold: voters` was ignored, because no message of its test involves those nodes. " +
  "Print it within each test, with the names that the messages use.";

/** Removes the lists of voters that have none of the `nodes`. Returns `events` itself if there is no such list. */
export function withoutStrayVoters(events: Events, nodes: readonly NodeId[], log: ParsedLog): Events {
  const ids = new Set(nodes);
  const isStray = ({ happened }: LogEvent): boolean =>
    happened.kind === "voters" && !happened.voters.some((id) => ids.has(id));
  return withStatements(events, log).some(isStray) ? events.filter((event) => !isStray(event)) : events;
}

/** Removes the lists of voters in which some word may not be a node, and notes the first. */
export function withoutUnclearVoters(
  events: Events,
  nodes: readonly NodeId[],
  { describeLine, names: { nameOf } }: ParsedLog,
  notes: Set<string>,
): Events {
  const known = nodes.map(nameOf);
  const unclearWord = ({ happened }: LogEvent): string | undefined =>
    happened.kind === "voters" ? happened.voters.map(nameOf).find((name) => !mayBeVoter(name, known)) : undefined;
  const first = events.find((event) => unclearWord(event) !== undefined);
  if (first === undefined) return events;
  notes.add(
    `Ignored the voters on ${describeLine(first.line)}, because \`${unclearWord(first)}\` does not look like ` +
      "a node of the messages. Write `raftfold: voters NODE NODE…`, with no other word.",
  );
  return events.filter((event) => unclearWord(event) === undefined);
}
