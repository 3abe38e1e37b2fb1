// Counts the signs of stalled replication between a leader and one follower. `leader_progress.ts` passes it their
// messages, and `stalled_follower.ts` turns the final counts into hints.
//
// A `Streak` counts consecutive occurrences of one sign, and is reset by the progress that disproves it. A line is 0 if
// there is none. A time is NaN if it is unknown, so that every comparison with it is false.
import type { Append, InstallSnapshot } from "../../../../core/message.ts";
import { Streak } from "./streak.ts";
import { endOf } from "../../../checks/mod.ts";

/** A request that ends before an index which had already reached the follower, and so may truncate its log. */
export interface ShorterRequest {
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
  shorterSnapshot: ShorterRequest | null = null;
  shorterAppend: ShorterRequest | null = null;
  /** An append of that kind, until it is answered. */
  openShorterAppend: ShorterRequest | null = null;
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

  // ---- Messages that reach the follower ----

  /** Call for every message of the leader, before the method for its type. */
  takeRequest(line: number): void {
    this.missingResponses++;
    this.responsesInRow = 0;
    this.unanswered.add(line);
  }

  takeSnapshot({ snapshot: { index } }: InstallSnapshot, line: number): void {
    if (index < Math.max(this.match, this.reached)) this.shorterSnapshot = { end: index, line };
    if (index <= this.reached) this.snapshots.add(line);
    this.allSnapshots.add(line);
    this.snapshotIndex = index;
    this.reached = index;
    this.isRejecting = false;
    this.wasLagging = false;
  }

  takeAppend(append: Append, line: number): void {
    const { entries, prev } = append;
    const end = endOf(append).index;
    if (end < Math.max(this.match, this.reached)) this.openShorterAppend = { end, line };
    if (entries.length > 0) this.unansweredAppends.add(line);
    if (this.isRejecting && prev.index >= this.prev) this.repeats.add(line);
    if (prev.index + entries.length > this.reached) {
      this.reached = prev.index + entries.length;
      this.reachedLine = line;
    }
    this.prev = prev.index;
    this.appendLine = line;
    this.isRejecting = false;
  }

  // ---- Responses that reach the leader ----

  /** Call for every response, before the method for its type. */
  takeResponse(line: number): void {
    this.missingResponses--;
    this.responsesInRow++;
    this.maxResponsesInRow = Math.max(this.maxResponsesInRow, this.responsesInRow);
    this.unanswered.reset();
    this.unansweredBeats.reset();
    this.failedCalls.reset();
    this.lastResponseLine = line;
  }

  takeHeartbeatResponse(line: number): void {
    this.answeredBeats = this.unansweredAppends.count > 0 ? this.answeredBeats + 1 : 0;
    if (this.wasLagging) this.idle.add(line);
  }

  /** `prev` is the previous index of the rejected append. */
  takeRejection(prev: number, line: number, now: number): void {
    this.#takeAppendResponse();
    this.neglectedSince = now;
    this.allRejections.add(this.appendLine);
    this.lowestRejected = Math.min(this.lowestRejected, prev);
    this.reached = 0;
    this.openRejection = line;
    this.isRejecting = true;
  }

  /** Returns whether the acknowledgement raises `match`. `lastIndex` is the end of the leader's log. */
  takeAck(index: number, line: number, lastIndex: number): boolean {
    this.shorterAppend = this.openShorterAppend ?? this.shorterAppend;
    this.#takeAppendResponse();
    const answersAppend = this.appendLine > this.allSnapshots.last;
    if (answersAppend && (index > this.match || index >= lastIndex)) {
      this.allRejections.reset();
      this.allSnapshots.reset();
      this.lowestRejected = Infinity;
    }
    this.repeats.reset();
    this.openRejection = 0;
    this.isRejecting = false;
    if (index <= this.match) {
      if (this.wasLagging) this.idle.add(line);
      return false;
    }

    this.match = index;
    this.matchLine = line;
    this.matchedLine = this.reachedLine;
    this.wasLagging = false;
    this.idle.reset();
    this.snapshots.reset();
    return true;
  }

  #takeAppendResponse(): void {
    this.answeredBeats = 0;
    this.unansweredAppends.reset();
    this.openShorterAppend = null;
  }
}
