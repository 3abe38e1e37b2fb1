// Merges the per-node columns into timeline order.
import type { NodeId } from "../../../core/entry.ts";
import { MARKS, type TimelineColumns, type TimelineEvidence } from "./timeline.ts";
import type { NodeUptime } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import type { Track } from "./track.ts";

export function columnsOf(
  { uptime, ordered, timed, tracks }: {
    readonly tracks: readonly Track[];
    readonly ordered: StepOrder;
    readonly uptime: NodeUptime;
    readonly timed: boolean;
  },
  nodes: readonly NodeId[],
): TimelineColumns {
  const { length } = ordered.track;
  const node = new Uint16Array(length);
  const [message, role, marks] = [new Uint8Array(length), new Uint8Array(length), new Uint8Array(length)];
  const [term, commit] = [new Float64Array(length), new Float64Array(length)];
  const positions = tracks.map((track) => nodes.indexOf(track.node));
  for (let i = 0; i < length; i++) {
    const track = tracks[ordered.track[i]];
    const local = ordered.local[i];
    node[i] = positions[ordered.track[i]];
    message[i] = track.tags.at(local);
    role[i] = track.roles.at(local);
    marks[i] = track.marks.at(local);
    term[i] = track.terms.at(local);
    commit[i] = track.commits.at(local);
  }
  for (const number of ordered.late) marks[number - 1] |= MARKS.late;
  for (const numbers of ordered.fates.duplicates.values()) {
    for (const number of numbers) marks[number - 1] |= MARKS.late;
  }
  markLost(marks, ordered, tracks, uptime);
  const at = timed ? ordered.at : new Float64Array(length).fill(NaN);
  return { node, message, cause: ordered.cause, at, role, term, commit, marks };
}

/** Builds the columns that diagnosis needs. */
export function evidenceOf(
  tracks: readonly Track[],
  { fates: { bases, received, sent }, local, track }: StepOrder,
): TimelineEvidence {
  const [from, unapplied, unappliedKib] = Array.from({ length: 3 }, () => new Int32Array(track.length));
  for (let i = 0; i < track.length; i++) {
    from[i] = tracks[track[i]].senders.at(local[i]);
    unapplied[i] = tracks[track[i]].unapplied.at(local[i]);
    unappliedKib[i] = tracks[track[i]].unappliedKib.at(local[i]);
  }
  const [to, waits] = [new Int32Array(sent.length), new Uint8Array(sent.length)];
  tracks.forEach(({ receivers, waits: waiting }, t) => {
    to.set(receivers.finish(), bases[t]);
    waits.set(waiting.finish(), bases[t]);
  });
  return { from, unapplied, unappliedKib, messages: { sent, to, received, waits } };
}

/** Marks the steps that sent a message known not to have been received. */
function markLost(
  marks: Uint8Array,
  { fates, numbers }: StepOrder,
  tracks: readonly Track[],
  uptime: NodeUptime,
): void {
  for (const [t, track] of tracks.entries()) {
    for (let local = 0; local < track.length; local++) {
      const to = local + 1 < track.length ? track.sendsBefore.at(local + 1) : track.sends.length;
      for (let i = track.sendsBefore.at(local); i < to; i++) {
        if (fates.received[fates.bases[t] + i] !== 0) continue;
        const number = numbers[t][local];
        if (uptime.fateOfUnreceived(track.node, track.receivers.at(i), number) !== "unknown") {
          marks[number - 1] |= MARKS.lost;
        }
      }
    }
  }
}
