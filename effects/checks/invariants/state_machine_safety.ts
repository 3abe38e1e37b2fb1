// Checks the entries and snapshots that nodes pass to their state machines (§5.3, §5.4.3).
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { type Check, type HostView, violated } from "./check.ts";
import { isSameEntry, position, quoteEntry } from "../entries.ts";

/**
 * No two state machines apply different entries at the same index (§5.4.3), or restore snapshots of different
 * histories; each one gets its entries in order, without a gap, and none twice.
 */
export function stateMachineSafety(): Check {
  const name = "State Machine Safety";
  const applied = new Map<number, Entry>();
  const lastApplied = new Map<NodeId, number>();
  return {
    name,
    started(host, node, outbox) {
      lastApplied.set(host.id, node.applied);
      verify(host, outbox);
    },
    stepped: ({ host, outbox }) => verify(host, outbox),
  };

  function verify(host: HostView, outbox: Outbox): void {
    for (let i = 0; i < outbox.length; i++) {
      const effect = outbox[i];
      if (effect.type === "Apply") checkApply(host, effect.entries);
      else if (effect.type === "RestoreSnapshot") restore(host, effect.snapshot);
    }
  }

  function checkApply(host: HostView, entries: readonly Entry[]): void {
    if (entries.length === 0) violated(name, `node ${host.id} emitted an Apply without entries`);
    let last = lastApplied.get(host.id);
    for (const entry of entries) {
      if (last !== undefined && entry.index !== last + 1) {
        violated(name, `node ${host.id} applied index ${entry.index}, expected ${last + 1}`);
      }
      last = entry.index;
      const first = applied.get(entry.index);
      if (first === undefined) applied.set(entry.index, entry);
      else if (!isSameEntry(first, entry)) {
        violated(
          name,
          `node ${host.id} applied ${quoteEntry(entry)}, but another node applied ${quoteEntry(first)}`,
        );
      }
    }
    if (last !== undefined) lastApplied.set(host.id, last);
  }

  function restore(host: HostView, { index, term }: EntryId): void {
    const last = lastApplied.get(host.id) ?? 0;
    if (index <= last) {
      violated(name, `node ${host.id} restored a snapshot at index ${index} after applying index ${last}`);
    }
    const first = applied.get(index);
    if (first !== undefined && first.term !== term) {
      const snapshot = position({ index, term });
      violated(
        name,
        `node ${host.id} restored a snapshot at ${snapshot}, but another node applied ${quoteEntry(first)}`,
      );
    }
    lastApplied.set(host.id, index);
  }
}
