/**
 * The operations whose outcome is unknown: each may take effect at any time after its call, or never.
 *
 * @module
 */
import { after, byteLength, isBlindWrite, isCounter, type Value, withUnknownOutcome } from "./model.ts";
import type { Operation } from "./operation.ts";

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
  readonly which: number;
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
  readonly #spent: number[] = [];
  readonly #blind: number[] = [];
  readonly #building: number[] = [];
  readonly #putsOf = new Map<Value, number>();
  readonly #swapped = new Set<Value>();
  readonly #appends: boolean;
  readonly #adds: boolean;

  constructor(operations: readonly Operation[]) {
    const classes = new Map<string, OperationClass>();
    for (const operation of operations) {
      if (operation.op === "get") continue; // it has no effect
      const name = JSON.stringify([operation.op, operation.value, operation.expect]);
      let alike = classes.get(name);
      if (alike === undefined) {
        classes.set(name, alike = { operation: withUnknownOutcome(operation), calls: [], used: 0 });
      }
      alike.calls.push(operation.call);
    }
    for (const alike of classes.values()) this.#addClass(alike);
    this.#appends = this.#classes.some(({ operation }) => operation.op === "append");
    this.#adds = this.#classes.some(({ operation }) => operation.op === "incr");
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
  use(which: number): void {
    this.#classes[which].used++;
    this.#spent.push(which);
  }

  /** Undoes the last `use`. */
  release(): void {
    const which = this.#spent.pop();
    if (which !== undefined) this.#classes[which].used--;
  }

  /**
   * The open operations invoked by `deadline` that lead toward one of `goals`. Blind writes are skipped directly after
   * another open operation, because they would make it redundant.
   */
  moves(value: Value, deadline: number, goals: TargetValues, afterOpen: boolean): readonly OpenMove[] {
    if (this.#classes.length === 0) return [];
    const moves: OpenMove[] = [];
    const consider = (which: number): void => {
      const { operation, calls, used } = this.#classes[which];
      if (used === calls.length || calls[used] > deadline) return;
      const changed = after(operation, value);
      if (changed !== undefined && changed !== value && this.#serves(changed, goals)) {
        moves.push({ which, value: changed });
      }
    };
    this.#building.forEach(consider);
    if (!afterOpen) this.#blindOnes(goals).forEach(consider);
    return moves;
  }

  #addClass(alike: OperationClass): void {
    const which = this.#classes.push(alike) - 1;
    const { operation } = alike;
    alike.calls.sort((a, b) => a - b);
    (isBlindWrite(operation) ? this.#blind : this.#building).push(which);
    if (operation.op === "put") this.#putsOf.set(operation.value, which);
    if (operation.op === "delete") this.#putsOf.set(null, which);
    if (operation.op === "cas") this.#swapped.add(operation.expect);
  }

  /** There can be thousands of blind writes, so select by value when the goals allow it. */
  #blindOnes({ any, values, lengths }: TargetValues): readonly number[] {
    if (any || lengths.size > 0 || this.#appends || this.#adds) return this.#blind;
    return [...values, ...this.#swapped].flatMap((value) => this.#putsOf.get(value) ?? []);
  }

  #serves(value: Value, { any, values, lengths }: TargetValues): boolean {
    if (any || values.has(value) || this.#swapped.has(value) || (this.#adds && isCounter(value))) return true;
    const length = lengths.size === 0 ? 0 : byteLength(value ?? "");
    if (lengths.has(length)) return true;
    return this.#appends &&
      (isPrefix(value, values) || isPrefix(value, this.#swapped) || isShorter(length, lengths));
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
