// Executes `Apply` and `RestoreSnapshot`: feeds committed entries to the state machine in order, once each, in batches.
//
// `ApplierState` says what the applier may do. In any state, it can also be *held* by work on the whole state, such as a snapshot.
// It then begins no step, but queries run.
import * as E from "fp-ts/lib/Either.js";
import { changeConfiguration, type ConfChange, NO_CHANGE } from "../../../../core/conf_change.ts";
import { decodeConfChange } from "../../../../core/conf_change_bytes.ts";
import type { FailedLoad } from "../../../../core/disk/snapshots.ts";
import { type Entry, isConfChange } from "../../../../core/entry.ts";
import type { Verdict } from "../../../../core/runaways/verdict.ts";
import type { Snapshot } from "../../../../core/snapshot.ts";
import { type Clock, TimeSlice } from "../../../base/clock/clock.ts";
import { beginAt, versionsFor } from "../../../machine/abilities.ts";
import { FAILING_TEST } from "../../findings/difference_advice.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { isInstance } from "../../../base/realm.ts";
import { isStamped, readStamp } from "../../session/stamp.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import { ApplyBatch } from "./apply_batch.ts";
import { recordUpdateIn } from "../state/record_codec.ts";
import type { Abilities, Engine } from "../state/engine.ts";
import { stopReason } from "../contract/failures.ts";
import type { Meters } from "../contract/settings.ts";
import { StateCorruption, type StateMachine } from "../../../machine/state_machine.ts";
import type { SystemState } from "../state/system_state.ts";
import { deleteSnapshot, loadSnapshot, type NoRoom } from "./load_snapshot.ts";
import { QueryGate } from "./query_gate.ts";
import { CommandCoding } from "./command_coding.ts";
import { CommittedQueue } from "./committed_queue.ts";
import type { ApplyObserver, ReplayCheck } from "./apply_observer.ts";

export interface ApplierParts<Command, Reply, Query, Answer> {
  readonly engine: Pick<Engine, "node" | "deliver" | "step" | "wake" | "stop">;
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly abilities: Abilities;
  readonly system: SystemState;
  readonly storage: OpenStorage;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meters?: Meters;
  /** A batch that takes longer than this is logged as a warning. */
  readonly slowMs: number;
  /** Indexes of entries to skip. If set, even if empty, entries are applied singly so that an error names its entry. */
  readonly skip?: readonly number[];
  readonly observer: ApplyObserver<Command, Reply>;
}

/** Decides about the commands that may hang or crash the process (docs/maintainers/runaways.md). */
export interface RunawayVerdicts {
  /** The lowest index above `index` that needs a verdict, or infinity. */
  nextAfter(index: number): number;
  /** Called once the entries before `index` are applied. After `Wait`, a later `flush` asks again. */
  verdictAt(index: number): Verdict;
}

/** The applier, for a component that does not depend on the types of the state machine. */
export type AnyApplier = Applier<never, never, never, never>;

/** What other components read from the {@linkcode Applier}, whatever its state machine's types. */
export type ApplyProgress = Pick<
  AnyApplier,
  | "index"
  | "isHeld"
  | "lastHoldMs"
  | "isWithheld"
  | "dequeued"
  | "time"
  | "corruption"
  | "dispute"
  | "backlogBytes"
  | "due"
>;

/** Under `stateMachineOf`, the state is rebuilt at each start, so fixed code continues without any loss. */
const FIX_APPLY = `Fix \`apply\` so that it handles this command, and restart. ${FAILING_TEST} ` +
  "See docs/guides/service.md#turn-an-alarm-into-a-test";

const MAX_BATCH_ENTRIES = 1024;
/** A durable state machine buffers a whole batch before it can apply backpressure. */
const MAX_BATCH_BYTES = 2 << 20;

/** Several causes may apply at once, and the first one in this list counts. */
type ApplierState =
  | "Stopped"
  /** A snapshot is queued or being loaded. */
  | "Restoring"
  /** The state is corrupt or outdated, and awaits a snapshot. */
  | "Suspended"
  /** The replay after a start has yet to pass the guard's checks. */
  | "Checking"
  /** The guard waits for a comparison with the peers. */
  | "Undecided"
  /** The state differs from that of the peers, so requests are refused. */
  | "Disputed"
  | "Serving";

interface Permits {
  /** Whether the next entry or snapshot is processed. */
  readonly steps: boolean;
  /** Whether the callbacks of `whenAtRest` run. They wait for a decision, because a snapshot could store a wrong state. */
  readonly workAtRest: boolean;
}

const PERMITS: Readonly<Record<ApplierState, Permits>> = {
  Stopped: { steps: false, workAtRest: true },
  Restoring: { steps: true, workAtRest: true },
  Suspended: { steps: false, workAtRest: true },
  Checking: { steps: true, workAtRest: false },
  Undecided: { steps: true, workAtRest: false },
  Disputed: { steps: true, workAtRest: true },
  Serving: { steps: true, workAtRest: true },
};

interface Suspension {
  readonly reason: string;
  /** If the state is only outdated or deleted, a committed index that it lacks. Otherwise 0. */
  readonly awaitedIndex: number;
}

/** Owns access to the state machine. */
export class Applier<Command, Reply, Query, Answer> {
  readonly #parts: ApplierParts<Command, Reply, Query, Answer>;
  readonly commands: CommandCoding<Command>;
  readonly #codec: StateMachine<Command, Reply>["codec"];
  readonly #gate: QueryGate;
  readonly #slice: TimeSlice;
  readonly #queue = new CommittedQueue();
  /** The snapshot that is queued or being restored. */
  #snapshot: Snapshot | null = null;
  /** The callbacks of `whenAtRest` that have not run yet. */
  #atRest: (() => void)[] = [];
  /** The rest of the replay's check, which has at least one index, or null. */
  #replay: ReplayCheck | null = null;
  /** Whether an asynchronous step is in progress, which resumes the loop when it ends. */
  #busy = false;
  #holds = 0;
  /** The commit index at the end of the last hold. */
  #delayedThrough = 0;
  #isUndecided = false;
  /** The last entry whose new log time was announced to the observer. */
  #announcedIndex = 0;
  #stopped = false;
  #index: number;
  #time: number;
  /** The last entry taken from the queue. It is ahead of `index` during a batch and after a failed one. */
  dequeued: number;
  /** It lasts until a snapshot has been restored, and no query runs meanwhile. */
  #suspension: Suspension | null = null;
  /** Why requests are refused, while the state differs from that of the peers. Applying continues. */
  dispute: string | null = null;
  /** The last load of a snapshot, if it has filled the volume. */
  failedLoad: FailedLoad | null = null;
  /** An index at which a batch must end, because the state is hashed there. */
  batchEnd = 0;
  /** Set before anything is applied, if the machine can give up on a command. */
  runaways: RunawayVerdicts | null = null;
  /** How long the last `hold` has lasted. */
  lastHoldMs = 0;
  readonly counters = { appliedEntries: 0, applyBatches: 0, slowApplies: 0 };

  /** `index` is the state machine's applied index. */
  constructor(parts: ApplierParts<Command, Reply, Query, Answer>, index: number) {
    this.#parts = parts;
    const { command, reply } = parts.machine.codec;
    this.commands = new CommandCoding(command, parts.abilities.machine.managed?.versions ?? null);
    this.#codec = { reply, command: { encode: command.encode, decode: this.commands.decode } };
    this.#gate = new QueryGate(parts.clock);
    this.#slice = new TimeSlice(parts.clock);
    this.#index = index;
    this.dequeued = index;
    this.#time = parts.system.time.now;
  }

  get state(): ApplierState {
    if (this.#stopped) return "Stopped";
    if (this.#snapshot !== null) return "Restoring";
    if (this.#suspension !== null) return "Suspended";
    if (this.#replay !== null) return "Checking";
    if (this.#isUndecided) return "Undecided";
    return this.dispute === null ? "Serving" : "Disputed";
  }

  /** Why the state cannot be trusted, or null. */
  get corruption(): string | null {
    return this.#suspension?.reason ?? null;
  }

  get awaitedIndex(): number {
    return this.#suspension?.awaitedIndex ?? 0;
  }

  get index(): number {
    return this.#index;
  }

  /** The log time at the applied index. */
  get time(): number {
    return this.#time;
  }

  /**
   * Call before anything is applied. `whenAtRest` waits for the end of the check, because a snapshot before it could store
   * a changed state, or cover only a part of the checked entries.
   */
  checkReplay(replay: ReplayCheck): void {
    this.#replay = replay.indexes.length === 0 ? null : replay;
    if (this.isWithheld) this.#gate.close();
  }

  /** Whether the replay has yet to pass its check. */
  get isChecking(): boolean {
    return this.#replay !== null;
  }

  /** Whether clients must not see the state. */
  get isWithheld(): boolean {
    return this.#replay !== null || this.dispute !== null || this.#isUndecided;
  }

  setDispute(reason: string | null): void {
    if (reason === this.dispute) return;
    this.dispute = reason;
    this.#withheldChanged();
  }

  /** While the guard waits for a decision, applying continues, but queries and `whenAtRest` wait, and so do snapshots. */
  setUndecided(isUndecided: boolean): void {
    if (isUndecided === this.#isUndecided) return;
    this.#isUndecided = isUndecided;
    this.#withheldChanged();
  }

  #withheldChanged(): void {
    if (this.isWithheld) this.#gate.close();
    this.#atRest.push(() => this.#publish());
    this.#parts.engine.wake();
  }

  add(entries: readonly Entry[]): void {
    this.#queue.add(entries);
  }

  /** The size of the queued entries. */
  get backlogBytes(): number {
    return this.#queue.bytes;
  }

  /** Replaces the state and all queued entries with a snapshot that the leader has installed. */
  restore(snapshot: Snapshot): void {
    this.#queue.clear();
    this.#snapshot = snapshot;
    this.dequeued = snapshot.index;
  }

  /** Whether a snapshot is queued or being restored. */
  get isRestoring(): boolean {
    return this.#snapshot !== null;
  }

  /** Replaces corrupt state with a snapshot of a committed entry in the log, unless it is too old or no longer needed. */
  repair(snapshot: Snapshot): void {
    if (this.corruption === null || this.isRestoring || snapshot.index < this.dequeued) return;
    this.#snapshot = snapshot;
    this.flush();
  }

  /** Suspends the state machine if `error` reports corruption. Returns whether it does. */
  suspendIfCorrupt(error: unknown): boolean {
    if (!(error instanceof StateCorruption)) return false;
    this.#suspension ??= { reason: error.message, awaitedIndex: 0 };
    this.#gate.close();
    return true;
  }

  /** Suspends a state that is not corrupt, but can reach the committed `index` only through a snapshot. */
  suspendUntilSnapshot(index: number, reason: string): void {
    this.#suspension = { reason: this.corruption ?? reason, awaitedIndex: index };
    this.#gate.close();
  }

  /**
   * Calls `read`, which queries the state machine, between batches. A read that hits corruption is retried after the
   * repair. Fails with `QueryTimeout` at `deadline`.
   */
  isolated<A>(read: () => A | Promise<A>, deadline: number): A | Promise<A> {
    const retry = (error: unknown): A | Promise<A> => {
      if (!this.suspendIfCorrupt(error)) throw error;
      return this.isolated(read, deadline);
    };
    try {
      const answer = this.#gate.run(read, deadline);
      return isInstance(answer, Promise) ? answer.catch(retry) : answer;
    } catch (error) {
      return retry(error);
    }
  }

  /** The state machine's next deadline in log time, or null. */
  due(): number | null {
    try {
      return this.corruption === null ? this.#parts.machine.due?.() ?? null : null;
    } catch (error) {
      if (!this.suspendIfCorrupt(error)) this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
      return null;
    }
  }

  /** Calls `work` between batches, when the state corresponds to `index`. */
  whenAtRest(work: () => void): void {
    this.#atRest.push(work);
    this.flush();
  }

  /** Like `whenAtRest`, and resolves with the result. `work` must capture the state before its first `await`. */
  runAtRest<A>(work: () => A | Promise<A>): Promise<A> {
    return new Promise((resolve) => this.whenAtRest(() => resolve(work())));
  }

  /** Whether applying waits for work on the whole state, such as a snapshot or a mark. */
  get isHeld(): boolean {
    return this.#holds > 0;
  }

  /** Whether applying is held, or has yet to reach the entries that have waited for the last hold. */
  get isDelayed(): boolean {
    return this.isHeld || this.#index < this.#delayedThrough;
  }

  /** Begins no batch and no restore until the returned function is called. Queries continue. */
  hold(): () => void {
    const { clock, engine } = this.#parts;
    const began = clock.now();
    this.#holds++;
    return () => {
      this.lastHoldMs = clock.now() - began;
      this.#delayedThrough = engine.node.commit;
      this.#holds--;
      this.flush();
      engine.wake();
    };
  }

  /** Stops applying. Resolves when the batch in progress has finished. */
  stop(): Promise<void> {
    this.#stopped = true;
    this.#gate.stop();
    if (this.#replay !== null || this.#isUndecided) this.flush(); // releases the work that waits for the guard
    return this.#busy ? new Promise((resolve) => this.#atRest.push(resolve)) : Promise.resolve();
  }

  /** Applies the queued entries, unless that is already in progress. */
  flush(): void {
    const isIdle = this.#queue.first === null && this.#snapshot === null && this.#atRest.length === 0;
    if (this.#busy || (isIdle && this.#replay?.indexes[0] !== this.#index)) return;
    this.#slice.restart();
    this.#run();
  }

  /** Takes steps until none is left, or until one is asynchronous. */
  #run(): void {
    try {
      for (;;) {
        const { state } = this;
        if (state === "Checking" && this.#replay?.indexes[0] === this.#index) {
          return this.#wait(this.#check(this.#replay));
        }
        const permits = PERMITS[state];
        if (permits.workAtRest && this.#atRest.length > 0) this.#runAtRest();

        const step = this.#nextStep();
        if (step === null || this.isHeld) return;
        if (this.#slice.isOver) return this.#wait(this.#slice.pause());
        const verdict = this.#verdictOn(step);
        if (verdict === "Wait") return;
        this.#gate.close();
        const pending = this.#gate.drained() ?? this.#process(step, verdict);
        if (pending !== null) return this.#wait(pending);
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#parts.observer.paused?.();
    }
  }

  #runAtRest(): void {
    for (const work of this.#atRest.splice(0)) work();
  }

  async #check(replay: ReplayCheck): Promise<void> {
    await replay.check();
    // A state that awaits a repair stays withheld until it is replaced.
    if (this.#stopped || this.corruption !== null) return;
    this.checkReplay({ ...replay, indexes: replay.indexes.slice(1) });
    this.#publish();
  }

  /** Serves the requests that have waited while the state was withheld. */
  #publish(): void {
    if (this.isWithheld || this.#stopped) return;
    this.#advance(this.#index);
    this.#parts.observer.appliedUpTo(this.#index, 0);
  }

  /** The snapshot or entry to process next, or null if there is none or the state awaits a repair. */
  #nextStep(): Snapshot | Entry | null {
    if (!PERMITS[this.state].steps) return null;
    return this.#snapshot?.index === this.dequeued ? this.#snapshot : this.#queue.first;
  }

  /** The entries that a repair snapshot covers are not run, and `recover --skip-entry` leaves an empty one. */
  #verdictOn({ data, index }: Snapshot | Entry): Verdict {
    const isDoubtful = this.#snapshot === null && data.length > 0 && this.runaways?.nextAfter(index - 1) === index;
    return isDoubtful ? this.runaways?.verdictAt(index) ?? "Run" : "Run";
  }

  /** Returns null if the step completed synchronously. */
  #process(step: Snapshot | Entry, verdict: Verdict): Promise<void> | null {
    if ("configuration" in step) return this.#restoreFrom(step);
    if (this.#snapshot === null && !isConfChange(step)) {
      this.#announceTime(step);
      if (!this.isHeld) return this.#apply(this.#nextBatch(step.index, verdict === "Abandon"));
      // The observer has begun to hash the state in slices, and queries may continue meanwhile.
      this.#advance(this.#index);
      return null;
    }
    this.#queue.removeFirst();
    this.dequeued = step.index;
    if (this.#snapshot === null) return this.#reconfigure(step);
    // The repair snapshot covers this entry, but the reducer still has to see configuration changes.
    if (isConfChange(step)) this.#stepConfChange(step);
    this.#parts.engine.deliver({ type: "Applied", index: step.index });
    return null;
  }

  #wait(pending: Promise<void>): void {
    this.#busy = true;
    // A promise alone does not yield to I/O, so only a timer that fires meanwhile starts a new slice.
    const cancel = this.#parts.clock.after(1, () => this.#slice.restart());
    pending.then(() => {
      cancel();
      this.#busy = false;
      this.#run();
      this.#parts.engine.wake();
    }, (error) => {
      cancel();
      this.#busy = false;
      this.#fail(error);
    });
  }

  /** Notifies the observer once if the next batch, which begins with `entry`, changes log time. */
  #announceTime({ data, index }: Entry): void {
    if (!isStamped(data) || index === this.#announcedIndex) return;
    this.#announcedIndex = index;
    const stamped = readStamp(data);
    const time = E.isRight(stamped) ? stamped.right.stamp.time : 0;
    if (time > this.#time) this.#parts.observer.timeAdvancing?.(this.#time, time);
  }

  /** An entry that needs a verdict begins a batch. */
  #nextBatch(first: number, abandonsFirst: boolean): ApplyBatch<Command, Reply> {
    const { abilities, skip, system } = this.#parts;
    const batch = new ApplyBatch<Command, Reply>(this.#codec, system, skip, abilities.machine.managed?.rows);
    const maxEntries = skip === undefined ? MAX_BATCH_ENTRIES : 1;
    const doubtful = this.runaways?.nextAfter(first) ?? Infinity;
    for (let entry = this.#queue.first; entry !== null; entry = this.#queue.first) {
      if (isConfChange(entry) || !batch.takes(entry) || entry.index === doubtful) break;
      batch.add(entry);
      if (abandonsFirst && entry.index === first) batch.abandonLast();
      this.#queue.removeFirst();
      if (batch.size >= maxEntries || batch.bytes >= MAX_BATCH_BYTES || this.#mustEnd(batch)) break;
    }
    this.#queue.releaseRemoved();
    this.dequeued = batch.index;
    return batch;
  }

  /** Whether the state is hashed after the batch's last entry, or the state machine asks for a batch to end there. */
  #mustEnd({ commands, index }: ApplyBatch<Command, Reply>): boolean {
    if (index === this.#replay?.indexes[0] || index === this.batchEnd) return true;
    if (commands.length >= (this.#parts.abilities.machine.managed?.maxBatchCommands ?? Infinity)) return true;
    // A codec may decode a command to undefined, so only the length shows whether there is one.
    return commands.length > 0 && Boolean(this.#parts.machine.endsBatch?.(commands[commands.length - 1]));
  }

  #apply(batch: ApplyBatch<Command, Reply>): Promise<void> | null {
    const { clock, machine } = this.#parts;
    const began = clock.now();
    // Even a timestamp that leaves log time unchanged counts: another replica may batch it with the next command.
    const needsEmptyBatch = machine.durability !== undefined ||
      (machine.due !== undefined && batch.stamped);
    if (batch.commands.length === 0 && !needsEmptyBatch) {
      this.#applied(batch, [], began);
      return null;
    }
    const failed = (error: unknown): never => {
      throw batch.failure(error, this.#parts.abilities.machine.managed === null ? undefined : FIX_APPLY);
    };
    let replies: readonly Reply[] | Promise<readonly Reply[]>;
    try {
      replies = machine.apply(batch);
    } catch (error) {
      return failed(error);
    }
    if (isInstance(replies, Promise)) return replies.then((replies) => this.#applied(batch, replies, began), failed);
    this.#applied(batch, replies, began);
    return null;
  }

  #applied(batch: ApplyBatch<Command, Reply>, replies: readonly Reply[], began: number): void {
    const { clock, engine, logger, meters, observer, slowMs } = this.#parts;
    try {
      batch.settle(replies);
      observer.batchApplied?.(batch);
    } catch (error) { // The reply count is wrong, or `toWatchers` threw.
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
    this.#advance(batch.index);
    batch.outcomes((id, outcome) => observer.applied(id, outcome));
    engine.deliver({ type: "Applied", index: batch.index });
    observer.appliedUpTo(batch.index, batch.bytes);
  }

  /** Passes a configuration change to the reducer. Returns `NO_CHANGE` for an invalid one, which every node rejects alike. */
  #stepConfChange(entry: Entry): ConfChange {
    const { engine } = this.#parts;
    const decoded = decodeConfChange(entry);
    const isValid = E.isRight(decoded) && E.isRight(changeConfiguration(engine.node.configuration, decoded.right));
    const change = isValid ? decoded.right : NO_CHANGE;
    engine.step({ type: "ApplyConfChange", change });
    return change;
  }

  #reconfigure(entry: Entry): Promise<void> | null {
    const { engine, machine, observer, system } = this.#parts;
    const change = this.#stepConfChange(entry);
    const { configuration } = engine.node;
    const update = recordUpdateIn(change.context);
    const before = system.cluster.machineVersion ?? 0;
    system.setMembers(configuration, update);
    if (update.hasExactInitial) beginAt(machine, system.cluster);
    const done = (): void => {
      system.forgetChanges();
      this.#advance(entry.index);
      observer.applied(entry, { type: "Reconfigured", configuration, changed: change !== NO_CHANGE });
      observer.reconfigured(configuration, entry.index);
      engine.deliver({ type: "Applied", index: entry.index });
      observer.appliedUpTo(entry.index, entry.data.length);
    };
    const { machineSwitch } = update;
    if (machineSwitch !== undefined && machineSwitch.to > before) {
      const stored = { index: entry.index, records: system.changes() };
      observer.switching?.(entry.index, machineSwitch);
      // Every node pauses for the switch, so the hold keeps it from counting as a stall.
      const release = this.hold();
      return versionsFor(machine, machineSwitch.to).switchTo(machineSwitch, stored).finally(release).then(() => {
        observer.switched?.(entry.index, machineSwitch);
        done();
      });
    }
    if (machine.durability !== undefined) {
      const stored = machine.apply({
        commands: [],
        indexes: [],
        stamped: false,
        index: entry.index,
        time: system.time.now,
        records: () => system.changes(),
      });
      if (isInstance(stored, Promise)) return stored.then(done);
    }
    done();
    return null;
  }

  async #restoreFrom(snapshot: Snapshot): Promise<void> {
    const { engine, observer } = this.#parts;
    const wasSuspended = this.corruption !== null;
    const isRepair = wasSuspended && this.awaitedIndex === 0;
    try {
      const hasFailedBefore = this.failedLoad !== null;
      const result = await loadSnapshot(this.#parts, snapshot, { hasFailedBefore, isFromPeer: true, isRepair });
      if (result.type === "NoRoom") return this.#abandonLoad(snapshot, result, isRepair);
      if (result.type === "Missing") {
        throw new Error(`Cannot find the snapshot at index ${snapshot.index} that was received.`);
      }
    } finally {
      if (this.#snapshot === snapshot) this.#snapshot = null;
    }
    this.#suspension = null;
    this.failedLoad = null;
    this.#replay = null;
    this.#advance(snapshot.index);
    const { index, term, configuration, data } = snapshot;
    // The snapshot may end at the batch that failed, which was never reported as applied.
    if (wasSuspended && index > engine.node.log.snapshot.index) engine.deliver({ type: "Applied", index });
    engine.deliver({ type: "SnapshotAvailable", index, term, configuration, data });
    observer.restored(snapshot, isRepair);
    observer.appliedUpTo(snapshot.index, 0);
  }

  /** Leaves the state suspended until `snapshot_room.ts` has found room for another snapshot. */
  #abandonLoad(snapshot: Snapshot, { error, load, message }: NoRoom, isRepair: boolean): void {
    const { logger, storage } = this.#parts;
    // A user's state machine may rely on never being called again after it has thrown.
    const isUsable = this.#parts.abilities.state.discard !== null;
    logger.log(isUsable ? "warn" : "error", message, { index: snapshot.index, bytes: load.size });
    if (!isUsable) throw error;
    deleteSnapshot(storage, snapshot); // The next snapshot needs the file's space.
    this.failedLoad = load;
    if (!isRepair) this.suspendUntilSnapshot(snapshot.index, "The disk had no room to load a snapshot.");
  }

  /** Publishes the state at `index` to queries. */
  #advance(index: number): void {
    this.#index = index;
    this.#time = this.#parts.system.time.now;
    if (this.corruption === null && !this.isWithheld) this.#gate.open();
  }

  #fail(error: unknown): void {
    if (this.suspendIfCorrupt(error)) return this.#run();
    this.#stopped = true;
    this.#runAtRest();
    this.#parts.engine.stop(stopReason(error, "StateMachineFailed"));
  }
}
