// Checks real-time order: an operation that completed before another was invoked must precede it in the log.
//
// Each response proves that some number of commands has been applied. An operation notes the highest such bound when it
// is invoked, and must take effect after that many commands.
import type { ReportViolation } from "./guarantees.ts";
import type { ClientOperation } from "../../history/client_operation.ts";
import { NOT_APPLIED, type Sequence } from "./sequence.ts";
import { show } from "./values.ts";

/** A lower bound on the number of applied commands, and the response that proves it. */
interface LowerBound {
  readonly count: number;
  readonly because: string;
}

export class RealTimeOrderCheck<C, R, Q, A> {
  readonly #sequence: Sequence<C>;
  readonly #report: ReportViolation;
  /** The bound at the invocation of each operation, by its number. */
  readonly #boundsAtCall = new Map<number, LowerBound>();
  #bound: LowerBound = { count: 0, because: "" };

  constructor(sequence: Sequence<C>, report: ReportViolation) {
    this.#sequence = sequence;
    this.#report = report;
  }

  /** Records an invocation, which must be ordered after all completed operations. */
  called({ number }: ClientOperation<C, R, Q, A>): void {
    this.#boundsAtCall.set(number, this.#bound);
  }

  /** Checks a completed operation and raises the lower bound. */
  answered(operation: ClientOperation<C, R, Q, A>): void {
    this.#check(operation);
    this.#bound = raiseBound(this.#bound, operation, this.#sequence);
  }

  /** Checks operations with an unknown outcome and the order within sessions. Call at the end of a run. */
  end(operations: readonly ClientOperation<C, R, Q, A>[]): void {
    for (const operation of operations) if (operation.ok === null) this.#check(operation);
    checkSessionOrder(operations, this.#sequence, this.#report);
  }

  #check(operation: ClientOperation<C, R, Q, A>): void {
    const bound = this.#boundsAtCall.get(operation.number);
    if (bound !== undefined) checkOrder(operation, bound, this.#sequence, this.#report);
  }
}

function checkOrder<C, R, Q, A>(
  operation: ClientOperation<C, R, Q, A>,
  { count, because }: LowerBound,
  sequence: Sequence<C>,
  report: ReportViolation,
): void {
  const name = describeOperation(operation);
  if (operation.type === "Read") {
    if (operation.seen === null || operation.seen.to >= count) return;
    const message = `${name} saw only ${operation.seen.to} commands, although ${because} before it was called`;
    return report("Real-Time Order", message);
  }
  const position = sequence.positionOf(operation.number);
  if (position === NOT_APPLIED || position > count) return;
  report("Real-Time Order", `${name} is command ${position}, although ${because} before it was called`);
}

function raiseBound<C, R, Q, A>(
  bound: LowerBound,
  operation: ClientOperation<C, R, Q, A>,
  sequence: Sequence<C>,
): LowerBound {
  const name = describeOperation(operation);
  if (operation.type === "Write") {
    const count = sequence.positionOf(operation.number);
    return count > bound.count ? { count, because: `${name} was answered as command ${count}` } : bound;
  }
  const count = operation.seen?.from ?? 0;
  return count > bound.count ? { count, because: `${name} saw ${count} commands` } : bound;
}

function checkSessionOrder<C, R, Q, A>(
  operations: readonly ClientOperation<C, R, Q, A>[],
  sequence: Sequence<C>,
  report: ReportViolation,
): void {
  const latestBySession = new Map<string, { readonly position: number; readonly name: string }>();
  for (const operation of operations) {
    if (operation.type === "Read" || operation.session === null) continue;
    const position = sequence.positionOf(operation.number);
    if (position === NOT_APPLIED) continue;
    const before = latestBySession.get(operation.session.name);
    const name = describeOperation(operation);
    if (before !== undefined && before.position > position) {
      report(
        "Session Order",
        `${name} is command ${position}, but its predecessor, ${before.name}, is command ${before.position}`,
      );
    }
    latestBySession.set(operation.session.name, { position, name });
  }
}

/** Describes an operation in failure messages. */
export function describeOperation<C, R, Q, A>(operation: ClientOperation<C, R, Q, A>): string {
  const { client, number } = operation;
  return operation.type === "Write"
    ? `operation ${number} (client ${client}: ${show(operation.command)})`
    : `operation ${number} (client ${client} reads ${show(operation.query)} on node ${operation.node})`;
}
