// Limits how often a leader sends the same entries to a peer. The reducer sends them again after every heartbeat response, but a
// live connection loses nothing, and the peer's disk may just be slow.
import { type NodeId, payloadSize } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import type { Clock } from "../../../base/clock/clock.ts";

/** The maximum resend delay, as a multiple of the initial one. */
const MAX_RESEND_FACTOR = 8;

/** Entries are not repeated while more than this is queued for the peer. Heartbeats alone stay far below it. */
const MAX_REPEAT_QUEUE_BYTES = 4 * 1024;

/** Entries up to this size get their first repeat at once if the commit index has advanced. */
const MAX_CHEAP_REPEAT_BYTES = 16 * 1024;

/** The last non-empty `Append` sent to a peer. */
interface LastAppend {
  readonly term: number;
  readonly prev: number;
  /** The commit index of the first copy, or `Infinity` once it has been repeated. */
  readonly commit: number;
  /** How long repeats are suppressed. Doubles with each repeat, up to a limit. */
  readonly resendMs: number;
  readonly until: number;
}

export class RepeatedAppends {
  /** Deleting a peer's entry allows the next repeat at once. */
  readonly lastAppends: Map<NodeId, LastAppend> = new Map();
  readonly #clock: Clock;
  readonly #firstResendMs: number;
  readonly #queuedBytesOf: (peer: NodeId) => number;

  /** `queuedBytesOf` returns the bytes that the transport has yet to send to a peer. */
  constructor(clock: Clock, firstResendMs: number, queuedBytesOf: (peer: NodeId) => number) {
    this.#clock = clock;
    this.#firstResendMs = firstResendMs;
    this.#queuedBytesOf = queuedBytesOf;
  }

  /** Returns whether the message may be sent, and records it if so. */
  admit(append: Append): boolean {
    const { commit, entries, prev, term, to } = append;
    if (entries.length === 0) return true;
    const now = this.#clock.now();
    const last = this.lastAppends.get(to);
    const isRepeat = last !== undefined && last.prev === prev.index && last.term === term;
    if (isRepeat && !this.#mayRepeat(append, last, now)) return false;

    const firstMs = this.#firstResendMs;
    const resendMs = isRepeat ? Math.min(2 * last.resendMs, MAX_RESEND_FACTOR * firstMs) : firstMs;
    this.lastAppends.set(to, {
      term,
      prev: prev.index,
      commit: isRepeat ? Infinity : commit,
      resendMs,
      until: now + resendMs,
    });
    return true;
  }

  #mayRepeat({ commit, entries, to }: Append, last: LastAppend, now: number): boolean {
    // The reducer sends each commit index once, so without this repeat the peer would wait for the next heartbeat.
    const hasNewCommit = commit > last.commit && payloadSize(entries) <= MAX_CHEAP_REPEAT_BYTES;
    if (now < last.until && !hasNewCommit) return false;
    // On a slow link, the first copy may not even have left yet.
    return this.#queuedBytesOf(to) <= MAX_REPEAT_QUEUE_BYTES;
  }
}
