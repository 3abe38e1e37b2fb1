// A key-value request and its response: one line of a history.

/** The kind of operation. `incr` increments a counter and `cas` is compare-and-set. */
export type OperationName = "get" | "put" | "append" | "cas" | "delete" | "incr";

/** All kinds of operation. */
export const OPERATION_NAMES: readonly OperationName[] = ["get", "put", "append", "cas", "delete", "incr"];

/** A client's request. */
export interface OperationRequest {
  /** The kind of operation. */
  readonly op: OperationName;
  /** The key that the request reads or writes. */
  readonly key: string;
  /** The operand of `put`, `cas`, `append` or `incr` (where null means 1). Null for other operations. */
  readonly value: string | null;
  /** The value that `cas` expects, or null if the key must not exist. Null for other operations. */
  readonly expect: string | null;
}

/** The outcome of a request. */
export interface OperationOutcome {
  /** True if the request was executed, false if it certainly had no effect, null if it may have or may yet. */
  readonly ok: boolean | null;
  /**
   * The result, if `ok` is true. `get`: the value, or null for a missing key. `append`: the new length in bytes.
   * `incr`: the new number. `cas` and `delete`: "1", or "0" if nothing changed. For writes, null means that the result
   * is unknown; a `cas` is then taken to have succeeded.
   */
  readonly output: string | null;
}

/**
 * A request and its outcome. Times may use any monotonic unit; raftfold writes nanoseconds.
 *
 * For Knossos or Elle, convert each operation to two events, and use its position as their `process`. The first event
 * is an `invoke`. The second is an `ok`, a `fail` or, if the outcome is unknown, an `info` at the end of the history.
 * The models of these two checkers cover only registers and list appends, so limit your commands accordingly.
 */
export interface Operation extends OperationRequest, OperationOutcome {
  /** The client's ID. */
  readonly client: number;
  /** When the request was made. */
  readonly call: number;
  /** When the response arrived, or null if `ok` is null. */
  readonly return: number | null;
}

/** Whether the operation was certainly executed. */
export function isDone(operation: Operation): boolean {
  return operation.ok === true && operation.return !== null;
}

/** Whether the operation's outcome is unknown. */
export function isOpen(operation: Operation): boolean {
  return operation.ok === null || (operation.ok && operation.return === null);
}
