// Finds the bugs that may explain why a leader commits an index that no majority has acknowledged.
//
// Each mistake in counting, a `Miscount`, would add certain followers to the replicas. The mistake is possible if the
// leader had received their responses when it committed, and if the leaders of the run do not otherwise behave as if it
// were absent (see `leader_habits.ts`). `nextIndex` and `matchIndex` are the leader's variables in the Raft paper.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { type BugId, type Suspect, suspect, unless } from "./bugs.ts";
import { highest, type History } from "./history.ts";
import { isRefusal, type MessageOf, ofType, sendersOf, type Transit } from "./transit.ts";
import type { Inquiry } from "./inquiry.ts";
import { indexOfEnd, isPipelined, matchOffsetOf, type Moment, momentsOf, type Progress } from "./leader_habits.ts";

type Ack = Transit<MessageOf<"AppendResponse">>;

/** A leader commits the index `commit` in `term`. */
export interface Commit {
  readonly node: NodeId;
  readonly term: number;
  readonly commit: number;
  readonly quorum: number;
}

/** A mistake in counting, and the responses that it would add to the replicas. */
interface Miscount {
  readonly id: BugId;
  readonly responses: readonly Ack[];
  readonly note: (response: Ack["message"]) => string;
}

/** When a leader committed an index, and what it had received by then. */
interface CommitTiming {
  /** The latest time at which it can have committed. */
  readonly by: number;
  /** The earliest time at which it can have begun to lead. */
  readonly ledSince: number;
  readonly responses: readonly Ack[];
  /** The followers that had acknowledged the index in this term. */
  readonly holders: ReadonlySet<NodeId>;
  /** Whether it committed in the step of a response, and not at some later tick. */
  readonly isPrompt: boolean;
}

/** Everything that the suspects of one commit are judged by. */
interface CommitCase extends Commit, CommitTiming {
  readonly history: History;
  readonly indexOffset: number;
  /** The number of replicas that the leader lacked. */
  readonly missing: number;
  /** The leader's appends in this term. */
  readonly appends: readonly Transit<MessageOf<"Append">>[];
  /** The acknowledgements of earlier terms, from the followers that are not `holders`. */
  readonly oldAcks: readonly Ack[];
  /** The responses of this term from those followers. */
  readonly currentResponses: readonly Ack[];
  /** The latest acknowledgement of each among them, which is short of the index. */
  readonly shortAcks: readonly Ack[];
  /** The moments that can refute a suspected rule for committing. */
  readonly moments: readonly Moment[];
}

export function commitOf(history: History, { commit, node, term }: Omit<Commit, "quorum">): CommitTiming {
  const first = history.firstAsLeader(node, term);
  const ledSince = first?.trigger?.at ?? history.campaignOf(node, term).after;
  const announced = history.sentBy(node)
    .find(({ message }) => message.term === term && "commit" in message && message.commit >= commit);
  const applies = history.eventsOf("apply", node, { after: ledSince, by: announced?.sentBy ?? Infinity });
  const applied = applies.find(({ index }) => index >= commit);
  const by = applied?.at ?? announced?.sentBy ?? Infinity;

  const responses = ofType(history.receivedBy(node, history.lifeUntil(node, by)), "AppendResponse");
  const holders = sendersOf(acksOfIndex(responses, term, commit));
  const latest = responses.at(-1)?.at ?? -Infinity;
  // Between the latest response and a prompt application, the log has nothing but other applications.
  const isPrompt = applied === undefined
    ? announced?.trigger?.at === latest
    : applied.at - latest === applies.filter(({ at }) => at > latest && at <= applied.at).length;
  return { by, ledSince, responses, holders, isPrompt };
}

/** The suspects for a commit without a majority. Those with specific evidence come before the general ones. */
export function causesOfCommit(inquiry: Inquiry, commit: Commit): readonly Suspect[] {
  const commitCase = caseOf(inquiry, commit);
  const staleAcks = suspectStaleAcks(commitCase);
  const ownLog = suspectOwnLog(commitCase);
  // A stale acknowledgement would raise nextIndex too.
  const showsJump = staleAcks.length === 0 && showsNextIndexJump(commitCase);

  const specific = [
    ...suspectOverstatedAcks(commitCase),
    ...staleAcks,
    ...suspectLastResponse(commitCase),
    suspect("match-sorted-as-strings", commitsWithStringSort(commitCase)),
  ];
  if (showsJump) specific.push(...ownLog);
  const general = [suspect("commit-quorum-too-small", !refutesSmallQuorum(commitCase)), ...ownLog];
  if (waitedForShortAck(commitCase)) general.unshift(...ownLog);

  return [
    ...specific,
    // A leader that pipelines only at times makes the jump of nextIndex uncertain.
    ...showsJump ? general : unless(specific, ...general),
    ...unless([...specific, ...ownLog], suspect("match-index-without-ack", true)),
    ...unless(specific, suspect("ack-of-own-length", mayHaveSkippedMatch(commitCase))),
  ];
}

function caseOf({ history, indexOffset }: Inquiry, commit: Commit): CommitCase {
  const { node, quorum, term } = commit;
  const timing = commitOf(history, commit);
  const fromOthers = timing.responses.filter(({ message }) => !timing.holders.has(message.from));
  const currentResponses = fromOthers.filter(({ message }) => message.term === term);
  return {
    ...commit,
    ...timing,
    history,
    indexOffset,
    missing: Math.max(1, quorum - 1 - timing.holders.size),
    appends: ofType(history.sentBy(node), "Append").filter(({ message }) => message.term === term),
    oldAcks: fromOthers.filter(({ message }) => !isRefusal(message) && message.term < term),
    currentResponses,
    shortAcks: latestOfEach(currentResponses.filter(({ message }) => !isRefusal(message))),
    moments: timing.isPrompt && history.knows.hasAllSends ? momentsOf(history) : [],
  };
}

/** The mistakes that have enough responses to make up for the missing replicas. */
function suspectsAmong({ missing }: CommitCase, ...miscounts: readonly Miscount[]): Suspect[] {
  return miscounts.filter(({ responses }) => responses.length >= missing).map(({ id, note, responses }) =>
    suspect(id, true, responses.slice(-missing).map(({ line, message }) => ({ line, note: note(message) })))
  );
}

/** The leader counts acknowledgements of an earlier term, which arrive late or which it has kept. */
function suspectStaleAcks(commitCase: CommitCase): readonly Suspect[] {
  const { appends, commit, history, node, oldAcks, term } = commitCase;
  const ledBy = history.firstAsLeader(node, term)?.sentBy ?? Infinity;
  const covering = oldAcks.filter(({ message }) => message.index >= commit);
  const late = arrivedWhileLeading(commitCase, covering);
  const suspects = suspectsAmong(
    commitCase,
    { id: "old-ack-counted", responses: latestOfEach(late), note: describeOldAck },
    {
      id: "match-index-not-reset",
      responses: latestOfEach(covering.filter(({ at }) => at <= ledBy)),
      note: describeOldAck,
    },
  );
  // If nextIndex had jumped to an old acknowledgement before that arrived again, the leader had kept it.
  const wasKept = late.some(({ at, message: { from, index } }) =>
    appends.some(({ message, sentBy }) => message.to === from && message.prev.index === index && sentBy < at)
  );
  return wasKept ? suspects.reverse() : suspects;
}

/** At each acknowledgement, the leader sets matchIndex to the end of its own log. */
function suspectOwnLog(commitCase: CommitCase): readonly Suspect[] {
  const commitByOwnLog = ({ followers, last }: Progress): number =>
    nthHighest([last, ...followers.map(({ lastAtAck }) => lastAtAck)], commitCase.quorum);
  if (refutesRule(commitCase, commitByOwnLog)) return [];
  return suspectsAmong(commitCase, {
    id: "match-index-from-own-log",
    responses: commitCase.shortAcks,
    note: ({ from, index }) => `node ${from} acknowledges up to index ${index}`,
  });
}

/** A response counts only up to the end of its append, but the leader may have believed the index that it reports. */
function suspectOverstatedAcks(commitCase: CommitCase): readonly Suspect[] {
  const { commit, currentResponses, history, indexOffset } = commitCase;
  const matchOffset = matchOffsetOf(history) ?? -indexOffset;
  const reportsIndex = ({ isPositive, request }: Ack): boolean =>
    isPositive === true && (request?.reply?.match ?? -Infinity) - matchOffset >= commit;
  return suspectsAmong(commitCase, {
    id: "ack-of-own-length",
    responses: latestOfEach(currentResponses.filter(reportsIndex)),
    note: ({ from, index }) => `node ${from} reports a match beyond index ${index}, at which the append ends`,
  });
}

/** These mistakes are rare, and the responses that they need are common. So the last response must be one of them. */
function suspectLastResponse(commitCase: CommitCase): readonly Suspect[] {
  const { commit, currentResponses, oldAcks, responses, term } = commitCase;
  const acks = acksOfIndex(responses, term, commit);
  const miscounts: readonly Miscount[] = [{
    id: "old-ack-counted",
    responses: latestOfEach(arrivedWhileLeading(commitCase, oldAcks)),
    note: describeOldAck,
  }, {
    id: "rejection-counted",
    responses: latestOfEach(currentResponses.filter(({ message }) => isRefusal(message))),
    note: ({ from }) => `node ${from} rejects an append`,
  }, {
    id: "duplicate-ack-counted",
    responses: acks.filter((ack) => acks.find(({ message }) => message.from === ack.message.from) !== ack),
    note: ({ from }) => `node ${from} acknowledges that index again`,
  }];
  return suspectsAmong(commitCase, ...miscounts.filter((miscount) => miscount.responses.at(-1) === responses.at(-1)));
}

/** nextIndex usually follows matchIndex, so the next append to a follower shows what the leader believes about it. */
function showsNextIndexJump({ appends, by, commit, history, missing, shortAcks }: CommitCase): boolean {
  const nextAppends = shortAcks.map((ack) =>
    appends.find(({ message, sentAfter }) => message.to === ack.message.from && sentAfter >= by)
  );
  const mayHaveJumped = nextAppends.filter((append) => append === undefined || append.message.prev.index >= commit);
  return mayHaveJumped.length >= missing && mayHaveJumped.some((append) => append !== undefined) &&
    !isPipelined(history);
}

/** Whether the commit follows from sorting the match indexes as strings, as JavaScript's `sort` does by default. */
function commitsWithStringSort({ appends, by, commit, indexOffset, quorum, responses, term }: CommitCase): boolean {
  const last = Math.max(commit, highest(appends.filter(({ sentAfter }) => sentAfter <= by).map(indexOfEnd)));
  const matchOf = ({ message }: Ack): number => isRefusal(message) || message.term < term ? 0 : message.index;
  const byFollower = groupBy(responses, ({ message }) => message.from);
  const matches = [...byFollower.values()].map((acks) => highest([0, ...acks.map(matchOf)]));
  const descending = [last, ...matches].map((index) => String(index - indexOffset)).sort().reverse();
  return Number(descending[quorum - 1] ?? -Infinity) + indexOffset >= commit;
}

/** Whether some leader has waited although it had as many replicas as this one. */
function refutesSmallQuorum(commitCase: CommitCase): boolean {
  const replicas = commitCase.holders.size + 1;
  return refutesRule(
    commitCase,
    ({ followers, last }) =>
      replicas === 1
        ? Math.min(last, highest(followers.map(({ lastAtAck }) => lastAtAck)))
        : nthHighest([last, ...followers.map(({ acked }) => acked)], replicas),
  );
}

/** Whether some leader does not commit an entry of its term that it would commit by this rule. */
function refutesRule({ moments }: CommitCase, commitIndexOf: (progress: Progress) => number): boolean {
  return moments.some(({ announced, firstOwn, progress }) =>
    commitIndexOf(progress) >= Math.max(firstOwn, announced + 1)
  );
}

/** A quorum that is too small would have been complete at an earlier acknowledgement, and not waited for a short one. */
function waitedForShortAck({ appends, commit, isPrompt, responses, shortAcks, term }: CommitCase): boolean {
  if (!isPrompt || shortAcks.at(-1) !== responses.at(-1)) return false;
  const sentAt = appends.find((append) => indexOfEnd(append) >= commit)?.sentBy ?? Infinity;
  return responses.slice(0, -1).some(({ at, message }) => at > sentAt && message.term === term && !isRefusal(message));
}

/** A response that the reader skipped can have reported the index only if its sender's own log may be that long. */
function mayHaveSkippedMatch({ by, commit, history, holders, missing, node }: CommitCase): boolean {
  if (history.knows.hasSkippedMatches !== true) return false;
  const others = [...sendersOf(history.all)].filter((id) => id !== node && !holders.has(id));
  return others.filter((id) => history.newestPossibleEntry(id, by).index >= commit).length >= missing;
}

/** The responses that may have arrived after the node began to lead. */
function arrivedWhileLeading({ history, ledSince }: CommitCase, responses: readonly Ack[]): readonly Ack[] {
  return history.knows.hasExactArrivals ? responses.filter(({ at }) => at > ledSince) : responses;
}

function acksOfIndex(responses: readonly Ack[], term: number, index: number): readonly Ack[] {
  return responses.filter(({ message }) => !isRefusal(message) && message.term === term && message.index >= index);
}

function describeOldAck({ from, index, term, to }: Ack["message"]): string {
  return `node ${to} gets the acknowledgement of index ${index} that node ${from} sent in term ${term}`;
}

/** The latest response of each follower, in the order of arrival. */
function latestOfEach(responses: readonly Ack[]): readonly Ack[] {
  const latest = new Map(responses.map((ack) => [ack.message.from, ack]));
  return [...latest.values()].sort((a, b) => a.at - b.at);
}

function nthHighest(indexes: readonly number[], n: number): number {
  return indexes.toSorted((a, b) => b - a)[n - 1] ?? 0;
}
