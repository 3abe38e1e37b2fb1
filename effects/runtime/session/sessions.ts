// The session table (thesis §6.3): which commands were applied, and their replies. It is replicated state, so every
// replica evicts the same sessions at the same index. An idempotency key is stored as a session with one command.
//
// Evicting a key would let a retry apply twice, so nothing is evicted within the retention period. Before the log has
// time (`log_time.ts`), only the entry and session counts apply. An *age* is a reading of `LogTime.age`, which follows
// log time, but makes no large jumps.
import { createHash } from "node:crypto";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { isInstance } from "../../base/realm.ts";
import type { Arrival, Close, Envelope, InSession, Keyed } from "./envelope.ts";
import { LogTime } from "./log_time.ts";
import type { Retention } from "./stamp.ts";
import type { SystemRecord } from "../../machine/system_record.ts";
import { type CachedReply, decodeSession, encodeSession, type StoredSession } from "./stored_session.ts";
import { ReplyBudget } from "./reply_budget.ts";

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

/** What the applier must do with an entry. */
export type Verdict =
  /** Apply the command, and store its reply in `kept` unless that is null. */
  | { readonly type: "Apply"; readonly command: Bytes; readonly kept: CachedReply | null }
  /** A duplicate. `kept` holds the original reply once the current batch has been applied. */
  | { readonly type: "Repeat"; readonly kept: CachedReply }
  | { readonly type: "Opened"; readonly session: number }
  | { readonly type: "Closed" }
  | { readonly type: "SessionExpired" }
  /** The key belongs to another command. */
  | { readonly type: "KeyReused" }
  /** The table is full and nothing is old enough to evict. */
  | { readonly type: "TooManyKeys" }
  | { readonly type: "AlreadyAcknowledged" };

/** Bounds a session whose client never acknowledges replies. */
const MAX_REPLIES = 1_000;

export const DEFAULT_MAX_SESSIONS = 200_000;

/** Spreads the evictions after a burst over several entries, to bound latency. */
const MAX_EVICTIONS_PER_ENTRY = 1_000;

/** The name prefix of idempotency keys. Sessions use "s". */
const KEY_PREFIX = "k";

/** The session table, ordered from least to most recently used. */
export class Sessions {
  limits: TableLimits;
  readonly #time: LogTime;
  readonly #sessions = new Map<string, StoredSession>();
  /** The names of the sessions that were stored or deleted since `changes` was last called. */
  readonly #changed = new Set<string>();
  #replies = new ReplyBudget();
  /** The session that was stored last, unless its replies have been measured since. */
  #newest: StoredSession | null = null;
  /** No key that was used after this age has been evicted. It is not replicated: a restore can only estimate it. */
  #forgottenAge = -Infinity;

  constructor(limits: Partial<SessionLimits> = {}, time: LogTime = new LogTime()) {
    this.limits = tableLimitsOf(limits);
    this.#time = time;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Deduplicates the entry at `index` and updates the table. The caller fills in the reply of an applied command. */
  judge(envelope: Envelope, index: number): Verdict {
    if (envelope.type === "Plain") return { type: "Apply", command: envelope.command, kept: null };
    this.#evict(index);
    switch (envelope.type) {
      case "Open":
        if (this.#isFull()) return { type: "TooManyKeys" };
        this.#put(`s${index}`, this.#newSession(index, 0));
        this.#evict(index);
        return { type: "Opened", session: index };
      case "InSession":
        return this.#inSession(envelope, index);
      case "Close":
        return this.#close(envelope);
      case "Keyed":
        return this.#keyed(envelope, index);
    }
  }

  /**
   * Evicts old sessions and excess replies. Call at each timestamp: it starts a batch on every replica, so all earlier
   * replies have their final size.
   */
  expire(index: number): void {
    this.#evict(index);
    this.#newest = null;
    for (const [name, session] of this.#replies.takeExcess(this.#time.replyBytes)) {
      // Marking the replies as acknowledged keeps their commands deduplicated.
      this.#sessions.set(name, { ...session, acknowledged: Math.max(...session.replies.keys()), replies: new Map() });
      this.#changed.add(name);
    }
  }

  /** Deletes the least recently used sessions while they exceed a limit, and are older than the retention period. */
  #evict(index: number): void {
    let evicted = 0;
    for (const [name, session] of this.#sessions) {
      const isIdle = session.used + this.limits.entries < index;
      if (!isIdle && this.#sessions.size <= this.limits.sessions) return;
      const hasLogTime = this.#time.now > 0;
      if (hasLogTime && (!this.#time.isOld(session.time) || evicted === MAX_EVICTIONS_PER_ENTRY)) return;
      evicted++;
      this.#forgottenAge = Math.max(this.#forgottenAge, session.time);
      this.#delete(name);
    }
  }

  /**
   * Whether the key of any earlier attempt is certainly still in the table, for a command that arrived at the age `age`.
   * A verdict must be the same on every replica, so it has to assume the worst. The proposer knows what was evicted.
   */
  remembersAttemptsOf(age: number): boolean {
    return this.#forgottenAge < this.#time.earliestAttempt(age);
  }

  /** The log time at which a timestamp is next needed for eviction, or null. */
  due(): number | null {
    if (this.#time.now === 0 || this.#sessions.size <= this.limits.sessions) return null;
    for (const { time } of this.#sessions.values()) return this.#time.due(time);
    return null;
  }

  /** Makes retries fail instead of getting a cached reply. Their commands stay deduplicated. */
  forgetReplies(): void {
    for (const [name, stored] of this.#sessions) {
      const session = { ...stored, replies: new Map(stored.replies) };
      // Peers would still apply a command that fills a gap, so this node must not count it as acknowledged.
      while (session.replies.delete(session.acknowledged + 1)) session.acknowledged++;
      for (const kept of session.replies.values()) kept.reply = NO_BYTES;
      this.#sessions.set(name, session);
      this.#replies.used(name, session);
    }
  }

  /** The records that changed since the last call. */
  changes(): readonly SystemRecord[] {
    if (this.#changed.size === 0) return [];
    const records = [...this.#changed].map((name): SystemRecord => {
      const session = this.#sessions.get(name);
      return { key: `session/${name}`, value: session === undefined ? null : encodeSession(session) };
    });
    this.#changed.clear();
    return records;
  }

  forgetChanges(): void {
    this.#changed.clear();
  }

  /** All records, least recently used first. */
  records(): readonly SystemRecord[] {
    return [...this.copy()];
  }

  /**
   * A point-in-time copy of all records. Keys are numerous and never mutated, so they are encoded lazily. Sessions are
   * mutated in place, so they are encoded now.
   */
  copy(): Iterable<SystemRecord> {
    const names = [...this.#sessions.keys()];
    const known: (StoredSession | Bytes)[] = [...this.#sessions.values()];
    let at = 0;
    for (const session of this.#sessions.values()) {
      if (!names[at].startsWith(KEY_PREFIX)) known[at] = encodeSession(session);
      at++;
    }
    return recordsOf(names, known);
  }

  /** Replaces the table, ignoring records of other kinds. */
  restore(records: readonly SystemRecord[]): void {
    this.#sessions.clear();
    this.#replies = new ReplyBudget();
    this.#forgottenAge = this.#time.retainedSince;
    const found: [string, StoredSession][] = [];
    for (const { key, value } of records) {
      if (value !== null && key.startsWith("session/")) {
        const name = key.slice("session/".length);
        found.push([name, decodeSession(name, value)]);
      }
    }
    for (const [name, session] of found.sort(([, a], [, b]) => a.used - b.used)) this.#put(name, session);
    this.#changed.clear();
  }

  #inSession({ session: id, sequence, acknowledged, command }: InSession, index: number): Verdict {
    const name = `s${id}`;
    const session = this.#sessions.get(name);
    if (session === undefined) return { type: "SessionExpired" };
    this.#put(name, session);
    session.used = index;
    session.time = this.#time.age;
    if (acknowledged > session.acknowledged) {
      session.acknowledged = acknowledged;
      for (const known of session.replies.keys()) if (known <= acknowledged) session.replies.delete(known);
    }
    return this.#once(name, session, sequence, command);
  }

  #keyed({ arrival, command, key }: Keyed, index: number): Verdict {
    const name = `${KEY_PREFIX}${key}`;
    const known = this.#sessions.get(name);
    if (known === undefined && arrival && this.#mayHaveForgotten(arrival, index)) return { type: "SessionExpired" };
    if (known === undefined && this.#isFull()) return { type: "TooManyKeys" };
    const digest = digestOf(command);
    const session = known === undefined
      ? this.#newSession(index, digest)
      : { ...known, used: index, time: this.#time.age };
    this.#put(name, session);
    this.#evict(index);
    if (session.digest !== digest && session.digest !== 0) return { type: "KeyReused" };
    return this.#once(name, session, 1, command);
  }

  /** Whether a command was delayed for so long that the key of an earlier attempt may have been evicted meanwhile. */
  #mayHaveForgotten(arrival: Arrival, index: number): boolean {
    const since = this.#time.unretainedAge(arrival.time);
    if (since === null) return false;
    // Nothing was evicted if the table stays within its limits even with one more session for each entry since the arrival.
    const maxSizeSince = this.#sessions.size + index - arrival.index;
    if (maxSizeSince <= Math.min(this.limits.sessions, this.limits.entries)) return false;
    const [oldest] = this.#sessions.values(); // Nothing that was used after it has been evicted.
    return oldest === undefined || oldest.time >= since;
  }

  /** Applies a command only at the first use of its sequence number. */
  #once(name: string, session: StoredSession, sequence: number, command: Bytes): Verdict {
    if (sequence <= session.acknowledged) return { type: "AlreadyAcknowledged" };
    const known = session.replies.get(sequence);
    if (known !== undefined) return { type: "Repeat", kept: known };
    const kept: CachedReply = { name, sequence, reply: NO_BYTES };
    session.replies.set(sequence, kept);
    if (session.replies.size > MAX_REPLIES) acknowledgeOldest(session);
    return { type: "Apply", command, kept };
  }

  #close({ session }: Close): Verdict {
    this.#delete(`s${session}`);
    return { type: "Closed" };
  }

  #delete(name: string): void {
    if (this.#sessions.delete(name)) this.#changed.add(name);
    this.#replies.delete(name);
  }

  /** Stores a session as the most recently used. */
  #put(name: string, session: StoredSession): void {
    this.#changed.add(name);
    // The commands of a client's batch follow each other, and moving a session costs more than applying most of them.
    if (session === this.#newest) return;
    this.#newest = session;
    this.#sessions.delete(name);
    this.#sessions.set(name, session);
    this.#replies.used(name, session);
  }

  #newSession(index: number, digest: number): StoredSession {
    return { used: index, time: this.#time.age, digest, acknowledged: 0, replies: new Map() };
  }

  /** Without log time the table is never full, because the oldest session is evicted regardless of age. */
  #isFull(): boolean {
    return this.#time.now > 0 && this.#sessions.size >= this.limits.max;
  }
}

function* recordsOf(names: readonly string[], known: readonly (StoredSession | Bytes)[]): Generator<SystemRecord> {
  for (const [i, one] of known.entries()) {
    yield { key: `session/${names[i]}`, value: isInstance(one, Uint8Array) ? one : encodeSession(one) };
  }
}

function acknowledgeOldest(session: StoredSession): void {
  const oldest = Math.min(...session.replies.keys());
  session.acknowledged = oldest;
  session.replies.delete(oldest);
}

/** A 48-bit hash, never 0. */
function digestOf(command: Bytes): number {
  return createHash("sha256").update(command).digest().readUIntBE(0, 6) || 1;
}
