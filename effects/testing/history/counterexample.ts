// Minimizes a non-linearizable history to a few conflicting operations.
//
// It first cuts the history at the earliest response that no order allows. It then discards other responses, by
// bisection, for as long as the rest still has no order. A write without its response may take effect at any time or
// never, so discarding a response can only add orders, and the responses that remain are a proof.
import { isReadOnly, observedValue, type Value, withUnknownOutcome } from "./model.ts";
import { isDone, isOpen, type Operation } from "./operation.ts";
import { search } from "./search.ts";
import { explainConflict } from "./explain_conflict.ts";

/** Why a history of one key is not linearizable. */
export interface Counterexample {
  /** The key whose history is not linearizable. */
  readonly key: string;
  /** The conflicting operations and the writes that they observed, in invocation order. */
  readonly operations: readonly Operation[];
  /** The first operation whose response rules out every order. */
  readonly last: Operation;
  /** The possible values of the key at that point. Empty if the search limit was reached. */
  readonly values: readonly Value[];
  /** The number of other operations on the key, none of which can resolve the conflict. */
  readonly others: number;
  /** A human-readable explanation, line by line. */
  readonly story: readonly string[];
}

/** The step limit of each of the many searches during minimization. */
const SHRINK_STEP_LIMIT = 2_000;

/** Minimizes `history`, which a search of at most `limit` steps has shown to be non-linearizable. */
export function findCounterexample(history: readonly Operation[], limit: number): Counterexample {
  const last = findFirstViolation(history, limit);
  const shrinker = new HistoryShrinker(historyUntil(history, last), last, Math.min(limit, SHRINK_STEP_LIMIT));
  shrinker.run();
  const core = shrinker.core();
  const operations = [...core, ...observedWrites(history, core)].sort((a, b) => a.call - b.call);
  const values = valuesBefore(historyUntil(operations, last), last) ??
    valuesBefore(shrinker.remainingHistory(), last) ?? [];
  const found = { key: last.key, operations, last, values };
  const others = history.length - operations.length;
  return { ...found, others, story: explainConflict({ ...found, others }) };
}

/**
 * Finds the end of the shortest non-linearizable prefix. Binary search works because every longer prefix also fails.
 */
function findFirstViolation(history: readonly Operation[], limit: number): Operation {
  const completed = history.filter(isDone).sort((a, b) => returnTimeOf(a) - returnTimeOf(b));
  let low = 0;
  let high = completed.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (search(historyUntil(history, completed[middle]), { limit }).type === "Stuck") high = middle;
    else low = middle + 1;
  }
  return completed[low];
}

/** The history as of the return of `last`. Operations still in flight get an unknown outcome. */
function historyUntil(history: readonly Operation[], last: Operation): readonly Operation[] {
  const end = returnTimeOf(last);
  return history.filter((operation) => operation.call <= end && (isDone(operation) || isOpen(operation)))
    .flatMap((operation) => returnTimeOf(operation) <= end ? [operation] : discardResponse(operation));
}

/** Discards an operation's response: a read is removed, and a write may take effect at any later time or never. */
function discardResponse(operation: Operation): readonly Operation[] {
  return isReadOnly(operation) ? [] : [withUnknownOutcome(operation)];
}

function returnTimeOf(operation: Operation): number {
  return operation.return ?? Infinity;
}

/** Discards responses for as long as the history stays non-linearizable. */
class HistoryShrinker {
  readonly #operations: readonly Operation[];
  readonly #last: Operation;
  readonly #limit: number;
  readonly #discarded = new Set<Operation>();

  constructor(operations: readonly Operation[], last: Operation, limit: number) {
    this.#operations = operations;
    this.#last = last;
    this.#limit = limit;
    for (const operation of operations) if (isOpen(operation)) this.#discarded.add(operation);
  }

  /** Makes two passes, because discarding later responses can make an earlier one unnecessary. */
  run(): void {
    for (let round = 0; round < 2; round++) {
      this.#tryToDiscard(this.core().filter((operation) => operation !== this.#last));
    }
  }

  /** The operations whose responses have not been discarded. */
  core(): readonly Operation[] {
    return this.#operations.filter((operation) => !this.#discarded.has(operation));
  }

  /** The history without the responses of the `discarded` operations. */
  remainingHistory(discarded: ReadonlySet<Operation> = this.#discarded): readonly Operation[] {
    return this.#operations.flatMap((operation) => discarded.has(operation) ? discardResponse(operation) : [operation]);
  }

  #tryToDiscard(operations: readonly Operation[]): void {
    if (operations.length === 0) return;
    const remainingHistory = this.remainingHistory(new Set([...this.#discarded, ...operations]));
    if (search(remainingHistory, { limit: this.#limit }).type === "Stuck") {
      for (const operation of operations) this.#discarded.add(operation);
    } else if (operations.length > 1) {
      const half = operations.length >> 1;
      this.#tryToDiscard(operations.slice(0, half));
      this.#tryToDiscard(operations.slice(half));
    }
  }
}

/** The possible values of the key before `last`, or undefined if the search does not get that far. */
function valuesBefore(operations: readonly Operation[], last: Operation): readonly Value[] | undefined {
  const result = search(operations, { limit: SHRINK_STEP_LIMIT, lookAhead: false });
  return result.type === "Stuck" && result.operation === last ? result.values : undefined;
}

/** The writes outside `core` that produced the values which `core` observed. */
function observedWrites(history: readonly Operation[], core: readonly Operation[]): readonly Operation[] {
  const observed = core.flatMap((operation) => observedValue(operation) ?? []);
  const shown = new Set(core);
  return history.filter((operation) =>
    !shown.has(operation) && !isReadOnly(operation) && operation.ok !== false && operation.value !== null &&
    observed.some((value) => contributesTo(operation, value))
  );
}

function contributesTo({ op, value }: Operation, observed: string): boolean {
  if (op === "put" || op === "cas") return observed === value;
  return op === "append" && value !== null && observed.includes(value);
}
