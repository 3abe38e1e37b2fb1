/**
 * Translates storage changes to host messages. etcd's hosts snapshot and compact without notifying the library, whereas
 * the reducer must be notified.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { type EntryId, type Message, NO_BYTES, type Node, step } from "../../../core/mod.ts";
import { findRefusal } from "./compare_outbox.ts";
import type { RecordedDelta } from "./recorded_state.ts";

/** The host messages that apply `change` to get from `before` to `after`; null if anything besides storage changed. */
export function storageReports(change: RecordedDelta, before: Node, after: Node): readonly Message[] | null {
  const { log: { snapshot: cut, ...entries } = {}, snapshot: _, ...others } = change;
  if (Object.keys({ ...entries, ...others }).length > 0) return null;
  const messages = [...cut === undefined ? [] : compaction(cut, after), snapshotReport(after)];
  return isAccepted(before, messages) ? messages : null;
}

function snapshotReport({ snapshot }: Node): Message {
  return O.isSome(snapshot) ? { type: "SnapshotAvailable", ...snapshot.value } : { type: "SnapshotUnavailable" };
}

/** The reducer compacts only up to an available snapshot, so supply a placeholder if etcd's storage has none. */
function compaction({ index, term }: EntryId, after: Node): readonly Message[] {
  const { configuration, snapshot } = after;
  const isCovered = O.isSome(snapshot) && snapshot.value.index >= index;
  return [
    isCovered ? snapshotReport(after) : { type: "SnapshotAvailable", index, term, configuration, data: NO_BYTES },
    { type: "Compact", index },
  ];
}

function isAccepted(before: Node, messages: readonly Message[]): boolean {
  let node = before;
  return messages.every((message) => {
    const [after, outbox] = step(node, message);
    node = after;
    return findRefusal(outbox) === undefined;
  });
}
