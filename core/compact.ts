// Log compaction (§7). The host creates snapshots and decides when to compact.
import { draft } from "./draft.ts";
import { isWhole } from "./entry.ts";
import { O } from "./fp_ts.ts";
import { fault, type Handled, noEffects, refuse } from "./handled.ts";
import type { Compact, SnapshotAvailable } from "./message.ts";
import type { Node } from "./node.ts";

/** Records the snapshot that the host can send to peers. */
export function stepSnapshotAvailable(node: Node, message: SnapshotAvailable): Handled {
  const { index, term, configuration, data } = message;
  if (!isWhole(index) || !isWhole(term)) return refuse(node, { type: "NotAWholeNumber" });
  const after = draft(node);
  after.snapshot = O.some({ index, term, configuration, data });
  return noEffects(after);
}

/** Records that the host no longer has a snapshot to send. */
export function stepSnapshotUnavailable(node: Node): Handled {
  if (O.isNone(node.snapshot)) return noEffects(node);
  const after = draft(node);
  after.snapshot = O.none;
  return noEffects(after);
}

/** Discards a log prefix. A peer that still needs those entries receives the snapshot. */
export function stepCompact(node: Node, message: Compact): Handled {
  const { index } = message;
  if (!isWhole(index)) return refuse(node, { type: "NotAWholeNumber" });
  if (index > node.applied) return fault(node, { type: "CompactBeyondApplied", index, applied: node.applied });
  if (O.isNone(node.snapshot) || index > node.snapshot.value.index) {
    return fault(node, { type: "CompactBeyondSnapshot", index });
  }
  if (index <= node.log.snapshot.index) return noEffects(node);
  const after = draft(node);
  after.log = node.log.compact(index);
  return noEffects(after);
}
