// Explains a missing majority by the responses that the leader may have counted by mistake.
//
// A cause is named only if the messages allow it. The proof shows the messages of the most likely one.
import type { NodeId } from "../../../../core/entry.ts";
import { type Evidence, nodeFacts, type ReceivedResponse, termFacts } from "./evidence.ts";
import { descending, insert, lookup } from "./int_map.ts";
import type { ProofLine } from "./rules.ts";

/** The responses that are kept for each node. A mistake shows soon after the response that causes it. */
const MAX_RESPONSES = 16;

export interface Diagnosis {
  readonly cause: string;
  readonly proof: readonly ProofLine[];
}

/** A mistake in counting, and the responses that it would add to a majority. */
interface Suspect {
  readonly cause: string;
  readonly responses: readonly ReceivedResponse[];
  readonly note: (response: ReceivedResponse) => string;
}

export function recordResponse(
  evidence: Evidence,
  kind: "votes" | "lateAcks",
  to: NodeId,
  response: Omit<ReceivedResponse, "line">,
): Evidence {
  const latest = (lookup(evidence[kind], to) ?? []).slice(1 - MAX_RESPONSES);
  return { ...evidence, [kind]: insert(evidence[kind], to, latest.concat({ ...response, line: evidence.line })) };
}

/** `missing` is the number of votes that the leader of `term` lacks. */
export function diagnoseElection(evidence: Evidence, leader: NodeId, term: number, missing: number): Diagnosis {
  const { campaign } = nodeFacts(evidence, leader, term);
  const votes = lookup(evidence.votes, leader) ?? [];
  const current = votes.filter((vote) => vote.isPositive && vote.term >= term);
  const earlier = votes.filter((vote) => vote.isPositive && vote.term < term);
  const isLate = ({ line }: ReceivedResponse): boolean => campaign !== null && line > campaign.line;
  const oldVote = ({ from, term }: ReceivedResponse): string =>
    `node ${leader} gets the vote of node ${from} for term ${term}`;
  const suspects: readonly Suspect[] = [{
    cause:
      "The candidate counts votes from an earlier term. It must ignore a response unless it is still a candidate in the term of the request.",
    responses: earlier.filter(isLate),
    note: oldVote,
  }, {
    cause: "The candidate counts duplicates of a vote. It must count each voter once.",
    responses: current.filter(({ from }, i) => current.findIndex((first) => first.from === from) < i),
    note: ({ from }) => `the vote of node ${from} arrives again`,
  }, {
    cause: "Refusals are counted as votes.",
    responses: votes.filter((vote) => !vote.isPositive && vote.term >= term),
    note: ({ from }) => `node ${from} refuses its vote`,
  }, {
    cause: campaign === null
      ? "It counts votes from an earlier term, even as a follower, or its tally is not reset for a new campaign."
      : "The tally is not reset for a new campaign, so it has votes from an earlier term.",
    responses: earlier.filter((vote) => !isLate(vote)),
    note: oldVote,
  }];
  const latest = ({ responses }: Suspect): number => responses.at(-1)?.line ?? 0;
  return diagnosis(suspects.toSorted((a, b) => latest(b) - latest(a)), missing, ["The quorum size is wrong."]);
}

/** `missing` is the number of acknowledgements of `commit` that the leader of `term` lacks. */
export function diagnoseCommit(
  evidence: Evidence,
  leader: NodeId,
  term: number,
  commit: number,
  missing: number,
): Diagnosis {
  const { acks, lastIndex, leader: first } = termFacts(evidence, term);
  // A node leads before its first append arrives.
  const since = (nodeFacts(evidence, leader, term).campaign ?? first)?.line ?? 0;
  const isLacking = ({ from }: ReceivedResponse): boolean => (lookup(acks, from)?.index ?? 0) < commit;
  const late = (lookup(evidence.lateAcks, leader) ?? []).filter((ack) => ack.line > since && isLacking(ack));
  const oldAck = ({ from, index, term }: ReceivedResponse): string =>
    `node ${leader} gets the acknowledgement of index ${index} that node ${from} sent in term ${term}`;
  const staleCause =
    "The leader counts a response from an earlier term. It must ignore one unless it still leads the term of the request.";
  const covering = late.filter(({ index }) => index >= commit);
  const suspects: readonly Suspect[] = [
    { cause: staleCause, responses: covering, note: oldAck },
    {
      cause: "The match indexes survive an election. A new leader must reset them to 0.",
      responses: earlierAcks(evidence, leader, term)
        .filter((ack) => ack.index >= commit && isLacking(ack) && ack.line < since),
      note: oldAck,
    },
  ];
  return diagnosis(suspects, missing, [
    "A match index advances beyond what was acknowledged, as to the leader's own last index, or the quorum size is wrong.",
    ...covering.length < missing && late.length >= missing ? ["Responses from an earlier term are counted."] : [],
    ...Math.max(lastIndex, commit) >= 10 ? ["The match indexes are sorted as strings."] : [],
  ]);
}

/** The acknowledgements of the latest terms that the node has led before `term`, oldest first. */
function earlierAcks(evidence: Evidence, leader: NodeId, term: number): readonly ReceivedResponse[] {
  const found: ReceivedResponse[] = [];
  for (const [earlier, { hasLed }] of descending(lookup(evidence.nodes, leader), term - 1)) {
    for (const [from, { index, line }] of hasLed ? descending(termFacts(evidence, earlier).acks) : []) {
      found.unshift({ from, term: earlier, index, isPositive: true, line });
    }
    if (found.length >= MAX_RESPONSES) break;
  }
  return found;
}

/** `others` are the causes that need no particular message. */
function diagnosis(suspects: readonly Suspect[], missing: number, others: readonly string[]): Diagnosis {
  const possible = suspects.filter(({ responses }) => responses.length >= missing);
  return {
    cause: [...possible.map(({ cause }) => cause), others.join(" Or: ")].join(" Otherwise: "),
    proof: possible.slice(0, 1).flatMap(({ note, responses }) =>
      responses.slice(-missing).map((response) => ({ line: response.line, note: note(response) }))
    ),
  };
}
