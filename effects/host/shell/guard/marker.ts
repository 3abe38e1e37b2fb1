// Hashes the state when core/host/mark_schedule.ts says so. A `stateCodec` makes that slow, so its copy of the state is hashed a tick later.
import type { EntryId } from "../../../../core/entry.ts";
import * as schedules from "../../../../core/host/mark_schedule.ts";
import type { Mark, MarkKind } from "../../../../core/marks/mark.ts";
import { systemClock } from "../../../base/clock/clock.ts";
import { finish } from "../../../base/steps.ts";
import { hashReplica } from "../../../machine/marks/state_marks.ts";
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
  /** How long the last mark has taken. */
  hashMs = 0;
  readonly #settings: Settings;
  readonly #kind: MarkKind;
  readonly #replica: Replica;
  readonly #onBegin: (index: number) => void;
  #schedule: schedules.HostSchedule;
  #work: Work | null = null;

  /** `onBegin` gets the index of each mark that the schedule begins. */
  constructor(settings: Settings, replica: Replica, applied: number, kind: MarkKind, onBegin: (index: number) => void) {
    this.#onBegin = onBegin;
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
    if (this.#work !== null) return this.#finish(this.#work);
    return mayBegin && schedules.isDueAtTick(this.#schedule, this.now) ? this.#begin(applied) : null;
  }

  /** Call when the state has been replaced. */
  cancel(): void {
    this.#work = null;
  }

  /** Hashes the state at once, whatever the schedule says. */
  markNow(at: EntryId, kind: MarkKind): Mark | null {
    const hashing = hashReplica(this.#replica, this.#settings.machine?.stateCodec, kind, at.index);
    return markOf(at, kind, this.#timed({ at, hashing, durationMs: 0 }, () => finish(hashing)));
  }

  #begin(at: EntryId): Mark | null {
    const stateCodec = this.#settings.machine?.stateCodec;
    const work: Work = { at, hashing: hashReplica(this.#replica, stateCodec, this.#kind, at.index), durationMs: 0 };
    this.#onBegin(at.index);
    if (stateCodec === undefined) return this.#finish(work);
    this.#timed(work, () => work.hashing.next()); // If the codec fails, the next step returns no hash.
    this.#work = work;
    return null;
  }

  #finish(work: Work): Mark | null {
    const hash = this.#timed(work, () => finish(work.hashing) ?? null);
    this.#work = null;
    this.#schedule = schedules.afterMark(this.#schedule, { index: work.at.index, at: this.now }, work.durationMs);
    return markOf(work.at, this.#kind, hash);
  }

  #timed<A>(work: Work, step: () => A): A {
    const began = systemClock.now();
    const result = step();
    // Under a simulated clock, the schedule must not depend on the speed of the machine.
    if (this.#settings.clock === systemClock) work.durationMs += systemClock.now() - began;
    this.hashMs = work.durationMs;
    return result;
  }
}

function markOf({ index, term }: EntryId, kind: MarkKind, hash: string | null): Mark | null {
  return hash === null ? null : { index, term, kind, hash, appVersion: 0, skipped: [] };
}
