// Derives a timeline's columns, which have one value for each step, and flags the steps whose messages were lost. Steps
// are numbered from 1, so the values of step `n` are at position `n - 1`.
import type { NodeId } from "../../../core/entry.ts";
import type { NodeUptime } from "./node_uptime.ts";
import type { StepOrder } from "./order.ts";
import { STEP_FLAGS, type TimelineColumns, type TimelineEvidence } from "./timeline.ts";
import type { Track } from "./track.ts";

interface MergedTracks {
  readonly tracks: readonly Track[];
  readonly ordered: StepOrder;
  readonly uptime: NodeUptime;
  /** Whether the steps have times. */
  readonly timed: boolean;
}

/** Copies the per-node columns of the tracks into timeline order. */
export function columnsOf({ ordered, timed, tracks, uptime }: MergedTracks, nodes: readonly NodeId[]): TimelineColumns {
  const { length } = ordered.track;
  const node = new Uint16Array(length);
  const message = new Uint8Array(length);
  const role = new Uint8Array(length);
  const flags = new Uint8Array(length);
  const term = new Float64Array(length);
  const commit = new Float64Array(length);
  const positions = tracks.map((track) => nodes.indexOf(track.node));
  for (let i = 0; i < length; i++) {
    const track = tracks[ordered.track[i]];
    const local = ordered.local[i];
    node[i] = positions[ordered.track[i]];
    message[i] = track.tags.at(local);
    role[i] = track.roles.at(local);
    flags[i] = track.flags.at(local);
    term[i] = track.terms.at(local);
    commit[i] = track.commits.at(local);
  }
  for (const number of ordered.late) flags[number - 1] |= STEP_FLAGS.late;
  for (const numbers of ordered.fates.duplicates.values()) {
    for (const number of numbers) flags[number - 1] |= STEP_FLAGS.late;
  }
  flagLost(flags, ordered, tracks, uptime);
  const at = timed ? ordered.at : new Float64Array(length).fill(NaN);
  return { node, message, cause: ordered.cause, at, role, term, commit, flags };
}

/** Builds the columns that diagnosis needs. */
export function evidenceOf(
  tracks: readonly Track[],
  { fates: { bases, received, sent, superseded }, local, track }: StepOrder,
): TimelineEvidence {
  const [from, unapplied, unappliedKib] = Array.from({ length: 3 }, () => new Int32Array(track.length));
  for (let i = 0; i < track.length; i++) {
    from[i] = tracks[track[i]].senders.at(local[i]);
    unapplied[i] = tracks[track[i]].unapplied.at(local[i]);
    unappliedKib[i] = tracks[track[i]].unappliedKib.at(local[i]);
  }
  const to = new Int32Array(sent.length);
  const waits = new Uint8Array(sent.length);
  tracks.forEach(({ receivers, waits: waiting }, t) => {
    to.set(receivers.finish(), bases[t]);
    waits.set(waiting.finish(), bases[t]);
  });
  return { from, unapplied, unappliedKib, messages: { sent, to, received, waits, superseded } };
}

/** Flags the steps that sent a message known not to have been received. */
function flagLost(flags: Uint8Array, { fates }: StepOrder, tracks: readonly Track[], uptime: NodeUptime): void {
  for (const [t, { node, receivers }] of tracks.entries()) {
    for (let i = 0; i < receivers.length; i++) {
      const message = fates.bases[t] + i;
      const isAccountedFor = fates.received[message] !== 0 || fates.superseded[message] === 1;
      if (isAccountedFor || uptime.fateOfUnreceived(node, receivers.at(i), message) === "unknown") continue;
      flags[fates.sent[message] - 1] |= STEP_FLAGS.lost;
    }
  }
}
