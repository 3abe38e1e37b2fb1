// Finds the paths for the `MOVED` operations of a patch (see `json_patch.ts`). The diff recognizes an object of the old
// state by its identity, without knowing where it was. Its path is looked up afterwards, and only if there is such an
// object.
import { type Container, isContainer, MOVED, type Patch } from "./json_patch.ts";

export type ObjectSet = Pick<WeakSet<object>, "has">;

/** A value of the old state, and its path. */
export interface Place {
  readonly value: unknown;
  readonly key: string | number;
  readonly parent: Place | null;
}

/** The `MOVED` operations of one patch. */
export class Moves {
  /** The operations whose paths are not known yet, by their values. */
  readonly #pending = new Map<unknown, Patch[]>();
  /** The old objects and arrays that have changed. A moved value usually comes from one of them. */
  readonly #changed: Place[] = [];

  /** The operation that refers to `value`, a part of the old state. `locate` appends its path later. */
  operationFor(value: object): Patch {
    const operation = this.#pending.get(value) ?? [MOVED];
    this.#pending.set(value, operation);
    return operation;
  }

  noteChanged(place: Place): void {
    this.#changed.push(place);
  }

  /**
   * Fills in the paths within the old state `root`, and returns null. If a value is not in that state, it returns all the
   * objects and arrays that are.
   */
  locate(root: unknown): ObjectSet | null {
    if (this.#pending.size === 0) return null;
    const top: Place = { value: root, key: "", parent: null };
    this.#complete(top);
    for (const place of this.#changed) this.#searchChildren(place);

    // A breadth-first search of the whole state finds the rest.
    const seen = new Set<unknown>([root]);
    const queue = isContainer(root) ? [top] : [];
    for (const place of queue) {
      if (this.#pending.size === 0) return null;
      this.#searchChildren(place, (value, key) => {
        if (!seen.has(value)) queue.push({ value, key, parent: place });
        seen.add(value);
      });
    }
    return this.#pending.size === 0 ? null : seen;
  }

  /** Completes the operations for the objects and arrays in `parent`, and visits each, until no operation is pending. */
  #searchChildren(parent: Place, visit?: (value: unknown, key: string | number) => void): void {
    if (this.#pending.size === 0) return;
    const container = parent.value as Container;
    const keys = Array.isArray(container) ? null : Object.keys(container);
    const values = keys?.map((key) => container[key]) ?? Array.from(container as unknown as unknown[]);
    for (let i = 0; i < values.length && this.#pending.size > 0; i++) {
      const value = values[i];
      if (!isContainer(value)) continue;
      const key = keys?.[i] ?? i;
      if (this.#pending.has(value)) this.#complete({ value, key, parent });
      visit?.(value, key);
    }
  }

  #complete(place: Place): void {
    const path: Patch[] = [];
    for (let at = place; at.parent !== null; at = at.parent) path.push(at.key);
    for (const key of path.reverse()) this.#pending.get(place.value)?.push(key);
    this.#pending.delete(place.value);
  }
}
