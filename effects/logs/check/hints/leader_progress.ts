// Follows the last leader of a log and its followers, message by message, and counts the signs of stalled replication.
// `replication.ts` turns the final counts into hints.
//
// A `Streak` counts consecutive occurrences of one sign, and is reset by the progress that disproves it. A line is 0 if
// there is none. A time is NaN if it is unknown, so that every comparison with it is false.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import { endOf } from "../../../checks/mod.ts";
import { type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { isFromLeader, isFromPeer } from "../../../../core/message_origin.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { majorityOf, type NumberedGroup } from "./hint.ts";
import { Streak } from "./streak.ts";

/** A request that ends before an index which had already reached the follower, and so may truncate its log. */
export interface Shorter {
  readonly end: number;
  readonly line: number;
}

/** What has happened between the leader and one follower. */
export class Follower {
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
  /** An append of that kind, until it is answered. */
  openShorterAppend: Shorter | null = null;
  /** The previous index of the latest append, and its line. */
  prev = 0;
  appendLine = 0;
  /** The line of a rejection after which the leader has sent no append. */
  openRejection = 0;
  /** Whether no append or snapshot has reached the follower since its latest rejection. */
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
  /** The calls that the leader reports as failed, since the follower was last reached. */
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

/** Follows the messages of one leader in one term. */
export class LeaderProgress {
  readonly group: NumberedGroup;
  readonly id: NodeId;
  readonly term: number;
  readonly firstLine: number;
  readonly followers = new Map<NodeId, Follower>();
  /** The time of the latest event, or NaN. */
  now = NaN;
  hasSteppedDown = false;
  sendsHeartbeats = false;
  /** The highest index that the leader's appends show, and the first line that shows it. */
  lastIndex = 0;
  lastIndexLine = 0;
  /** The lowest index that is known to belong to the leader's term. */
  ownIndex = Infinity;
  commit = 0;
  /** The highest index that a majority acknowledged, and the line that completes that majority. */
  replicated = 0;
  replicatedLine = 0;
  /** Proposals that the leader received since it last sent a new entry. */
  readonly unsentProposals = new Streak();

  constructor(group: NumberedGroup, id: NodeId, term: number, line: number) {
    this.group = group;
    this.id = id;
    this.term = term;
    this.firstLine = line;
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
    this.now = at ?? NaN;
    if (happened.kind === "status" && node === this.id) {
      const { isStart, role = "leader" } = happened.status;
      this.hasSteppedDown ||= isStart === true || role !== "leader";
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
    if (message.type === "Propose" && node === this.id) this.unsentProposals.add(line);
    if (isFromPeer(message)) this.#takeDelivery(message, line);
  }

  #takeDelivery(message: PeerMessage, line: number): void {
    const { from, term, to, type } = message;
    if (from !== this.id && to !== this.id) return;
    if (term > this.term && !type.includes("PreVote")) {
      this.hasSteppedDown = true;
    } else if (isFromLeader(message)) {
      if (from === this.id && term === this.term) this.#takeRequest(message, this.#follower(to), line);
    } else if (to === this.id && (type === "AppendResponse" || type === "HeartbeatResponse")) {
      this.#takeResponse(message, this.#follower(from), line);
    }
  }

  #takeResponse(response: PeerMessage, follower: Follower, line: number): void {
    // Some implementations respond with no term, or with the one that they had before the request.
    if (response.term < this.term && follower.unanswered.count === 0) return;
    follower.missingResponses--;
    follower.maxResponsesInRow = Math.max(follower.maxResponsesInRow, ++follower.responsesInRow);
    follower.unanswered.reset();
    follower.unansweredBeats.reset();
    follower.failedCalls.reset();
    follower.lastResponseLine = line;
    if (this.commit < this.lastIndex) follower.sinceProgress.add(line);

    if (response.type === "AppendResponse") {
      follower.answeredBeats = 0;
      follower.unansweredAppends.reset();
      if (O.isSome(response.hint)) this.#takeRejection(response.index, follower, line);
      else this.#takeAck(response.index, follower, line);
    } else {
      follower.answeredBeats = follower.unansweredAppends.count > 0 ? follower.answeredBeats + 1 : 0;
      if (follower.wasLagging) follower.idle.add(line);
    }
  }

  /** What the leader has done, even if the network drops the message. */
  #takeSend(message: Append | Heartbeat | InstallSnapshot, follower: Follower, line: number): void {
    if (message.type === "InstallSnapshot") return this.#takeSentSnapshot(message, follower);
    if (message.type === "Append") this.#takeSentAppend(message, follower, line);

    if (message.commit <= this.commit) return;
    this.commit = message.commit;
    for (const { sinceProgress, staleCommits } of this.followers.values()) {
      sinceProgress.reset();
      staleCommits.reset();
    }
  }

  #takeSentSnapshot({ snapshot }: InstallSnapshot, follower: Follower): void {
    if (snapshot.term === this.term) this.ownIndex = Math.min(this.ownIndex, snapshot.index);
    follower.idle.reset();
    follower.neglectedSince = this.now;
    if (snapshot.index < follower.prev) follower.repeats.reset();
    follower.openRejection = 0;
  }

  #takeSentAppend({ entries, prev }: Append, follower: Follower, line: number): void {
    const end = prev.index + entries.length;
    if (end > this.lastIndex) {
      // The followers that were up to date lack an entry from now on.
      for (const other of this.followers.values()) if (other.match >= this.lastIndex) other.neglectedSince = this.now;
      this.lastIndex = end;
      this.lastIndexLine = line;
      this.unsentProposals.reset();
    }
    // Formats that omit the terms of entries give them as 0.
    const ownEntry = prev.term === this.term ? prev : entries.find(({ term }) => term === this.term || term === 0);
    this.ownIndex = Math.min(this.ownIndex, ownEntry?.index ?? Infinity);

    if (entries.length > 0 || end >= this.lastIndex) follower.idle.reset();
    if (entries.length > 0) follower.neglectedSince = this.now;
    if (prev.index < follower.prev) follower.repeats.reset();
    follower.openRejection = 0;
  }

  /** A message of the leader reaches the follower. */
  #takeRequest(message: Append | Heartbeat | InstallSnapshot, follower: Follower, line: number): void {
    this.#takeSend(message, follower, line);
    follower.missingResponses++;
    follower.responsesInRow = 0;
    follower.unanswered.add(line);
    if (message.type === "InstallSnapshot") return deliverSnapshot(message, follower, line);

    // Some implementations put no commit index in heartbeats.
    const hasCommit = message.type === "Append" || message.commit > 0;
    if (hasCommit && this.commit < this.replicated && follower.match >= this.replicated) {
      follower.staleCommits.add(line);
    }
    if (message.type === "Append") {
      deliverAppend(message, follower, line);
    } else {
      follower.unansweredBeats.add(line);
      this.sendsHeartbeats = true;
    }
    const isEmpty = message.type === "Heartbeat" || message.entries.length === 0;
    follower.wasLagging = isEmpty && Math.max(follower.match, follower.reached) < this.lastIndex;
  }

  #takeRejection(prev: number, follower: Follower, line: number): void {
    follower.openShorterAppend = null;
    follower.neglectedSince = this.now;
    follower.allRejections.add(follower.appendLine);
    follower.lowestRejected = Math.min(follower.lowestRejected, prev);
    follower.reached = 0;
    follower.openRejection = line;
    follower.isRejecting = true;
  }

  #takeAck(index: number, follower: Follower, line: number): void {
    follower.shorterAppend = follower.openShorterAppend ?? follower.shorterAppend;
    follower.openShorterAppend = null;
    const answersAppend = follower.appendLine > follower.allSnapshots.last;
    if (answersAppend && (index > follower.match || index >= this.lastIndex)) {
      follower.allRejections.reset();
      follower.allSnapshots.reset();
      follower.lowestRejected = Infinity;
    }
    follower.repeats.reset();
    follower.openRejection = 0;
    follower.isRejecting = false;
    if (index <= follower.match) {
      if (follower.wasLagging) follower.idle.add(line);
      return;
    }

    follower.match = index;
    follower.matchLine = line;
    follower.matchedLine = follower.reachedLine;
    follower.wasLagging = false;
    follower.idle.reset();
    follower.snapshots.reset();
    this.#updateReplicated(line);
  }

  #updateReplicated(line: number): void {
    const voters = this.group.voters ?? this.group.nodes;
    const descending = voters.map((id) => this.followers.get(id)?.match ?? 0).sort((a, b) => b - a);
    const neededFollowers = majorityOf(voters.length) - 1;
    const replicated = Math.min(descending[neededFollowers - 1] ?? 0, this.lastIndex);
    if (replicated > this.replicated) {
      this.replicated = replicated;
      this.replicatedLine = line;
    }
  }

  #follower(id: NodeId): Follower {
    return entryOf(this.followers, id, () => new Follower());
  }
}

function deliverSnapshot({ snapshot: { index } }: InstallSnapshot, follower: Follower, line: number): void {
  if (index < Math.max(follower.match, follower.reached)) follower.shorterSnapshot = { end: index, line };
  if (index <= follower.reached) follower.snapshots.add(line);
  follower.allSnapshots.add(line);
  follower.snapshotIndex = index;
  follower.reached = index;
  follower.isRejecting = false;
  follower.wasLagging = false;
}

function deliverAppend(append: Append, follower: Follower, line: number): void {
  const { entries, prev } = append;
  const end = endOf(append).index;
  if (end < Math.max(follower.match, follower.reached)) follower.openShorterAppend = { end, line };
  if (entries.length > 0) follower.unansweredAppends.add(line);
  if (follower.isRejecting && prev.index >= follower.prev) follower.repeats.add(line);
  if (prev.index + entries.length > follower.reached) {
    follower.reached = prev.index + entries.length;
    follower.reachedLine = line;
  }
  follower.prev = prev.index;
  follower.appendLine = line;
  follower.isRejecting = false;
}
