// Places the disruptions that a log states among the steps of its timeline.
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
  { bases, received }: DeliveryOutcomes,
  keys: MessageKeys,
): PlacedDisruptions {
  const unreceived = new Map<number, number[]>();
  tracks.forEach(({ sends }, t) => {
    for (let i = 0; i < sends.length; i++) {
      if (received[bases[t] + i] === 0) pushTo(unreceived, sends.at(i), bases[t] + i);
    }
  });
  const losses = new Map<number, Fate>();
  for (const one of logged) {
    if (one.type !== "loss") continue;
    // Equal messages cannot be told apart, so the oldest one counts as lost.
    const message = unreceived.get(keys.of(one.message, one.message.from))?.shift();
    if (message !== undefined) losses.set(message, one.reason === "down" ? "down" : "lost");
  }
  const stepsBefore = (line: number): number =>
    tracks.reduce((sum, { length, places, recordFirsts }) => {
      return sum + (recordFirsts.at(countUpTo(places.length, (i) => places[i].at, line)) ?? length);
    }, 0);
  return { disruptions: logged.map(({ line, ...one }) => ({ ...one, after: stepsBefore(line) })), losses };
}
