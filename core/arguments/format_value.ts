// Shows an invalid value in an error, without revealing a secret.

/** A longer string may be a key or a token in the wrong place. */
const MAX_QUOTED_LENGTH = 20;

export function formatValue(value: unknown): string {
  if (typeof value === "function") return "a function";
  if (typeof value === "object" && value !== null) return Array.isArray(value) ? "an array" : "an object";
  if (typeof value !== "string") return String(value);
  return value.length > MAX_QUOTED_LENGTH ? "a string" : JSON.stringify(value);
}
