// Compares the encoded replies of two replicas, for the checks of the simulator and the explorer.
import type { Bytes } from "../../../core/entry.ts";
import { equalBytes } from "../../base/bytes.ts";
import { decodeValue } from "../values/decode.ts";
import { isTagged } from "../values/format.ts";
import { hashValue } from "./state_hash.ts";

/**
 * Healthy replicas may encode one reply differently, because after a restore, an object is no longer shared with a constant
 * of the program. This ignores that, as marks do.
 */
export function equalReplies(a: Bytes, b: Bytes): boolean {
  if (equalBytes(a, b)) return true;
  if (!isTagged(a) && !isTagged(b)) return false;
  try {
    return hashValue(decodeValue(a)) === hashValue(decodeValue(b));
  } catch {
    return false; // The reply of another codec may begin like the tagged format.
  }
}
