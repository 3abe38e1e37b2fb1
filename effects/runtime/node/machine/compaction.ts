/**
 * Decides when to compact the log, and how far (§7).
 *
 * An in-memory state machine is snapshotted first. A durable state machine needs no snapshot: the log is compacted up
 * to its durable index. That is cheap, so with the default limits it also happens early, for entries that every member
 * has applied.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../../core/entry.ts";
import type { Clock } from "../../clock/clock.ts";
import type { Logger } from "../../logging/logger.ts";
import type { Engine } from "../engine.ts";
import type { NodeEvent } from "../raft_node.ts";
import type { StateMachine } from "../state_machine.ts";
import type { MachineSnapshots } from "./machine_snapshots.ts";

/** Thresholds for log compaction. */
export interface CompactionLimits {
  /** Compact when the log holds this many applied entries. Default: 100,000. */
  readonly entries: number;
  /** Compact when the log holds this many bytes of applied entries. Default: 256 MiB, or a share of `memoryBytes`. */
  readonly bytes: number;
  /** The number of entries to retain for lagging followers, at most half of `entries`. Default: 10,000. */
  readonly keep: number;
}

/** The default compaction thresholds. */
export const COMPACTION_LIMITS: CompactionLimits = { entries: 100_000, bytes: 256 * 1024 * 1024, keep: 10_000 };

export interface CompactionParts<Command, Reply, Query, Answer> {
  readonly engine: Engine;
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  /** Returns the applied index. */
  readonly applied: () => number;
  /** Whether the state machine awaits a repair. */
  readonly isSuspended: () => boolean;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
  readonly limits: CompactionLimits;
  /** The bytes to retain for watchers when compacting early. `Infinity` disables early compaction. */
  readonly historyBytes: number;
  /** Returns the lowest applied index that the other members have reported. */
  readonly appliedByPeers: () => number;
  readonly emit: (event: NodeEvent) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * The factor by which the log may exceed its limits while a follower receives a snapshot and needs the entries after
 * it.
 */
const TRANSFER_SLACK = { entries: 10, bytes: 4 };

export class Compaction<Command, Reply, Query, Answer> {
  readonly #parts: CompactionParts<Command, Reply, Query, Answer>;
  /** The size of the applied entries in the log. */
  #bytes: number;
  /** The index of the last requested compaction, which the reducer may not have processed yet. */
  #compacted = 0;
  #isSyncing = false;

  /** Counts the recovered entries too, so that a node that restarts often still compacts. */
  constructor(parts: CompactionParts<Command, Reply, Query, Answer>) {
    this.#parts = parts;
    this.#bytes = this.#bytesAfter(parts.engine.node.log.snapshot.index);
  }

  /** Call after each batch with the size of its entries. */
  appliedMore(bytes: number): void {
    this.#bytes += bytes;
    this.compactIfDue();
  }

  /** Call when a leader's snapshot has replaced the log. */
  restored(): void {
    this.#bytes = 0;
  }

  /**
   * Compacts if a threshold is reached. Also call it periodically, because a snapshot transfer can postpone compaction.
   */
  compactIfDue(): void {
    const { applied, engine, limits, machine, snapshots } = this.#parts;
    const index = Math.max(engine.node.log.snapshot.index, this.#compacted);
    if (applied() - index < limits.entries && this.#bytes < limits.bytes) return this.#compactEarly(index);
    if (this.#parts.isSuspended() || this.#compactableIndex(applied()) <= index) return;
    if (machine.durability !== undefined) return this.#compactDurable(machine.durability.durable());
    if (snapshots.isReady) this.compact().catch((error) => snapshots.failed(error));
  }

  /**
   * Snapshots or syncs the state machine and compacts as far as allowed. Resolves with the index that is now durable.
   */
  async compact(): Promise<number> {
    const { clock, engine, machine, snapshots } = this.#parts;
    let covered = engine.node.log.snapshot.index;
    if (this.#parts.isSuspended()) return covered;
    if (machine.durability !== undefined) covered = await machine.durability.sync();
    else {
      const made = await snapshots.make();
      if (O.isSome(made)) covered = made.value.index;
    }
    this.#compactTo(covered);
    // Let the event loop process the compaction before resolving.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return covered;
  }

  /** The log is held in memory, so it should fill its limit only while a member lags. */
  #compactEarly(compacted: number): void {
    const { applied, appliedByPeers, engine, historyBytes, isSuspended, machine: { durability } } = this.#parts;
    if (durability === undefined || this.#bytes < 2 * historyBytes || isSuspended()) return;
    const retained = Math.ceil((applied() - compacted) * historyBytes / this.#bytes);
    const covered = Math.min(durability.durable(), engine.node.applied);
    const to = Math.min(covered, appliedByPeers(), applied() - retained);
    if (to - compacted >= retained) this.#discard(to, covered);
  }

  #compactDurable(durable: number): void {
    const { applied, limits, logger, machine } = this.#parts;
    this.#compactTo(durable);
    const isBehind = applied() - durable >= limits.entries / 2 || this.#bytes >= limits.bytes;
    if (!isBehind || this.#isSyncing || machine.durability === undefined) return;
    this.#isSyncing = true;
    machine.durability.sync().then(
      (index) => {
        this.#isSyncing = false;
        this.#compactTo(index);
      },
      (error) => {
        this.#isSyncing = false;
        logger.log("error", "The state machine could not be made durable", { error: String(error) });
        this.#parts.snapshots.failed(error);
      },
    );
  }

  /** Compacts up to the durable index `covered`, minus the entries retained for followers. */
  #compactTo(covered: number): void {
    const { log, applied } = this.#parts.engine.node;
    const to = this.#compactableIndex(Math.min(covered, applied));
    if (to > Math.max(log.snapshot.index, this.#compacted)) this.#discard(to, Math.min(covered, applied));
  }

  /** Discards the entries up to `to`. The state is durable up to `covered`. */
  #discard(to: number, covered: number): void {
    const { emit, engine, snapshots } = this.#parts;
    const { log, configuration } = engine.node;
    const id = log.idAt(covered);
    // The reducer compacts only up to a snapshot, so report the durable state as one, although it cannot be sent.
    engine.deliver({ type: "SnapshotAvailable", index: id.index, term: id.term, configuration, data: NO_BYTES });
    engine.deliver({ type: "Compact", index: to });
    snapshots.compactedTo(to);
    this.#compacted = to;
    this.#bytes = this.#bytesAfter(to);
    emit({ type: "Compacted", index: to });
  }

  /** Returns the highest index that may be compacted, given that the state is durable up to `covered`. */
  #compactableIndex(covered: number): number {
    const { engine, limits, snapshots } = this.#parts;
    let to = covered - this.#retainedEntries();
    if (this.#bytes >= TRANSFER_SLACK.bytes * limits.bytes) return to;
    for (const { index } of snapshots.sending) {
      const isUsable = index >= engine.node.log.snapshot.index; // Otherwise the follower needs a newer snapshot anyway.
      if (isUsable && to - index < TRANSFER_SLACK.entries * limits.entries) to = Math.min(to, index);
    }
    return to;
  }

  /** Retains at most half of the byte limit, assuming entries of average size. */
  #retainedEntries(): number {
    const { applied, engine, limits } = this.#parts;
    const entries = applied() - Math.max(engine.node.log.snapshot.index, this.#compacted);
    return 2 * this.#bytes < limits.bytes
      ? limits.keep
      : Math.min(limits.keep, Math.floor(entries * limits.bytes / this.#bytes / 2));
  }

  #bytesAfter(compacted: number): number {
    const { applied, engine: { node: { log } } } = this.#parts;
    let bytes = 0;
    for (let index = compacted + 1; index <= applied(); index++) bytes += log.at(index).data.length;
    return bytes;
  }
}
