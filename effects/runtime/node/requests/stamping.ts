// Writes time into the log (`session/log_time.ts`). A leader prefixes the first entry of a batch with a timestamp, and
// appends a bare timestamp when something expires while nobody writes.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, isConfChange, NO_BYTES, type Proposal, proposal } from "../../../../core/entry.ts";
import { retentionOf } from "../../session/limits.ts";
import { isStamped, type Retention, writeStamp } from "../../session/stamp.ts";
import type { ApplyProgress } from "../replica/apply.ts";
import type { AppendResult, NodeContext } from "../state/engine.ts";
import type { ClusterClock } from "./cluster_clock.ts";

interface StampingParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly time: ClusterClock;
}

/** The minimum distance between the timestamps of commands. Each starts a new apply batch, so more would slow catch-up. */
const RESOLUTION_MS = 10;

export class Stamping {
  readonly #parts: StampingParts;
  readonly #retention: Retention;
  /** The last timestamp that this node has submitted, with the term and the log's number of resets at that moment. */
  #last = { time: 0, term: 0, resets: 0 };

  constructor(parts: StampingParts) {
    this.#parts = parts;
    this.#retention = retentionOf(parts.settings.sessions, parts.settings.requestTimeoutMs);
  }

  /** Whether the log may contain timestamps. */
  get hasBegun(): boolean {
    return this.#last.term > 0 || this.#parts.system.time.now > 0;
  }

  /** Until the time is known a leader must not append commands, whose TTLs would count from a stale timestamp. */
  get knowsTime(): boolean {
    return this.#parts.time.isKnown;
  }

  /** Returns `entries` with a timestamp on the first command, unless the previous timestamp is recent enough. */
  stamp(entries: readonly Proposal[]): readonly Proposal[] {
    const now = this.#parts.time.now();
    if (now < this.#submittedTime() + RESOLUTION_MS) return entries;
    const at = entries.findIndex((entry) => !isConfChange(entry) && entry.data.length > 0);
    if (at < 0 || isStamped(entries[at].data)) return entries;
    return entries.with(at, this.#stamped(now, entries[at].data));
  }

  /** Call when the reducer rejects a batch, whose timestamp is lost with it. */
  rejected(): void {
    this.#last.time = 0;
  }

  /** Makes log time reach `target`, or the present if that is earlier, unless a timestamp in flight already will. */
  advanceTo(target: number): void {
    const { time } = this.#parts;
    if (time.isKnown && this.#submittedTime() < Math.min(target, time.now())) this.#appendBare();
  }

  tick(): void {
    const { applier, engine, system: { sessions, time: logTime }, time } = this.#parts;
    if (engine.node.role !== "leader" || !this.hasBegun || logTime.now < this.#submittedTime()) return;
    const dueAt = Math.min(sessions.due() ?? Infinity, applier.due() ?? Infinity);
    if (dueAt < Infinity && time.now() >= dueAt) this.#appendBare();
  }

  /** Appends a timestamp that sets log time to the majority's date, even if that is earlier. */
  reset(): Promise<AppendResult> {
    const { engine, system: { time: logTime }, time } = this.#parts;
    const date = time.date();
    if (engine.node.role !== "leader" || date === null) return Promise.resolve(E.left("NoLeader"));
    const stamp = writeStamp({ time: date, resets: logTime.resets + 1, ...this.#retention }, NO_BYTES);
    return new Promise((resolve) => engine.append([proposal(stamp)], resolve));
  }

  /** The last timestamp submitted by this leader that will take effect, or 0. */
  #submittedTime(): number {
    const { resets, term, time } = this.#last;
    return term === this.#parts.engine.node.term && resets === this.#parts.system.time.resets ? time : 0;
  }

  #appendBare(): void {
    const { engine, time } = this.#parts;
    if (engine.node.role !== "leader" || O.isSome(engine.node.own.transfer)) return;
    engine.append([this.#stamped(time.now(), NO_BYTES)], (result) => {
      if (E.isLeft(result)) this.rejected();
    });
  }

  #stamped(time: number, data: Bytes): Proposal {
    const { engine, system: { time: { resets } } } = this.#parts;
    this.#last = { time, term: engine.node.term, resets };
    return proposal(writeStamp({ time, resets, ...this.#retention }, data));
  }
}
