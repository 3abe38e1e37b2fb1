// Checks the traced steps of an election against Figure 2: how a voter answers, how a candidate starts its campaign,
// and whether it leads exactly when it has a majority. In a traced state, a `vote` of 0 means none, and `match` has a
// key for every voter.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import { Log } from "../../../../core/log.ts";
import type { RequestVote, RequestVoteResponse } from "../../../../core/message.ts";
import { nodesInWords } from "../../../base/words.ts";
import { describePosition, isNewer } from "../leader_logs.ts";
import type { TracedState, TracedStep, UnsafeKind } from "../traced_step.ts";
import type { Report } from "./findings.ts";
import { lastEntry, peersWithout, quorumOf, replyOf } from "./queries.ts";
import { runReducer } from "./reducer.ts";

export function checkVoteRequest(step: TracedStep, request: RequestVote, report: Report): void {
  const { after, before } = step;
  const last = lastEntry(before);
  const reply = replyOf(step, "RequestVoteResponse");
  const expected = last === null ? null : runReducer(step, Log.after(last), request);
  if (last === null || expected === null) return;
  const shouldGrant = expected.reply?.type === "RequestVoteResponse" && expected.reply.granted;
  const candidate = `node ${request.from} in term ${request.term}`;
  if (reply === undefined) {
    if (request.term >= before.term) report("no-reply", `does not answer the vote request of ${candidate}`);
    return;
  }
  const logs = `its own log ends at ${describePosition(last)} and the candidate's at ${describePosition(request.last)}`;
  if (reply.message.granted && !shouldGrant) {
    const wrong = whyVoteIsWrong(before, last, request, logs);
    if (wrong !== null) {
      report(wrong.kind, `votes for ${candidate}, although ${wrong.reason}`, reply.line, expected.text);
    }
  } else if (shouldGrant && !reply.message.granted) {
    const text = `refuses ${candidate}, although it has not voted in that term, and ${logs}`;
    report("vote-refused", text, reply.line, expected.text);
  } else if (shouldGrant && after.vote !== request.from) {
    report("vote-not-stored", `votes for ${candidate}, but does not store the vote`);
  }
}

/** Which rule a vote breaks that the reducer refuses. Null if it is harmless, like a repeated vote for the same node. */
function whyVoteIsWrong(
  voter: TracedState,
  last: EntryId,
  request: RequestVote,
  logs: string,
): { readonly kind: UnsafeKind; readonly reason: string } | null {
  if (request.term < voter.term) return { kind: "vote-in-old-term", reason: `it is already in term ${voter.term}` };
  const hasVoted = request.term === voter.term && voter.vote !== 0;
  if (!hasVoted) return isNewer(last, request.last) ? { kind: "vote-for-stale-log", reason: logs } : null;
  return voter.vote === request.from ? null : { kind: "second-vote", reason: `it has voted for node ${voter.vote}` };
}

export function checkCampaign(step: TracedStep, report: Report): void {
  const { after, before, node, sent } = step;
  if (after.term <= before.term || after.vote !== node || after.role === "follower") {
    const vote = after.vote === 0 ? "no vote" : `a vote for node ${after.vote}`;
    const state = `a ${after.role} in term ${after.term} with ${vote}`;
    return report("no-campaign", `is ${state} after its election timeout in term ${before.term}`);
  }
  if (before.match.size === 1 && after.role !== "leader") {
    report("majority-ignored", "is the only voter, but does not lead");
  }
  const unasked = peersWithout(step, "RequestVote");
  if (unasked.length > 0) report("no-campaign", `campaigns without asking ${nodesInWords(unasked)}`);
  const last = lastEntry(before);
  for (const { line, message } of sent) {
    if (last === null || message.type !== "RequestVote") continue;
    if (message.last.index === last.index && message.last.term === last.term) continue;
    const text = `campaigns with ${describePosition(message.last)}, but its log ends at ${describePosition(last)}`;
    return report("wrong-vote-request", text, line);
  }
}

/** Counts the votes that each candidate has received, and checks that it leads exactly when they are a majority. */
export class ElectionCheck {
  /** For each node, the voters of its latest campaign. */
  readonly #tallies = new Map<NodeId, { readonly term: number; readonly voters: Set<NodeId> }>();
  /** Each node's latest vote, as its own steps show it. */
  readonly #latestVotes = new Map<NodeId, Pick<TracedState, "term" | "vote">>();

  check(step: TracedStep, report: Report): void {
    const { after, before, message, node } = step;
    const startsCampaign = after.role === "candidate" && (before.role !== "candidate" || before.term !== after.term);
    if (startsCampaign) this.#tallies.set(node, { term: after.term, voters: new Set([node]) });
    if (after.vote !== 0) this.#latestVotes.set(node, after);

    const tally = this.#tallies.get(node);
    if (message.type !== "RequestVoteResponse" || before.role !== "candidate" || tally?.term !== before.term) return;
    const age = this.#ageOf(message, node, before.term);
    if (message.granted && message.term <= before.term && age !== "outdated") tally.voters.add(message.from);
    if (after.role === "leader") checkVictory(step, message, age, tally.voters, report);
    else if (message.granted && age === "current") checkMissedVictory(step, tally.voters, report);
  }

  /**
   * Some solutions respond with no term, or with the one that they had before the request. Then the voter's own steps
   * show whether it has voted in the candidate's `term`.
   */
  #ageOf({ from, term: responseTerm }: RequestVoteResponse, candidate: NodeId, term: number): ResponseAge {
    const latest = this.#latestVotes.get(from);
    if (responseTerm === term || (latest?.term === term && latest.vote === candidate)) return "current";
    return responseTerm === 0 || (latest?.term ?? 0) >= term ? "unclear" : "outdated";
  }
}

/** Whether a vote response belongs to the candidate's current campaign. */
type ResponseAge = "current" | "unclear" | "outdated";

function checkVictory(
  { after, before }: TracedStep,
  { granted, term }: RequestVoteResponse,
  age: ResponseAge,
  voters: ReadonlySet<NodeId>,
  report: Report,
): void {
  const quorum = quorumOf(before);
  if (voters.size < quorum) {
    const why = granted && age === "outdated" ? `counts a vote of term ${term}, and ` : "";
    const text = `${why}becomes leader of term ${after.term} with only ${describeTally(voters)}, but needs ${quorum}`;
    report("leader-without-majority", text);
  } else if (age !== "current") {
    report("old-response-counted", `becomes leader of term ${after.term} by a vote of term ${term}`);
  }
}

function checkMissedVictory({ before }: TracedStep, voters: ReadonlySet<NodeId>, report: Report): void {
  if (voters.size < quorumOf(before)) return;
  report(
    "majority-ignored",
    `has ${describeTally(voters)} out of ${before.match.size} in term ${before.term}, but does not lead`,
  );
}

function describeTally(voters: ReadonlySet<NodeId>): string {
  return `the votes of ${nodesInWords([...voters].sort((a, b) => a - b))}`;
}
