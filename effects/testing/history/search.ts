// Searches for a linearization of the operations on one key: depth first (Wing and Gong), memoizing each pair of
// linearized set and value (Lowe).
//
// Three rules prune the search. A read that matches the current value is linearized at once. A value that is still to
// be observed is not overwritten unless it can be written again. An operation with an unknown outcome is used only if a
// completed one needs it, and a state that used fewer of them subsumes one that used more. Such an
// operation is called open, and equal ones form a class (`open_operations.ts`).
import { after, byteLength, isBlindWrite, isReadOnly, observedValue, type Value } from "./model.ts";
import { isDone, isOpen, type Operation } from "./operation.ts";
import { OpenOperations, type TargetValues } from "./open_operations.ts";
import { LookAhead } from "./look_ahead.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { RemainingOperations } from "./remaining_operations.ts";
import { VisitedSet } from "./visited_set.ts";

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

/** The next operation to try. */
interface Move {
  readonly isCompleted: boolean;
  /** The index of a completed operation, or of a class of open ones. */
  readonly index: number;
  /** The key's value after the operation. */
  readonly value: Value;
}

/** A search state and the operations linearized since its parent. */
interface Frame {
  readonly value: Value;
  /** The indexes of the completed operations that this frame has linearized. */
  readonly ordered: number[];
  /** The class of the open operation that led here, or null if none did. */
  readonly usedOpen: number | null;
  readonly furthestBefore: number;
  moves: readonly Move[];
  /** The position in `moves` of the next one to try. */
  next: number;
}

class Search {
  /** The operations with a response, in invocation order. The search refers to them by their index. */
  readonly #completed: readonly Operation[];
  readonly #open: OpenOperations;
  readonly #limit: number;
  readonly #usesLookAhead: boolean;
  readonly #isAppendOnly: boolean;
  readonly #visited = new VisitedSet();
  readonly #lookAhead: LookAhead;
  /** For each completed operation, the ID of the value that it observes. */
  readonly #observedBy: readonly number[];
  /** For each completed operation, and each class of open ones, the IDs of the values that it can write. */
  readonly #writtenBy: readonly (readonly number[])[];
  readonly #writtenByOpen: readonly (readonly number[])[];
  /** Short stand-ins for the values, which keep the memoization keys small. */
  readonly #valueIds = new Map<Value, number>();
  readonly #remaining: RemainingOperations;
  /** The highest index that is linearized, or −1 if none is. */
  #furthest = -1;
  #steps = 0;
  /** The operation that stopped the deepest attempt, or −1 before the first attempt. */
  #stuckAt = -1;
  #stuckValues = new Set<Value>();

  constructor(operations: readonly Operation[], { limit, lookAhead = true }: SearchOptions) {
    this.#completed = operations.filter(isDone).sort((a, b) => a.call - b.call);
    this.#open = new OpenOperations(operations.filter(isOpen));
    this.#limit = limit;
    this.#usesLookAhead = lookAhead;
    this.#isAppendOnly = operations.every((operation) => operation.op === "append" || isReadOnly(operation));
    this.#lookAhead = new LookAhead(this.#completed);
    this.#observedBy = this.#completed.map((operation) => this.#lookAhead.idObservedBy(operation));
    this.#writtenBy = this.#completed.map((operation) => this.#lookAhead.idsWrittenBy(operation));
    this.#writtenByOpen = this.#open.classes().map(({ operation }) => this.#lookAhead.idsWrittenBy(operation));
    for (const sources of this.#writtenBy) this.#lookAhead.addWriters(sources, 1);
    for (const [index, { count }] of this.#open.classes().entries()) {
      for (let i = 0; i < count; i++) this.#lookAhead.addWriters(this.#writtenByOpen[index], 1);
    }
    this.#remaining = new RemainingOperations(this.#completed);
  }

  run(): SearchResult {
    const stack: Frame[] = [];
    let entered = this.#enter(null);
    while (!this.#remaining.isEmpty()) {
      if (entered !== undefined) stack.push(entered);
      const frame = stack.at(-1);
      if (frame === undefined) return this.#stuck();
      if (this.#steps >= this.#limit) return { type: "GaveUp", steps: this.#steps };
      if (frame.next < frame.moves.length) {
        const move = frame.moves[frame.next];
        frame.next++;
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
    const operation = this.#completed[this.#stuckAt];
    return { type: "Stuck", steps: this.#steps, operation, values: [...this.#stuckValues] };
  }

  /** Applies a move and all reads that then match. Undoes them and returns undefined at a dead end or visited state. */
  #enter(value: Value, step?: { readonly move: Move; readonly from: Value }): Frame | undefined {
    this.#steps++;
    const usedOpen = step === undefined || step.move.isCompleted ? null : step.move.index;
    const frame: Frame = { value, ordered: [], usedOpen, furthestBefore: this.#furthest, moves: [], next: 0 };
    if (usedOpen !== null) {
      this.#open.use(usedOpen);
      this.#lookAhead.addWriters(this.#writtenByOpen[usedOpen], -1);
    } else if (step !== undefined) {
      this.#order(step.move.index, frame);
    }
    this.#orderReads(frame);
    if (this.#remaining.isEmpty()) return frame;
    const isDeadEnd = step !== undefined && this.#isLost(step.move, step.from, value);
    if (isDeadEnd || !this.#visited.add(this.#stateKey(value), this.#open.used())) {
      this.#leave(frame);
      return undefined;
    }
    frame.moves = this.#moves(frame);
    return frame;
  }

  /** Undoes `#enter`. */
  #leave({ ordered, usedOpen, furthestBefore }: Frame): void {
    for (let i = ordered.length - 1; i >= 0; i--) {
      const index = ordered[i];
      this.#remaining.restore(index);
      this.#lookAhead.addObservers(this.#observedBy[index], 1);
      this.#lookAhead.addWriters(this.#writtenBy[index], 1);
    }
    if (usedOpen !== null) {
      this.#open.release();
      this.#lookAhead.addWriters(this.#writtenByOpen[usedOpen], 1);
    }
    this.#furthest = furthestBefore;
  }

  /** Linearizes a completed operation. */
  #order(index: number, { ordered }: Frame): void {
    this.#remaining.remove(index);
    this.#lookAhead.addObservers(this.#observedBy[index], -1);
    this.#lookAhead.addWriters(this.#writtenBy[index], -1);
    this.#furthest = Math.max(this.#furthest, index);
    ordered.push(index);
  }

  /** Whether the move makes a value unreachable that is still to be observed. */
  #isLost({ isCompleted, index }: Move, from: Value, to: Value): boolean {
    if (!this.#usesLookAhead) return false;
    if (this.#isAppendOnly && this.#lookAhead.isNotPrefixOfNeeded(to)) return true;
    const current = this.#lookAhead.idOf(to);
    const previous = this.#lookAhead.idOf(from);
    if (previous !== current && this.#lookAhead.isLost(previous)) return true;
    const written = isCompleted ? this.#writtenBy[index] : this.#writtenByOpen[index];
    return written.some((id) => id !== current && this.#lookAhead.isLost(id));
  }

  /** Linearizes every read that matches the frame's value. Each one may allow further reads to come next. */
  #orderReads(frame: Frame): void {
    let orderedBefore: number;
    do {
      orderedBefore = frame.ordered.length;
      for (const index of this.#remaining.candidates()) {
        const operation = this.#completed[index];
        if (isReadOnly(operation) && after(operation, frame.value) !== undefined) this.#order(index, frame);
      }
    } while (frame.ordered.length > orderedBefore);
  }

  /** The memoization key: the value, the highest linearized index and the few gaps below it. */
  #stateKey(value: Value): string {
    const valueId = entryOf(this.#valueIds, value, () => this.#valueIds.size);
    return `${valueId} ${this.#furthest}${this.#remaining.listBelow(this.#furthest)}`;
  }

  #moves({ value, usedOpen, ordered }: Frame): readonly Move[] {
    const candidates = this.#remaining.candidates().toSorted((a, b) => this.#returnOf(a) - this.#returnOf(b));
    this.#noteStuck(candidates[0], value);
    const moves: Move[] = [];
    for (const index of candidates) {
      const changed = isReadOnly(this.#completed[index]) ? undefined : after(this.#completed[index], value);
      if (changed !== undefined) moves.push({ isCompleted: true, index, value: changed });
    }
    const goals = this.#goals(candidates, value);
    const deadline = this.#returnOf(candidates[0]);
    const followsOpen = usedOpen !== null && ordered.length === 0;
    for (const move of this.#open.moves(value, goals, { deadline, followsOpen })) {
      moves.push({ isCompleted: false, ...move });
    }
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
    for (const index of candidates) addTargetValue(goals, this.#completed[index], value);
    return goals;
  }

  #returnOf(index: number): number {
    return this.#completed[index].return ?? Infinity;
  }
}

/** Adds the values from which `operation` could be linearized, now that the key has `value`. */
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
