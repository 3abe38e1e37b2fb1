// The session table (thesis §6.3): which commands were applied, and their replies. It is replicated state, so every
// replica evicts the same sessions at the same index. An idempotency key is stored as a session with one command.
//
// Evicting a key would let a retry apply twice, so nothing is evicted within the retention period. Before the log has
// time (`log_time.ts`), only the entry and session counts apply. An *age* is a reading of `LogTime.age`, which follows
// log time, but makes no large jumps.
import { createHash } from "node:crypto";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { beginWait, endWait, type ErasureSchedule, NO_ERASURE } from "../../../core/erasure/schedule.ts";
import { isInstance } from "../../base/realm.ts";
import type { Arrival, Close, Envelope, InSession, Keyed } from "./envelope.ts";
import { LogTime } from "./log_time.ts";
import type { SystemRecord } from "../../machine/system_record.ts";
import {
  type CachedReply,
  decodeSchedule,
  decodeSession,
  encodeSchedule,
  encodeSession,
  NO_DIGEST,
  type StoredSession,
  withoutReplies,
} from "./stored_session.ts";
import { ReplyBudget } from "./reply_budget.ts";
import { type SessionLimits, type TableLimits, tableLimitsOf } from "./limits.ts";

/** What the applier must do with an entry. */
export type Verdict =
  /** Apply the command, and store its reply in `kept` unless that is null. */
  | { readonly type: "Apply"; readonly command: Bytes; readonly kept: CachedReply | null }
  /** A duplicate. `kept` holds the original reply once the current batch has been applied. */
  | { readonly type: "Repeat"; readonly kept: CachedReply }
  | { readonly type: "Opened"; readonly session: number }
  | { readonly type: "Closed" }
  | { readonly type: "Erasing"; readonly index: number }
  | { readonly type: "SessionExpired" }
  /** The key belongs to another command. */
  | { readonly type: "KeyReused" }
  /** The table is full and nothing is old enough to evict. */
  | { readonly type: "TooManyKeys" }
  | { readonly type: "AlreadyAcknowledged" };

/** Bounds a session whose client never acknowledges replies. */
const MAX_REPLIES = 1_000;

/** Spreads the evictions after a burst over several entries, to bound latency. */
const MAX_EVICTIONS_PER_ENTRY = 1_000;

/** Spreads an erasure over several timestamps, for the same reason. */
const MAX_ERASED_PER_ENTRY = 5_000;

const ERASURE_KEY = "erasure";

/** The name prefix of idempotency keys. Sessions use "s". */
const KEY_PREFIX = "k";

/** The session table, ordered from least to most recently used. */
export class Sessions {
  limits: TableLimits;
  erasure: ErasureSchedule = NO_ERASURE;
  /** The value of `erasure` when `changes` was last called. */
  #storedErasure = NO_ERASURE;
  readonly #time: LogTime;
  readonly #sessions = new Map<string, StoredSession>();
  /** The names of the sessions that were stored or deleted since `changes` was last called. */
  readonly #changed = new Set<string>();
  #replies = new ReplyBudget();
  /** The last argument of `#put`, which may skip a repetition. `expire` clears it, because the budget must see the next use. */
  #newest: StoredSession | null = null;
  /** The highest `usedAge` of an evicted key. After a restore it is only an upper bound, so it may differ between replicas. */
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
        this.#put(`s${index}`, this.#newSession(index, NO_DIGEST));
        this.#evict(index);
        return { type: "Opened", session: index };
      case "InSession":
        return this.#inSession(envelope, index);
      case "Close":
        return this.#close(envelope);
      case "Keyed":
        return this.#keyed(envelope, index);
      case "Erase":
        this.erasure = { ...this.erasure, requested: index };
        this.#advanceErasure(index);
        return { type: "Erasing", index };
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
    this.#advanceErasure(index);
  }

  /** Drops the replies from before an erasure, but only after the retention period, within which a retry must get its reply. */
  #advanceErasure(index: number): void {
    while (this.erasure.requested > this.erasure.cleared) {
      if (this.erasure.waiting === 0) this.erasure = beginWait(this.erasure, index, this.#newestAge());
      const mayBeRetried = this.#sessions.size > 0 && !this.#time.isOld(this.erasure.waitingAge);
      if (mayBeRetried || !this.#dropErasedReplies()) return;
      this.erasure = endWait(this.erasure);
    }
  }

  #newestAge(): number {
    let age = 0;
    for (const { usedAge } of this.#sessions.values()) age = Math.max(age, usedAge);
    return age;
  }

  /** Returns whether none is left. */
  #dropErasedReplies(): boolean {
    let dropped = 0;
    for (const [name, stored] of this.#sessions) {
      const through = this.#erasedThrough(stored);
      const hasData = through > 0 && [...stored.replies.values()].some(({ reply }) => reply.length > 0);
      if (!hasData && stored.erasedThrough === 0) continue;
      if (dropped++ === MAX_ERASED_PER_ENTRY) return false;
      const session = { ...withoutReplies(stored, through), erasedThrough: 0 };
      this.#sessions.set(name, session);
      this.#replies.shrunk(name, session);
      this.#changed.add(name);
    }
    return true;
  }

  /** The last sequence number whose reply the waiting erasure must drop, or 0. Call it before a use changes `usedIndex`. */
  #erasedThrough({ erasedThrough, replies, usedIndex }: StoredSession): number {
    return usedIndex >= this.erasure.waiting ? erasedThrough : Math.max(0, ...replies.keys());
  }

  /** Deletes the least recently used sessions while they exceed a limit, and are older than the retention period. */
  #evict(index: number): void {
    let evicted = 0;
    for (const [name, session] of this.#sessions) {
      const isIdle = session.usedIndex + this.limits.entries < index;
      if (!isIdle && this.#sessions.size <= this.limits.sessions) return;
      const hasLogTime = this.#time.now > 0;
      if (hasLogTime && (!this.#time.isOld(session.usedAge) || evicted === MAX_EVICTIONS_PER_ENTRY)) return;
      evicted++;
      this.#forgottenAge = Math.max(this.#forgottenAge, session.usedAge);
      this.#delete(name);
    }
  }

  /**
   * Whether the key of any earlier attempt is certainly still in the table, for a command that arrived at the age `age`.
   * This is exact, but may differ between replicas, so only the proposer may use it: to try again after `SessionExpired`.
   */
  remembersAttemptsOf(age: number): boolean {
    return this.#forgottenAge < this.#time.earliestAttempt(age);
  }

  /** The log time at which a timestamp is next needed for an eviction or an erasure, or null. */
  due(): number | null {
    const { waiting, waitingAge } = this.erasure;
    const forErasure = waiting === 0 ? null : this.#time.due(waitingAge);
    if (this.#time.now === 0 || this.#sessions.size <= this.limits.sessions) return forErasure;
    const [oldest] = this.#sessions.values();
    return oldest === undefined ? forErasure : Math.min(this.#time.due(oldest.usedAge), forErasure ?? Infinity);
  }

  /** Makes retries fail instead of getting a cached reply. Their commands stay deduplicated. */
  forgetReplies(): void {
    for (const [name, stored] of this.#sessions) {
      const session = withoutReplies(stored, Infinity);
      this.#sessions.set(name, session);
      this.#replies.used(name, session);
    }
  }

  /** The records that changed since the last call. */
  changes(): readonly SystemRecord[] {
    if (this.#changed.size === 0 && this.erasure === this.#storedErasure) return [];
    const records = [...this.#changed].map((name): SystemRecord => {
      const session = this.#sessions.get(name);
      return { key: `session/${name}`, value: session === undefined ? null : encodeSession(session) };
    });
    if (this.erasure !== this.#storedErasure) records.push(...erasureRecords(this.erasure));
    this.forgetChanges();
    return records;
  }

  forgetChanges(): void {
    this.#storedErasure = this.erasure;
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
    return recordsOf(names, known, this.erasure);
  }

  /** Replaces the table, ignoring records of other kinds. */
  restore(records: readonly SystemRecord[]): void {
    this.#sessions.clear();
    this.#replies = new ReplyBudget();
    this.#forgottenAge = this.#time.retainedSince;
    this.erasure = NO_ERASURE;
    const found: [string, StoredSession][] = [];
    for (const { key, value } of records) {
      if (value !== null && key === ERASURE_KEY) this.erasure = decodeSchedule(value);
      if (value !== null && key.startsWith("session/")) {
        const name = key.slice("session/".length);
        found.push([name, decodeSession(name, value)]);
      }
    }
    for (const [name, session] of found.sort(([, a], [, b]) => a.usedIndex - b.usedIndex)) this.#put(name, session);
    this.forgetChanges();
  }

  #inSession({ session: id, sequence, acknowledged, command }: InSession, index: number): Verdict {
    const name = `s${id}`;
    const session = this.#sessions.get(name);
    if (session === undefined) return { type: "SessionExpired" };
    this.#put(name, session);
    session.erasedThrough = this.#erasedThrough(session);
    session.usedIndex = index;
    session.usedAge = this.#time.age;
    if (acknowledged > session.acknowledged) {
      session.acknowledged = acknowledged;
      for (const known of session.replies.keys()) if (known <= acknowledged) session.replies.delete(known);
    }
    return this.#applyOnce(name, session, sequence, command);
  }

  #keyed({ arrival, command, key }: Keyed, index: number): Verdict {
    const name = `${KEY_PREFIX}${key}`;
    const known = this.#sessions.get(name);
    if (known === undefined && arrival && this.#mayHaveForgotten(arrival, index)) return { type: "SessionExpired" };
    if (known === undefined && this.#isFull()) return { type: "TooManyKeys" };
    const digest = digestOf(command);
    const session = known === undefined
      ? this.#newSession(index, digest)
      : { ...known, usedIndex: index, usedAge: this.#time.age, erasedThrough: this.#erasedThrough(known) };
    this.#put(name, session);
    this.#evict(index);
    if (session.digest !== digest && session.digest !== NO_DIGEST) return { type: "KeyReused" };
    return this.#applyOnce(name, session, 1, command);
  }

  /**
   * Whether a command was delayed for so long that the key of an earlier attempt may have been evicted meanwhile. All replicas
   * must agree, so this uses only replicated facts, and may say yes although `remembersAttemptsOf` holds.
   */
  #mayHaveForgotten(arrival: Arrival, index: number): boolean {
    const since = this.#time.unretainedAge(arrival.time);
    if (since === null) return false;
    // Nothing was evicted if the table stays within its limits even with one more session for each entry since the arrival.
    const maxSizeSince = this.#sessions.size + index - arrival.index;
    if (maxSizeSince <= Math.min(this.limits.sessions, this.limits.entries)) return false;
    const [oldest] = this.#sessions.values(); // Nothing that was used after it has been evicted.
    return oldest === undefined || oldest.usedAge >= since;
  }

  /** Applies a command only at the first use of its sequence number. */
  #applyOnce(name: string, session: StoredSession, sequence: number, command: Bytes): Verdict {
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
    return { usedIndex: index, usedAge: this.#time.age, digest, acknowledged: 0, replies: new Map(), erasedThrough: 0 };
  }

  /** Without log time the table is never full, because the oldest session is evicted regardless of age. */
  #isFull(): boolean {
    return this.#time.now > 0 && this.#sessions.size >= this.limits.max;
  }
}

/** There is no record before the first erasure. */
function erasureRecords(erasure: ErasureSchedule): readonly SystemRecord[] {
  return erasure.requested === 0 ? [] : [{ key: ERASURE_KEY, value: encodeSchedule(erasure) }];
}

function* recordsOf(
  names: readonly string[],
  known: readonly (StoredSession | Bytes)[],
  erasure: ErasureSchedule,
): Generator<SystemRecord> {
  yield* erasureRecords(erasure);
  for (const [i, one] of known.entries()) {
    yield { key: `session/${names[i]}`, value: isInstance(one, Uint8Array) ? one : encodeSession(one) };
  }
}

function acknowledgeOldest(session: StoredSession): void {
  const oldest = Math.min(...session.replies.keys());
  session.acknowledged = oldest;
  session.replies.delete(oldest);
}

/** A 48-bit hash, never `NO_DIGEST`. */
function digestOf(command: Bytes): number {
  return createHash("sha256").update(command).digest().readUIntBE(0, 6) || 1;
}
