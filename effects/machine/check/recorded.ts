// Tests a machine against the snapshots that real nodes have taken, perhaps with an earlier release of it.
//
// `checkMachine` first runs a "reference" copy of the machine through the history, and keeps its replies and its states
// at some checkpoints in a `Trace`. A recorded snapshot must restore to the reference's state at that position, and
// must then give the same results for the following commands. `end` is the last position to check.
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { orNull } from "../../base/or_null.ts";
import { capture } from "./capture.ts";
import type { Checkpoint, Subject } from "./copy.ts";
import { findDifference, findMissingField } from "./difference.ts";
import type { RecordedSnapshot } from "./history.ts";
import { follow } from "./runs.ts";
import { restoredCopy, type Trace } from "./reference.ts";
import { compare, type Mismatch } from "./mismatch.ts";

/** Running from every snapshot to the end would take quadratic time. The other runs end at the next snapshot. */
const MAX_RUNS_TO_END = 8;

interface RecordedMismatch {
  readonly mismatch: Mismatch;
  readonly snapshot: RecordedSnapshot;
}

/** A checkpoint at which nodes have taken snapshots. Equal ones are listed once. */
interface RecordedPoint {
  readonly position: number;
  readonly checkpoint: Checkpoint;
  readonly snapshots: readonly RecordedSnapshot[];
}

/**
 * Returns the first recorded snapshot that differs from the reference. `rival` is another node's snapshot at the same
 * position with a different result, which shows that the real nodes disagreed.
 */
export function compareRecorded(
  subject: Subject,
  trace: Trace,
  end: number,
): (RecordedMismatch & { readonly rival: RecordedSnapshot | undefined }) | null {
  let matched = 0;
  for (const { checkpoint, position, snapshots } of recordedPoints(subject, trace, end)) {
    const outcomes = snapshots.map((snapshot) => ({
      snapshot,
      what: compare(() => restoredCopy(subject, snapshot.data).differenceFrom(checkpoint)),
    }));
    for (const { snapshot, what } of outcomes) {
      if (what === null) continue;
      const rival = outcomes.find((other) => JSON.stringify(other.what) !== JSON.stringify(what))?.snapshot;
      return { mismatch: { position, matched, what }, snapshot, rival };
    }
    matched = position;
  }
  return null;
}

/** Applies the commands after each snapshot to it, as a node does that restarts with this machine. */
export function continueRecorded(subject: Subject, trace: Trace, end: number): RecordedMismatch | null {
  const points = recordedPoints(subject, trace, end);
  const stride = Math.ceil(points.length / MAX_RUNS_TO_END);
  for (const [i, { position, snapshots }] of points.entries()) {
    const until = i % stride === 0 ? end : points[i + 1]?.position ?? end;
    for (const snapshot of snapshots) {
      const copy = restoredCopy(subject, snapshot.data);
      const compareState = (checkpoint: Checkpoint): Mismatch["what"] | null =>
        compare(() => copy.differenceFrom(checkpoint));
      const mismatch = follow(copy, trace, position, until, compareState);
      if (mismatch !== null) return { mismatch, snapshot };
    }
  }
  return null;
}

/**
 * Finds a field that this machine's snapshots have, and a recorded one lacks. Both are restored first, so that a cache
 * which no snapshot holds does not count.
 */
export function findLackingField(
  subject: Subject,
  trace: Trace,
): { readonly path: string; readonly snapshot: RecordedSnapshot } | null {
  for (const { checkpoint, snapshots } of recordedPoints(subject, trace, trace.end)) {
    for (const snapshot of snapshots) {
      // The view may hide a part of the state because it cannot be read.
      const path = orNull(() => lackingPath(subject, checkpoint.snapshot, snapshot.data));
      if (path !== null) return { path: `state${path}`, snapshot };
    }
  }
  return null;
}

function lackingPath(subject: Subject, own: Bytes, recorded: Bytes): string | null {
  if (equalBytes(own, recorded)) return null;
  const expected = capture(restoredCopy(subject, own).replica.state).root;
  const { replica } = restoredCopy(subject, recorded);
  const actual = capture(replica.state).root;
  const missing = findMissingField(expected, actual);
  if (missing !== null) return missing;
  const hasDecodeAddedDefault = replica.save().length > recorded.length;
  return hasDecodeAddedDefault ? findDifference(expected, actual)?.path ?? null : null;
}

function recordedPoints({ history }: Subject, trace: Trace, end: number): readonly RecordedPoint[] {
  return [...trace.checkpoints].flatMap(([position, checkpoint]) => {
    const all = history.snapshots.get(position) ?? [];
    const snapshots = all.filter((one, i) => i === all.findIndex(({ data }) => equalBytes(data, one.data)));
    return position > end || snapshots.length === 0 ? [] : [{ position, checkpoint, snapshots }];
  });
}
