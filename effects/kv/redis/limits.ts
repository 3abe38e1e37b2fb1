// Limits of the server and of each connection.
import { type CallLimits, DEFAULT_CALL_LIMITS } from "../engine/call.ts";

/** Limits on requests, replies and connections. */
export interface RespLimits extends CallLimits {
  /** The maximum number of connections. A further one replaces an idle one or is rejected. Default: 4,000. */
  readonly maxConnections: number;
  /** How long a connection must be idle before a new one may replace it, in milliseconds. Default: 300,000. */
  readonly idleMs: number;
  /** The maximum number of words in a request. Default: 1,048,576. */
  readonly maxArguments: number;
  /** The maximum size of one word, in bytes (`proto-max-bulk-len` in Redis). Default: 8 MiB. */
  readonly maxBulkBytes: number;
  /** The maximum size of an inline command or a header line, in bytes. Default: 64 KiB. */
  readonly maxInlineBytes: number;
  /** The maximum size of a request or a queued transaction, in bytes. Default: 16 MiB. */
  readonly maxRequestBytes: number;
  /** The number of unanswered requests at which a connection is no longer read. Default: 4,096. */
  readonly maxUnanswered: number;
  /** The same limit in bytes. A larger request runs alone. Default: 1 MiB. */
  readonly maxUnansweredBytes: number;
  /** The total memory of requests above which clients are slowed down, in bytes. Default: 256 MiB. */
  readonly maxPendingBytes?: number;
  /** The bytes of unsent replies at which a connection's requests are paused. Default: 1 MiB. */
  readonly maxUnwrittenBytes: number;
  /** The total bytes of large unsent replies above which the slowest clients are disconnected. Default: 512 MiB. */
  readonly maxUnreadBytes: number;
  /** The maximum size of a connection's subscriptions, in bytes, counting 64 extra per name. Default: 1 MiB. */
  readonly maxSubscriptionBytes: number;
  /** How long `close` waits for unanswered requests, in milliseconds. Default: 2,000. */
  readonly closeTimeoutMs: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;

export const DEFAULT_RESP_LIMITS: Required<RespLimits> = {
  ...DEFAULT_CALL_LIMITS,
  maxConnections: 4_000, // Leaves file descriptors for the log.
  idleMs: 300_000, // Without this, dead peers would hold their slots for hours.
  maxArguments: 1_048_576,
  maxBulkBytes: 8 * MIB, // The maximum size of a log entry.
  maxInlineBytes: 64 * KIB,
  maxRequestBytes: 16 * MIB,
  maxUnanswered: 4_096,
  maxUnansweredBytes: MIB,
  maxPendingBytes: 256 * MIB,
  maxUnwrittenBytes: MIB,
  maxUnreadBytes: 512 * MIB,
  maxSubscriptionBytes: MIB,
  closeTimeoutMs: 2_000,
};
