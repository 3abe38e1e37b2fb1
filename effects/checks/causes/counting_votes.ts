// Finds the bugs that may explain why a node leads without the votes of a majority.
//
// Each mistake in counting, a `Miscount`, would add certain responses to the tally. The mistake is possible if the
// candidate had received enough of them when it began to lead. All nodes run the same code, so the mistake must also
// explain every other election that was won too early, and must not have won an election that was lost.
import type { NodeId } from "../../../core/entry.ts";
import { type BugId, type Suspect, suspect, suspectAt, unless } from "./bugs.ts";
import type { History } from "./history.ts";
import {
  describeVote,
  type Election,
  electionOf,
  electionsIn,
  insufficientResponses,
  isGranted,
  type Miscount,
  tallyOf,
  type VoteResponse,
} from "./elections.ts";

/** The election in question, and the others against which an explanation is tested. */
interface Evidence {
  readonly history: History;
  /** Null if the log cannot show that a vote is missing. */
  readonly quorum: number | null;
  readonly election: Election;
  /** Every election that was won without a quorum, including `election`. */
  readonly wonEarly: readonly Election[];
  /** For each campaign that was lost, the responses that its candidate received. */
  readonly lost: readonly (readonly VoteResponse[])[];
}

/** The suspects for the node's leadership in the term. `quorum` is null if the log cannot show that a vote is missing. */
export function causesOfElection(history: History, node: NodeId, term: number, quorum: number | null): Suspect[] {
  const evidence = gatherEvidence(history, electionOf(history, node, term), quorum);
  const { earlierRole, showsCampaign, termSource, trigger } = evidence.election;
  const { hasAllDeliveries, hasAllSends } = history.knows;
  const deferred = suspectDeferredCount(evidence);
  const miscounts = suspectMiscounts(evidence);
  // A counter that is not reset has the node's own vote once for each campaign.
  const haveAllCampaignedBefore = evidence.wonEarly.every(({ earlierRole }) => earlierRole !== null);
  const ownVotesKept = unless(miscounts, suspect("tally-not-reset", haveAllCampaignedBefore));

  // The node never campaigned in this term, so it has kept a role from an earlier one.
  if (termSource !== undefined) {
    const note = `node ${node} gets a message of term ${termSource.message.term}`;
    const isStillLeader = earlierRole === "leader" && trigger === undefined;
    const keptRole = [
      suspectAt("deposed-leader-continues", isStillLeader ? termSource : undefined, note),
      ...deferred,
      ...miscounts,
      suspectAt("candidate-keeps-role", earlierRole === "candidate" ? termSource : undefined, note),
    ];
    // Unless the log shows every message that was sent, it may have campaigned and lost all its requests.
    return hasAllSends ? keptRole : [...keptRole, ...ownVotesKept];
  }

  return [
    suspect("deposed-leader-continues", !showsCampaign && !hasAllDeliveries && earlierRole === "leader"),
    ...deferred,
    ...miscounts.filter(({ id }) => id !== "pre-vote-counted"),
    suspect("vote-quorum-too-small", !hasLostWithSameVotes(evidence)),
    // In a Raft with pre-votes, every election has them, so they are weak evidence.
    ...miscounts.filter(({ id }) => id === "pre-vote-counted"),
    ...ownVotesKept,
  ];
}

function gatherEvidence(history: History, election: Election, quorum: number | null): Evidence {
  const { hasAllDeliveries, hasAllSends } = history.knows;
  const won = hasAllDeliveries ? electionsIn(history) : [];
  const wonEarly = [election, ...won.filter(({ showsCampaign, votes }) => showsCampaign && votes < (quorum ?? 0))];
  // Only a node that leads in the step of its last vote shows which responses were not enough.
  const lost = election.trigger !== undefined && hasAllSends ? insufficientResponses(history) : [];
  return { history, quorum, election, wonEarly, lost };
}

/** A candidate that awaits all responses, as with `Promise.all`, counts a timely vote after its term has ended. */
function suspectDeferredCount(evidence: Evidence): readonly Suspect[] {
  if (!mayDeferCount(evidence)) return [];
  const votes = unusedMajorityOf(evidence.election, evidence.quorum);
  const proof = votes.map(({ line, message }) => ({ line, note: describeVote(message) }));
  return [suspect("old-vote-counted", "possible", proof)];
}

function mayDeferCount({ quorum, wonEarly }: Evidence): boolean {
  return wonEarly.every((election) => unusedMajorityOf(election, quorum).length > 0);
}

/** The votes of the latest earlier campaign in which the node had a majority but did not lead. */
function unusedMajorityOf({ unusedVotes }: Election, quorum: number | null): readonly VoteResponse[] {
  return unusedVotes.findLast((grants) => tallyOf(grants) >= (quorum ?? Infinity)) ?? [];
}

/** The mistakes in counting that fit all elections. The one with the most recent response comes first. */
function suspectMiscounts(evidence: Evidence): readonly Suspect[] {
  const { election, quorum } = evidence;
  const lastArrivalOf = ({ responses }: Miscount): number => responses.at(-1)?.at ?? 0;
  return election.miscounts
    .filter((miscount) => fitsAllElections(miscount, evidence))
    .toSorted((a, b) => lastArrivalOf(b) - lastArrivalOf(a))
    .map((miscount) => {
      const decisive = miscount.responses.slice(-missingVotesOf(election, quorum));
      const proof = decisive.map(({ line, message }) => ({ line, note: miscount.note(message) }));
      return suspect(miscount.id, isProven(miscount, evidence) ? "proven" : "possible", proof);
    });
}

function fitsAllElections({ id, tally }: Miscount, { lost, quorum, wonEarly }: Evidence): boolean {
  const wouldHaveWon = tally !== undefined && lost.some((responses) => tally(responses) >= (quorum ?? Infinity));
  return !wouldHaveWon && wonEarly.every((election) => explainsWin(id, election, quorum));
}

function explainsWin(id: BugId, election: Election, quorum: number | null): boolean {
  const miscount = election.miscounts.find((miscount) => miscount.id === id);
  if (miscount === undefined) return false;
  return miscount.responses.length >= (miscount.needsOne ? 1 : missingVotesOf(election, quorum));
}

function missingVotesOf({ votes }: Election, quorum: number | null): number {
  return Math.max(1, (quorum ?? 0) - votes);
}

/** Whether the node began to lead in the very step of a miscounted response, and nothing else explains that step. */
function isProven({ id, responses }: Miscount, evidence: Evidence): boolean {
  const { isFirstResponse, termSource, trigger } = evidence.election;
  if (trigger === undefined || !responses.includes(trigger)) return false;
  if (id === "old-vote-counted") return termSource === undefined;
  return evidence.history.knows.hasAllSends && !isFirstResponse && !mayDeferCount(evidence);
}

/** Whether some candidate lost with as many votes as this one had, which refutes a quorum that is too small. */
function hasLostWithSameVotes({ election: { votes }, lost }: Evidence): boolean {
  // With only its own vote, a candidate would have won at its first response, even at a refusal.
  return lost.some((responses) => (votes === 1 ? responses.length : tallyOf(responses.filter(isGranted))) >= votes);
}
