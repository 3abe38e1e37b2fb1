// The last stage of building a timeline: derives its columns, uptimes and flags from the tracks and the order of their steps.
// `t` is the index of a track, and `position` is a step's position in the timeline, which is its number minus 1.
import { THRESHOLDS } from "../../runtime/findings/thresholds.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";
import type { ClusterTracks } from "./clusters.ts";
import type { PlacedDisruptions } from "./logged_disruptions.ts";
import { NodeUptime, type UptimeOptions } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type { Timeline } from "./timeline.ts";
import type { Track } from "./track.ts";
import { columnsOf, evidenceOf } from "./columns.ts";
import { markWithheld } from "./withheld_messages.ts";
import type { TimelineParts } from "./packed_step.ts";
import { nodesOf, PackedTimeline } from "./packed_timeline.ts";

interface AssemblyOptions extends Pick<TimelineParts, "duplicateId" | "step">, Omit<UptimeOptions, "losses"> {
  readonly stated?: PlacedDisruptions | undefined;
}

/** Derives everything else that a timeline offers from its tracks and from the order of their steps. */
export function assembleTimeline(
  { replacements, tracks }: ClusterTracks,
  ordered: StepOrder,
  { duplicateId, stated, step, ...source }: AssemblyOptions,
): Timeline {
  const { timed } = source;
  markOutlived(tracks, ordered);
  const uptime = new NodeUptime(tracks, ordered, { ...source, losses: stated?.losses });
  markWithheld(ordered, tracks, uptime);
  const columns = columnsOf({ tracks, ordered, timed, uptime }, nodesOf(tracks));
  const evidence = evidenceOf(tracks, ordered);
  const toTimeline = dateOffset(tracks, ordered);
  return new PackedTimeline({
    replacements: replacements.map(({ from, node, to }) => ({ node, from: from + toTimeline, to: to + toTimeline })),
    duplicateId,
    disruptions: stated?.disruptions,
    tracks: tracks.map((track) => track.packed()),
    ordered,
    uptime,
    columns,
    evidence,
    timed,
    step,
  });
}

/**
 * Marks the nodes that ran again after the end of their recording. A run that was closed has recorded all its sends, so a
 * message from that node without a recorded send, long afterwards, must come from a later run.
 */
function markOutlived(tracks: readonly Track[], { at, cause, local, numbers, track }: StepOrder): void {
  const ignored = MESSAGE_TYPES.code("MessageIgnored");
  tracks.forEach(({ node, runs }, t) => {
    const final = runs.findLastIndex(({ afterLast, first }) => afterLast > first);
    const last = numbers[t].at(-1);
    if (last === undefined || runs[final].end !== "closed") return;
    const run = runs[final];
    // The newest file may have no step, and still shows that the files before it are missing.
    run.isOutlived = runs.slice(final + 1).some(({ followsMissing }) => followsMissing);
    const longAfterEnd = at[last - 1] + THRESHOLDS.totalDelayMs;
    for (let position = at.length - 1; at[position] > longAfterEnd && !run.isOutlived; position--) {
      const { senders, tags } = tracks[track[position]];
      const isFromNode = senders.at(local[position]) === node && tags.at(local[position]) !== ignored;
      const hasRecordedSend = cause[position] !== 0;
      run.isOutlived = isFromNode && !hasRecordedSend;
    }
  });
}

/** What to add to a date to get the time of the timeline. */
function dateOffset(tracks: readonly Track[], { at, numbers }: StepOrder): number {
  for (const [t, { runs, times }] of tracks.entries()) {
    for (const { afterLast, began, first } of runs) {
      if (began !== null && afterLast > first) return at[numbers[t][first] - 1] - began - times.at(first);
    }
  }
  return NaN;
}
