// Writes client histories as JSON Lines.
import type { OperationInfo } from "./client_operation.ts";
import type { Operation, OperationRequest } from "./operation.ts";

/** Builds a history entry from its timing, request and output. */
export function toOperation(
  { client, call, ok, return: end }: OperationInfo,
  { op, key, value, expect }: OperationRequest,
  output: string | null = null,
): Operation {
  return { client, op, key, value, expect, call, return: ok === null ? null : end, ok, output };
}

/** Encodes a history as JSON Lines, one operation per line. */
export function encodeHistory(operations: readonly Operation[]): string {
  return operations.map((operation) => `${JSON.stringify(toLine(operation))}\n`).join("");
}

/** Puts the fields in their documented order. */
function toLine({ client, op, key, value, expect, call, return: returned, ok, output }: Operation): Operation {
  return { client, op, key, value, expect, call, return: returned, ok, output };
}
