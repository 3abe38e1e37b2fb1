// Places the disruptions that a test cluster has logged (stops, restarts, partitions and lost messages) among the steps of
// the log's timeline.
import { countUpTo } from "../../base/collections/binary_search.ts";
import type { LoggedDisruption, TimedDisruption } from "../../recorder/mod.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { MessageKeys } from "../../wire/message_keys.ts";
import type { DeliveryOutcomes } from "./sends.ts";
import type { Fate } from "./timeline.ts";
import type { Track } from "./track.ts";

export interface PlacedDisruptions {
  readonly disruptions: readonly TimedDisruption[];
  /** The fate of each lost message, by its number. Any other message that no step received is still in flight. */
  readonly losses: ReadonlyMap<number, Fate>;
}

/** The steps of `tracks` must come from the same file as `logged`. */
export function placeDisruptions(
  logged: readonly LoggedDisruption[],
  tracks: readonly Track[],
  outcomes: DeliveryOutcomes,
  keys: MessageKeys,
): PlacedDisruptions {
  const disruptions = logged.map(({ line, ...disruption }) => ({ ...disruption, after: countStepsUpTo(tracks, line) }));
  return { disruptions, losses: matchLosses(logged, unreceivedByKey(tracks, outcomes), keys) };
}

function countStepsUpTo(tracks: readonly Track[], line: number): number {
  let count = 0;
  for (const { length, places, recordFirsts } of tracks) {
    const nextRecord = countUpTo(places.length, (i) => places[i].at, line);
    count += recordFirsts.at(nextRecord) ?? length;
  }
  return count;
}

/** The numbers of the messages that no step has received, oldest first, by the key of their content. */
function unreceivedByKey(tracks: readonly Track[], { bases, received }: DeliveryOutcomes): Map<number, number[]> {
  const unreceived = new Map<number, number[]>();
  tracks.forEach(({ sends }, t) => {
    for (let i = 0; i < sends.length; i++) {
      if (received[bases[t] + i] === 0) pushTo(unreceived, sends.at(i), bases[t] + i);
    }
  });
  return unreceived;
}

/** Assigns each logged loss to a message, which it removes from `unreceived`. */
function matchLosses(
  logged: readonly LoggedDisruption[],
  unreceived: ReadonlyMap<number, number[]>,
  keys: MessageKeys,
): ReadonlyMap<number, Fate> {
  const losses = new Map<number, Fate>();
  for (const disruption of logged) {
    if (disruption.type !== "loss") continue;
    // Equal messages cannot be told apart, so the oldest one counts as lost.
    const message = unreceived.get(keys.of(disruption.message, disruption.message.from))?.shift();
    if (message !== undefined) losses.set(message, disruption.reason === "down" ? "down" : "lost");
  }
  return losses;
}
