// Minimizes a non-linearizable history to a few conflicting operations.
import { isReadOnly, observedValue, type Value, withUnknownOutcome } from "./model.ts";
import { isDone, isOpen, type Operation } from "./operation.ts";
import { search } from "./search.ts";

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
  const shrinking = new HistoryShrinker(historyUntil(history, last), last, Math.min(limit, SHRINK_STEP_LIMIT));
  shrinking.run();
  const core = shrinking.core();
  const operations = [...core, ...observedWrites(history, core)].sort((a, b) => a.call - b.call);
  const values = valuesBefore(historyUntil(operations, last), last) ?? valuesBefore(shrinking.demands(), last) ?? [];
  const found = { key: last.key, operations, last, values };
  const others = history.length - operations.length;
  return { ...found, others, story: explainConflict({ ...found, others }) };
}

/**
 * Finds the end of the shortest non-linearizable prefix. Binary search works because every longer prefix also fails.
 */
function findFirstViolation(history: readonly Operation[], limit: number): Operation {
  const answered = history.filter(isDone).sort((a, b) => returnTimeOf(a) - returnTimeOf(b));
  let low = 0;
  let high = answered.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (search(historyUntil(history, answered[middle]), { limit }).type === "Stuck") high = middle;
    else low = middle + 1;
  }
  return answered[low];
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
  readonly #relaxed = new Set<Operation>();

  constructor(operations: readonly Operation[], last: Operation, limit: number) {
    this.#operations = operations;
    this.#last = last;
    this.#limit = limit;
    for (const operation of operations) if (isOpen(operation)) this.#relaxed.add(operation);
  }

  /** Makes two passes, because discarding later responses can make an earlier one unnecessary. */
  run(): void {
    for (let round = 0; round < 2; round++) this.#relax(this.core().filter((operation) => operation !== this.#last));
  }

  /** The operations whose responses have not been discarded. */
  core(): readonly Operation[] {
    return this.#operations.filter((operation) => !this.#relaxed.has(operation));
  }

  /** The history without the responses of the `relaxed` operations. */
  demands(relaxed: ReadonlySet<Operation> = this.#relaxed): readonly Operation[] {
    return this.#operations.flatMap((operation) => relaxed.has(operation) ? discardResponse(operation) : [operation]);
  }

  #relax(operations: readonly Operation[]): void {
    if (operations.length === 0) return;
    const demands = this.demands(new Set([...this.#relaxed, ...operations]));
    if (search(demands, { limit: this.#limit }).type === "Stuck") {
      for (const operation of operations) this.#relaxed.add(operation);
    } else if (operations.length > 1) {
      const half = operations.length >> 1;
      this.#relax(operations.slice(0, half));
      this.#relax(operations.slice(half));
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

// ---- Explain conflict ----
// Explains why a history is not linearizable, in a few lines.

/** A set of operations on one key that cannot be linearized. */
export interface Conflict {
  readonly key: string;
  /** The operations, in invocation order. */
  readonly operations: readonly Operation[];
  /** The operation whose response rules out every order. */
  readonly last: Operation;
  /** The possible values of the key at that point. */
  readonly values: readonly Value[];
  /** The number of other operations on the key. */
  readonly others: number;
}

const MAX_LISTED_VALUES = 6;
/** Values are truncated to this many characters. */
const MAX_VALUE_CHARS = 120;

/** The explanation, line by line. */
function explainConflict({ key, operations, last, values, others }: Conflict): readonly string[] {
  const time = relativeTimeFormatter(operations);
  const rows = operations.map((operation) => {
    const end = operation.return === null ? "…" : time(operation.return);
    return [
      `${time(operation.call)} – ${end}`,
      `client ${operation.client}`,
      `${describeRequest(operation)} → ${describeResponse(operation)}`,
    ];
  });
  const width = (column: number): number => Math.max(...rows.map((row) => row[column].length));
  const widths = [width(0), width(1)];
  const count = operations.length === 1 ? "This operation cannot" : `These ${operations.length} operations cannot`;
  return [
    `Key ${quote(key)} is not linearizable. ${count} be put into any order:`,
    ...rows.map(([times, client, what]) => `  ${times.padStart(widths[0])}  ${client.padEnd(widths[1])}  ${what}`),
    describeContradiction(last, values),
    ...(others > 0 ? [`None of the ${others} other operations on the key resolves the conflict.`] : []),
  ];
}

function describeContradiction(last: Operation, values: readonly Value[]): string {
  const who = `client ${last.client} received ${describeResponse(last)}`;
  if (values.length === 0 || values.length > MAX_LISTED_VALUES) return `No order explains that ${who}.`;
  return `When ${who}, the key can only have been ${values.map(describeValue).join(" or ")}.`;
}

function describeValue(value: Value): string {
  return value === null ? "nil" : quote(value);
}

function describeRequest({ op, value, expect }: Operation): string {
  if (op === "cas") return `cas from ${expect === null ? "nothing" : quote(expect)} to ${quote(value ?? "")}`;
  if (op === "incr") return `incr by ${value ?? "1"}`;
  return value === null ? op : `${op} ${quote(value)}`;
}

function describeResponse(operation: Operation): string {
  const { op, ok, output } = operation;
  if (ok === false) return "certainly failed";
  if (!isDone(operation)) return "no answer";
  switch (op) {
    case "get":
      return output === null ? "nil" : quote(output);
    case "put":
      return "done";
    case "cas":
      return output === "0" ? "mismatch" : "done";
    case "delete":
      return output === "0" ? "not found" : "done";
    case "append":
      return output === null ? "done" : `${output} bytes`;
    case "incr":
      return output ?? "done";
  }
}

function quote(text: string): string {
  const whole = JSON.stringify(text);
  return whole.length > MAX_VALUE_CHARS
    ? `${whole.slice(0, MAX_VALUE_CHARS / 2)}…${whole.slice(-MAX_VALUE_CHARS / 2)}`
    : whole;
}

/** Formats times relative to the earliest one, converting to milliseconds if they look like nanoseconds. */
function relativeTimeFormatter(operations: readonly Operation[]): (time: number) => string {
  const times = operations.flatMap(({ call, return: end }) => end === null ? [call] : [call, end]);
  const first = Math.min(...times);
  const inNanoseconds = Math.max(...times) - first >= 10_000;
  return (time) => inNanoseconds ? `${((time - first) / 1e6).toFixed(3)} ms` : String(Math.round(time - first));
}
