// Hashes the state when core/host/mark_schedule.ts says so. A `stateCodec` makes that slow, so each tick does only one step.
import type { EntryId } from "../../../../core/entry.ts";
import * as schedules from "../../../../core/host/mark_schedule.ts";
import type { Mark, MarkKind } from "../../../../core/marks/mark.ts";
import { systemClock } from "../../../base/clock/clock.ts";
import { hashAtOnce, hashReplica } from "../../../machine/marks/state_marks.ts";
import type { Replica } from "../../../machine/replica.ts";
import type { Settings } from "../settings.ts";

interface Work {
  readonly at: EntryId;
  readonly hashing: ReturnType<typeof hashReplica>;
  durationMs: number;
}

export class Marker {
  /** The milliseconds since the start, as the ticks tell them. A user's clock need not tell the time. */
  now = 0;
  readonly #settings: Settings;
  readonly #kind: MarkKind;
  readonly #replica: Replica;
  #schedule: schedules.HostSchedule;
  #work: Work | null = null;

  constructor(settings: Settings, replica: Replica, applied: number, kind: MarkKind) {
    this.#settings = settings;
    this.#kind = kind;
    this.#replica = replica;
    this.#schedule = schedules.newHostSchedule(applied);
  }

  get periodMs(): number {
    return this.#schedule.periodMs;
  }

  /** Returns a mark if one is finished, as does `tick`. */
  applied(entry: EntryId): Mark | null {
    return this.#work === null && schedules.isDueAtEntry(this.#schedule, entry.index, this.now)
      ? this.#begin(entry)
      : null;
  }

  tick(applied: EntryId, mayBegin: boolean): Mark | null {
    this.now += this.#settings.tickMs;
    this.#schedule = schedules.afterTick(this.#schedule, applied.index, this.now);
    if (this.#work !== null) return this.#continue(this.#work);
    return mayBegin && schedules.isDueAtTick(this.#schedule, this.now) ? this.#begin(applied) : null;
  }

  /** Call when the state has been replaced. */
  cancel(): void {
    this.#work = null;
  }

  /** Hashes the state at once, whatever the schedule says. */
  markNow(at: EntryId, kind: MarkKind): Mark | null {
    return markOf(at, kind, hashAtOnce(this.#replica, this.#settings.machine?.stateCodec, kind, at.index));
  }

  #begin(at: EntryId): Mark | null {
    const hashing = hashReplica(this.#replica, this.#settings.machine?.stateCodec, this.#kind, at.index);
    this.#work = { at, hashing, durationMs: 0 };
    return this.#continue(this.#work);
  }

  #continue(work: Work): Mark | null {
    const began = systemClock.now();
    const step = work.hashing.next();
    // Under a simulated clock, the schedule must not depend on the speed of the machine.
    if (this.#settings.clock === systemClock) work.durationMs += systemClock.now() - began;
    if (!step.done) return null;
    this.#work = null;
    this.#schedule = schedules.afterMark(this.#schedule, { index: work.at.index, at: this.now }, work.durationMs);
    return markOf(work.at, this.#kind, step.value);
  }
}

function markOf({ index, term }: EntryId, kind: MarkKind, hash: string | null): Mark | null {
  return hash === null ? null : { index, term, kind, hash, appVersion: 0, skipped: [], replies: "" };
}
