// Repeats a faulty host's change to a message in an edited run. For example, if the recorded host delivered index 8 where the
// reducer had sent 7, and the edited run sends 3, then 4 is delivered.
import type { PeerMessage, Persisted } from "../../../../core/message.ts";
import { isObject } from "../../../json/struct.ts";
import { isInstance } from "../../../base/realm.ts";
import { differencesOf } from "../../../describe/difference.ts";

/** Alters `message` as the host has altered `original`: a number by the same amount, and anything else to the same value. */
export function withAlteration(
  message: PeerMessage | Persisted,
  original: PeerMessage | Persisted,
  altered: PeerMessage | Persisted,
): PeerMessage | Persisted {
  return Object.assign({}, message, alter(message, original, altered));
}

/** Applies the change from `original` to `altered` to `value`, recursively. Where the shapes differ, the result is `altered`. */
function alter(value: unknown, original: unknown, altered: unknown): unknown {
  if (differencesOf(original, altered).length === 0) return value;
  if (typeof value === "number" && typeof original === "number" && typeof altered === "number") {
    return Math.max(0, value + altered - original);
  }
  if (Array.isArray(value) && Array.isArray(original) && Array.isArray(altered)) {
    return original.length === altered.length ? value.map((item, i) => alter(item, original[i], altered[i])) : altered;
  }
  if (!isObject(value) || !isObject(original) || !isObject(altered) || isInstance(altered, Uint8Array)) return altered;
  // The fields of two `Option`s correspond only if both are `Some`.
  if (value._tag !== altered._tag || original._tag !== altered._tag) return altered;
  return Object.fromEntries(
    Object.keys(altered).map((name) => [name, alter(value[name], original[name], altered[name])]),
  );
}
