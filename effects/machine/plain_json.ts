// The codec of a machine that has none of its own.
import { E } from "../../core/fp_ts.ts";
import type { Codec } from "./state_machine.ts";
import { formatValue } from "../../core/arguments/format_value.ts";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();

/** Refuses the values that JSON would change silently, because a restored replica would then differ from the others. */
export function plainJson<A>(advice: string): Codec<A> {
  return {
    mediaType: "application/json",
    encode(value) {
      const text = JSON.stringify(value); // throws for a cycle
      const lost = findNonJson(value);
      if (lost === null) return ENCODER.encode(text);
      throw new TypeError(`JSON cannot hold ${lost}. ${advice}`);
    },
    decode: (data) => E.tryCatch(() => JSON.parse(DECODER.decode(data)), () => "it is not JSON."),
  };
}

/** It visits every value of a snapshot while the host is blocked, so it uses plain loops. */
export function findNonJson(value: unknown): string | null {
  if (value === null || typeof value === "string" || typeof value === "boolean") return null;
  if (typeof value === "number") return Number.isFinite(value) ? null : String(value);
  if (typeof value !== "object") return kindOf(value);
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) {
      const lost = findNonJson(value[i]);
      if (lost !== null) return `${lost} in ${i}`;
    }
    return null;
  }
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) return kindOf(value);
  for (const key of Object.keys(value)) {
    const item = (value as Record<string, unknown>)[key];
    const lost = item === undefined ? null : findNonJson(item); // JSON omits such a field
    if (lost !== null) return `${lost} in ${formatValue(key)}`;
  }
  return null;
}

/** Describes a value without quoting the user's data. */
export function kindOf(value: unknown): string {
  const isObject = typeof value === "object" && value !== null;
  return isObject ? `an instance of ${value.constructor?.name}` : `a value of type ${typeof value}`;
}
