// The healthy period is the end of a stalled run, in which some nodes are up and connected. No message between them is lost, so
// a missing message was never sent. `elections.ts` and `replication.ts` search this period for the cause of the stall.
import type { PeerMessage } from "../../../../core/message.ts";
import type { Transit } from "../../../checks/mod.ts";
import { LazyList } from "../../../base/collections/lazy_list.ts";
import { findFacts, type FoundHint, type HintFacts, type HintKind, type LogEvent } from "../../../logs/mod.ts";
import type { ObservedRun } from "../observed_run.ts";

/** A pattern counts once it has repeated this often. */
export const MIN_REPEATS = 3;

export interface HealthyPeriod {
  readonly run: ObservedRun;
  readonly nodes: readonly number[];
  readonly startMs: number;
  readonly endMs: number;
  /** What these nodes send each other in it. */
  readonly requests: readonly Transit[];
  readonly responses: readonly Transit[];
}

export function periodOf(run: ObservedRun, nodes: readonly number[], startMs: number, endMs: number): HealthyPeriod {
  const isInPeriod = ({ at, from, sentMs, to }: Transit): boolean =>
    sentMs >= startMs && at < Infinity && nodes.includes(from) && nodes.includes(to);
  return {
    run,
    nodes,
    startMs,
    endMs,
    requests: run.requests.filter(isInPeriod),
    responses: run.responses.filter(isInPeriod),
  };
}

/** Passes some requests and their responses to the finders of `replay`. They report only on the `suspects`. */
export function findIn(
  { nodes, run }: HealthyPeriod,
  requests: readonly Transit[],
  suspects: readonly number[] = nodes,
): readonly FoundHint[] {
  // The network's duplicates have the same time of sending.
  const chosen = new Set(requests.map(({ sentBy }) => sentBy));
  const messages = run.all.filter((transit) => chosen.has((transit.request ?? transit).sentBy));
  const events = messages.flatMap((transit): readonly (LogEvent & { readonly quoted: number })[] => [
    {
      node: transit.from,
      at: transit.sentMs,
      line: transit.sentBy,
      quoted: transit.line,
      happened: { kind: "sent", sent: transit.message },
    },
    {
      node: transit.to,
      at: transit.arrivedMs,
      line: transit.at,
      quoted: transit.line,
      happened: { kind: "message", message: withRejectedIndex(transit) },
    },
  ]).filter(({ line }) => line < Infinity).sort((a, b) => a.line - b.line);
  return findFacts({
    format: "figure-2",
    test: null,
    events: LazyList.of(events),
    nodes: run.ids,
    voters: run.ids,
    isUnit: false,
    played: new Set(run.ids.filter((id) => !suspects.includes(id))),
    gap: null,
    nameOf: String,
    facts: run.ids.flatMap((id) => run.eventsOf(["crash", "compaction"], id)),
    lossless: { timeoutMs: firstTimeoutOf(run), tickMs: run.cluster.settings.tickMs },
  }).map(({ facts, quotes }) => ({ facts, quotes: quotes.map(([at, note]) => [events[at - 1]?.quoted ?? 0, note]) }));
}

/** Implementations put anything into the index of a rejection. The reducer puts the append's previous index there. */
function withRejectedIndex({ isPositive, message, request }: Transit): PeerMessage {
  return message.type === "AppendResponse" && !isPositive && request
    ? { ...message, index: request.position.index }
    : message;
}

/** The first hint of a kind, with the facts that need the whole run. `add` returns null if the run refutes the hint. */
export function withFacts<Kind extends HintKind>(
  hints: readonly FoundHint[],
  kind: Kind,
  add: (facts: HintFacts<Kind>) => Partial<HintFacts<Kind>> | null = () => ({}),
): FoundHint | null {
  const found = hints.find((hint): hint is FoundHint & FoundHint<HintFacts<Kind>> => hint.facts.kind === kind);
  const added = found && add(found.facts);
  return added ? { ...found, facts: { ...found.facts, ...added } } : null;
}

/** One election timeout: the time until the first campaign, unless the nodes campaign as soon as they start. */
export function firstTimeoutOf({ cluster: { settings }, requests }: ObservedRun): number {
  const ms = requests.at(0)?.sentMs ?? 0;
  return ms > settings.tickMs ? ms : settings.electionMs;
}

/** The shortest time from a node's start or campaign to its next campaign. */
export function shortestTimeoutOf({ requests }: ObservedRun): number {
  const latest = new Map<number, { readonly term: number; readonly at: number }>();
  let shortest = Infinity;
  for (const { from, sentMs: at, term, type } of requests) {
    const previous = latest.get(from) ?? { term: 0, at: 0 };
    if (type !== "RequestVote" || term <= previous.term) continue;
    shortest = Math.min(shortest, at - previous.at);
    latest.set(from, { term, at });
  }
  return shortest;
}
