// Password comparison.
import { createHash, timingSafeEqual } from "node:crypto";
import type { Bytes } from "../../../core/entry.ts";

/** Compares in constant time. Hashing both sides also hides the password's length. */
export function isPassword(given: Bytes, password: string): boolean {
  return timingSafeEqual(digest(given), digest(new TextEncoder().encode(password)));
}

function digest(bytes: Bytes): Bytes {
  return createHash("sha256").update(bytes).digest();
}
