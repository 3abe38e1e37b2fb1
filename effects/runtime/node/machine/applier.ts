/**
 * Carries out `Apply` and `RestoreSnapshot`: the committed entries reach the state machine in order, once, in batches, and
 * whoever waits for one of them hears what became of it.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { changeConfiguration, type ConfChange, NO_CHANGE } from "../../../../core/conf_change.ts";
import { decodeConfChange } from "../../../../core/conf_change_bytes.ts";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import { type Entry, type EntryId, isConfChange } from "../../../../core/entry.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import type { Clock } from "../../clock/clock.ts";
import { wait } from "../../clock/wait.ts";
import type { Logger } from "../../logging/logger.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import { ApplyBatch } from "./apply_batch.ts";
import type { Engine } from "../engine.ts";
import type { Meters } from "../meters.ts";
import { factsIn } from "../members/member_change.ts";
import type { EntryOutcome } from "./entry_outcome.ts";
import { restoreMachine } from "./snapshot_stream.ts";
import type { StateMachine } from "../state_machine.ts";
import { stopReason } from "../stop_reason.ts";
import type { SystemState } from "./system_state.ts";

/** What an applier is made of. */
export interface ApplierParts<Command, Reply, Query, Answer> {
  readonly engine: Engine;
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  /** The shell's part of it. */
  readonly system: SystemState;
  /** Where received snapshots are. */
  readonly storage: OpenStorage;
  /** Time, to notice slow applies and to let other work go on. */
  readonly clock: Clock;
  /** Where slow applies are reported. */
  readonly logger: Logger;
  /** Is told how long it took. */
  readonly meters?: Meters;
  /** An apply that takes longer, in milliseconds, is worth a warning. */
  readonly slowMs: number;
  /** Entries that are left out. Where any are named, even none, entries are applied one by one, so that a failure names its own. */
  readonly skip?: readonly number[];
  /** Is told what became of each entry. */
  readonly observer: ApplyObserver<Command, Reply>;
}

/** Hears of what is applied. */
export interface ApplyObserver<Command, Reply> {
  /** A batch was applied; each of its entries follows. */
  batchApplied?(batch: ApplyBatch<Command, Reply>): void;
  /** An entry was applied. */
  applied(id: EntryId, outcome: EntryOutcome<Reply>): void;
  /** Everything up to `index` is applied; the last entries of it had `bytes` bytes of data. */
  appliedUpTo(index: number, bytes: number): void;
  /** A committed change of the configuration was applied. */
  reconfigured(configuration: ConfigurationIds, index: number): void;
  /** A snapshot took the place of everything up to its index. */
  restored(snapshot: Snapshot): void;
}

/** The most entries in a batch. */
const BATCH = 1024;
/** Milliseconds after which other work goes on before the next batch. */
const MOST_MS_AT_ONCE = 8;
/** The shortest time that a timer can take. */
const PAUSE_MS = 1;

/** Feeds a state machine. */
export class Applier<Command, Reply, Query, Answer> {
  readonly #parts: ApplierParts<Command, Reply, Query, Answer>;
  #queue: Entry[] = [];
  #head = 0;
  #snapshot: Option<Snapshot> = O.none;
  #atRest: (() => void)[] = [];
  #busy = false;
  /** When other work went on last. */
  #since = 0;
  #stopped = false;
  #index: number;
  #time: number;
  /** Counted since the start. */
  readonly counters = { appliedEntries: 0, applyBatches: 0, slowApplies: 0 };

  /** The state machine has applied the log up to `index`. */
  constructor(parts: ApplierParts<Command, Reply, Query, Answer>, index: number) {
    this.#parts = parts;
    this.#index = index;
    this.#time = parts.system.time.now;
  }

  /** Up to where the state machine has applied the log. */
  get index(): number {
    return this.#index;
  }

  /** The time of the log there. */
  get time(): number {
    return this.#time;
  }

  add(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.push(entry);
  }

  /** A durable snapshot replaces the state, and whatever was handed out and is not applied yet. */
  restore(snapshot: Snapshot): void {
    this.#queue = [];
    this.#head = 0;
    this.#snapshot = O.some(snapshot);
  }

  /** Calls `work` when no batch is under way: between two of them, the state is that of `index`. */
  whenAtRest(work: () => void): void {
    this.#atRest.push(work);
    this.flush();
  }

  /** Nothing more is applied; resolves when what is under way is done. */
  stop(): Promise<void> {
    this.#stopped = true;
    return this.#busy ? new Promise((resolve) => this.#atRest.push(resolve)) : Promise.resolve();
  }

  /** Works on what has come, unless it is at work. */
  flush(): void {
    if (this.#busy) return;
    this.#since = this.#parts.clock.now();
    this.#goOn();
  }

  #goOn(): void {
    try {
      this.#run();
    } catch (error) {
      this.#fail(error);
    }
  }

  #run(): void {
    for (;;) {
      for (const work of this.#atRest.splice(0)) work();
      if (this.#stopped) return;
      let under: Promise<void> | null = null;
      if (O.isSome(this.#snapshot)) under = this.#restoreFrom(this.#snapshot.value);
      else if (this.#head === this.#queue.length) return;
      else if (this.#parts.clock.now() - this.#since > MOST_MS_AT_ONCE) under = this.#pause();
      else if (isConfChange(this.#queue[this.#head])) under = this.#reconfigure(this.#queue[this.#head++]);
      else under = this.#apply(this.#nextBatch());
      if (under !== null) return this.#wait(under);
    }
  }

  /**
   * Lets other work go on. That takes a timer: as long as something is to be done `soon`, sockets are looked at only every 61
   * turns. And a machine that returns a promise has not necessarily let anything go on.
   */
  #pause(): Promise<void> {
    return wait(PAUSE_MS, this.#parts.clock).then(this.#othersGoOn);
  }

  readonly #othersGoOn = (): void => void (this.#since = this.#parts.clock.now());

  #wait(under: Promise<void>): void {
    this.#busy = true;
    const cancel = this.#parts.clock.after(PAUSE_MS, this.#othersGoOn);
    under.then(() => {
      cancel();
      this.#busy = false;
      this.#goOn();
      this.#parts.engine.wake();
    }, (error) => {
      cancel();
      this.#busy = false;
      this.#fail(error);
    });
  }

  #nextBatch(): ApplyBatch<Command, Reply> {
    const { machine, skip, system } = this.#parts;
    const batch = new ApplyBatch<Command, Reply>(machine.codec, system, skip);
    const most = skip === undefined ? BATCH : 1;
    while (this.#head < this.#queue.length && batch.size < most) {
      const entry = this.#queue[this.#head];
      if (isConfChange(entry) || !batch.takes(entry)) break;
      batch.add(entry);
      this.#head++;
    }
    if (this.#head === this.#queue.length) {
      this.#queue = [];
      this.#head = 0;
    }
    return batch;
  }

  /** Null if it is done already. */
  #apply(batch: ApplyBatch<Command, Reply>): Promise<void> | null {
    const { clock, machine } = this.#parts;
    const began = clock.now();
    const isNews = machine.durability !== undefined || (machine.due !== undefined && batch.time > this.#time);
    if (batch.commands.length === 0 && !isNews) {
      this.#applied(batch, [], began);
      return null;
    }
    const failed = (error: unknown): never => {
      throw batch.failure(error);
    };
    let replies: readonly Reply[] | Promise<readonly Reply[]>;
    try {
      replies = machine.apply(batch);
    } catch (error) {
      return failed(error);
    }
    if (replies instanceof Promise) return replies.then((replies) => this.#applied(batch, replies, began), failed);
    this.#applied(batch, replies, began);
    return null;
  }

  #applied(batch: ApplyBatch<Command, Reply>, replies: readonly Reply[], began: number): void {
    const { clock, engine, logger, meters, observer, slowMs } = this.#parts;
    try {
      batch.settle(replies);
      observer.batchApplied?.(batch);
    } catch (error) { // too few replies, or `toWatchers` fails
      throw batch.failure(error);
    }
    this.counters.applyBatches++;
    this.counters.appliedEntries += batch.size;
    const ms = clock.now() - began;
    meters?.apply(ms);
    if (ms > slowMs) {
      this.counters.slowApplies++;
      logger.log("warn", "Applying a batch was slow", { ms: Math.round(ms), limitMs: slowMs, entries: batch.size });
    }
    this.#index = batch.index;
    this.#time = batch.time;
    batch.outcomes((id, outcome) => observer.applied(id, outcome));
    engine.deliver({ type: "Applied", index: batch.index });
    observer.appliedUpTo(batch.index, batch.bytes);
  }

  /** A change of the configuration takes effect when it is applied, before the node hears that it is. */
  #reconfigure(entry: Entry): Promise<void> | null {
    const { engine, machine, observer, system } = this.#parts;
    const decoded = decodeConfChange(entry);
    // Every node has the same configuration here, so all of them veto the same changes.
    const possible = E.isRight(decoded) && E.isRight(changeConfiguration(engine.node.configuration, decoded.right));
    const change: ConfChange = possible ? decoded.right : NO_CHANGE;
    engine.step({ type: "ApplyConfChange", change });
    const { configuration } = engine.node;
    system.setMembers(configuration, factsIn(change.context));
    const done = (): void => {
      system.forgetChanges();
      this.#index = entry.index;
      observer.applied(entry, { type: "Reconfigured", configuration, changed: possible });
      observer.reconfigured(configuration, entry.index);
      engine.deliver({ type: "Applied", index: entry.index });
      observer.appliedUpTo(entry.index, entry.data.length);
    };
    if (machine.durability !== undefined) {
      const stored = machine.apply({
        commands: [],
        stamped: false,
        index: entry.index,
        time: system.time.now,
        records: () => system.changes(),
      });
      if (stored instanceof Promise) return stored.then(done);
    }
    done();
    return null;
  }

  async #restoreFrom(snapshot: Snapshot): Promise<void> {
    const { engine, machine, observer, storage, system } = this.#parts;
    this.#snapshot = O.none;
    const file = storage.openSnapshot(snapshot);
    if (O.isNone(file)) throw new Error(`Cannot find the snapshot at index ${snapshot.index} that was received.`);
    try {
      await restoreMachine(file.value, machine, system);
    } finally {
      file.value.close();
    }
    this.#index = snapshot.index;
    this.#time = system.time.now;
    const { index, term, configuration, data } = snapshot;
    engine.deliver({ type: "SnapshotAvailable", index, term, configuration, data });
    observer.restored(snapshot);
    observer.appliedUpTo(snapshot.index, 0);
  }

  #fail(error: unknown): void {
    this.#stopped = true;
    for (const work of this.#atRest.splice(0)) work();
    this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
  }
}
