// The completed operations that the search (`search.ts`) has not linearized yet. Removing one and putting it back both take
// constant time, as backtracking requires.
import type { Operation } from "./operation.ts";

/** A circular linked list, in invocation order. Operations are identified by their index. */
export class RemainingOperations {
  readonly #operations: readonly Operation[];
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  /** The sentinel, whose index follows that of the last operation. */
  readonly #head: number;

  /** `operations` must be in invocation order. */
  constructor(operations: readonly Operation[]) {
    this.#operations = operations;
    this.#head = operations.length;
    const size = this.#head + 1;
    this.#next = Int32Array.from({ length: size }, (_, i) => (i + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, i) => (i + size - 1) % size);
  }

  isEmpty(): boolean {
    return this.#next[this.#head] === this.#head;
  }

  remove(index: number): void {
    this.#next[this.#previous[index]] = this.#next[index];
    this.#previous[this.#next[index]] = this.#previous[index];
  }

  /** Undoes the latest `remove`. A removed operation keeps its own links, so it still knows its place. */
  restore(index: number): void {
    this.#next[this.#previous[index]] = index;
    this.#previous[this.#next[index]] = index;
  }

  /** The operations that can come next: those invoked before the earliest return of any remaining operation. */
  candidates(): readonly number[] {
    const candidates: number[] = [];
    let deadline = Infinity;
    for (let index = this.#next[this.#head]; index !== this.#head; index = this.#next[index]) {
      const operation = this.#operations[index];
      if (operation.call > deadline) break;
      deadline = Math.min(deadline, operation.return ?? Infinity);
      candidates.push(index);
    }
    return candidates;
  }

  /** The remaining indexes below `limit`, each after a space. */
  listBelow(limit: number): string {
    let list = "";
    for (let index = this.#next[this.#head]; index < limit; index = this.#next[index]) list += ` ${index}`;
    return list;
  }
}
