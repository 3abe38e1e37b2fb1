// A bounded history of a node's observations. A repeating observation is one entry, and so one line in the node's log.
import { type Clock, dateOf } from "../clock/clock.ts";
import { type Alarm, mergeObservations, type Noticed, type Observation, subjectOf } from "./observation.ts";

/** An entry ends when its observation has not repeated for this long. */
const END_AFTER_MS = 10_000;

/** An entry counts as ongoing for this long after its latest observation. */
const ONGOING_MS = 2_500;

/** An entry that lasts longer than this is logged before it ends. */
const LOG_AFTER_MS = 60_000;

/** These conditions are polled on every tick, so even a short break separates two incidents. */
const POLLED_CONDITIONS: readonly Noticed["type"][] = ["Unreachable", "NoLeader", "Stalled", "Starved", "SlowApply"];

/** A lockout ends when no handshake has been refused for this long. A single attempt can fail in another way. */
const LOCKOUT_END_MS = 5_000;

const MAX_ENTRIES_PER_TYPE = 50;
const RETENTION_MS = 12 * 3_600_000;

/**
 * The dependencies of a journal.
 *
 * @ignore
 */
export interface JournalParts {
  /** The clock of the node. */
  readonly clock: Pick<Clock, "now" | "date">;
  /** Receives each entry when it ends, and also after a minute if it is still ongoing. */
  readonly tell: (observation: Observation) => void;
}

/** An entry that has not ended yet. */
interface OpenEntry {
  readonly noticed: Noticed;
  readonly from: number;
  readonly last: number;
  readonly activeMs: number;
  readonly isLogged: boolean;
  /** Set if the condition is known to be over. If it recurs, that is a new entry. */
  readonly isOver?: boolean;
  /** When the observation last included a refused handshake. */
  readonly refusedAt?: number;
}

/**
 * The journal of one node.
 *
 * @ignore
 */
export class Journal {
  /** The node's election timeout and heartbeat interval, against which its observations are interpreted. */
  timing?: { readonly electionMs: number; readonly heartbeatMs: number };
  readonly #parts: JournalParts;
  readonly #open = new Map<string, OpenEntry>();
  readonly #checks: (() => Alarm | null)[] = [];
  #closed: Observation[] = [];
  #since: number;

  /** Creates an empty journal. */
  constructor(parts: JournalParts) {
    this.#parts = parts;
    this.#since = dateOf(parts.clock);
  }

  /** The node's time, in Unix milliseconds. */
  get now(): number {
    return dateOf(this.#parts.clock);
  }

  /** The time since which the journal is complete, in Unix milliseconds. */
  get since(): number {
    return this.#since;
  }

  /** Records an event that has just ended after `ms` milliseconds. */
  add(noticed: Noticed, ms = 0): void {
    const to = dateOf(this.#parts.clock);
    this.#close({ ...noticed, from: to - Math.round(ms), to });
  }

  /** Records a condition that has held for `ms` milliseconds, extending its entry if there is one. */
  recordOngoing(noticed: Noticed, ms = 0): void {
    const subject = subjectOf(noticed);
    const last = dateOf(this.#parts.clock);
    const open = this.#open.get(subject);
    if (open?.isOver) {
      this.#end(subject, open);
      return this.recordOngoing(noticed, Math.max(0, Math.min(ms, last - open.last)));
    } else if (open !== undefined && POLLED_CONDITIONS.includes(noticed.type) && last - ms - open.last > ONGOING_MS) {
      this.#end(subject, open);
    } else if (open?.refusedAt !== undefined && last - open.refusedAt > LOCKOUT_END_MS && !("refusal" in noticed)) {
      this.#end(subject, { ...open, last: open.refusedAt });
      return this.recordOngoing(noticed);
    }
    const before = this.#open.get(subject);
    const refusedAt = "refusal" in noticed ? last : before?.refusedAt;
    this.#open.set(
      subject,
      before === undefined
        ? { noticed, from: last - Math.round(ms), last, activeMs: ms, isLogged: false, refusedAt }
        : {
          ...before,
          noticed: mergeObservations(before.noticed, noticed),
          last,
          refusedAt,
          activeMs: before.activeMs + Math.min(ms, last - before.last),
        },
    );
  }

  /** Records that a condition is over, so that its entry does not count as ongoing for a while longer. */
  recordOver(noticed: Noticed): void {
    if (this.#open.size === 0) return;
    const subject = subjectOf(noticed);
    const open = this.#open.get(subject);
    if (open !== undefined && !open.isOver) this.#open.set(subject, { ...open, isOver: true });
  }

  /** @deprecated Use `recordOngoing`. */
  goesOn(noticed: Noticed, ms = 0): void {
    this.recordOngoing(noticed, ms);
  }

  /** Records an ongoing alarm, and reports it at once if it is new. */
  raise(alarm: Alarm): void {
    const [subject, now] = [subjectOf(alarm), this.now];
    const open = this.#open.get(subject);
    this.#open.set(subject, { noticed: alarm, from: open?.from ?? now, last: now, activeMs: 0, isLogged: true });
    if (open === undefined) this.#parts.tell({ ...alarm, from: now, to: null });
  }

  /** Calls `check` on every tick, and raises the alarm that it returns. */
  poll(check: () => Alarm | null): void {
    this.#checks.push(check);
  }

  /** Ends the entries that no longer repeat. Call on every tick. */
  tick(): void {
    for (const check of this.#checks) {
      const alarm = check();
      if (alarm !== null) this.raise(alarm);
    }
    if (this.#open.size === 0) return;
    const now = dateOf(this.#parts.clock);
    for (const [subject, open] of this.#open) {
      const { from, isLogged, last, noticed } = open;
      if (now - last > END_AFTER_MS) this.#end(subject, open);
      else if (!isLogged && now - from > LOG_AFTER_MS) {
        this.#open.set(subject, { ...open, isLogged: true });
        this.#parts.tell({ ...noticed, from, to: null });
      }
    }
  }

  /** Ends all entries when the node stops. */
  close(): void {
    for (const [subject, open] of this.#open) this.#end(subject, open);
  }

  /** All entries, the oldest first. */
  observations(): readonly Observation[] {
    const now = dateOf(this.#parts.clock);
    const open = [...this.#open.values()].map(({ activeMs, from, isOver, last, noticed }): Observation => ({
      ...noticed,
      ...activeMs > 0 && { activeMs },
      from,
      to: !isOver && now - last < ONGOING_MS ? null : last,
    }));
    return [...this.#closed, ...open].sort((a, b) => a.from - b.from);
  }

  #end(subject: string, { activeMs, from, last, noticed }: OpenEntry): void {
    this.#open.delete(subject);
    this.#close({ ...noticed, ...activeMs > 0 && { activeMs }, from, to: last });
  }

  #close(observation: Observation): void {
    this.#parts.tell(observation);
    this.#closed.push(observation);
    const oldest = dateOf(this.#parts.clock) - RETENTION_MS;
    const alike = this.#closed.filter(({ type }) => type === observation.type);
    const tooMany = alike.length > MAX_ENTRIES_PER_TYPE ? alike[0] : null;
    if (tooMany !== null) this.#since = Math.max(this.#since, tooMany.to ?? 0);
    this.#since = Math.max(this.#since, oldest);
    this.#closed = this.#closed.filter((kept) => kept !== tooMany && (kept.to ?? 0) >= oldest);
  }
}
