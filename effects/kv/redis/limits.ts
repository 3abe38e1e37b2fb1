/**
 * Limits of the server and of each connection.
 *
 * @module
 */
import { type CallLimits, DEFAULT_CALL_LIMITS } from "../engine/call.ts";

/** Bounds on requests, replies and connections. */
export interface RespLimits extends CallLimits {
  /** Connections at a time. A further one takes the place of an idle one, or gets an error and is closed. */
  readonly maxConnections: number;
  /** Milliseconds without a request after which a connection is closed if its place is needed. */
  readonly idleMs: number;
  /** Words of one request. */
  readonly maxArguments: number;
  /** Bytes of one word (`proto-max-bulk-len` in Redis). */
  readonly maxBulkBytes: number;
  /** Bytes of an inline command, and of the line that announces an array or a word. */
  readonly maxInlineBytes: number;
  /** Bytes of all the words of one request. */
  readonly maxRequestBytes: number;
  /** Unanswered requests of a connection. While there are more, nothing is read from it. */
  readonly maxUnanswered: number;
  /** Bytes of those requests. A larger request runs alone. */
  readonly maxUnansweredBytes: number;
  /** Bytes of replies that a client has not read yet. While there are more, none of its requests is started. */
  readonly maxUnwrittenBytes: number;
  /**
   * Bytes of large replies that all clients together have not read yet. Beyond, those that have left them for the longest are
   * disconnected.
   */
  readonly maxUnreadBytes: number;
  /** Bytes of what a connection has subscribed to; each name counts for 64 more. */
  readonly maxSubscriptionBytes: number;
  /** Milliseconds until connections with unanswered requests are closed when the server stops. */
  readonly closeTimeoutMs: number;
}

const KIB = 1024;
const MIB = 1024 * KIB;

/** The defaults. */
export const DEFAULT_RESP_LIMITS: RespLimits = {
  ...DEFAULT_CALL_LIMITS,
  maxConnections: 4_000, // each takes a file descriptor, of which the log needs some
  idleMs: 300_000, // clients that are gone would keep their places for hours; pools may keep connections for as long as there is room
  maxArguments: 1_048_576,
  maxBulkBytes: 8 * MIB, // a longer one could not be stored
  maxInlineBytes: 64 * KIB,
  maxRequestBytes: 16 * MIB,
  maxUnanswered: 4_096,
  maxUnansweredBytes: MIB,
  maxUnwrittenBytes: MIB,
  maxUnreadBytes: 512 * MIB,
  maxSubscriptionBytes: MIB,
  closeTimeoutMs: 2_000,
};
