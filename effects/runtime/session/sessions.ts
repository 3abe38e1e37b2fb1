/**
 * Client sessions (thesis §6.3): which commands were applied already, and what the replies were. The table is part of the
 * replicated state: whatever changes it is an entry of the log, so all nodes forget the same sessions at the same index.
 *
 * A key that a client has used is a session with one command, and with no other: of two that come with the same key, the one
 * that is first in the log is applied. What is forgotten lets a command that is sent again be applied
 * again, so nothing is forgotten before the time of the log says that nobody sends it again. A log without time (see
 * `log_time.ts`) knows only how many entries and sessions there were since.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { Reader } from "../wire/reader.ts";
import { Slab } from "../wire/slab.ts";
import { Writer } from "../wire/writer.ts";
import type { SystemRecord } from "./system_record.ts";
import type { Close, Envelope, InSession, Keyed } from "./envelope.ts";
import { LogTime } from "./log_time.ts";

/** When sessions are forgotten. Every node of a cluster must have the same limits. */
export interface SessionLimits {
  /** A session that was not used by so many entries of the log expires, unless it is younger than `rememberMs`. */
  readonly entries: number;
  /** With more sessions, those that were not used for the longest expire, unless they are younger than `rememberMs`. */
  readonly sessions: number;
  /**
   * For how many milliseconds a session or a key is remembered at the least. The leader's counts; never less than ten of its
   * request timeouts.
   */
  readonly rememberMs?: number;
  /** With so many sessions and keys, new ones are refused until the oldest may expire; 200,000 if it is not given. */
  readonly most?: number;
}

/** A million entries, ten thousand sessions; more while they are young. */
export const SESSION_LIMITS: SessionLimits = { entries: 1_000_000, sessions: 10_000 };

/** What is to be done with an entry. */
export type Verdict =
  /** Apply the command; `session` is where its reply has to be kept, if anywhere. */
  | { readonly type: "Apply"; readonly command: Bytes; readonly kept: KeptReply | null }
  /** The command was applied before: this is its reply, or will be once the batch that it is in is applied. */
  | { readonly type: "Repeat"; readonly kept: KeptReply }
  | { readonly type: "Opened"; readonly session: number }
  | { readonly type: "Closed" }
  | { readonly type: "SessionExpired" }
  /** The key belongs to another command. */
  | { readonly type: "KeyReused" }
  /** There is no room for another session or key, and none is old enough to be forgotten. */
  | { readonly type: "TooManyKeys" }
  | { readonly type: "AlreadyAcknowledged" };

/** The reply to a command of a session. */
export interface KeptReply {
  readonly name: string;
  /** The command's number in it. */
  readonly sequence: number;
  /** The encoded reply, once there is one. */
  reply: Bytes;
}

/** A client that acknowledges nothing does not make a session grow for ever. */
const MOST_REPLIES = 1_000;

/** So many sessions and keys fit, unless the limits say otherwise. */
const MOST_SESSIONS = 200_000;

/** After a rush there may be very many to forget: others do not wait for all of them. */
const MOST_FORGOTTEN_AT_ONCE = 1_000;

/** How the names of keys begin; those of sessions begin with an s. */
const KEY = "k";

interface Session {
  /** The index of the entry that used it last. */
  used: number;
  /** The age of the log then (see `LogTime`); 0 if it had no time. */
  time: number;
  /** Tells the command of a key from others; 0 in a session, and where an earlier version has noted the key. */
  readonly digest: number;
  acknowledged: number;
  readonly replies: Map<number, KeptReply>;
}

/** The table of sessions, in the order in which they were used last. */
export class Sessions {
  readonly #limits: Required<Omit<SessionLimits, "rememberMs">>;
  readonly #time: LogTime;
  readonly #sessions = new Map<string, Session>();
  readonly #changed = new Set<string>();

  /** Without a `time` that goes on, they expire by the number of entries and sessions alone. */
  constructor(limits: SessionLimits = SESSION_LIMITS, time: LogTime = new LogTime()) {
    this.#limits = { ...limits, most: limits.most ?? MOST_SESSIONS };
    this.#time = time;
  }

  /** How many there are. */
  get size(): number {
    return this.#sessions.size;
  }

  /** Judges the entry at `index`, and notes what it changes. The caller sets `reply` of what it applies. */
  judge(envelope: Envelope, index: number): Verdict {
    if (envelope.type === "Plain") return { type: "Apply", command: envelope.command, kept: null };
    this.expire(index);
    switch (envelope.type) {
      case "Open":
        if (this.#isFull()) return { type: "TooManyKeys" };
        this.#put(`s${index}`, this.#newSession(index, 0));
        this.expire(index);
        return { type: "Opened", session: index };
      case "InSession":
        return this.#inSession(envelope, index);
      case "Close":
        return this.#close(envelope);
      case "Keyed":
        return this.#keyed(envelope, index);
    }
  }

  /** Forgets what is old enough, as of the entry at `index`. */
  expire(index: number): void {
    let forgotten = 0;
    for (const [name, session] of this.#sessions) {
      const idle = session.used + this.#limits.entries < index;
      if (!idle && this.#sessions.size <= this.#limits.sessions) return;
      if (this.#time.now > 0) {
        if (!this.#time.isOld(session.time) || ++forgotten > MOST_FORGOTTEN_AT_ONCE) return;
      }
      this.#sessions.delete(name);
      this.#changed.add(name);
    }
  }

  /** The time from which on there is something to forget; null if no time changes that. */
  due(): number | null {
    if (this.#time.now === 0 || this.#sessions.size <= this.#limits.sessions) return null;
    for (const { time } of this.#sessions.values()) return this.#time.due(time);
    return null;
  }

  /** The records of what has changed since they were last taken. */
  changes(): readonly SystemRecord[] {
    if (this.#changed.size === 0) return [];
    const records = [...this.#changed].map((name): SystemRecord => {
      const session = this.#sessions.get(name);
      return { key: `session/${name}`, value: session === undefined ? null : encodeSession(session) };
    });
    this.#changed.clear();
    return records;
  }

  /** What has changed need not be stored. */
  forgetChanges(): void {
    this.#changed.clear();
  }

  /** The records of all sessions, in the order in which they were used last. */
  records(): readonly SystemRecord[] {
    return [...this.copy()];
  }

  /**
   * The same, as of this call: the bytes of keys are made when a record is asked for, since there may be very many. What is
   * known of a key is replaced where it changes; a session changes, so its bytes are made now.
   */
  copy(): Iterable<SystemRecord> {
    const names = [...this.#sessions.keys()];
    const known: (Session | Bytes)[] = [...this.#sessions.values()];
    let at = 0;
    for (const session of this.#sessions.values()) {
      if (!names[at].startsWith(KEY)) known[at] = encodeSession(session);
      at++;
    }
    return recordsOf(names, known);
  }

  /** Replaces the table by these records; others than a session's are passed over. */
  restore(records: readonly SystemRecord[]): void {
    this.#sessions.clear();
    this.#changed.clear();
    const found: [string, Session][] = [];
    for (const { key, value } of records) {
      if (value !== null && key.startsWith("session/")) {
        const name = key.slice("session/".length);
        found.push([name, decodeSession(name, value)]);
      }
    }
    for (const [name, session] of found.sort(([, a], [, b]) => a.used - b.used)) this.#sessions.set(name, session);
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

  #keyed({ key, command }: Keyed, index: number): Verdict {
    const name = `${KEY}${key}`;
    const known = this.#sessions.get(name);
    if (known === undefined && this.#isFull()) return { type: "TooManyKeys" };
    const digest = digestOf(command);
    const session = known === undefined
      ? this.#newSession(index, digest)
      : { ...known, used: index, time: this.#time.age };
    this.#put(name, session);
    this.expire(index);
    if (session.digest !== digest && session.digest !== 0) return { type: "KeyReused" };
    return this.#once(name, session, 1, command);
  }

  #once(name: string, session: Session, sequence: number, command: Bytes): Verdict {
    if (sequence <= session.acknowledged) return { type: "AlreadyAcknowledged" };
    const known = session.replies.get(sequence);
    if (known !== undefined) return { type: "Repeat", kept: known };
    const kept: KeptReply = { name, sequence, reply: NO_BYTES };
    session.replies.set(sequence, kept);
    if (session.replies.size > MOST_REPLIES) acknowledgeOldest(session);
    return { type: "Apply", command, kept };
  }

  #close({ session }: Close): Verdict {
    const name = `s${session}`;
    if (this.#sessions.delete(name)) this.#changed.add(name);
    return { type: "Closed" };
  }

  /** Puts a session last, as the one that was used most recently. */
  #put(name: string, session: Session): void {
    this.#sessions.delete(name);
    this.#sessions.set(name, session);
    this.#changed.add(name);
  }

  #newSession(index: number, digest: number): Session {
    return { used: index, time: this.#time.age, digest, acknowledged: 0, replies: new Map() };
  }

  /** Without time in the log there is always room: the oldest gives way. */
  #isFull(): boolean {
    return this.#time.now > 0 && this.#sessions.size >= this.#limits.most;
  }
}

function* recordsOf(names: readonly string[], known: readonly (Session | Bytes)[]): Generator<SystemRecord> {
  for (const [i, one] of known.entries()) {
    yield { key: `session/${names[i]}`, value: one instanceof Uint8Array ? one : encodeSession(one) };
  }
}

function acknowledgeOldest(session: Session): void {
  const oldest = Math.min(...session.replies.keys());
  session.acknowledged = oldest;
  session.replies.delete(oldest);
}

/** Used again and again: there may be very many sessions. */
const WRITER = new Writer();
const SLAB = new Slab();

/** A number of 48 bits, never 0. */
function digestOf(command: Bytes): number {
  return createHash("sha256").update(command).digest().readUIntBE(0, 6) || 1;
}

/** Time and digest are at the end, and missing where they are 0: versions without them read no further. */
function encodeSession({ used, time, digest, acknowledged, replies }: Session): Bytes {
  const writer = WRITER;
  writer.reset();
  writer.varint(used);
  writer.varint(acknowledged);
  writer.varint(replies.size);
  for (const { sequence, reply } of replies.values()) {
    writer.varint(sequence);
    writer.bytes(reply);
  }
  if (time > 0 || digest > 0) writer.varint(time);
  if (digest > 0) writer.varint(digest);
  return SLAB.copy(writer.view());
}

function decodeSession(name: string, value: Bytes): Session {
  const reader = new Reader(value);
  const [used, acknowledged, count] = [reader.varint(), reader.varint(), reader.varint()];
  const replies = new Map<number, KeptReply>();
  for (let i = 0; i < count; i++) {
    const sequence = reader.varint();
    replies.set(sequence, { name, sequence, reply: reader.bytes().slice() });
  }
  const time = reader.rest > 0 ? reader.varint() : 0;
  const digest = reader.rest > 0 ? reader.varint() : 0;
  return { used, time, digest, acknowledged, replies };
}
