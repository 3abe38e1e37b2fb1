// Checks the entries and snapshots that nodes pass to their state machines (§5.3, §5.4.3).
import type { Entry, EntryId, NodeId } from "../../../core/entry.ts";
import type { Outbox } from "../../../core/outbox.ts";
import { type Check, violated } from "./check.ts";
import { isSameEntry, position, quoteEntry } from "../entries.ts";

/**
 * No two state machines apply different entries at the same index (§5.4.3), or restore snapshots of different
 * histories; each one gets its entries in order, without a gap, and none twice.
 */
export function stateMachineSafety(): Check {
  const machines = new StateMachines();
  return {
    name: NAME,
    started(host, node, outbox) {
      machines.start(host.id, node.applied);
      machines.execute(host.id, outbox);
    },
    stepped: ({ host, outbox }) => machines.execute(host.id, outbox),
  };
}

const NAME = "State Machine Safety";

/** What the state machines of all nodes have applied. Its methods throw a `Violation` for an effect that conflicts. */
class StateMachines {
  /** The first entry that any node applied at each index. */
  readonly #entries = new Map<number, Entry>();
  readonly #lastApplied = new Map<NodeId, number>();

  start(id: NodeId, applied: number): void {
    this.#lastApplied.set(id, applied);
  }

  execute(id: NodeId, outbox: Outbox): void {
    for (let i = 0; i < outbox.length; i++) {
      const effect = outbox[i];
      if (effect.type === "Apply") this.#apply(id, effect.entries);
      else if (effect.type === "RestoreSnapshot") this.#restore(id, effect.snapshot);
    }
  }

  #apply(id: NodeId, entries: readonly Entry[]): void {
    if (entries.length === 0) violated(NAME, `node ${id} emitted an Apply without entries`);
    let last = this.#lastApplied.get(id);
    for (const entry of entries) {
      if (last !== undefined && entry.index !== last + 1) {
        violated(NAME, `node ${id} applied index ${entry.index}, expected ${last + 1}`);
      }
      this.#compareWithOtherNodes(id, entry);
      last = entry.index;
    }
    if (last !== undefined) this.#lastApplied.set(id, last);
  }

  #compareWithOtherNodes(id: NodeId, entry: Entry): void {
    const first = this.#entries.get(entry.index);
    if (first === undefined) this.#entries.set(entry.index, entry);
    else if (!isSameEntry(first, entry)) {
      violated(NAME, `node ${id} applied ${quoteEntry(entry)}, but another node applied ${quoteEntry(first)}`);
    }
  }

  #restore(id: NodeId, { index, term }: EntryId): void {
    const last = this.#lastApplied.get(id) ?? 0;
    if (index <= last) violated(NAME, `node ${id} restored a snapshot at index ${index} after applying index ${last}`);
    const first = this.#entries.get(index);
    if (first !== undefined && first.term !== term) {
      const snapshot = position({ index, term });
      violated(NAME, `node ${id} restored a snapshot at ${snapshot}, but another node applied ${quoteEntry(first)}`);
    }
    this.#lastApplied.set(id, index);
  }
}
