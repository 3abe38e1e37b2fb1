// The operations of a linearizability search whose outcome is unknown. Each may take effect at any time after its
// call, or never, so the search uses one only if it leads toward a value that a completed operation needs.
import { after, byteLength, isBlindWrite, isCounter, type Value, withUnknownOutcome } from "./model.ts";
import type { Operation } from "./operation.ts";
import { entryOf } from "../../base/collections/entry_of.ts";

/** The values that would allow a completed operation to be linearized next. */
export interface TargetValues {
  /** Any other value. */
  any: boolean;
  /** One of these values. */
  readonly values: Set<Value>;
  /** A value of one of these lengths. */
  readonly lengths: Set<number>;
}

/** An open operation that can come next. */
export interface OpenMove {
  /** The index of its class. */
  readonly index: number;
  /** The key's value after the operation. */
  readonly value: Value;
}

/** A class of operations with the same effect. They are used in invocation order. */
interface OperationClass {
  readonly operation: Operation;
  readonly calls: number[];
  used: number;
}

/** Groups open operations by effect and tracks how many of each class the search has used. */
export class OpenOperations {
  readonly #classes: OperationClass[] = [];
  /** The class of each used operation, in the order of use. */
  readonly #spent: number[] = [];
  /** The classes that overwrite the value, and those whose result depends on it. */
  readonly #blind: number[] = [];
  readonly #dependent: number[] = [];
  /** For each value, the class that overwrites the key with it. */
  readonly #writerOf = new Map<Value, number>();
  /** The values that an open `cas` expects. */
  readonly #expected = new Set<Value>();
  readonly #hasAppends: boolean;
  readonly #hasIncrements: boolean;

  constructor(operations: readonly Operation[]) {
    const classes = new Map<string, OperationClass>();
    for (const operation of operations) {
      if (operation.op === "get") continue; // it has no effect
      const name = JSON.stringify([operation.op, operation.value, operation.expect]);
      const group = entryOf(classes, name, () => ({ operation: withUnknownOutcome(operation), calls: [], used: 0 }));
      group.calls.push(operation.call);
    }
    for (const group of classes.values()) this.#addClass(group);
    this.#hasAppends = this.#classes.some(({ operation }) => operation.op === "append");
    this.#hasIncrements = this.#classes.some(({ operation }) => operation.op === "incr");
  }

  /** A representative and the size of each class. */
  classes(): readonly { readonly operation: Operation; readonly count: number }[] {
    return this.#classes.map(({ operation, calls }) => ({ operation, count: calls.length }));
  }

  /** The class of each used operation, sorted. */
  used(): readonly number[] {
    return this.#spent.length === 0 ? NONE : this.#spent.toSorted((a, b) => a - b);
  }

  /** Uses the next operation of a class. */
  use(index: number): void {
    this.#classes[index].used++;
    this.#spent.push(index);
  }

  /** Undoes the last `use`. */
  release(): void {
    const index = this.#spent.pop();
    if (index !== undefined) this.#classes[index].used--;
  }

  /**
   * The open operations invoked by `deadline` that lead toward one of `goals`. Blind writes are skipped directly after
   * another open operation, because they would make it redundant.
   */
  moves(
    value: Value,
    goals: TargetValues,
    { deadline, followsOpen }: { readonly deadline: number; readonly followsOpen: boolean },
  ): readonly OpenMove[] {
    if (this.#classes.length === 0) return [];
    const moves: OpenMove[] = [];
    const consider = (index: number): void => {
      const { operation, calls, used } = this.#classes[index];
      if (used === calls.length || calls[used] > deadline) return;
      const changed = after(operation, value);
      if (changed !== undefined && changed !== value && this.#leadsToward(changed, goals)) {
        moves.push({ index, value: changed });
      }
    };
    this.#dependent.forEach(consider);
    if (!followsOpen) this.#blindWritesFor(goals).forEach(consider);
    return moves;
  }

  #addClass(group: OperationClass): void {
    const index = this.#classes.push(group) - 1;
    const { operation } = group;
    group.calls.sort((a, b) => a - b);
    (isBlindWrite(operation) ? this.#blind : this.#dependent).push(index);
    if (operation.op === "put") this.#writerOf.set(operation.value, index);
    if (operation.op === "delete") this.#writerOf.set(null, index);
    if (operation.op === "cas") this.#expected.add(operation.expect);
  }

  /** There can be thousands of blind writes, so select by value when the goals allow it. */
  #blindWritesFor({ any, values, lengths }: TargetValues): readonly number[] {
    if (any || lengths.size > 0 || this.#hasAppends || this.#hasIncrements) return this.#blind;
    return [...values, ...this.#expected].flatMap((value) => this.#writerOf.get(value) ?? []);
  }

  /** Whether `value` is a goal, or another open operation could turn it into one. */
  #leadsToward(value: Value, { any, values, lengths }: TargetValues): boolean {
    if (any || values.has(value) || this.#expected.has(value) || (this.#hasIncrements && isCounter(value))) return true;
    const length = lengths.size === 0 ? 0 : byteLength(value ?? "");
    if (lengths.has(length)) return true;
    return this.#hasAppends &&
      (isPrefix(value, values) || isPrefix(value, this.#expected) || isShorter(length, lengths));
  }
}

const NONE: readonly number[] = [];

function isPrefix(value: Value, values: ReadonlySet<Value>): boolean {
  for (const whole of values) if (whole?.startsWith(value ?? "")) return true;
  return false;
}

function isShorter(length: number, lengths: ReadonlySet<number>): boolean {
  for (const longer of lengths) if (length < longer) return true;
  return false;
}
