// What the whole run shows about how its leaders replicate and commit. All nodes run the same code, so
// `counting_replicas.ts` uses these habits to support or refute a suspected bug in one commit.
import type { NodeId } from "../../../core/entry.ts";
import { groupBy } from "../../base/group_by.ts";
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { History } from "./history.ts";
import { endOf, isRefusal, type MessageOf, ofType, type Transit } from "./transit.ts";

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
  return [...terms.values()].slice(-MAX_TERMS).flatMap((appends) => momentsOfLeader(history, appends));
}

/** Replays the `appends` of one leader in the order of their sending, with the acknowledgements that precede each. */
function momentsOfLeader(history: History, appends: readonly Transit<MessageOf<"Append">>[]): readonly Moment[] {
  const { from: leader, term } = appends[0].message;
  const acks = ofType(history.receivedBy(leader), "AppendResponse")
    .filter(({ message }) => message.term === term && !isRefusal(message));
  const knowledge = new LeaderKnowledge();
  const moments: Moment[] = [];
  let nextAck = 0;
  for (const append of appends.toSorted((a, b) => a.sentBy - b.sentBy)) {
    for (; nextAck < acks.length && acks[nextAck].at <= append.sentBy; nextAck++) {
      knowledge.addAck(acks[nextAck].message);
    }
    const { commit } = append.message;
    // A leader may limit the commit index in an append to its last entry, or send it before it counts a response.
    const showsCommitIndex = commit < indexOfEnd(append) && append.trigger === undefined;
    if (showsCommitIndex) moments.push(knowledge.momentAt(commit));
    knowledge.addAppend(append.message);
  }
  return moments;
}

class LeaderKnowledge {
  readonly #followers = new Map<NodeId, Progress["followers"][number]>();
  #last = 0;
  #firstOwn = Infinity;

  addAck({ from, index }: MessageOf<"AppendResponse">): void {
    this.#followers.set(from, { acked: Math.max(index, this.#followers.get(from)?.acked ?? 0), lastAtAck: this.#last });
  }

  addAppend(append: MessageOf<"Append">): void {
    const own = append.entries.find(({ term }) => term === append.term);
    this.#last = Math.max(this.#last, endOf(append).index);
    this.#firstOwn = Math.min(this.#firstOwn, own?.index ?? Infinity);
  }

  momentAt(announced: number): Moment {
    return {
      progress: { last: this.#last, followers: [...this.#followers.values()] },
      announced,
      firstOwn: this.#firstOwn,
    };
  }
}
