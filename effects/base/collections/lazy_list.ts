// A read-only list that computes each element when it is read. It has the methods of an array, but its views copy no
// elements, so a pass over millions of them leaves only short-lived garbage.
import { isInstance } from "../../base/realm.ts";
import { lastUpTo } from "./binary_search.ts";
import { startOffsets } from "./start_offsets.ts";

type Test<A> = (value: A, index: number) => unknown;

/**
 * Reading an element twice gives equal values, but not necessarily the same object.
 *
 * @ignore
 */
export class LazyList<A> implements Iterable<A> {
  /** `get` must be pure, and is called only with indexes below `length`. */
  constructor(readonly length: number, readonly get: (index: number) => A) {}

  static of<A>(values: readonly A[]): LazyList<A> {
    return new LazyList(values.length, (i) => values[i]);
  }

  static concat<A>(lists: readonly LazyList<A>[]): LazyList<A> {
    const parts = lists.filter(({ length }) => length > 0);
    if (parts.length === 1) return parts[0];
    const lengths = parts.map(({ length }) => length);
    const total = lengths.reduce((sum, length) => sum + length, 0);
    const starts = startOffsets(lengths);
    const startOf = (part: number): number => starts[part];
    return new LazyList(total, (i) => {
      const part = lastUpTo(parts.length, startOf, i);
      return parts[part].get(i - starts[part]);
    });
  }

  /** Not a generator, which takes several times as long per element. */
  [Symbol.iterator](): Iterator<A> {
    let i = 0;
    return { next: () => i < this.length ? { done: false, value: this.get(i++) } : { done: true, value: undefined } };
  }

  at(index: number): A | undefined {
    return index < this.length && index >= -this.length ? this.get(index < 0 ? index + this.length : index) : undefined;
  }

  /** `convert` runs each time that an element is read. */
  map<B>(convert: (value: A, index: number) => B): LazyList<B> {
    return new LazyList(this.length, (i) => convert(this.get(i), i));
  }

  /** Neither bound may be negative. */
  slice(start: number, end: number = this.length): LazyList<A> {
    const length = Math.max(0, Math.min(end, this.length) - start);
    return length === this.length ? this : new LazyList(length, (i) => this.get(start + i));
  }

  /** The elements at `indexes`, in that order. */
  select(indexes: readonly number[] | Uint32Array): LazyList<A> {
    // A typed array is half the size, and does not count towards the heap, which V8 lets grow by a multiple.
    const packed = isInstance(indexes, Uint32Array) ? indexes : Uint32Array.from(indexes);
    return new LazyList(packed.length, (i) => this.get(packed[i]));
  }

  /** Unlike `map`, calls `test` at once, and once for each element. Returns this list if all of them pass. */
  filter<B extends A>(test: (value: A, index: number) => value is B): LazyList<B>;
  filter(test: Test<A>): LazyList<A>;
  filter(test: Test<A>): LazyList<A> {
    const passes = new Uint8Array(this.length);
    let count = 0;
    for (let i = 0; i < this.length; i++) {
      passes[i] = test(this.get(i), i) ? 1 : 0;
      count += passes[i];
    }
    if (count === this.length) return this;
    const indexes = new Uint32Array(count);
    let next = 0;
    for (let i = 0; next < count; i++) if (passes[i] === 1) indexes[next++] = i;
    return this.select(indexes);
  }

  forEach(visit: (value: A, index: number) => void): void {
    for (let i = 0; i < this.length; i++) visit(this.get(i), i);
  }

  findIndex(test: Test<A>): number {
    for (let i = 0; i < this.length; i++) if (test(this.get(i), i)) return i;
    return -1;
  }

  findLastIndex(test: Test<A>): number {
    for (let i = this.length - 1; i >= 0; i--) if (test(this.get(i), i)) return i;
    return -1;
  }

  find<B extends A>(test: (value: A, index: number) => value is B): B | undefined;
  find(test: Test<A>): A | undefined;
  find(test: Test<A>): A | undefined {
    const index = this.findIndex(test);
    return index < 0 ? undefined : this.get(index);
  }

  findLast(test: Test<A>): A | undefined {
    const index = this.findLastIndex(test);
    return index < 0 ? undefined : this.get(index);
  }

  some(test: Test<A>): boolean {
    return this.findIndex(test) >= 0;
  }

  every(test: Test<A>): boolean {
    return !this.some((value, i) => !test(value, i));
  }
}
