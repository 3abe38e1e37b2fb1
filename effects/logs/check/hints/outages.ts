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
import { entryOf } from "../../../base/collections/entry_of.ts";
import { hasFailed, isDefaultLog, majorityOf } from "./hint.ts";

/** What a peer does with a candidate's requests. Lines are 0 if there is none. */
export interface Voter {
  /** The requests since the last answer: sent, delivered, and reported as failed. */
  sent: number;
  delivered: number;
  failed: number;
  /** The requests that were still open after the last answer. */
  overdue: number;
  /** The line that best shows the unanswered request. */
  requestLine: number;
  answer: {
    readonly line: number;
    readonly term: number;
    /** `unexplained` means that the log shows no ground for the refusal. */
    readonly verdict: Vote["verdict"] | "unexplained";
  } | null;
}

/** The campaigns of one node since it last had a leader. */
export interface Candidacy {
  readonly node: NodeId;
  readonly firstLine: number;
  /** The highest term in which the node asked for real votes. */
  term: number;
  last: EntryId | null;
  /** Logs show a campaign in different ways, so each way is counted, and `rounds` is the highest count. */
  readonly counts: Map<string, { count: number; term: number }>;
  /** All terms in which the node asked for real votes. `rounds` is at least their number. */
  readonly terms: Set<number>;
  rounds: number;
  /** The first lines of the last two rounds. */
  roundLines: readonly [previous: number, latest: number];
  readonly voters: Map<NodeId, Voter>;
  /** The terms in which a majority's votes reached the node. */
  readonly wonTerms: Set<number>;
  /** The rounds since its last real campaign in which a majority's pre-votes reached it. */
  readonly wonPreVotes: Set<number>;
  /** The peers whose votes made its latest majority, with their lines, and the most votes of peers in any majority. */
  winningVotes: readonly (readonly [voter: NodeId, line: number])[];
  maxVotes: number;
  /** The highest term that the node is known to have asked for, with pre-votes too. */
  askedTerm: number;
  /** The answers that arrived after it had begun another campaign, with the line and the round of the latest. */
  late: { readonly count: number; readonly line: number; readonly round: number };
  /** Whether the node went back to being a follower. */
  hasYielded: boolean;
  /** Whether its last campaign ended the outage. */
  hasWon: boolean;
}

/** A time without a new leader. */
export interface Outage {
  readonly candidacies: Map<NodeId, Candidacy>;
  /** For each term, its candidates and the first line of each. */
  readonly terms: Map<number, Map<NodeId, number>>;
  stepDown: { readonly node: NodeId; readonly line: number } | null;
  /** The last line on which the previous leader shows that it was still leading until then, or 0. */
  leadingLine: number;
  /** The line on which the next leader appears, or 0. */
  endLine: number;
}

function newOutage(): Outage {
  return { candidacies: new Map(), terms: new Map(), stepDown: null, leadingLine: 0, endLine: 0 };
}

/** The most campaigns of one node, among those that were still campaigning after the previous leader was deposed. */
function roundsOf({ candidacies, leadingLine }: Outage): number {
  return [...candidacies.values()].reduce(
    (max, { roundLines, rounds }) => leadingLine < roundLines[0] ? Math.max(max, rounds) : max,
    0,
  );
}

/** What the peer `id` has done with the requests of a candidacy so far. */
export function voterOf({ voters }: Candidacy, id: NodeId): Voter {
  return entryOf(voters, id, () => ({ sent: 0, delivered: 0, failed: 0, overdue: 0, requestLine: 0, answer: null }));
}

/** An outage with fewer rounds is a normal election. */
const MIN_OUTAGE_ROUNDS = 3;

function newCandidacy(node: NodeId, line: number): Candidacy {
  return {
    node,
    firstLine: line,
    term: 0,
    last: null,
    counts: new Map(),
    terms: new Set(),
    rounds: 0,
    roundLines: [line, line],
    voters: new Map(),
    wonTerms: new Set(),
    wonPreVotes: new Set(),
    winningVotes: [],
    maxVotes: 0,
    askedTerm: 0,
    late: { count: 0, line: 0, round: 0 },
    hasYielded: false,
    hasWon: false,
  };
}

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

    const candidacy = this.outage.candidacies.get(node);
    if (happened.kind === "status" && happened.status.role !== undefined && candidacy !== undefined) {
      candidacy.hasYielded = happened.status.role === "follower";
    }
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
    if (request !== undefined && term > 0 && term <= this.#leaderTerm) return;
    const candidacy = this.#countRound(campaign, line);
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
    const voter = voterOf(candidacy, vote.voter);
    const isOverdue = voter.delivered === 0 && voter.overdue > 0;
    voter.overdue = Math.max(0, (voter.delivered || voter.overdue) - 1);
    if (isOverdue || (vote.verdict === "granted" && message.term < candidacy.askedTerm)) {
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
    if (verdict === "refused" && isDefaultLog(this.group) && earlier !== "granted" && earlier !== "refused") return;
    voter.answer = { line, term, verdict: this.#isUnexplained(vote, candidacy) ? "unexplained" : verdict };
    if (verdict === "granted" && isDelivered) this.#countMajority(candidacy, term);
  }

  /** Records a win if the candidate now has the votes of a majority for `term`. */
  #countMajority(candidacy: Candidacy, term: number): void {
    // A later term has ended the campaign.
    if (term > 0 && (term !== candidacy.term || term < (this.seenTerms.get(candidacy.node) ?? 0))) return;
    // Pre-votes have no term, so only a lossless run shows which round they belong to.
    if (term === 0 && (!this.group.lossless || candidacy.wonTerms.size > 0)) return;

    const [, latestRoundLine] = candidacy.roundLines;
    const since = term === 0 ? latestRoundLine : 0;
    const votes: (readonly [voter: NodeId, line: number])[] = [];
    for (const [id, { answer }] of candidacy.voters) {
      if (answer?.verdict !== "granted" || this.group.played.has(id)) continue;
      if (answer.term === term && answer.line > since) votes.push([id, answer.line]);
    }
    if (votes.length + 1 < majorityOf(this.voterCount)) return;
    if (term > 0) candidacy.wonTerms.add(term);
    else candidacy.wonPreVotes.add(candidacy.rounds);
    candidacy.winningVotes = votes;
    candidacy.maxVotes = Math.max(candidacy.maxVotes, votes.length);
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

  /** Counts a sign of a campaign, unless it only repeats one of the same term. */
  #countRound({ candidate: node, sign, term }: Campaign, line: number): Candidacy {
    const candidacy = entryOf(this.outage.candidacies, node, () => newCandidacy(node, line));
    const seen = entryOf(candidacy.counts, sign, () => ({ count: 0, term: 0 }));
    if (term > 0) {
      if (term <= seen.term) return candidacy;
      seen.term = term;
      candidacy.wonPreVotes.clear();
      if (candidacy.wonTerms.size === 0) candidacy.maxVotes = 0;
      candidacy.term = Math.max(candidacy.term, term);
      entryOf(entryOf(this.outage.terms, term, () => new Map()), node, () => line);
      // Each voter's log may show different campaigns.
      candidacy.terms.add(term);
    }
    const rounds = Math.max(++seen.count, candidacy.terms.size);
    if (rounds > candidacy.rounds) {
      candidacy.rounds = rounds;
      candidacy.roundLines = [candidacy.roundLines[1], line];
    }
    return candidacy;
  }
}
