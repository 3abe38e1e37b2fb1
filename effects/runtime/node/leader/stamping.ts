/**
 * Writes time into the log (`session/log_time.ts`). A leader prefixes the first entry of a batch with a timestamp, and
 * appends a bare timestamp when something expires while nobody writes.
 *
 * A release that cannot decode a timestamp would stop, so each format is used only once every member supports it.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, isConfChange, NO_BYTES, type Proposal, proposal } from "../../../../core/entry.ts";
import type { LogTime } from "../../session/log_time.ts";
import { isStamped, type Retention, writeStamp } from "../../session/stamp.ts";
import type { AppendResult } from "../clients/appended_proposals.ts";
import type { Engine } from "../engine.ts";
import type { ClusterClock } from "./cluster_clock.ts";
export interface StampingParts {
  readonly engine: Pick<Engine, "node">;
  readonly time: Pick<ClusterClock, "date" | "isKnown" | "now">;
  readonly logTime: Pick<LogTime, "now" | "resets">;
  /** Whether every member can decode basic timestamps. */
  readonly isUnderstood: () => boolean;
  /** Whether every member can decode extended timestamps. */
  readonly mayExtend: () => boolean;
  /** The log time at which something next expires, or null. */
  readonly due: () => number | null;
  readonly append: (entry: Proposal) => Promise<AppendResult>;
  readonly retention: Retention;
}

/** The minimum distance between the timestamps of commands. Each starts a new apply batch, so more would slow catch-up. */
const RESOLUTION_MS = 10;

export class Stamping {
  readonly #parts: StampingParts;
  /** The last timestamp that this node submitted. */
  #last = { time: 0, term: 0, resets: 0 };

  constructor(parts: StampingParts) {
    this.#parts = parts;
  }

  /** Whether the log may contain timestamps. */
  get hasBegun(): boolean {
    return this.#last.term > 0 || this.#parts.logTime.now > 0;
  }

  /** Until the time is known a leader must not append commands, whose TTLs would count from a stale timestamp. */
  get knowsTime(): boolean {
    return this.#parts.time.isKnown;
  }

  get canReset(): boolean {
    return this.#parts.mayExtend();
  }

  /** Returns `entries` with a timestamp on the first command, unless the previous timestamp is recent enough. */
  stamp(entries: readonly Proposal[]): readonly Proposal[] {
    const now = this.#parts.time.now();
    if (now < this.#submitted() + RESOLUTION_MS) return entries;
    const at = entries.findIndex((entry) => !isConfChange(entry) && entry.data.length > 0);
    if (at < 0 || isStamped(entries[at].data) || !(this.hasBegun || this.#parts.isUnderstood())) return entries;
    return entries.with(at, this.#stamped(now, entries[at].data));
  }

  /** Call when the reducer rejects a batch, whose timestamp is lost with it. */
  rejected(): void {
    this.#last.time = 0;
  }

  /** Makes log time reach `target`, which must not be in the future, unless a timestamp in flight already will. */
  advanceTo(target: number): void {
    if (this.#submitted() < target) this.#appendBare();
  }

  tick(): void {
    const { due, engine, logTime, time } = this.#parts;
    if (engine.node.role !== "leader" || !this.hasBegun || logTime.now < this.#submitted()) return;
    const dueAt = due();
    if (dueAt !== null && time.now() >= dueAt) this.#appendBare();
  }

  /** Appends a timestamp that sets log time to the majority's date, even if that is earlier. */
  reset(): Promise<AppendResult> {
    const { append, engine, logTime, mayExtend, retention, time } = this.#parts;
    const date = time.date();
    if (engine.node.role !== "leader" || date === null) return Promise.resolve(E.left("NoLeader"));
    if (!mayExtend()) return Promise.resolve(E.left("InvalidRequest"));
    return append(proposal(writeStamp({ time: date, resets: logTime.resets + 1, ...retention }, NO_BYTES)));
  }

  /** The last timestamp submitted by this leader that will take effect, or 0. */
  #submitted(): number {
    const { resets, term, time } = this.#last;
    return term === this.#parts.engine.node.term && resets === this.#parts.logTime.resets ? time : 0;
  }

  #appendBare(): void {
    const { append, engine: { node }, time } = this.#parts;
    if (node.role === "leader" && O.isNone(node.own.transfer)) void append(this.#stamped(time.now(), NO_BYTES));
  }

  #stamped(time: number, data: Bytes): Proposal {
    const { engine, logTime: { resets }, mayExtend, retention } = this.#parts;
    this.#last = { time, term: engine.node.term, resets };
    return proposal(
      writeStamp(
        resets > 0 || mayExtend() ? { time, resets, ...retention } : { time, rememberMs: retention.rememberMs },
        data,
      ),
    );
  }
}
