// Limits of RaftKV's HTTP API.
import { REQUEST_LIMITS, type RequestLimits } from "../../runtime/http/limits.ts";

/** Limits of RaftKV's HTTP server. Bodies for `/members` and `/transfer` are always limited to 64 KiB. */
export interface HttpLimits extends RequestLimits {
  /** The maximum number of pairs per scan. Default: 1,000. */
  readonly maxScan: number;
  /** The maximum number of conditions, and of operations, per transaction. Default: 1,000. */
  readonly maxOperations: number;
  /** The largest value included in a watch event, in bytes. Larger ones are reported by length. Default: 64 KiB. */
  readonly maxWatchedSize: number;
}

/** The default limits. */
export const DEFAULT_LIMITS: HttpLimits = {
  ...REQUEST_LIMITS,
  maxScan: 1_000,
  maxOperations: 1_000,
  maxWatchedSize: 65_536,
};
