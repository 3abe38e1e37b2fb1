// Describes why one candidate keeps losing its elections during an outage. `elections.ts` calls this if no more
// specific pattern applies. A `Candidacy` has all campaigns ("rounds") of one node, and what each voter did in them.
//
// A hint is given if the opposing peers (see `opposition.ts`) block a majority, in enough rounds to rule out ordinary
// message loss. Fewer rounds suffice if the test has waited for a leader in vain (`hasWaited`), or in a server's
// default log. A quote whose line is 0 is left out of the hint.
import { FORMATS } from "../../events/format_traits.ts";
import type { LogGroup } from "../../events/log_event.ts";
import { hasFailed, hasWaited, isDefaultLog } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";
import type { Elections } from "./outages.ts";
import type { Candidacy, Outage } from "./candidacy.ts";
import { blocksMajority, type Opposition, oppositionTo } from "./opposition.ts";

/** A voter's timer expires within a few of another node's campaigns, unless their requests reset it. */
const MIN_ROUNDS_WITHOUT_RIVAL = 5;

export function findLostCampaigns(candidacy: Candidacy, outage: Outage, elections: Elections): readonly FoundHint[] {
  const { group } = elections;
  const { hasWon, hasYielded, node, rounds } = candidacy;
  const { hasWholeCalls, hidesFoundLeaders } = FORMATS[group.format];
  // A candidate that has become a follower may have found a leader, which such a log would not say.
  if (hasYielded && hidesFoundLeaders && rounds < 3) return [];
  const opposition = oppositionTo(candidacy, elections);
  const { deaf, refusing, silent } = opposition;
  const hasGivenUp = hasWholeCalls === true && deaf.length === 0 && neverRetries(candidacy, elections);
  const campaigns = hasWon ? rounds - 1 : rounds;
  const minRounds = hasGivenUp ? 1 : minRoundsFor(opposition, group);
  if (campaigns === 0 || rounds < minRounds || !explainsDefeat(opposition, rounds, group)) return [];
  return [{
    facts: {
      kind: hasGivenUp ? "no-new-election" : kindOfDefeat(opposition),
      node,
      campaigns,
      hasSteppedDown: outage.stepDown?.node === node,
      silent: silent.map(({ id }) => id),
      deaf: deaf.map(({ id }) => id),
      refusals: refusing.map(({ id, reason }) => ({ voter: id, reason })),
      isUnrivalled: hasWholeCalls === true && isUnrivalled(candidacy, opposition, outage),
    },
    quotes: quotesOf(candidacy, opposition, outage, group),
  }];
}

/** Whether the node has campaigned only once, although the test went on waiting for a leader. */
function neverRetries({ node, rounds, term }: Candidacy, { group, seenTerms }: Elections): boolean {
  // The campaigns of other nodes may have kept resetting its timer.
  const hasSeenManyRivals = (seenTerms.get(node) ?? 0) >= term + MIN_ROUNDS_WITHOUT_RIVAL;
  return rounds === 1 && !hasSeenManyRivals && hasWaited(group);
}

/** The more the log suggests that something is wrong, the fewer lost campaigns a hint needs. */
function minRoundsFor(opposition: Opposition, group: LogGroup): number {
  const { deaf, hasUnexplainedRefusal, peers } = opposition;
  const isSuspicious = hasWaited(group) && (deaf.length > 0 || hasUnexplainedRefusal);
  const unreachable = peers.filter(({ failed }) => failed > 0).length;
  const isPartitioned = isDefaultLog(group) && peers.length > 1 && blocksMajority(unreachable, opposition);
  if (isSuspicious || isPartitioned) return 1;
  if (hasWaited(group) || isDefaultLog(group)) return 2;
  return hasFailed(group) ? 3 : 6;
}

/** Whether the opposing peers are the reason why the candidate does not win. */
function explainsDefeat(opposition: Opposition, rounds: number, group: LogGroup): boolean {
  const { deaf, peers, refusing, silent } = opposition;
  const opposed = deaf.length + silent.length + refusing.length;
  if (!isDefaultLog(group)) return blocksMajority(opposed, opposition);
  // A default log may show only some of the peers, or none.
  return opposed > 0 || (rounds >= 3 && peers.every(({ answer }) => answer === null));
}

function kindOfDefeat(
  opposition: Opposition,
): "votes-unanswered" | "votes-refused" | "voters-unreachable" | "lost-elections" {
  const { deaf, refusing, silent } = opposition;
  if (deaf.length > 0) return "votes-unanswered";
  if (refusing.length > 0 && (silent.length === 0 || !blocksMajority(silent.length, opposition))) {
    return "votes-refused";
  }
  return silent.length > 0 ? "voters-unreachable" : "lost-elections";
}

/** Whether the peers keep refusing the candidate, but never campaign themselves. */
function isUnrivalled(
  { terms }: Candidacy,
  { hasUnexplainedRefusal, refusing }: Opposition,
  outage: Outage,
): boolean {
  const rivalTerm = Math.max(0, ...refusing.map(({ id }) => outage.candidacies.get(id)?.term ?? 0));
  return !hasUnexplainedRefusal && refusing.every(({ term }) => terms.has(term)) &&
    [...terms].filter((term) => term > rivalTerm).length >= MIN_ROUNDS_WITHOUT_RIVAL;
}

function quotesOf(
  { firstLine, hasWon, node, roundLines }: Candidacy,
  { deaf, refusing, silent }: Opposition,
  { endLine, stepDown }: Outage,
  group: LogGroup,
): readonly Quote[] {
  const unanswered = [...deaf, ...silent].slice(0, 2);
  return [
    [stepDown?.node === node ? stepDown.line : 0, "it steps down"],
    [endLine, "a leader is elected"],
    ...refusing.slice(0, 2).map(({ id, line }): Quote => [line, `${nodesIn(group, id)} refuses`]),
    ...unanswered.map(({ id, requestLine }): Quote => [requestLine, `${nodesIn(group, id)} does not answer`]),
    [firstLine, "its first campaign"],
    [roundLines[1], hasWon ? "the campaign that it wins" : "its last campaign"],
  ];
}
