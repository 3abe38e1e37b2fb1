// The sequential specification of a single key: what each operation does to its value, and what a response reveals about
// the value before it. `operation.ts` defines the outputs, such as "0" for a `cas` or a `delete` that changed nothing.
import type { Operation } from "./operation.ts";

/** The value of a key; null if the key does not exist. */
export type Value = string | null;

/** The value after `operation`, or undefined if its response is impossible from `value`. */
export function after(operation: Operation, value: Value): Value | undefined {
  switch (operation.op) {
    case "get":
      return operation.output === value ? value : undefined;
    case "put":
      return operation.value;
    case "append":
      return afterAppend(operation, value);
    case "cas":
      return afterCompareAndSet(operation, value);
    case "delete":
      return afterDelete(operation, value);
    case "incr":
      return afterIncrement(operation, value);
  }
}

/** The operation with its outcome unknown. If such a `cas` takes effect, it succeeds. */
export function withUnknownOutcome(operation: Operation): Operation {
  return { ...operation, return: null, ok: null, output: null };
}

/** Whether the response shows that the operation changed nothing. */
export function isReadOnly({ op, output }: Operation): boolean {
  return op === "get" || ((op === "cas" || op === "delete") && output === "0");
}

/** Whether the operation overwrites the value without observing it. */
export function isBlindWrite({ op, output }: Operation): boolean {
  return op === "put" || (op === "delete" && output === null);
}

/** The previous value that the response implies, or undefined if several are possible. */
export function observedValue(operation: Operation): Value | undefined {
  const { op, output, expect } = operation;
  if (op === "get") return output;
  if (op === "cas" && output !== "0") return expect;
  if (op === "delete" && output === "0") return null;
  if (op !== "incr" || output === null) return undefined;
  if (!isCounter(output)) return undefined;
  const before = BigInt(output) - incrementAmount(operation);
  return before === 0n ? undefined : String(before); // 0 may also be a key that does not exist
}

/** Whether `incr` accepts `value`. */
export function isCounter(value: Value): boolean {
  return value === null || /^-?\d+$/.test(value);
}

/** The UTF-8 length of `text` in bytes. */
export function byteLength(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x80) continue;
    // A surrogate pair is two UTF-16 code units and four UTF-8 bytes.
    length += code < 0x800 || (code >= 0xd800 && code <= 0xdfff) ? 1 : 2;
  }
  return length;
}

function afterAppend({ value: suffix, output }: Operation, value: Value): Value | undefined {
  const whole = (value ?? "") + (suffix ?? "");
  return output === null || Number(output) === byteLength(whole) ? whole : undefined;
}

/** A `cas` succeeds exactly if the key has the expected value. */
function afterCompareAndSet({ expect, output, value: replacement }: Operation, value: Value): Value | undefined {
  const hasSucceeded = output !== "0";
  if (hasSucceeded !== (value === expect)) return undefined;
  return hasSucceeded ? replacement : value;
}

/** A `delete` may report whether the key existed. */
function afterDelete({ output }: Operation, value: Value): Value | undefined {
  if (output === null) return null;
  const reportsKey = output !== "0";
  return reportsKey === (value !== null) ? null : undefined;
}

function afterIncrement(operation: Operation, value: Value): Value | undefined {
  if (!isCounter(value)) return undefined;
  const sum = String(BigInt(value ?? "0") + incrementAmount(operation));
  return operation.output === null || operation.output === sum ? sum : undefined;
}

function incrementAmount({ value }: Operation): bigint {
  return BigInt(isCounter(value) ? value ?? "1" : "0");
}
