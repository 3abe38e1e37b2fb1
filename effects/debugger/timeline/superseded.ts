// Finds the empty appends that a host may have omitted, so that they are not reported as lost.
//
// A leader announces a new commit index with an `Append` without entries. If another `Append` to the same peer follows at
// once, it carries that index too, and `startHost` of release 0.14.0 dropped the first one. Its log does not show that.
import type { NodeId } from "../../../core/entry.ts";
import type { NodeRecording } from "../open/read_recordings.ts";
import type { SegmentRecord } from "../../recording/mod.ts";
import { APPEND_KINDS, type Track } from "./track.ts";
import type { TrackRun } from "./track_run.ts";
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
  for (const run of track.runs.filter((run) => run.mayOmitAppends)) {
    const latestByPeer = new Map<NodeId, SentAppend>();
    for (const append of appendsIn(track, run)) {
      const previous = latestByPeer.get(append.peer);
      if (previous?.isEmpty && isAtOnce(track, previous, append)) yield previous.position;
      latestByPeer.set(append.peer, append);
    }
  }
}

interface SentAppend {
  /** Its position among the messages that the track has sent. */
  readonly position: number;
  readonly peer: NodeId;
  readonly isEmpty: boolean;
  readonly step: number;
  /** The number of ticks in the run so far. */
  readonly ticks: number;
}

function* appendsIn(track: Track, { afterLast, first }: TrackRun): Iterable<SentAppend> {
  let ticks = 0;
  for (let step = first; step < afterLast; step++) {
    if (track.tags.at(step) === TICK) ticks++;
    for (let position = track.sentBefore(step); position < track.sentBefore(step + 1); position++) {
      const kind = track.appendKinds.at(position);
      if (kind === APPEND_KINDS.none) continue;
      yield { position, peer: track.receivers.at(position), isEmpty: kind === APPEND_KINDS.empty, step, ticks };
    }
  }
}

function isAtOnce({ terms, times }: Track, earlier: SentAppend, later: SentAppend): boolean {
  if (terms.at(earlier.step) !== terms.at(later.step)) return false;
  const ticks = later.ticks - earlier.ticks;
  return ticks === 0 || (ticks === 1 && times.at(later.step) - times.at(earlier.step) <= MAX_MS_AROUND_TICK);
}
