// Describes why one candidate keeps losing its elections during an outage. `elections.ts` calls this if no more
// specific pattern applies. A `Candidacy` has all campaigns ("rounds") of one node, and what each voter did in them.
//
// The peers are sorted into those that refuse, those that get the requests but do not answer, and those that the
// requests do not reach. A hint is given if these peers block a majority, in enough rounds to rule out ordinary message
// loss.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import type { LogGroup } from "../../events/log_event.ts";
import { hasFailed, hasWaited, isDefaultLog, majorityOf } from "./hint.ts";
import type { FoundHint, Refusal } from "./hint_facts.ts";
import type { Quote } from "../../events/notes.ts";
import { nodesIn } from "./kinds/row.ts";
import { type Candidacy, type Elections, type Outage, type Voter, voterOf } from "./outages.ts";

/** A voter's timer expires within a few of another node's campaigns, unless their requests reset it. */
const MIN_ROUNDS_WITHOUT_RIVAL = 5;

type Peer = Voter & { readonly id: NodeId };

/** What the peers of a losing candidate do. */
interface Opposition {
  readonly peers: readonly Peer[];
  /** Its requests reach them, but no answer arrives. */
  readonly deaf: readonly Peer[];
  /** Its requests do not reach them. */
  readonly silent: readonly Peer[];
  readonly refusing: readonly Refuser[];
  /** Whether the log shows no ground for some refusal. */
  readonly hasUnexplainedRefusal: boolean;
}

interface Refuser {
  readonly id: NodeId;
  readonly line: number;
  readonly term: number;
  readonly reason: Refusal["reason"];
}

export function findLostCampaigns(candidacy: Candidacy, outage: Outage, elections: Elections): readonly FoundHint[] {
  const { group } = elections;
  const { hasWon, hasYielded, node, rounds, term } = candidacy;
  const { hasWholeCalls, hidesFoundLeaders } = FORMATS[group.format];
  // It may have found a leader, which such a log would not say.
  if (hasYielded && hidesFoundLeaders && rounds < 3) return [];
  const opposition = oppositionTo(candidacy, elections);
  const { deaf, refusing, silent } = opposition;
  // After one failed campaign, the node has not tried again, although the test waited for a leader.
  const isOnlyAttempt = rounds === 1 && (elections.seenTerms.get(node) ?? 0) < term + MIN_ROUNDS_WITHOUT_RIVAL;
  const hasGivenUp = isOnlyAttempt && hasWholeCalls === true && hasWaited(group) && deaf.length === 0;

  const campaigns = hasWon ? rounds - 1 : rounds;
  const minRounds = hasGivenUp ? 1 : minRoundsFor(opposition, group);
  if (campaigns === 0 || rounds < minRounds) return [];
  if (!explainsDefeat(opposition, rounds, group)) return [];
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

function oppositionTo(candidacy: Candidacy, elections: Elections): Opposition {
  const isDefault = isDefaultLog(elections.group);
  const peers = votersAskedBy(candidacy, elections).filter((id) => id !== candidacy.node)
    .map((id) => ({ id, ...voterOf(candidacy, id) }));
  // The counts are those since a peer's last answer, so two more requests make an old answer obsolete.
  const quiet = peers.filter(({ answer, delivered, failed, sent }) =>
    answer === null || Math.max(sent, delivered, failed) >= 2
  );
  const refusing = peers.filter((peer) => !quiet.includes(peer)).flatMap(({ answer, id }) =>
    answer === null || answer.verdict === "granted"
      ? []
      : [{ id, line: answer.line, term: answer.term, reason: answer.verdict }]
  );
  return {
    peers,
    deaf: isDefault ? [] : quiet.filter(({ delivered }) => delivered >= Math.min(2, candidacy.rounds)),
    // Where sends are logged, a peer without a request is not known to have been asked.
    silent: quiet.filter(({ delivered, requestLine }) => delivered === 0 && (requestLine > 0 || !isDefault)),
    refusing,
    hasUnexplainedRefusal: refusing.some(({ reason }) => reason === "unexplained"),
  };
}

function votersAskedBy({ node, voters }: Candidacy, elections: Elections): readonly NodeId[] {
  const { group, ownVoters, seenTerms, statedVoters } = elections;
  if (statedVoters !== null) return statedVoters;
  // If no request and no answer has arrived, only the node's state shows whom it asks.
  const inState = voters.size === 0 && !seenTerms.has(node) ? ownVoters.get(node) : undefined;
  if (inState !== undefined) return inState;
  // A removed node, or one with an uncommitted change, has other voters than its group.
  const asked = [...voters.keys()];
  const sharesVoters = !isDefaultLog(group) && [node, ...asked].every((id) => group.voters?.includes(id));
  return sharesVoters ? group.voters ?? asked : asked;
}

/** Whether the candidate cannot win without `count` of its peers. */
function blocksMajority(count: number, { peers }: Opposition): boolean {
  const voters = peers.length + 1;
  return voters - count < majorityOf(voters);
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
