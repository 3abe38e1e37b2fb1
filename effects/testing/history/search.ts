// Searches for a linearization of the operations on one key: depth first (Wing and Gong), memoizing each pair of
// linearized set and value (Lowe).
//
// Three rules prune the search. A read that matches the current value is linearized at once. A value that is still to
// be observed is not overwritten unless it can be written again. An operation with an unknown outcome is used only if a
// completed one needs it, and a state that used fewer of them subsumes one that used more.
import {
  after,
  byteLength,
  isBlindWrite,
  isCounter,
  isReadOnly,
  observedValue,
  type Value,
  withUnknownOutcome,
} from "./model.ts";
import { isDone, isOpen, type Operation } from "./operation.ts";

export type SearchResult =
  | { readonly type: "Ordered"; readonly steps: number }
  | { readonly type: "GaveUp"; readonly steps: number }
  | {
    readonly type: "Stuck";
    readonly steps: number;
    /** The earliest-returning operation that the deepest attempt could not linearize. */
    readonly operation: Operation;
    /** The possible values of the key during that operation. */
    readonly values: readonly Value[];
  };

export interface SearchOptions {
  /** The maximum number of search steps. */
  readonly limit: number;
  /** Whether to backtrack as soon as a later response becomes impossible. Default: true. */
  readonly lookAhead?: boolean;
}

/** Searches for an order of `operations`, all of one key that does not exist at first. */
export function search(operations: readonly Operation[], options: SearchOptions): SearchResult {
  return new Search(operations, options).run();
}

/** The next operation to try: a completed one (`known`) by index, or an open one by class. */
interface Move {
  readonly known: boolean;
  readonly which: number;
  readonly value: Value;
}

/** A search state and the operations linearized since its parent. */
interface Frame {
  readonly value: Value;
  readonly ordered: number[];
  /** The class of the open operation that was used; −1 if none was. */
  readonly usedOpen: number;
  readonly furthestBefore: number;
  moves: readonly Move[];
  next: number;
}

class Search {
  readonly #known: readonly Operation[];
  readonly #open: OpenOperations;
  readonly #limit: number;
  readonly #lookAhead: boolean;
  readonly #onlyGrows: boolean;
  readonly #visited = new VisitedSet();
  readonly #needs: LookAhead;
  readonly #needOf: readonly number[];
  readonly #sourceOf: readonly (readonly number[])[];
  readonly #openSourceOf: readonly (readonly number[])[];
  readonly #numbers = new Map<Value, number>();
  // A circular linked list of the operations not yet linearized, in invocation order. The last index is the sentinel.
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  #furthest = -1;
  #steps = 0;
  #stuckAt = -1;
  #stuckValues = new Set<Value>();

  constructor(operations: readonly Operation[], { limit, lookAhead = true }: SearchOptions) {
    this.#known = operations.filter(isDone).sort((a, b) => a.call - b.call);
    this.#open = new OpenOperations(operations.filter(isOpen));
    this.#limit = limit;
    this.#lookAhead = lookAhead;
    this.#onlyGrows = operations.every((operation) => operation.op === "append" || isReadOnly(operation));
    this.#needs = new LookAhead(this.#known);
    this.#needOf = this.#known.map((operation) => this.#needs.needOf(operation));
    this.#sourceOf = this.#known.map((operation) => this.#needs.sourceOf(operation));
    this.#openSourceOf = this.#open.classes().map(({ operation }) => this.#needs.sourceOf(operation));
    for (const sources of this.#sourceOf) this.#needs.source(sources, 1);
    for (const [which, { count }] of this.#open.classes().entries()) {
      for (let i = 0; i < count; i++) this.#needs.source(this.#openSourceOf[which], 1);
    }
    this.#head = this.#known.length;
    const size = this.#head + 1;
    this.#next = Int32Array.from({ length: size }, (_, i) => (i + 1) % size);
    this.#previous = Int32Array.from({ length: size }, (_, i) => (i + size - 1) % size);
  }

  run(): SearchResult {
    const stack: Frame[] = [];
    let entered = this.#enter(null);
    while (!this.#isEmpty()) {
      if (entered !== undefined) stack.push(entered);
      const frame = stack.at(-1);
      if (frame === undefined) return this.#stuck();
      if (this.#steps >= this.#limit) return { type: "GaveUp", steps: this.#steps };
      if (frame.next < frame.moves.length) {
        const move = frame.moves[frame.next++];
        entered = this.#enter(move.value, { move, from: frame.value });
      } else {
        stack.pop();
        this.#leave(frame);
        entered = undefined;
      }
    }
    return { type: "Ordered", steps: this.#steps };
  }

  #stuck(): SearchResult {
    const operation = this.#known[this.#stuckAt];
    return { type: "Stuck", steps: this.#steps, operation, values: [...this.#stuckValues] };
  }

  /** Applies a move and all reads that then match. Undoes them and returns undefined at a dead end or visited state. */
  #enter(value: Value, step?: { readonly move: Move; readonly from: Value }): Frame | undefined {
    this.#steps++;
    const usedOpen = step === undefined || step.move.known ? -1 : step.move.which;
    const frame: Frame = { value, ordered: [], usedOpen, furthestBefore: this.#furthest, moves: [], next: 0 };
    if (usedOpen >= 0) {
      this.#open.use(usedOpen);
      this.#needs.source(this.#openSourceOf[usedOpen], -1);
    } else if (step !== undefined) this.#order(step.move.which, frame);
    this.#orderReads(frame);
    if (this.#isEmpty()) return frame;
    const isDeadEnd = step !== undefined && this.#isLost(step.move, step.from, value);
    if (isDeadEnd || !this.#visited.add(this.#stateKey(value), this.#open.used())) {
      this.#leave(frame);
      return undefined;
    }
    frame.moves = this.#moves(frame);
    return frame;
  }

  #leave({ ordered, usedOpen, furthestBefore }: Frame): void {
    for (let i = ordered.length - 1; i >= 0; i--) {
      const which = ordered[i];
      this.#next[this.#previous[which]] = which;
      this.#previous[this.#next[which]] = which;
      this.#needs.need(this.#needOf[which], 1);
      this.#needs.source(this.#sourceOf[which], 1);
    }
    if (usedOpen >= 0) {
      this.#open.release();
      this.#needs.source(this.#openSourceOf[usedOpen], 1);
    }
    this.#furthest = furthestBefore;
  }

  #order(which: number, { ordered }: Frame): void {
    this.#next[this.#previous[which]] = this.#next[which];
    this.#previous[this.#next[which]] = this.#previous[which];
    this.#needs.need(this.#needOf[which], -1);
    this.#needs.source(this.#sourceOf[which], -1);
    this.#furthest = Math.max(this.#furthest, which);
    ordered.push(which);
  }

  /** Whether the move makes a value unreachable that is still to be observed. */
  #isLost({ known, which }: Move, from: Value, to: Value): boolean {
    if (!this.#lookAhead) return false;
    if (this.#onlyGrows && this.#needs.isNotPrefixOfNeeded(to)) return true;
    const here = this.#needs.numberOf(to);
    const before = this.#needs.numberOf(from);
    if (before !== here && this.#needs.isLost(before)) return true;
    const sources = known ? this.#sourceOf[which] : this.#openSourceOf[which];
    return sources.some((number) => number !== here && this.#needs.isLost(number));
  }

  #orderReads(frame: Frame): void {
    for (let found = true; found;) {
      found = false;
      for (const which of this.#candidates()) {
        const operation = this.#known[which];
        if (!isReadOnly(operation) || after(operation, frame.value) === undefined) continue;
        this.#order(which, frame);
        found = true;
      }
    }
  }

  #isEmpty(): boolean {
    return this.#next[this.#head] === this.#head;
  }

  /** The operations that can come next: those invoked before the earliest return of any remaining operation. */
  #candidates(): readonly number[] {
    const candidates: number[] = [];
    let deadline = Infinity;
    for (let which = this.#next[this.#head]; which !== this.#head; which = this.#next[which]) {
      const { call } = this.#known[which];
      if (call > deadline) break;
      deadline = Math.min(deadline, this.#returnOf(which));
      candidates.push(which);
    }
    return candidates;
  }

  /** The memoization key: the value, the highest linearized index and the few gaps below it. */
  #stateKey(value: Value): string {
    let number = this.#numbers.get(value);
    if (number === undefined) {
      number = this.#numbers.size;
      this.#numbers.set(value, number);
    }
    let key = `${number} ${this.#furthest}`;
    for (let which = this.#next[this.#head]; which < this.#furthest; which = this.#next[which]) key += ` ${which}`;
    return key;
  }

  #moves({ value, usedOpen, ordered }: Frame): readonly Move[] {
    const candidates = this.#candidates().toSorted((a, b) => this.#returnOf(a) - this.#returnOf(b));
    this.#noteStuck(candidates[0], value);
    const moves: Move[] = [];
    for (const which of candidates) {
      const changed = isReadOnly(this.#known[which]) ? undefined : after(this.#known[which], value);
      if (changed !== undefined) moves.push({ known: true, which, value: changed });
    }
    const goals = this.#goals(candidates, value);
    const open = this.#open.moves(value, this.#returnOf(candidates[0]), goals, usedOpen >= 0 && ordered.length === 0);
    for (const move of open) moves.push({ known: false, ...move });
    return moves;
  }

  /** Tracks the deepest point reached, for the counterexample. */
  #noteStuck(first: number, value: Value): void {
    if (first !== this.#stuckAt) {
      if (this.#stuckAt >= 0 && this.#returnOf(first) <= this.#returnOf(this.#stuckAt)) return;
      this.#stuckAt = first;
      this.#stuckValues = new Set();
    }
    this.#stuckValues.add(value);
  }

  #goals(candidates: readonly number[], value: Value): TargetValues {
    const goals: TargetValues = { any: false, values: new Set(), lengths: new Set() };
    for (const which of candidates) addTargetValue(goals, this.#known[which], value);
    return goals;
  }

  #returnOf(which: number): number {
    return this.#known[which].return ?? Infinity;
  }
}

function addTargetValue(goals: TargetValues, operation: Operation, value: Value): void {
  if (isBlindWrite(operation)) return; // a blind write has no precondition
  const before = observedValue(operation);
  if (before !== undefined) {
    if (before !== value) goals.values.add(before);
  } else if (operation.op === "append" && operation.output !== null) {
    goals.lengths.add(Number(operation.output) - byteLength(operation.value ?? ""));
  } else if (operation.op === "append" || operation.op === "incr" || after(operation, value) === undefined) {
    goals.any = true;
  }
}

// ---- Open operations ----
// The operations whose outcome is unknown: each may take effect at any time after its call, or never.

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
class OpenOperations {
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
        alike = { operation: withUnknownOutcome(operation), calls: [], used: 0 };
        classes.set(name, alike);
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

// ---- Look ahead ----
// Look-ahead pruning: the search backtracks when it overwrites a value that a later operation observes and that no
// remaining operation can write.

/** Counts, per value, the remaining operations that observe it and those that can write it. */
class LookAhead {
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
    const written = op === "delete" ? null : op === "incr" ? output : value;
    const number = this.numberOf(written);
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

// ---- Visited ----
// The visited set of the linearizability search.

/**
 * A search state is a key and the sorted list of open operations used to reach it. A state that used a subset of them
 * subsumes it.
 */
export class VisitedSet {
  readonly #minimalSets = new Map<string, readonly (readonly number[])[]>();

  /** Adds a state. Returns false if a visited state subsumes it. */
  add(key: string, spent: readonly number[]): boolean {
    const before = this.#minimalSets.get(key);
    if (before === undefined) {
      this.#minimalSets.set(key, [spent]);
      return true;
    }
    if (before.some((less) => isSubset(less, spent))) return false;
    this.#minimalSets.set(key, [...before.filter((more) => !isSubset(spent, more)), spent]);
    return true;
  }
}

/** Whether the sorted multiset `part` is contained in the sorted multiset `whole`. */
function isSubset(part: readonly number[], whole: readonly number[]): boolean {
  let at = 0;
  for (const number of part) {
    while (at < whole.length && whole[at] < number) at++;
    if (whole[at] !== number) return false;
    at++;
  }
  return true;
}
