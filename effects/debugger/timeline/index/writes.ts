// Searches a timeline for the attempts to write certain entries, such as those of one key or of one client request.
import type { Entry, EntryId, Proposal } from "../../../../core/entry.ts";
import { position } from "../../../describe/describe.ts";
import type { Timeline } from "../timeline.ts";
import { stepsWhere } from "./steps.ts";
import { isProposal, proposalAt, type ProposalOutcome } from "./requests.ts";

/** One attempt to write an entry. */
export interface Write<Match> {
  readonly match: Match;
  /** The log position; null if the entry was never appended. */
  readonly id: EntryId | null;
  /** The step that proposed or first received the entry; null if a run started with it in the log. */
  readonly step: number | null;
  /** The outcome of the proposal; null if the proposal is not recorded. */
  readonly outcome: ProposalOutcome | null;
}

/**
 * The writes of all entries for which `matcher` returns a match, once per log position. Includes the entries whose
 * proposal is not recorded.
 */
export function findWrites<Match>(
  timeline: Timeline,
  matcher: (entry: Proposal) => Match | null,
): readonly Write<Match>[] {
  const writes: Write<Match>[] = [];
  const positions = new Set<string>();
  for (const write of allWrites(timeline, matcher)) {
    if (write.id !== null && positions.has(position(write.id))) continue;
    if (write.id !== null) positions.add(position(write.id));
    writes.push(write);
  }
  return writes;
}

/** A log position may come up several times: in its proposal, in appends from unrecorded nodes, and in initial logs. */
function* allWrites<Match>(timeline: Timeline, matcher: (entry: Proposal) => Match | null): Generator<Write<Match>> {
  for (const step of stepsWhere(timeline, { types: ["Propose", "ForwardedPropose", "Append"] })) {
    // Skip messages from recorded nodes: their entries were already seen on the sender.
    if (timeline.columns.cause[step - 1] !== 0) continue;
    const { message } = timeline.step(step);
    if (message.type === "Append") yield* entryWrites(message.entries, step, matcher);
    else if (isProposal(message)) yield* proposedWrites(timeline, step, message.entries.map(matcher));
  }
  for (const { state: { log } } of timeline.runs) {
    yield* entryWrites(log.slice(log.first, log.last.index), null, matcher);
  }
}

function* entryWrites<Match>(
  entries: readonly Entry[],
  step: number | null,
  matcher: (entry: Proposal) => Match | null,
): Generator<Write<Match>> {
  for (const entry of entries) {
    const match = matcher(entry);
    if (match !== null) yield { match, id: entry, step, outcome: null };
  }
}

/** The writes of the proposal in `step`. `matches` has one item for each of its entries. */
function proposedWrites<Match>(timeline: Timeline, step: number, matches: readonly (Match | null)[]): Write<Match>[] {
  // Tracing a proposal replays steps, so skip it unless an entry matches.
  if (matches.every((match) => match === null)) return [];
  const outcomes = proposalAt(timeline, step)?.ends ?? [];
  return matches.flatMap((match, i) => {
    if (match === null) return [];
    return outcomes.map((outcome) => {
      const { appended } = outcome;
      return { match, id: appended && { index: appended.first + i, term: appended.term }, step, outcome };
    });
  });
}
