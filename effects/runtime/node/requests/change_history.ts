// Reconstructs watch events from the log.
//
// The log holds the commands, but not which of them were rejected or duplicates, their replies, or the log time before
// its first timestamp. This history keeps those facts in memory, from the index at which the state machine started.
import * as E from "fp-ts/lib/Either.js";
import { type Bytes, type Entry, isConfChange } from "../../../../core/entry.ts";
import { managedOf } from "../../../machine/abilities.ts";
import { copyValue } from "../../../machine/values/copy.ts";
import { decodeEnvelope } from "../../session/envelope.ts";
import { isStamped, readStamp } from "../../session/stamp.ts";
import { switchIn } from "../state/switch_entries.ts";
import type { ApplyBatch } from "../replica/apply_batch.ts";
import type { Engine } from "../state/engine.ts";
import type { ManagedMachine } from "../../../machine/managed.ts";
import type { WatchEvent } from "../contract/raft_node.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import { IndexRing, RING_CAPACITY } from "./index_ring.ts";
import { LogTimes, type TimePoint } from "./log_times.ts";

/** The number of decoded changes to cache, since concurrent watchers read the same entries. */
const CACHE_SIZE = 1024;

/** The watch event for one log entry. */
export type Change<Command, Reply> = Extract<WatchEvent<Command, Reply>, { type: "Applied" | "TimePassed" | "Missed" }>;

type WatchedMachine<Command, Reply> = Pick<
  StateMachine<Command, Reply>,
  "codec" | "due" | "toWatchers" | "expiredToWatchers" | "watchedBytes"
>;

/** The applied changes that watchers can still read. */
export class ChangeHistory<Command, Reply> {
  readonly #engine: Pick<Engine, "node">;
  readonly #machine: WatchedMachine<Command, Reply>;
  /** Set under `stateMachineOf`, where an event shares no object with a caller, the state or another event. */
  readonly #copy: ManagedMachine["copy"] | undefined;
  /** The history is complete after this index. */
  #begin: number;
  #last: number;
  /** Nothing is kept for the indexes up to this one. */
  #releasedTo = 0;
  #times: LogTimes;
  /** Replies for watchers, by index. Null marks an entry that changed nothing. */
  #replies: IndexRing<Reply | null> | null = null;
  /** What `expiredToWatchers` has returned, by the index of the timestamp. */
  #expired: IndexRing<Reply> | null = null;
  /** The events that were read last, in the slot `index % CACHE_SIZE`. */
  readonly #recent: (Change<Command, Reply> | undefined)[] = [];
  #waiting: (() => void)[] = [];

  /** `index` and `time` are the state machine's position at startup. */
  constructor(
    engine: Pick<Engine, "node">,
    machine: WatchedMachine<Command, Reply>,
    { index, time }: TimePoint,
  ) {
    this.#engine = engine;
    this.#machine = machine;
    this.#copy = managedOf(machine)?.copy;
    this.#begin = index;
    this.#last = index;
    this.#times = new LogTimes({ index, time });
    // Extend the history back over no-op entries, so that a restart does not report a gap for them.
    const { log } = engine.node;
    while (this.#begin > log.snapshot.index && log.knows(this.#begin) && this.#changesNothing(log.at(this.#begin))) {
      this.#begin--;
    }
  }

  /** Changes after this index are available. */
  get first(): number {
    const { index } = this.#engine.node.log.snapshot;
    return Math.max(this.#begin, index === 1 ? 0 : index); // Entry 1 is never a command, and is discarded early.
  }

  /** The applied index. It is less than `first` while a snapshot is being restored. */
  get last(): number {
    return this.#last;
  }

  /** Call after each batch is applied. */
  applied(batch: ApplyBatch<Command, Reply>): void {
    if (batch.time !== this.#times.latest) this.#times.add({ index: batch.first, time: batch.time }, this.first);
    for (const index of batch.unchanged) this.#storeReply(index, null);
    const expired = batch.stamped ? this.#machine.expiredToWatchers?.() : undefined;
    if (expired !== undefined) this.#store(this.#expired ??= new IndexRing(), batch.first, expired);
    const { toWatchers } = this.#machine;
    if (toWatchers === undefined) return;
    batch.replies((index, command, reply) => {
      const stored = toWatchers.call(this.#machine, command, reply);
      if (stored !== undefined) this.#storeReply(index, stored);
    });
  }

  /** Advances the applied index and wakes the watchers. */
  appliedUpTo(index: number): void {
    this.#last = index;
    if (this.#releasedTo < this.first) this.#releaseUnreadable();
    if (this.#waiting.length > 0) this.wake();
  }

  /** Resets the history after a snapshot is restored. */
  restored({ index, time }: TimePoint): void {
    this.#begin = index;
    this.#times = new LogTimes({ index, time });
    this.#replies = null;
    this.#expired = null;
  }

  /** Resolves when the applied index advances or `wake` is called. */
  nextApplied(): Promise<void> {
    return new Promise((resolve) => void this.#waiting.push(resolve));
  }

  /** Wakes all waiting watchers. */
  wake(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const resolve of waiting) resolve();
  }

  /** Returns the change at `index`, which must be in `(first, last]`, or null if the entry changed nothing. */
  at(index: number): Change<Command, Reply> | null {
    const recent = this.#recent[index % CACHE_SIZE];
    if (recent?.index === index) return this.#copy === undefined ? recent : this.#copyOf(recent);
    const read = this.#read(index);
    const expired = this.#copied(this.#expired?.get(index));
    const hasExpired = read !== null && read.type !== "Missed" && expired !== undefined;
    const change = hasExpired ? { ...read, expired } : read;
    if (change === null) return null;
    // Only the codec can copy a command that is an instance of a class, so each watcher then decodes its own.
    const { copy, isStorable } = this.#copy === undefined ? { copy: change, isStorable: true } : copyValue(change);
    if (isStorable) this.#recent[index % CACHE_SIZE] = copy;
    return change;
  }

  /** Copying each part is much faster than copying the event, because most parts are flat. */
  #copyOf(change: Change<Command, Reply>): Change<Command, Reply> {
    const copy = { ...change };
    const parts: Record<string, unknown> = copy;
    for (const key in parts) parts[key] = this.#copied(parts[key]);
    return copy;
  }

  #copied<A>(value: A): A {
    return this.#copy === undefined ? value : this.#copy(value);
  }

  /** Commands and replies can hold views of their entry, which would keep its memory after the log is compacted. */
  #releaseUnreadable(): void {
    const { first } = this;
    for (let index = Math.max(this.#releasedTo, first - RING_CAPACITY) + 1; index <= first; index++) {
      this.#replies?.release(index);
      this.#expired?.release(index);
      const slot = index % CACHE_SIZE;
      const cached = this.#recent[slot];
      if (cached !== undefined && cached.index <= index) this.#recent[slot] = undefined;
    }
    this.#releasedTo = first;
  }

  #read(index: number): Change<Command, Reply> | null {
    if (index < this.#engine.node.log.first) return null; // This is entry 1, which is empty and discarded early.
    const { codec, due } = this.#machine;
    const stored = this.#replies?.get(index);
    const entry = this.#engine.node.log.at(index);
    const time = this.#times.at(index);
    // A switch changes the state without a command. Log time is 0 only in a new cluster, which has had no state before.
    if (isConfChange(entry)) return time > 0 && switchIn(entry) !== undefined ? { type: "Missed", index } : null;
    const bytes = stored === null ? null : commandIn(entry.data);
    if (bytes === null) {
      const mayExpire = due !== undefined && isStamped(entry.data);
      return mayExpire ? { type: "TimePassed", index, time } : null;
    }
    const command = codec.command.decode(bytes);
    if (E.isLeft(command)) return { type: "Missed", index }; // Only an earlier version of the machine knows it.
    const reply = stored === undefined || stored === null ? {} : { reply: this.#copied(stored) };
    return { type: "Applied", index, time, command: command.right, ...reply };
  }

  /** Whether the entry cannot have affected the state machine. */
  #changesNothing(entry: Entry): boolean {
    if (isConfChange(entry)) return true;
    return commandIn(entry.data) === null && (this.#machine.due === undefined || !isStamped(entry.data));
  }

  #storeReply(index: number, stored: Reply | null): void {
    this.#store(this.#replies ??= new IndexRing(), index, stored);
  }

  /** If the ring evicts older values to make room, the history then begins after them. */
  #store<A extends Reply | null>(ring: IndexRing<A>, index: number, value: A): void {
    const bytes = value === null ? 0 : this.#machine.watchedBytes?.(value as Reply);
    this.#begin = Math.max(this.#begin, ring.set(index, this.#copied(value), bytes));
  }
}

/** Extracts the command from an entry's data, or returns null if there is none. */
export function commandIn(data: Bytes): Bytes | null {
  if (isStamped(data)) {
    const stamped = readStamp(data);
    return E.isLeft(stamped) ? null : commandIn(stamped.right.data);
  }
  const envelope = data.length === 0 ? null : decodeEnvelope(data);
  return envelope === null || E.isLeft(envelope) || !("command" in envelope.right) ? null : envelope.right.command;
}
