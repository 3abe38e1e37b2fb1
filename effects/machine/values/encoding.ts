// What the default codec needs to know about a value besides its content.
import { findUnkept } from "./unkept.ts";
import type { Subject } from "./value_paths.ts";

/**
 * A `state` keeps the whole buffer of each view, because `apply` may rely on two views that overlap. Any other value keeps
 * only the viewed bytes, because the rest may be another request's data.
 */
export interface Encoding extends Subject {
  /** Ends the error for a value that cannot be kept. */
  readonly advice: string;
  /** Drops symbol keys and the named fields of anything but a plain object, and reads getters, as 0.16.0 did. */
  readonly isLossy?: boolean;
}

/** The error for a value that is known to hold something that cannot be kept. */
export function unkeptError(encoding: Encoding, root: unknown): TypeError {
  return new TypeError(`${findUnkept(encoding, root)}, which cannot be stored. ${encoding.advice}`);
}
