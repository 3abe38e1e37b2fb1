// Copies a reply or an answer, because a later command may update the state in place, and a state for `migrate`.
// `structuredClone` would throw for a function, would silently strip an instance of its class, and could not pause.
import { finish } from "../../base/steps.ts";
import { type Copied, Copier } from "./copier.ts";

export function copyData<A>(root: A): A {
  return typeof root === "object" ? copyValue(root).copy : root;
}

/** Shares only functions and opaque instances with the original. Never throws. */
export function copyValue<A>(root: A): Copied<A> {
  try {
    return copyRecord(root) ?? finish(new Copier("value").copy(root));
  } catch {
    // A getter or a revoked proxy has thrown, which concerns only the caller who reads it.
    return { copy: root, size: 1, isStorable: false };
  }
}

/**
 * Copies a state as a snapshot and a restore would, but shares its strings. Each step yields the number of values so far.
 * `root` must not change until the end.
 */
export function copyStateInSteps<A>(root: A): Generator<number, Copied<A>> {
  return new Copier("state").copy(root);
}

/** Like `copyStateInSteps`, but faster, because it does not find out whether a snapshot can hold the state. */
export function* copyAnyStateInSteps<A>(root: A): Generator<number, A> {
  return (yield* new Copier("unchecked state").copy(root)).copy;
}

/** Most replies are a plain object of primitives, for which the bookkeeping of a `Copier` is most of the work. */
function copyRecord<A>(root: A): Copied<A> | null {
  if (typeof root !== "object" || root === null || Object.getPrototypeOf(root) !== Object.prototype) return null;
  const copy = { ...root };
  let size = 1;
  for (const key in copy) {
    const field = copy[key];
    if (typeof field === "symbol" || Object(field) === field) return null;
    size++;
  }
  return Object.getOwnPropertySymbols(copy).length > 0 ? null : { copy, size, isStorable: true };
}
