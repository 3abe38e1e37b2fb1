// Keeps the messages that a host has withheld on purpose from being reported as lost. The result is written to the column
// `superseded`, which has 1 for each message that needs no arrival of its own.
import { pushTo } from "../../base/collections/push_to.ts";
import { shellOf } from "../../json/shell_tags.ts";
import type { NodeUptime } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type { Track } from "./track.ts";

/**
 * Marks as superseded the repeated messages that would otherwise count as lost. raftfold's hosts withhold a repetition
 * while the first copy is in flight (`withheld.ts`), so it may never have been sent.
 */
export function markWithheld({ fates }: StepOrder, tracks: readonly Track[], uptime: NodeUptime): void {
  for (const [t, track] of tracks.entries()) {
    const isOwnHost = track.runs.some(({ state }) => shellOf(state) !== undefined);
    if (isOwnHost) markWithheldBy(track, fates.bases[t], fates, uptime);
  }
}

/** `base` is the number of the track's first message in `fates`. Equal messages have the same key. */
function markWithheldBy(
  { node, receivers, repeats, sends }: Track,
  base: number,
  fates: StepOrder["fates"],
  uptime: NodeUptime,
): void {
  /** By key, the lost messages that are not repetitions, and that no arrival explains. */
  const lostOriginals = new Map<number, number[]>();
  /** By key, the latest step that has received a repetition. */
  const arrivals = new Map<number, number>();
  for (let i = 0; i < repeats.length; i++) {
    const message = base + i;
    const isReceived = fates.received[message] !== 0;
    if (!isReceived && uptime.fateOfUnreceived(node, receivers.at(i), message) !== "lost") continue;
    const key = sends.at(i);
    const isRepetition = repeats.at(i) === 1;
    // Equal messages are matched by time, so the arrival of a repetition may really be that of any equal message
    // that was sent before this arrival.
    if (isRepetition && isReceived) {
      arrivals.set(key, fates.received[message]);
      const original = lostOriginals.get(key)?.pop();
      if (original !== undefined) fates.superseded[original] = 1;
    } else if (!isReceived) {
      if (isRepetition || fates.sent[message] < (arrivals.get(key) ?? 0)) fates.superseded[message] = 1;
      else pushTo(lostOriginals, key, message);
    }
  }
}
