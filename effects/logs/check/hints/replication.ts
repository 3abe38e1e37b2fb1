// Finds why the last leader of a log does not replicate or commit.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, AppendResponse, Heartbeat, InstallSnapshot } from "../../../../core/message.ts";
import { endOf } from "../../../checks/mod.ts";
import { FORMATS } from "../../events/format_traits.ts";
import { type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { isFromLeader, isFromPeer } from "../../../../core/message_origin.ts";
import type { Reign } from "./campaigns.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { type Finder, hasFailed, hasWaited, isDefaultLog, majorityOf, type NumberedGroup } from "./hint.ts";
import { type FoundHint, type Loss, LOSSES } from "./hint_facts.ts";
import { nodesIn } from "./kinds/row.ts";
import { Streak } from "./streak.ts";

interface Shorter {
  readonly end: number;
  readonly line: number;
}

class Follower {
  /** The highest acknowledged index, and its line. */
  match = 0;
  matchLine = 0;
  /** The line on which that index reached the follower. */
  matchedLine = 0;
  /** The highest index that reached the follower since its last rejection, and its line. */
  reached = 0;
  reachedLine = 0;
  /** The latest snapshot and the latest accepted append that end before an index that had reached it. */
  shorterSnapshot: Shorter | null = null;
  shorterAppend: Shorter | null = null;
  /** Such an append, until it is answered. */
  openShorterAppend: Shorter | null = null;
  /** The previous index of the latest append, and its line. */
  prev = 0;
  appendLine = 0;
  /** The line of a rejection after which the leader has sent no append, and whether none has arrived. */
  openRejection = 0;
  isRejecting = false;
  /** Whether the follower lagged when the latest heartbeat or empty append reached it. */
  wasLagging = false;
  /** The time since which it has lacked an entry, without getting an entry, a snapshot or an append to reject. */
  neglectedSince = NaN;
  lastResponseLine = 0;
  /** The number of requests, minus that of responses. Merging can put a response before its request. */
  missingResponses = 0;
  /** The responses since the last request, and the most so far. That many have been in flight at once. */
  responsesInRow = 0;
  maxResponsesInRow = 0;
  /** The leader's messages since the last response, and the heartbeats among them. */
  readonly unanswered = new Streak();
  readonly unansweredBeats = new Streak();
  /** Appends with entries since the last append response, and the heartbeats that were answered after the first. */
  readonly unansweredAppends = new Streak();
  answeredBeats = 0;
  readonly failedCalls = new Streak();
  /** Positive responses while the follower lags and gets no entries. */
  readonly idle = new Streak();
  /** Appends after a rejection that start no earlier than the rejected one. */
  readonly repeats = new Streak();
  /**
   * The rejections and snapshots since an append last advanced the follower, and the lowest previous index that it has
   * rejected. Without loss, these count as repetitions even if they differ from each other.
   */
  readonly allRejections = new Streak();
  readonly allSnapshots = new Streak();
  lowestRejected = Infinity;
  /** Snapshots that end no later than what had already reached the follower, and the index of the latest one. */
  readonly snapshots = new Streak();
  snapshotIndex = 0;
  /** Responses since the commit index last rose or covered the log. */
  readonly sinceProgress = new Streak();
  /** Messages that carry a commit index below an index that a majority acknowledged. */
  readonly staleCommits = new Streak();
}

export function replicationFinders(group: NumberedGroup, reigns: readonly Reign[]): readonly Finder[] {
  const reign = reigns.at(-1);
  if (reign === undefined || group.played.has(reign.leader)) return [];
  const leader = new Leader(group, reign.leader, reign.term, reign.line);
  return [{
    take: (event) => event.line >= reign.line ? leader.take(event) : leader.countEarlyResponse(event),
    finish: () => leader.diagnose(),
  }];
}

class Leader {
  readonly #group: NumberedGroup;
  readonly id: NodeId;
  readonly term: number;
  readonly #firstLine: number;
  readonly #followers = new Map<NodeId, Follower>();
  /** The time of the latest event, or NaN. */
  #now = NaN;
  #hasSteppedDown = false;
  #sendsHeartbeats = false;
  /** The highest index that the leader's appends show, and the first line that shows it. */
  #lastIndex = 0;
  #lastIndexLine = 0;
  /** The lowest index that is known to belong to the leader's term. */
  #ownIndex = Infinity;
  #commit = 0;
  /** The highest index that a majority acknowledged, and the line that completes that majority. */
  #replicated = 0;
  #replicatedLine = 0;
  /** Proposals that the leader received since it last sent a new entry. */
  readonly #unsent = new Streak();

  constructor(group: NumberedGroup, id: NodeId, term: number, line: number) {
    this.#group = group;
    this.id = id;
    this.term = term;
    this.#firstLine = line;
    if (group.lossless) {
      for (const node of group.nodes) if (node !== id) this.#follower(node);
    }
  }

  /** Merging can put rejections before the leader's first append. */
  countEarlyResponse(event: LogEvent): void {
    const message = peerMessageOf(event);
    const isAnswer = message?.type === "AppendResponse" || message?.type === "HeartbeatResponse";
    if (isAnswer && message.to === this.id && message.term === this.term) {
      this.#follower(message.from).missingResponses--;
    }
  }

  take({ at, happened, line, node }: LogEvent): void {
    this.#now = at ?? NaN;
    if (happened.kind === "status" && node === this.id) {
      const { isStart, role = "leader" } = happened.status;
      this.#hasSteppedDown ||= isStart === true || role !== "leader";
    } else if (happened.kind === "remark" && node === this.id) {
      const { remark } = happened;
      if (remark.type === "unreachable") this.#follower(remark.peer).failedCalls.add(line);
      if (remark.type === "reachable") this.#follower(remark.peer).failedCalls.reset();
    } else if (happened.kind === "sent" && node === this.id) {
      const { sent } = happened;
      if (isFromLeader(sent) && sent.term === this.term) this.#takeSend(sent, this.#follower(sent.to), line);
    }
    if (happened.kind !== "message") return;
    const { message } = happened;
    if (message.type === "Propose" && node === this.id) this.#unsent.add(line);
    if (!isFromPeer(message)) return;
    const { from, term, to, type } = message;
    if (term > this.term && !type.includes("PreVote") && (from === this.id || to === this.id)) {
      this.#hasSteppedDown = true;
    } else if (isFromLeader(message)) {
      if (from === this.id && term === this.term) this.#takeRequest(message, this.#follower(to), line);
    } else if (to === this.id && (type === "AppendResponse" || type === "HeartbeatResponse")) {
      // Some implementations respond with no term, or with the one that they had before the request.
      const follower = this.#follower(from);
      if (term < this.term && follower.unanswered.count === 0) return;
      follower.missingResponses--;
      follower.maxResponsesInRow = Math.max(follower.maxResponsesInRow, ++follower.responsesInRow);
      follower.unanswered.reset();
      follower.unansweredBeats.reset();
      follower.answeredBeats = type === "HeartbeatResponse" && follower.unansweredAppends.count > 0
        ? follower.answeredBeats + 1
        : 0;
      if (type === "AppendResponse") follower.unansweredAppends.reset();
      follower.failedCalls.reset();
      follower.lastResponseLine = line;
      if (this.#commit < this.#lastIndex) follower.sinceProgress.add(line);
      if (message.type === "AppendResponse") this.#takeAppendResponse(message, follower, line);
      else if (follower.wasLagging) follower.idle.add(line);
    }
  }

  /** What the leader has done, even if the network drops the message. */
  #takeSend(message: Append | Heartbeat | InstallSnapshot, follower: Follower, line: number): void {
    if (message.type !== "Heartbeat") {
      const { entries, prev } = message.type === "Append" ? message : { entries: [], prev: message.snapshot };
      const last = prev.index + entries.length;
      if (last > this.#lastIndex && message.type === "Append") {
        for (const one of this.#followers.values()) if (one.match >= this.#lastIndex) one.neglectedSince = this.#now;
        this.#lastIndex = last;
        this.#lastIndexLine = line;
        this.#unsent.reset();
      }
      // Formats that omit the terms of entries give them as 0.
      const own = prev.term === this.term ? prev : entries.find(({ term }) => term === this.term || term === 0);
      this.#ownIndex = Math.min(this.#ownIndex, own?.index ?? Infinity);
      if (message.type !== "Append" || entries.length > 0 || last >= this.#lastIndex) follower.idle.reset();
      if (message.type !== "Append" || entries.length > 0) follower.neglectedSince = this.#now;
      if (prev.index < follower.prev) follower.repeats.reset();
      follower.openRejection = 0;
    }
    if (message.type === "InstallSnapshot" || message.commit <= this.#commit) return;
    this.#commit = message.commit;
    for (const { sinceProgress, staleCommits } of this.#followers.values()) {
      sinceProgress.reset();
      staleCommits.reset();
    }
  }

  #takeRequest(message: Append | Heartbeat | InstallSnapshot, follower: Follower, line: number): void {
    this.#takeSend(message, follower, line);
    follower.missingResponses++;
    follower.responsesInRow = 0;
    follower.unanswered.add(line);
    if (message.type === "Heartbeat") follower.unansweredBeats.add(line);
    this.#sendsHeartbeats ||= message.type === "Heartbeat";
    if (message.type !== "Heartbeat" && endOf(message).index < Math.max(follower.match, follower.reached)) {
      follower[message.type === "Append" ? "openShorterAppend" : "shorterSnapshot"] = {
        end: endOf(message).index,
        line,
      };
    }
    if (message.type === "InstallSnapshot") {
      if (message.snapshot.index <= follower.reached) follower.snapshots.add(line);
      follower.allSnapshots.add(line);
      follower.snapshotIndex = message.snapshot.index;
      Object.assign(follower, { reached: message.snapshot.index, isRejecting: false, wasLagging: false });
      return;
    }
    // Some implementations put no commit index in heartbeats.
    const hasCommit = message.type === "Append" || message.commit > 0;
    if (hasCommit && this.#commit < this.#replicated && follower.match >= this.#replicated) {
      follower.staleCommits.add(line);
    }
    if (message.type === "Append") {
      const { entries, prev } = message;
      if (entries.length > 0) follower.unansweredAppends.add(line);
      if (follower.isRejecting && prev.index >= follower.prev) follower.repeats.add(line);
      const reached = Math.max(follower.reached, prev.index + entries.length);
      if (reached > follower.reached) follower.reachedLine = line;
      follower.reached = reached;
      follower.prev = prev.index;
      follower.appendLine = line;
      follower.isRejecting = false;
    }
    follower.wasLagging = Math.max(follower.match, follower.reached) < this.#lastIndex &&
      (message.type === "Heartbeat" || message.entries.length === 0);
  }

  #takeAppendResponse({ hint, index }: AppendResponse, follower: Follower, line: number): void {
    if (O.isNone(hint)) follower.shorterAppend = follower.openShorterAppend ?? follower.shorterAppend;
    follower.openShorterAppend = null;
    if (O.isSome(hint)) {
      follower.neglectedSince = this.#now;
      follower.allRejections.add(follower.appendLine);
      follower.lowestRejected = Math.min(follower.lowestRejected, index);
      Object.assign(follower, { reached: 0, openRejection: line, isRejecting: true });
      return;
    }
    if (follower.appendLine > follower.allSnapshots.last && (index > follower.match || index >= this.#lastIndex)) {
      follower.allRejections.reset();
      follower.allSnapshots.reset();
      follower.lowestRejected = Infinity;
    }
    follower.repeats.reset();
    follower.openRejection = 0;
    follower.isRejecting = false;
    if (index <= follower.match) return follower.wasLagging ? follower.idle.add(line) : undefined;
    Object.assign(follower, { match: index, matchLine: line, matchedLine: follower.reachedLine, wasLagging: false });
    follower.idle.reset();
    follower.snapshots.reset();
    const voters = this.#group.voters ?? this.#group.nodes;
    const matches = voters.map((id) => this.#followers.get(id)?.match ?? 0).sort((a, b) => b - a);
    const replicated = Math.min(matches[majorityOf(voters.length) - 2] ?? 0, this.#lastIndex);
    if (replicated > this.#replicated) {
      this.#replicated = replicated;
      this.#replicatedLine = line;
    }
  }

  #follower(id: NodeId): Follower {
    return entryOf(this.#followers, id, () => new Follower());
  }

  diagnose(): readonly FoundHint[] {
    if (this.#hasSteppedDown) return [];
    const followers = [...this.#followers].filter(([id, { failedCalls }]) =>
      failedCalls.count > 0 || !this.#group.played.has(id)
    );
    const perFollower = followers.flatMap(([id, follower]) => this.#diagnoseFollower(id, follower));
    // Rejections of an acknowledged index have a name of their own.
    const kinds = perFollower.map(({ facts }) => "sinceAccepted" in facts && facts.sinceAccepted ? "lost" : facts.kind);
    const firstOfEachKind = perFollower.filter((_, i) => kinds.indexOf(kinds[i]) === i);
    const commit = followers.length === 0 ? [] : this.#diagnoseCommit(followers.map(([, follower]) => follower));
    return [
      ...commit.filter(({ facts }) => facts.kind !== "followers-unreachable" || perFollower.length === 0),
      ...firstOfEachKind,
    ];
  }

  /** In the paper, a leader need not retry or announce a commit before its next heartbeat. */
  get #waitsForHeartbeat(): boolean {
    return FORMATS[this.#group.format].hasWholeCalls === true;
  }

  /** The number of repetitions that a hint needs. */
  #min(ifFailed: number, otherwise: number): number {
    return hasFailed(this.#group) ? ifFailed : otherwise;
  }

  #diagnoseFollower(id: NodeId, follower: Follower): readonly FoundHint[] {
    const { appendLine, failedCalls, idle, match, matchLine, openRejection, unanswered } = follower;
    const { lossless } = this.#group;
    const { prev, repeats, snapshots } = lossless
      ? { prev: follower.lowestRejected, repeats: follower.allRejections, snapshots: follower.allSnapshots }
      : follower;
    const repeatsSnapshots = snapshots.count >= this.#min(3, 8);
    const node = nodesIn(this.#group, id);
    const link = { leader: this.id, node: id };
    const isNeglected = lossless !== undefined && match < this.#lastIndex &&
      2 * (this.#now - follower.neglectedSince) >= lossless.timeoutMs;
    // A leader may have gone back correctly, and then have stopped, or turned to snapshots.
    if (repeats.count >= this.#min(3, 8) && !isNeglected && !(lossless && repeatsSnapshots)) {
      const isAcknowledged = prev > 0 && prev <= match;
      const [snapshotLine, shorterLine] = [follower.shorterSnapshot, follower.shorterAppend]
        .map((one) =>
          isAcknowledged && one !== null && one.end < prev && one.line > follower.matchedLine ? one.line : 0
        );
      const hasHappened: Record<Loss, boolean> = {
        crash: this.#group.facts !== undefined && this.#group.mayRestart(id, matchLine, repeats.last),
        compaction: this.#group.compacts(id, matchLine, repeats.last),
        snapshot: snapshotLine > 0,
        shorterAppend: shorterLine > 0,
      };
      const sinceAccepted = isAcknowledged ? LOSSES.filter((loss) => hasHappened[loss]) : null;
      return [{
        facts: {
          kind: "appends-rejected",
          ...link,
          prev,
          count: repeats.count,
          sinceAccepted,
          hasAnyAccepted: match > 0,
        },
        quotes: [
          [isAcknowledged ? matchLine : 0, `${node} acknowledges index ${match}`],
          [snapshotLine, `${node} gets a snapshot that ends earlier`],
          [shorterLine, `${node} accepts an append that ends earlier`],
          [repeats.first, "the leader retries"],
          [repeats.last, "it retries again"],
          [openRejection, `${node} rejects the append`],
        ],
      }];
    }
    if (repeatsSnapshots) {
      return [{
        facts: {
          kind: "snapshot-repeated",
          ...link,
          count: snapshots.count + (lossless ? 0 : 1),
          ...match >= follower.snapshotIndex && { isAnswered: true, isAckTooLow: false },
        },
        quotes: [[snapshots.first, "a snapshot is repeated"], [snapshots.last, "and again"]],
      }];
    }
    const lagging = { kind: "lagging-follower", ...link, lastIndex: this.#lastIndex } as const;
    if (idle.count >= this.#min(this.#waitsForHeartbeat ? 3 : 1, 8)) {
      return [{
        facts: { ...lagging, answersHeartbeats: true, hasRejected: false },
        quotes: [
          [matchLine, `${node} acknowledges index ${match}`],
          [this.#lastIndexLine, `the leader has index ${this.#lastIndex}`],
          [idle.last, `${node} answers a heartbeat, and no append follows`],
        ],
      }];
    }
    if (
      openRejection > 0 && !this.#waitsForHeartbeat && hasFailed(this.#group) && match < this.#lastIndex &&
      unanswered.count === 0
    ) {
      return [{
        facts: {
          ...lagging,
          answersHeartbeats: false,
          hasRejected: true,
          latest: { kind: "append", isAcknowledged: false },
        },
        quotes: [[appendLine, "the leader's last append"], [openRejection, `${node} rejects it`]],
      }];
    }
    if (follower.answeredBeats >= this.#min(3, 12)) {
      const { count, first, last } = follower.unansweredAppends;
      return [{
        facts: { kind: "unanswered-requests", ...link, count, answersHeartbeats: true },
        quotes: [[first, "the first unanswered append"], [last, "the last one"]],
      }];
    }
    // Appends come in bursts, so only heartbeats show that time passes.
    const { count } = this.#sendsHeartbeats ? follower.unansweredBeats : unanswered;
    const mayBeInFlight = !hasFailed(this.#group) && count <= 2 * follower.maxResponsesInRow;
    if (Math.min(count, follower.missingResponses) >= this.#min(3, 12) && !mayBeInFlight) {
      return [{
        facts: { kind: "unanswered-requests", ...link, count: unanswered.count, answersHeartbeats: false },
        quotes: [[unanswered.first, "the first unanswered message"], [unanswered.last, "the last one"]],
      }];
    }
    if (isNeglected) {
      return [{
        facts: { ...lagging, answersHeartbeats: false, hasRejected: openRejection > 0 },
        quotes: [
          [this.#lastIndexLine, `the leader has index ${this.#lastIndex}`],
          [appendLine, `the leader's last append to ${node}`],
          [follower.lastResponseLine, `the last response of ${node}`],
        ],
      }];
    }
    if (failedCalls.count >= (isDefaultLog(this.#group) ? 5 : 20)) {
      return [{
        facts: { kind: "unreachable-follower", ...link, count: failedCalls.count },
        quotes: [[failedCalls.first, "the first failure"], [failedCalls.last, "the last one"]],
      }];
    }
    return [];
  }

  #diagnoseCommit(followers: readonly Follower[]): readonly FoundHint[] {
    const group = this.#group;
    // Every hint here says that the commit index is behind.
    if (group.isCommitAmbiguous && this.#commit > 0 && this.#commit + 1 >= this.#lastIndex) return [];
    const leader = this.id;
    const longest = (streaks: readonly Streak[]): Streak => streaks.reduce((a, b) => b.count > a.count ? b : a);
    const waiting = longest(followers.map(({ sinceProgress }) => sinceProgress));
    const hasResponses = followers.some(({ lastResponseLine }) => lastResponseLine > 0);
    const needsEmptyEntry = hasFailed(group) && hasResponses && FORMATS[group.format].needsEmptyEntry;
    if (this.#ownIndex === Infinity && (needsEmptyEntry || waiting.count >= this.#min(3, 12))) {
      const uncommitted = this.#commit < this.#lastIndex ? this.#lastIndex : null;
      return [{
        facts: { kind: "no-entry-of-term", leader, term: this.term, uncommitted },
        quotes: [[this.#firstLine, "it acts as leader"], [
          this.#lastIndexLine,
          `its log ends at index ${this.#lastIndex}`,
        ]],
      }];
    }
    const stale = longest(followers.map(({ staleCommits }) => staleCommits));
    const isSettled = hasFailed(group) && !this.#waitsForHeartbeat &&
      followers.every(({ unanswered }) => unanswered.count === 0);
    // A handler logs its response even if that never arrives.
    const minStale = this.#waitsForHeartbeat && !hasWaited(group) ? 12 : this.#min(3, 12);
    // If the voters may have changed, the size of a majority is unknown.
    const isCommittable = group.voters !== null && group.nodes.length > 2 && this.#replicated >= this.#ownIndex;
    if (isCommittable && this.#commit < this.#replicated && (isSettled || stale.count >= minStale)) {
      const next = Math.max(this.#commit + 1, this.#ownIndex);
      const isOnAllNodes = group.voters.every((id) => id === leader || (this.#followers.get(id)?.match ?? 0) >= next);
      return [{
        facts: { kind: "commit-stalled", leader, replicated: this.#replicated, commit: this.#commit, isOnAllNodes },
        quotes: [[this.#replicatedLine, "this completes the majority"], [
          stale.last,
          "the commit index is still behind",
        ]],
      }];
    }
    const voters = group.voters ?? [];
    const silent = voters.filter((id) =>
      id !== this.id && (this.#followers.get(id)?.lastResponseLine ?? 0) < waiting.first &&
      (this.#followers.get(id)?.match ?? 0) < this.#lastIndex
    );
    const hasQuorum = group.voters === null || voters.length - silent.length >= majorityOf(voters.length);
    if (!hasQuorum && this.#replicated < this.#lastIndex && waiting.count >= (hasWaited(group) ? 5 : 20)) {
      return [{
        facts: { kind: "followers-unreachable", leader, lastIndex: this.#lastIndex, silent },
        quotes: [[this.#lastIndexLine, "it sends the entry"], [waiting.last, "only a minority answers"]],
      }];
    }
    const answersLater = followers.some(({ lastResponseLine }) => lastResponseLine > this.#unsent.first);
    if (hasFailed(group) && this.#unsent.count > 0 && answersLater && this.#commit >= this.#lastIndex) {
      return [{
        facts: { kind: "proposal-not-sent", leader },
        quotes: [[this.#unsent.first, "the proposal"]],
      }];
    }
    return [];
  }
}
