// Finds which incarnation has replicated to which, as evidence for `clusters.ts` that both belong to one cluster. Equal
// messages have the same key, and `keys` is the number of distinct messages.
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { Incarnation } from "./incarnations.ts";

/** The only message types that identify a cluster. Messages of other types are often equal in two clusters. */
const REPLICATION = [MESSAGE_TYPES.code("Append"), MESSAGE_TYPES.code("Heartbeat")];

const NO_SENDER = -1;

const SEVERAL_SENDERS = -2;

/** The leaders and their followers, from the messages that only one node can have sent. */
export function replicationPairs(
  incarnations: readonly Incarnation[],
  keys: number,
): readonly (readonly [Incarnation, Incarnation])[] {
  const senders = soleSendersOf(incarnations, keys);
  return incarnations.flatMap((follower) => {
    const { runs, track: { receives, tags } } = follower;
    const leaders = new Set<number>();
    for (let step = runs[0].first; step < runs[runs.length - 1].afterLast; step++) {
      if (REPLICATION.includes(tags.at(step))) leaders.add(senders[receives.at(step)]);
    }
    return [...leaders].filter((position) => position >= 0).map((position) =>
      [incarnations[position], follower] as const
    );
  });
}

/** For each message key, the position in `incarnations` of the only one that has sent it, or one of the values above. */
function soleSendersOf(incarnations: readonly Incarnation[], keys: number): Int32Array {
  const senders = new Int32Array(keys).fill(NO_SENDER);
  for (const [position, { runs, track }] of incarnations.entries()) {
    const end = track.sentBefore(runs[runs.length - 1].afterLast);
    for (let sent = track.sentBefore(runs[0].first); sent < end; sent++) {
      const key = track.sends.at(sent);
      senders[key] = senders[key] === NO_SENDER || senders[key] === position ? position : SEVERAL_SENDERS;
    }
  }
  return senders;
}
