/**
 * Look-ahead pruning: the search backtracks when it overwrites a value that a later operation observes and that no
 * remaining operation can write.
 *
 * @module
 */
import { byteLength, isCounter, isReadOnly, observedValue, type Value } from "./model.ts";
import type { Operation } from "./operation.ts";

/** Counts, per value, the remaining operations that observe it and those that can write it. */
export class LookAhead {
  readonly #numbers = new Map<Value, number>();
  readonly #values: Value[] = [];
  readonly #needed: number[] = [];
  readonly #sources: number[] = [];
  readonly #byLength = new Map<number, number[]>();
  readonly #longest: readonly number[];

  /** Indexes the values that the completed `operations` observe. */
  constructor(operations: readonly Operation[]) {
    for (const operation of operations) {
      const value = observedValue(operation);
      if (value !== undefined) this.#needed[this.#number(value)]++;
    }
    for (const [number, value] of this.#values.entries()) {
      const length = byteLength(value ?? "");
      const alike = this.#byLength.get(length);
      if (alike === undefined) this.#byLength.set(length, [number]);
      else alike.push(number);
    }
    this.#longest = [...this.#values.keys()].sort((a, b) => this.#lengthOf(a) - this.#lengthOf(b));
  }

  /** The ID of the value that the operation observes, or −1. */
  needOf(operation: Operation): number {
    return this.numberOf(observedValue(operation));
  }

  /** The ID of a value, or −1 if no operation observes it. */
  numberOf(value: Value | undefined): number {
    return value === undefined ? -1 : this.#numbers.get(value) ?? -1;
  }

  /** The IDs of the observed values that the operation can produce. */
  sourceOf(operation: Operation): readonly number[] {
    const { op, value, output } = operation;
    if (isReadOnly(operation)) return [];
    if (op === "append") return this.#endingIn(value ?? "", output);
    if (op === "incr" && output === null) return this.#all((observed) => isCounter(observed) && observed !== null);
    const number = this.numberOf(op === "delete" ? null : op === "incr" ? output : value);
    return number < 0 ? [] : [number];
  }

  /** Updates a value's observer count: −1 when an observer is linearized, +1 on backtracking. */
  need(number: number, change: 1 | -1): void {
    if (number >= 0) this.#needed[number] += change;
  }

  /** Updates the writer count of these values. */
  source(numbers: readonly number[], change: 1 | -1): void {
    for (const number of numbers) this.#sources[number] += change;
  }

  /** For append-only keys: whether `value` is not a prefix of the longest value still to be observed. */
  isNotPrefixOfNeeded(value: Value): boolean {
    for (let at = this.#longest.length - 1; at >= 0; at--) {
      const number = this.#longest[at];
      if (this.#needed[number] > 0) return !(this.#values[number] ?? "").startsWith(value ?? "");
    }
    return false;
  }

  /** Whether a value is still to be observed but has no writer left. */
  isLost(number: number): boolean {
    return number >= 0 && this.#needed[number] > 0 && this.#sources[number] === 0;
  }

  #lengthOf(number: number): number {
    return this.#values[number]?.length ?? 0;
  }

  #number(value: Value): number {
    let number = this.#numbers.get(value);
    if (number === undefined) {
      number = this.#values.push(value) - 1;
      this.#needed.push(0);
      this.#sources.push(0);
      this.#numbers.set(value, number);
    }
    return number;
  }

  /** The values that an append can produce. Its returned length narrows the candidates. */
  #endingIn(suffix: string, length: string | null): readonly number[] {
    if (length === null) return this.#all((value) => value !== null && value.endsWith(suffix));
    const alike = this.#byLength.get(Number(length)) ?? [];
    return alike.filter((number) => this.#values[number]?.endsWith(suffix));
  }

  #all(test: (value: Value) => boolean): readonly number[] {
    return this.#values.flatMap((value, number) => test(value) ? [number] : []);
  }
}
