// Follows the last leader of a log message by message, and counts the signs of stalled replication.
// `follower_progress.ts` has the counts for each follower, and `replication.ts` turns the final counts into hints.
//
// A `Streak` counts consecutive occurrences of one sign, and is reset by the progress that disproves it. A line is 0 if
// there is none. A time is NaN if it is unknown, so that every comparison with it is false.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, PeerMessage } from "../../../../core/message.ts";
import { type Happened, type LogEvent, peerMessageOf } from "../../events/log_event.ts";
import { isFromLeader, isFromPeer } from "../../../../core/message_origin.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import { majorityOf, type NumberedGroup } from "./hint.ts";
import { Streak } from "./streak.ts";
import { Follower } from "./follower_progress.ts";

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
    if (node === this.id) this.#takeOwnEvent(happened, line);
    if (happened.kind === "message" && isFromPeer(happened.message)) this.#takeDelivery(happened.message, line);
  }

  /** An event of the leader itself. */
  #takeOwnEvent(happened: Happened, line: number): void {
    switch (happened.kind) {
      case "status": {
        const { isStart, role = "leader" } = happened.status;
        if (isStart === true || role !== "leader") this.hasSteppedDown = true;
        break;
      }
      case "remark": {
        const { remark } = happened;
        if (remark.type === "unreachable") this.#follower(remark.peer).failedCalls.add(line);
        if (remark.type === "reachable") this.#follower(remark.peer).failedCalls.reset();
        break;
      }
      case "sent": {
        const { sent } = happened;
        if (isFromLeader(sent) && sent.term === this.term) this.#takeSend(sent, this.#follower(sent.to), line);
        break;
      }
      case "message":
        if (happened.message.type === "Propose") this.unsentProposals.add(line);
        break;
      default: // other events say nothing about replication
    }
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
    follower.takeResponse(line);
    if (this.commit < this.lastIndex) follower.sinceProgress.add(line);

    if (response.type !== "AppendResponse") return follower.takeHeartbeatResponse(line);
    if (O.isSome(response.hint)) return follower.takeRejection(response.index, line, this.now);
    const hasAdvanced = follower.takeAck(response.index, line, this.lastIndex);
    if (hasAdvanced) this.#updateReplicated(line);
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
    follower.takeRequest(line);
    if (message.type === "InstallSnapshot") return follower.takeSnapshot(message, line);

    // Some implementations put no commit index in heartbeats.
    const hasCommit = message.type === "Append" || message.commit > 0;
    const isCommitBehind = this.commit < this.replicated && follower.match >= this.replicated;
    if (hasCommit && isCommitBehind) follower.staleCommits.add(line);
    if (message.type === "Append") {
      follower.takeAppend(message, line);
    } else {
      follower.unansweredBeats.add(line);
      this.sendsHeartbeats = true;
    }
    const isEmpty = message.type === "Heartbeat" || message.entries.length === 0;
    follower.wasLagging = isEmpty && Math.max(follower.match, follower.reached) < this.lastIndex;
  }

  #updateReplicated(line: number): void {
    const voters = this.group.voters ?? this.group.nodes;
    const descending = voters.map((id) => this.followers.get(id)?.match ?? 0).sort((a, b) => b - a);
    // The leader has no `Follower`, so it sorts last, and counts as the first member of the majority.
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
