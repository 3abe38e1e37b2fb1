// Prunes the linearizability search: it backtracks when it overwrites a value that a later operation observes and that
// no remaining operation can write.
import { byteLength, isCounter, isReadOnly, observedValue, type Value } from "./model.ts";
import type { Operation } from "./operation.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { groupBy } from "../../base/group_by.ts";

/** The ID of every value that no operation observes. */
const NO_ID = -1;

/** Numbers the observed values, and counts for each the remaining operations that observe it and that can write it. */
export class LookAhead {
  readonly #ids = new Map<Value, number>();
  // These three are indexed by ID.
  readonly #values: Value[] = [];
  readonly #observers: number[] = [];
  readonly #writers: number[] = [];
  readonly #idsByByteLength: ReadonlyMap<number, readonly number[]>;
  readonly #idsShortestFirst: readonly number[];

  /** Indexes the values that the completed `operations` observe. */
  constructor(operations: readonly Operation[]) {
    for (const operation of operations) {
      const value = observedValue(operation);
      if (value !== undefined) this.#observers[this.#register(value)]++;
    }
    const ids = [...this.#values.keys()];
    this.#idsByByteLength = groupBy(ids, (id) => byteLength(this.#values[id] ?? ""));
    this.#idsShortestFirst = ids.toSorted((a, b) => this.#lengthOf(a) - this.#lengthOf(b));
  }

  /** The ID of a value, or `NO_ID` if no operation observes it. */
  idOf(value: Value | undefined): number {
    return value === undefined ? NO_ID : this.#ids.get(value) ?? NO_ID;
  }

  idObservedBy(operation: Operation): number {
    return this.idOf(observedValue(operation));
  }

  /** The IDs of the observed values that the operation can produce. */
  idsWrittenBy(operation: Operation): readonly number[] {
    const { op, value, output } = operation;
    if (isReadOnly(operation)) return [];
    switch (op) {
      case "append":
        return this.#idsEndingIn(value ?? "", output);
      case "incr":
        if (output !== null) return this.#idIfObserved(output);
        return this.#idsWhere((observed) => isCounter(observed) && observed !== null);
      case "delete":
        return this.#idIfObserved(null);
      default:
        return this.#idIfObserved(value);
    }
  }

  /** Updates a value's observer count: −1 when an observer is linearized, +1 on backtracking. */
  addObservers(id: number, change: 1 | -1): void {
    if (id !== NO_ID) this.#observers[id] += change;
  }

  /** Updates the writer count of these values. */
  addWriters(ids: readonly number[], change: 1 | -1): void {
    for (const id of ids) this.#writers[id] += change;
  }

  /** For append-only keys: whether `value` is not a prefix of the longest value still to be observed. */
  isNotPrefixOfNeeded(value: Value): boolean {
    const longest = this.#idsShortestFirst.findLast((id) => this.#observers[id] > 0);
    return longest !== undefined && !(this.#values[longest] ?? "").startsWith(value ?? "");
  }

  /** Whether a value is still to be observed but has no writer left. */
  isLost(id: number): boolean {
    return id !== NO_ID && this.#observers[id] > 0 && this.#writers[id] === 0;
  }

  #lengthOf(id: number): number {
    return this.#values[id]?.length ?? 0;
  }

  #register(value: Value): number {
    return entryOf(this.#ids, value, () => {
      this.#values.push(value);
      this.#observers.push(0);
      this.#writers.push(0);
      return this.#values.length - 1;
    });
  }

  #idIfObserved(value: Value): readonly number[] {
    const id = this.idOf(value);
    return id === NO_ID ? [] : [id];
  }

  /** The values that an append can produce. Its returned length narrows the candidates. */
  #idsEndingIn(suffix: string, length: string | null): readonly number[] {
    if (length === null) return this.#idsWhere((value) => value !== null && value.endsWith(suffix));
    const sameLength = this.#idsByByteLength.get(Number(length)) ?? [];
    return sameLength.filter((id) => this.#values[id]?.endsWith(suffix));
  }

  #idsWhere(test: (value: Value) => boolean): readonly number[] {
    return this.#values.flatMap((value, id) => test(value) ? [id] : []);
  }
}
