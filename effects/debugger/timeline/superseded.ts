// Finds the empty appends that a host may have omitted, so that they are not reported as lost.
//
// A leader announces a new commit index with an `Append` without entries. If another `Append` to the same peer follows at
// once, it carries that index too, and `startHost` of release 0.14.0 dropped the first one. Its log does not show that.
import type { NodeId } from "../../../core/entry.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { SegmentRecord } from "../../recording/mod.ts";
import { APPEND_KINDS, type Track } from "./track.ts";
import { MESSAGE_TYPES } from "../../wire/message_table.ts";

const TICK = MESSAGE_TYPES.code("Tick");

/** Two appends follow each other at once if no tick is between them, or only one within this time. */
const MAX_MS_AROUND_TICK = 5;

/**
 * Whether the recording may come from that host. It wrote native message logs, whose segments name no program, also after
 * `export` or `fork`. The recorder of `startNode` names its version.
 */
export function mayOmitAppends({ report, story }: NodeRecording, segment: SegmentRecord | null): boolean {
  if (story?.disruptions !== undefined) return false;
  return segment?.program === "" && (report === undefined || report.format === "raftfold");
}

/** The positions of these appends among the messages that the track has sent. */
export function* supersededAppends(track: Track): Iterable<number> {
  for (const { afterLast, first } of track.runs.filter((run) => run.mayOmitAppends)) {
    /** For each peer, the latest append if it is empty. */
    const lastEmptyAppends = new Map<
      NodeId,
      { readonly sent: number; readonly step: number; readonly ticks: number }
    >();
    let ticks = 0;
    for (let step = first; step < afterLast; step++) {
      if (track.tags.at(step) === TICK) ticks++;
      for (let sent = track.sentBefore(step); sent < track.sentBefore(step + 1); sent++) {
        const kind = track.appendKinds.at(sent);
        if (kind === APPEND_KINDS.none) continue;
        const peer = track.receivers.at(sent);
        const earlier = lastEmptyAppends.get(peer);
        if (earlier !== undefined && isAtOnce(track, earlier.step, step, ticks - earlier.ticks)) yield earlier.sent;
        if (kind === APPEND_KINDS.empty) lastEmptyAppends.set(peer, { sent, step, ticks });
        else lastEmptyAppends.delete(peer);
      }
    }
  }
}

function isAtOnce({ terms, times }: Track, earlier: number, later: number, ticks: number): boolean {
  if (terms.at(earlier) !== terms.at(later)) return false;
  return ticks === 0 || (ticks === 1 && times.at(later) - times.at(earlier) <= MAX_MS_AROUND_TICK);
}
