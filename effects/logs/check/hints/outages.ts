// Follows the campaigns and votes of a group, from each loss of a leader to the next election. `elections.ts` and
// `lost_campaigns.ts` turn the last or the longest such outage into hints about why no leader is elected.
//
// A "round" is one campaign of a node, with real votes or with pre-votes. Here, a pre-vote has the term 0. A "default
// log" is what etcd or a similar Raft prints without extra logging: changes of role and votes, but no other messages. A
// group is `lossless` if every message is known to have arrived.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Message } from "../../../../core/message.ts";
import { type Happened, type LogEvent, type LogGroup, messageOf, type NodeStatus } from "../../events/log_event.ts";
import { isNewer } from "../../../checks/mod.ts";
import { isFromPeer } from "../../../../core/message_origin.ts";
import { type Campaign, campaignOf, leaderOf, type Reign, type Vote, voteOf } from "./campaigns.ts";
import { hasFailed, isDefaultLog, majorityOf } from "./hint.ts";
import {
  type Candidacy,
  countRound,
  grantedVotesOf,
  newOutage,
  type Outage,
  PRE_VOTE_TERM,
  recordWin,
  roundsOf,
  takeOverdueAnswer,
  voterOf,
} from "./candidacy.ts";

/** An outage with fewer rounds is a normal election. */
const MIN_OUTAGE_ROUNDS = 3;

/** Takes the events of a group in order. */
export class Elections {
  /** The time since the latest leader appeared. */
  outage: Outage = newOutage();
  /** The longest outage of a default log that began and ended with a leader. */
  longestOutage: Outage | null = null;
  readonly group: LogGroup;
  #leader: NodeId = 0;
  #leaderTerm = 0;
  #isLeading = false;
  /** The last line on which the latest leader got a response from a follower. */
  leaderActiveLine = 0;
  /** The voters that a node has stated last. */
  statedVoters: readonly NodeId[] | null = null;
  /** The voters in the latest state that the log gives each node. */
  readonly ownVoters = new Map<NodeId, readonly NodeId[]>();
  /** An upper bound on each node's last entry. A node that is absent has shown no log. */
  readonly #logs = new Map<NodeId, EntryId>();
  /** The highest term of the messages that have reached each node. */
  readonly seenTerms = new Map<NodeId, number>();
  /** The nodes that any message of a peer has reached. */
  readonly #reached = new Set<NodeId>();

  constructor(group: LogGroup) {
    this.group = group;
  }

  take(event: LogEvent): void {
    const { happened, line, node } = event;
    if (happened.kind === "status") this.#takeStatus(happened.status, node, line);
    if (happened.kind === "state") this.ownVoters.set(node, happened.state.configuration.voters);

    const reign = leaderOf(event);
    if (reign !== null) this.#takeLeader(reign, event);
    const campaign = campaignOf(event);
    if (campaign !== null) this.#takeCampaign(campaign, line);
    const vote = voteOf(event);
    if (vote?.isDelivered) this.#noteLateness(vote, event);
    if (vote !== null) this.#takeVote(vote, line);

    if (happened.kind === "status") this.#noteRole(happened.status, node);
    if (happened.kind === "remark") this.#takeRemark(happened.remark, node, line);
    if (happened.kind === "message") this.#takeDelivery(happened.message, node, line);
  }

  #takeStatus({ isStart, role, term = 0, voters = [] }: NodeStatus, node: NodeId, line: number): void {
    if (voters.length > 0) this.statedVoters = voters;
    if (!this.#isLeading || node !== this.#leader || role === "leader") return;
    // A leader that crashes logs nothing until it restarts. One that is deposed was up until then.
    const isDeposed = !isStart && role !== undefined && term > this.#leaderTerm;
    if (isDeposed) this.outage.leadingLine = line;
    if (isStart || role !== undefined) this.#isLeading = false;
  }

  #noteRole({ role }: NodeStatus, node: NodeId): void {
    const candidacy = this.outage.candidacies.get(node);
    if (candidacy !== undefined && role !== undefined) candidacy.hasYielded = role === "follower";
  }

  #takeRemark(remark: Extract<Happened, { kind: "remark" }>["remark"], node: NodeId, line: number): void {
    // A leader that was cut off may step down after its successor is elected.
    const mayBeLatestLeader = this.#leader === 0 || this.#leader === node;
    if (remark.type === "lostQuorum" && mayBeLatestLeader) this.outage.stepDown = { node, line };

    const candidacy = this.outage.candidacies.get(node);
    if (remark.type !== "unreachable" || candidacy === undefined) return;
    const voter = voterOf(candidacy, remark.peer);
    voter.failed++;
    voter.requestLine = line;
    candidacy.hasYielded = false;
  }

  #takeDelivery(message: Message, node: NodeId, line: number): void {
    const isAnswer = message.type === "AppendResponse" || message.type === "HeartbeatResponse";
    if (isAnswer && message.term === this.#leaderTerm) this.leaderActiveLine = line;

    // A sole voter wins without a peer. Only the acknowledgement of its own entry shows that.
    const isOwnAck = message.type === "AppendResponse" && !isFromPeer(message);
    if (isOwnAck && this.outage.candidacies.get(node)?.voters.size === 0) this.outage.candidacies.delete(node);

    if (!isFromPeer(message)) return;
    this.#reached.add(node);
    if (message.type.includes("PreVote")) return;
    this.seenTerms.set(node, Math.max(message.term, this.seenTerms.get(node) ?? 0));
  }

  /** The leader of a new term appears. */
  #endOutage({ leader, line, term }: Reign): void {
    const ended = this.outage;
    ended.endLine = line;
    const winner = ended.candidacies.get(leader);
    if (winner !== undefined) winner.hasWon = true;
    const minRounds = this.longestOutage === null ? MIN_OUTAGE_ROUNDS : roundsOf(this.longestOutage);
    if (isDefaultLog(this.group) && this.#leaderTerm > 0 && roundsOf(ended) >= minRounds) this.longestOutage = ended;

    this.#isLeading = true;
    this.#leaderTerm = term;
    this.outage = newOutage();
    // A node that nobody reaches keeps campaigning, whoever leads.
    for (const [id, candidacy] of ended.candidacies) {
      if (id !== leader && this.isNeverReached(candidacy)) this.outage.candidacies.set(id, candidacy);
    }
  }

  /** The event shows a leader, by its status or by one of its messages. */
  #takeLeader(reign: Reign, event: LogEvent): void {
    const { leader, term } = reign;
    if (term >= this.#leaderTerm) this.#leader = leader;
    if (term > this.#leaderTerm) this.#endOutage(reign);

    const { candidacies } = this.outage;
    const message = messageOf(event);
    if (message === null) {
      candidacies.delete(event.node);
      this.outage.stepDown = null;
      return;
    }
    if (message.type === "Append") this.#noteLog(message.to, message.entries.at(-1) ?? message.prev);
    if (message.type === "InstallSnapshot") this.#noteLog(message.to, message.snapshot);
    // The leader may hold entries of its term that it never delivered.
    this.#noteLog(leader, { index: Infinity, term });
    if (event.happened.kind === "message" && term >= (candidacies.get(message.to)?.term ?? Infinity)) {
      candidacies.delete(message.to);
    }
  }

  /** Whether a recorded node campaigns without ever having heard from a peer, as with a wrong address. */
  isNeverReached({ counts, node }: Candidacy): boolean {
    const isRecorded = counts.has("own RequestPreVoteResponse") || counts.has("own RequestVoteResponse");
    return isRecorded && !this.group.lossless && !this.#reached.has(node);
  }

  #takeCampaign(campaign: Campaign, line: number): void {
    const { candidate, request, term } = campaign;
    const isAlreadyDecided = term !== PRE_VOTE_TERM && term <= this.#leaderTerm;
    if (request !== undefined && isAlreadyDecided) return;
    const candidacy = countRound(this.outage, campaign, line);
    if (request === undefined) return;
    candidacy.last = request.last;
    this.#logs.set(candidate, request.last);
    const voter = voterOf(candidacy, request.to);
    voter[request.isDelivered ? "delivered" : "sent"]++;
    if (request.isDelivered || voter.delivered + voter.failed === 0) voter.requestLine = line;
  }

  /** Counts an answer that arrives after its candidate has begun another campaign. */
  #noteLateness(vote: Vote, event: LogEvent): void {
    const candidacy = this.outage.candidacies.get(vote.candidate);
    const message = messageOf(event);
    if (candidacy === undefined || message === null || !("term" in message)) return;
    // In a recorded log, a node's vote for itself shows when each campaign begins.
    if (vote.voter === vote.candidate) {
      candidacy.askedTerm = message.term;
      return;
    }
    const isOverdue = takeOverdueAnswer(voterOf(candidacy, vote.voter));
    const isForEarlierTerm = vote.verdict === "granted" && message.term < candidacy.askedTerm;
    if (isOverdue || isForEarlierTerm) {
      candidacy.late = { count: candidacy.late.count + 1, line: event.line, round: candidacy.rounds };
    }
  }

  #takeVote(vote: Vote, line: number): void {
    const { isDelivered, term, verdict } = vote;
    const candidacy = this.outage.candidacies.get(vote.candidate);
    if (candidacy === undefined) return;
    const voter = Object.assign(voterOf(candidacy, vote.voter), { sent: 0, delivered: 0, failed: 0 });
    const earlier = voter.answer?.verdict ?? "granted";
    // The voter's own line gives the reason, and the candidate's line only repeats the refusal.
    const hasReason = earlier !== "granted" && earlier !== "refused";
    if (verdict === "refused" && hasReason && isDefaultLog(this.group)) return;
    voter.answer = { line, term, verdict: this.#isUnexplained(vote, candidacy) ? "unexplained" : verdict };
    if (verdict === "granted" && isDelivered) this.#countMajority(candidacy, term);
  }

  /** Records a win if the candidate now has the votes of a majority for `term`. */
  #countMajority(candidacy: Candidacy, term: number): void {
    if (!this.#isCurrentRound(candidacy, term)) return;
    const votes = grantedVotesOf(candidacy, term).filter(([id]) => !this.group.played.has(id));
    const withOwnVote = votes.length + 1;
    if (withOwnVote >= majorityOf(this.voterCount)) recordWin(candidacy, term, votes);
  }

  /** Whether a vote for `term` is known to count for the campaign that the candidate is still running. */
  #isCurrentRound({ node, term: latestTerm, wonTerms }: Candidacy, term: number): boolean {
    // Pre-votes have no term, so only a lossless run shows which round they belong to.
    if (term === PRE_VOTE_TERM) return this.group.lossless !== undefined && wonTerms.size === 0;
    // A message of a later term has ended the campaign.
    return term === latestTerm && term >= (this.seenTerms.get(node) ?? 0);
  }

  get voterCount(): number {
    return (this.group.voters ?? this.group.nodes).length;
  }

  /** Whether the vote is a refusal for which the log shows neither a rival nor a newer entry. */
  #isUnexplained(vote: Vote, { last, node, term }: Candidacy): boolean {
    // Under message loss, a rival's campaign or a voter's newer entry may not show in the log.
    if (vote.verdict !== "refused" || !hasFailed(this.group) || isDefaultLog(this.group) || term === 0) return false;
    const hasRival = [...this.outage.terms.get(term)?.keys() ?? []].some((id) => id !== node);
    const held = this.#logs.get(vote.voter);
    return !hasRival && vote.term <= term && last !== null && held !== undefined && !isNewer(held, last);
  }

  #noteLog(node: NodeId, last: EntryId): void {
    const known = this.#logs.get(node);
    if (known === undefined || isNewer(last, known)) this.#logs.set(node, last);
  }
}
