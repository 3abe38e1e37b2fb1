// Tracks a node's recorded state by applying each line's delta, independently of the reducer.
import type { Entry } from "../../core/mod.ts";
import { type RunCache, toEntry } from "./entries.ts";
import type { RecordedSnapshot } from "./recorded_message.ts";
import type {
  RecordedDelta,
  RecordedFields,
  RecordedLogDelta,
  RecordedPosition,
  RecordedProgress,
  RecordedState,
} from "./recorded_state.ts";

/** A mutable recorded log, with converted entries. */
export interface ExpectedLog {
  snapshot: RecordedPosition;
  /** The entries after `snapshot`. */
  entries: Entry[];
  stable: number;
  pendingSnapshot: RecordedSnapshot | null;
}

/** A node's mutable recorded state. */
export type ExpectedState =
  & { -readonly [M in keyof RecordedFields]: RecordedFields[M] }
  & { readonly log: ExpectedLog; readonly progress: { [id: string]: RecordedProgress } };

/** Creates the expected state from a load line. */
export function initialExpectedState(load: RecordedState, cache: RunCache): ExpectedState {
  const { snapshot, entries, stable, pendingSnapshot } = load.log;
  return {
    ...load,
    log: { snapshot, entries: entries.map((one) => toEntry(one, cache)), stable, pendingSnapshot },
    progress: { ...load.progress },
  };
}

/** Applies a recorded delta in place. */
export function applyDelta(expected: ExpectedState, delta: RecordedDelta, cache: RunCache): void {
  for (const member in delta) {
    switch (member) {
      case "log":
        if (delta.log !== undefined) applyLogDelta(expected.log, delta.log, cache);
        break;
      case "progress":
        if (delta.progress !== undefined) applyProgressDelta(expected.progress, delta.progress);
        break;
      default:
        replace(expected, delta, member as keyof RecordedFields);
    }
  }
}

function replace<M extends keyof RecordedFields>(
  expected: { -readonly [N in M]: RecordedFields[N] },
  delta: Partial<Pick<RecordedFields, M>>,
  member: M,
): void {
  const value = delta[member];
  if (value !== undefined) expected[member] = value;
}

function applyLogDelta(log: ExpectedLog, delta: RecordedLogDelta, cache: RunCache): void {
  const { snapshot, from, entries, stable, pendingSnapshot } = delta;
  if (snapshot !== undefined) {
    log.entries = log.entries.slice(Math.max(snapshot.index - log.snapshot.index, 0));
    log.snapshot = snapshot;
  }
  if (from !== undefined) {
    log.entries.length = Math.min(Math.max(from - log.snapshot.index - 1, 0), log.entries.length);
    for (const entry of entries ?? []) log.entries.push(toEntry(entry, cache));
  }
  if (stable !== undefined) log.stable = stable;
  if (pendingSnapshot !== undefined) log.pendingSnapshot = pendingSnapshot;
}

function applyProgressDelta(
  progress: { [id: string]: RecordedProgress },
  delta: { readonly [id: string]: RecordedProgress | null },
): void {
  for (const id in delta) {
    const peer = delta[id];
    if (peer === null) delete progress[id];
    else progress[id] = peer;
  }
}
