// The option `sessions`, and the forms in which a leader writes it to the log.
import type { Retention } from "./stamp.ts";

/** When sessions and idempotency keys expire. The leader's values apply, because it writes them to the log. */
export interface SessionLimits {
  /**
   * A session or key expires when unused for this many log entries, once `rememberMs` has passed.
   * Default: 1,000,000.
   */
  readonly entries: number;
  /**
   * Beyond this many sessions and keys, the least recently used expire, once `rememberMs` has passed.
   * Default: 10,000.
   */
  readonly sessions: number;
  /**
   * The minimum lifetime of a session or key in milliseconds. Default and lower bound:
   * 50,000 or ten request timeouts, whichever is longer.
   */
  readonly rememberMs?: number;
  /** At this many sessions and keys, new ones are rejected until old ones expire. Default: 200,000. */
  readonly max?: number;
  /**
   * The maximum total size of cached replies in bytes. Beyond it the oldest are dropped: a retry is still not applied again,
   * but fails with `Unknown`. Default: 64 MiB.
   */
  readonly replyBytes?: number;
}

/**
 * The default limits: 1,000,000 entries and 10,000 sessions.
 *
 * @category Running a node
 */
export const SESSION_LIMITS: SessionLimits = { entries: 1_000_000, sessions: 10_000 };

export const DEFAULT_MAX_SESSIONS = 200_000;

/** HTTP clients retry for up to 40 seconds, whatever the nodes' request timeout. */
const MIN_REMEMBER_MS = 50_000;

/** The limits that decide which commands are applied, and which keys are forgotten. */
export type TableLimits = Required<Pick<SessionLimits, "entries" | "sessions" | "max">>;

/** The limits that a leader with these settings writes to the cluster record. The rounding changes no comparison. */
export function tableLimitsOf(limits: Partial<SessionLimits> = {}): TableLimits {
  const { entries = SESSION_LIMITS.entries, max = DEFAULT_MAX_SESSIONS, sessions = SESSION_LIMITS.sessions } = limits;
  return { entries: encodable(Math.floor(entries)), sessions: encodable(Math.floor(sessions)), max: encodable(max) };
}

/** The limits that a leader with these settings writes to its timestamps. */
export function retentionOf(limits: Partial<SessionLimits> | undefined, requestTimeoutMs: number): Retention {
  return {
    rememberMs: encodable(Math.max(limits?.rememberMs ?? 0, 10 * requestTimeoutMs, MIN_REMEMBER_MS)),
    replyBytes: encodable(limits?.replyBytes ?? 64 * 1024 * 1024),
  };
}

function encodable(value: number): number {
  return Math.min(Math.ceil(value), Number.MAX_SAFE_INTEGER);
}
