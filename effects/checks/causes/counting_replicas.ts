// Why a leader commits an index that no majority has acknowledged.
//
// Each mistake in counting would add certain followers to the replicas. It is possible if the leader had received their
// responses when it committed, and if the leaders of the run do not otherwise behave as if it were absent.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { type BugId, type Suspect, suspect, unless } from "./bugs.ts";
import { endOf, highest, type History, isRefusal, type MessageOf, ofType, sendersOf, type Transit } from "./history.ts";
import type { Inquiry } from "./inquiry.ts";

type Ack = Transit<MessageOf<"AppendResponse">>;

/** The terms that are searched for a counterexample, counted from the latest. */
const MAX_TERMS = 20;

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

/** What a leader knows at one moment. */
interface Progress {
  /** The highest index that it has sent. */
  readonly last: number;
  /** For each follower that has answered: its highest acknowledgement, and the leader's last index at its latest one. */
  readonly followers: readonly { readonly acked: number; readonly lastAtAck: number }[];
}

/** When the leader committed, and what it had received by then. */
export function commitOf(history: History, { commit, node, term }: Omit<Commit, "quorum">): {
  readonly by: number;
  readonly ledSince: number;
  readonly responses: readonly Ack[];
  /** The followers that had acknowledged the index in this term. */
  readonly holders: ReadonlySet<NodeId>;
  /** Whether it committed in the step of a response, and not at some later tick. */
  readonly isPrompt: boolean;
} {
  const first = history.firstAsLeader(node, term);
  const ledSince = first?.trigger?.at ?? history.campaignOf(node, term).after;
  const announced = history.sentBy(node)
    .find(({ message }) => message.term === term && "commit" in message && message.commit >= commit);
  const applies = history.eventsOf("apply", node, { after: ledSince, by: announced?.sentBy ?? Infinity });
  const applied = applies.find(({ index }) => index >= commit);
  const by = applied?.at ?? announced?.sentBy ?? Infinity;
  const responses = ofType(history.receivedBy(node, history.lifeUntil(node, by)), "AppendResponse");
  const acks = responses.filter(({ message }) => !isRefusal(message) && message.term === term);
  const latest = responses.at(-1)?.at ?? -Infinity;
  const isPrompt = applied === undefined
    ? announced?.trigger?.at === latest
    : applied.at - latest === applies.filter(({ at }) => at > latest && at <= applied.at).length;
  return { by, ledSince, responses, holders: sendersOf(acks.filter((one) => one.message.index >= commit)), isPrompt };
}

export function causesOfCommit({ history, indexOffset }: Inquiry, made: Commit): readonly Suspect[] {
  const { commit, node, quorum, term } = made;
  const { by, holders, isPrompt, ledSince, responses } = commitOf(history, made);
  const missing = Math.max(1, quorum - 1 - holders.size);
  const lacking = responses.filter(({ message }) => !holders.has(message.from));
  const old = lacking.filter(({ message }) => !isRefusal(message) && message.term < term);
  const current = lacking.filter(({ message }) => message.term === term);
  const isLate = ({ at }: Ack): boolean => at > ledSince || !history.knows.hasExactArrivals;
  const appends = ofType(history.sentBy(node), "Append").filter(({ message }) => message.term === term);
  const ledBy = history.firstAsLeader(node, term)?.sentBy ?? Infinity;

  // nextIndex usually follows the match index, so the next append to a follower shows what the leader believes about it.
  const nextAppend = ({ message: { from } }: Ack): Transit<MessageOf<"Append">> | undefined =>
    appends.find(({ message, sentAfter }) => message.to === from && sentAfter >= by);
  const short = latestOfEach(current.filter(({ message }) => !isRefusal(message)));
  const jumped = short.filter((ack) => (nextAppend(ack)?.message.prev.index ?? commit) >= commit);
  const moments = isPrompt && history.knows.hasAllSends ? momentsOf(history) : [];
  /** Whether some leader does not commit an entry of its term that it would commit by this rule. */
  const isRefuted = (rule: (progress: Progress) => number): boolean =>
    moments.some(({ announced, firstOwn, progress }) => rule(progress) >= Math.max(firstOwn, announced + 1));
  const isOwnLogRefuted = isRefuted(({ followers, last }) =>
    nthHighest([last, ...followers.map(({ lastAtAck }) => lastAtAck)], quorum)
  );
  const isQuorumRefuted = isRefuted(({ followers, last }) =>
    holders.size === 0
      ? Math.min(last, highest(followers.map(({ lastAtAck }) => lastAtAck)))
      : nthHighest([last, ...followers.map(({ acked }) => acked)], holders.size + 1)
  );

  const oldAck: Miscount["note"] = ({ from, index, term }) =>
    `node ${node} gets the acknowledgement of index ${index} that node ${from} sent in term ${term}`;
  const covering = old.filter(({ message }) => message.index >= commit);
  const isEnough = ({ responses }: Miscount): boolean => responses.length >= missing;
  const toSuspect = ({ id, note, responses }: Miscount): Suspect =>
    suspect(id, true, responses.slice(-missing).map(({ line, message }) => ({ line, note: note(message) })));
  const stale = ([
    { id: "old-ack-counted", responses: latestOfEach(covering.filter(isLate)), note: oldAck },
    { id: "match-index-not-reset", responses: latestOfEach(covering.filter(({ at }) => at <= ledBy)), note: oldAck },
  ] as const).filter(isEnough).map(toSuspect);
  // If nextIndex had jumped to an old acknowledgement before that arrived again, the leader had kept it.
  const wasKept = covering.filter(isLate).some(({ at, message: { from, index } }) =>
    appends.some(({ message, sentBy }) => message.to === from && message.prev.index === index && sentBy < at)
  );
  if (wasKept) stale.reverse();
  const ownLog = ([{
    id: "match-index-from-own-log",
    responses: isOwnLogRefuted ? [] : short,
    note: ({ from, index }) => `node ${from} acknowledges up to index ${index}`,
  }] satisfies Miscount[]).filter(isEnough).map(toSuspect);

  // A response counts only up to the end of its append, but the leader may have believed the index that it reports.
  const matchOffset = matchOffsetOf(history) ?? -indexOffset;
  const overstated = ([{
    id: "ack-of-own-length",
    responses: latestOfEach(
      current.filter(({ isPositive, request }) =>
        isPositive && (request?.reply?.match ?? -Infinity) - matchOffset >= commit
      ),
    ),
    note: ({ from, index }) => `node ${from} reports a match beyond index ${index}, at which the append ends`,
  }] satisfies Miscount[]).filter(isEnough).map(toSuspect);

  // These mistakes are rare, and the responses that they need are common. So the last response must be one of them.
  const holding = responses.filter(({ message }) =>
    !isRefusal(message) && message.term === term && message.index >= commit
  );
  const decisive = ([{
    id: "old-ack-counted",
    responses: latestOfEach(old.filter(isLate)),
    note: oldAck,
  }, {
    id: "rejection-counted",
    responses: latestOfEach(current.filter(({ message }) => isRefusal(message))),
    note: ({ from }) => `node ${from} rejects an append`,
  }, {
    id: "duplicate-ack-counted",
    responses: holding.filter((one) => holding.find(({ message }) => message.from === one.message.from) !== one),
    note: ({ from }) => `node ${from} acknowledges that index again`,
  }] satisfies Miscount[]).filter((one) => isEnough(one) && one.responses.at(-1) === responses.at(-1)).map(toSuspect);

  const last = Math.max(commit, highest(appends.filter((one) => one.sentAfter <= by).map(indexOfEnd)));
  const matches = [...groupBy(responses, ({ message }) => message.from).values()].map((some) =>
    highest([0, ...some.map(({ message }) => isRefusal(message) || message.term < term ? 0 : message.index)])
  );
  const asStrings = [last, ...matches].map((index) => String(index - indexOffset)).sort().reverse();
  const isSorted = Number(asStrings[quorum - 1] ?? -Infinity) + indexOffset >= commit;

  // A stale acknowledgement would raise nextIndex too.
  const showsJump = stale.length === 0 && jumped.length >= missing &&
    jumped.some((ack) => nextAppend(ack) !== undefined) && !isPipelined(history);
  const shown = [
    ...overstated,
    ...stale,
    ...decisive,
    suspect("match-sorted-as-strings", isSorted),
    ...showsJump ? ownLog : [],
  ];
  // A quorum that is too small would have been complete at an earlier acknowledgement, and not waited for a short one.
  const sentAt = appends.find((one) => indexOfEnd(one) >= commit)?.sentBy ?? Infinity;
  const hasWaited = isPrompt && short.at(-1) === responses.at(-1) &&
    responses.slice(0, -1).some(({ at, message }) => at > sentAt && message.term === term && !isRefusal(message));
  const general = [...hasWaited ? ownLog : [], suspect("commit-quorum-too-small", !isQuorumRefuted), ...ownLog];
  // A skipped response can have reported the index only if its sender's own log may be that long.
  const longer = new Set(
    [...sendersOf(history.all)].filter((id) =>
      id !== node && !holders.has(id) && history.newestPossibleEntry(id, by).index >= commit
    ),
  );
  return [
    ...shown,
    // A leader that pipelines only at times makes the jump of nextIndex uncertain.
    ...showsJump ? general : unless(shown, ...general),
    ...unless([...shown, ...ownLog], suspect("match-index-without-ack", true)),
    ...unless(shown, suspect("ack-of-own-length", history.knows.hasSkippedMatches === true && longer.size >= missing)),
  ];
}

/** The least by which a reported match index exceeds the end of its append, which is the field's convention. */
function matchOffsetOf(history: History): number | null {
  const offsets = history.all.flatMap(({ end, entries, reply }) =>
    entries.length > 0 && reply?.isPositive && typeof reply.match === "number" ? reply.match - end.index : []
  );
  return offsets.length === 0 ? null : offsets.reduce((a, b) => Math.min(a, b));
}

/** Whether some leader advances nextIndex as it sends, before any response. */
function isPipelined(history: History): boolean {
  const links = groupBy(
    ofType(history.all, "Append"),
    ({ message }) => `${message.from} ${message.to} ${message.term}`,
  );
  return [...links.values()].slice(-MAX_TERMS).some((unsorted) => {
    const appends = unsorted.toSorted((a, b) => a.sentBy - b.sentBy);
    const { from, to } = appends[0].message;
    const answers = history.receivedBy(from).flatMap(({ at, message }) => message.from === to ? at : []);
    const countBy = (time: number): number => countUpTo(answers.length, (i) => answers[i], time);
    return appends.slice(1).some(({ message, sentBy }, i) =>
      message.prev.index > appends[i].message.prev.index && countBy(sentBy) === countBy(appends[i].sentAfter)
    );
  });
}

function indexOfEnd({ message }: Transit<MessageOf<"Append">>): number {
  return endOf(message).index;
}

/** The latest response of each follower, in the order of arrival. */
function latestOfEach(responses: readonly Ack[]): readonly Ack[] {
  const latest = new Map(responses.map((one) => [one.message.from, one]));
  return [...latest.values()].sort((a, b) => a.at - b.at);
}

function nthHighest(indexes: readonly number[], n: number): number {
  return indexes.toSorted((a, b) => b - a)[n - 1] ?? 0;
}

/** What each leader knew whenever it announced its commit index. `firstOwn` is the first entry of its term. */
function momentsOf(history: History): readonly { progress: Progress; announced: number; firstOwn: number }[] {
  const terms = groupBy(ofType(history.all, "Append"), ({ message }) => `${message.from} ${message.term}`);
  return [...terms.values()].slice(-MAX_TERMS).flatMap((appends) => {
    const { from: leader, term } = appends[0].message;
    const acks = ofType(history.receivedBy(leader), "AppendResponse")
      .filter(({ message }) => message.term === term && !isRefusal(message));
    const followers = new Map<NodeId, Progress["followers"][number]>();
    let last = 0;
    let firstOwn = Infinity;
    let next = 0;
    return appends.toSorted((a, b) => a.sentBy - b.sentBy).flatMap((append) => {
      for (; next < acks.length && acks[next].at <= append.sentBy; next++) {
        const { from, index } = acks[next].message;
        followers.set(from, { acked: Math.max(index, followers.get(from)?.acked ?? 0), lastAtAck: last });
      }
      const { commit: announced, entries } = append.message;
      const moment = { progress: { last, followers: [...followers.values()] }, announced, firstOwn };
      last = Math.max(last, indexOfEnd(append));
      firstOwn = Math.min(firstOwn, entries.find((entry) => entry.term === term)?.index ?? Infinity);
      // A leader may limit the commit index in an append to its last entry, or send it before it counts a response.
      return announced < indexOfEnd(append) && append.trigger === undefined ? [moment] : [];
    });
  });
}
