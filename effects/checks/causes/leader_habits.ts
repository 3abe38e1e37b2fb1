// What the whole run shows about how its leaders replicate and commit. All nodes run the same code, so
// `counting_replicas.ts` uses these habits to support or refute a suspected bug in one commit.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import { endOf, type History, isRefusal, type MessageOf, ofType, type Transit } from "./history.ts";

/** The terms that are searched for a counterexample, counted from the latest. */
const MAX_TERMS = 20;

/** What a leader knows about its followers at one moment. */
export interface Progress {
  /** The highest index that it has sent. */
  readonly last: number;
  /** For each follower that has answered: its highest acknowledgement, and the leader's last index at its latest one. */
  readonly followers: readonly { readonly acked: number; readonly lastAtAck: number }[];
}

/** A leader sends an append, whose commit index shows that it has not committed more. */
export interface Moment {
  readonly progress: Progress;
  /** The commit index in the append. */
  readonly announced: number;
  /** The index of the first entry of its term. Counting replicas cannot commit an earlier one. */
  readonly firstOwn: number;
}

/**
 * What the program adds to the end of an append when it reports a match index, such as 1 for the next index. It is the
 * smallest difference in the run, or null if no response reports a match.
 */
export function matchOffsetOf(history: History): number | null {
  const offsets = history.all.flatMap(({ end, entries, reply }) =>
    entries.length > 0 && reply?.isPositive && typeof reply.match === "number" ? reply.match - end.index : []
  );
  return offsets.length === 0 ? null : offsets.reduce((a, b) => Math.min(a, b));
}

/** Whether some leader advances nextIndex as it sends, before any response. */
export function isPipelined(history: History): boolean {
  const links = groupBy(
    ofType(history.all, "Append"),
    ({ message }) => `${message.from} ${message.to} ${message.term}`,
  );
  return [...links.values()].slice(-MAX_TERMS).some((unsorted) => {
    const appends = unsorted.toSorted((a, b) => a.sentBy - b.sentBy);
    const { from, to } = appends[0].message;
    const answers = history.receivedBy(from).flatMap(({ at, message }) => message.from === to ? at : []);
    const answersUntil = (time: number): number => countUpTo(answers.length, (i) => answers[i], time);
    return appends.slice(1).some((append, i) => {
      const previous = appends[i];
      const hasAdvanced = append.message.prev.index > previous.message.prev.index;
      return hasAdvanced && answersUntil(append.sentBy) === answersUntil(previous.sentAfter);
    });
  });
}

export function indexOfEnd({ message }: Transit<MessageOf<"Append">>): number {
  return endOf(message).index;
}

/** What each of the latest leaders knew whenever it announced its commit index. */
export function momentsOf(history: History): readonly Moment[] {
  const terms = groupBy(ofType(history.all, "Append"), ({ message }) => `${message.from} ${message.term}`);
  return [...terms.values()].slice(-MAX_TERMS).flatMap((appends) => {
    const { from: leader, term } = appends[0].message;
    const acks = ofType(history.receivedBy(leader), "AppendResponse")
      .filter(({ message }) => message.term === term && !isRefusal(message));
    const followers = new Map<NodeId, Progress["followers"][number]>();
    let last = 0;
    let firstOwn = Infinity;
    let nextAck = 0;
    return appends.toSorted((a, b) => a.sentBy - b.sentBy).flatMap((append) => {
      for (; nextAck < acks.length && acks[nextAck].at <= append.sentBy; nextAck++) {
        const { from, index } = acks[nextAck].message;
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
