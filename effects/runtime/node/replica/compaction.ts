// Decides when to compact the log, and how far (§7).
//
// An in-memory state machine is snapshotted first. A durable state machine needs no snapshot: the log is compacted up
// to its durable index. That is cheap, so with the default limits it also happens early, for entries that every member
// has applied.
import * as O from "fp-ts/lib/Option.js";
import { isAmple } from "../../../../core/disk/reserve.ts";
import { compactionForRoom } from "../../../../core/disk/snapshots.ts";
import { NO_BYTES } from "../../../../core/entry.ts";
import { Problem } from "../../../base/problem.ts";
import type { ApplyProgress } from "./apply.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { StateMachine } from "../../../machine/state_machine.ts";
import type { DiskWatch } from "./disk_space.ts";
import type { ResultGate } from "./result_gate.ts";
import type { MachineSnapshots } from "./snapshots.ts";

interface CompactionParts<Command, Reply, Query, Answer> extends NodeContext {
  readonly machine: StateMachine<Command, Reply, Query, Answer>;
  readonly applier: ApplyProgress;
  readonly disk: DiskWatch;
  readonly gate: Pick<ResultGate, "limit">;
  readonly probes: PeerProbes;
  readonly snapshots: MachineSnapshots<Command, Reply, Query, Answer>;
}

/** The factor by which the log may exceed its limits while a follower catches up through a snapshot (`log_holds.ts`). */
const TRANSFER_SLACK = { entries: 10, bytes: 4 };

/** Members with a large state take their snapshots in turn, when their logs reach these multiples of the limits. */
const TURN_FACTORS: readonly number[] = [1, 1.125, 1.25];

/** A state counts as large if the last work on all of it has paused the node for this long. */
const LONG_PAUSE_MS = 250;

/** The error of a node that is stopping. Its promise `stopped` may resolve much later, once its storage is closed. */
export class CompactionAborted extends Problem {}

function cannotCompact(reason: string, kind: typeof Problem = Problem): Problem {
  return new kind(`Cannot take a snapshot, so the log was not compacted: ${reason.replace(/\.$/, "")}.`);
}

/** The compaction, for a component that does not depend on the types of the state machine. */
export type AnyCompaction = Compaction<never, never, never, never>;

export class Compaction<Command, Reply, Query, Answer> {
  readonly #parts: CompactionParts<Command, Reply, Query, Answer>;
  /** The size of the applied entries in the log. */
  #bytes: number;
  /** The index of the last requested compaction, which the reducer may not have processed yet. */
  #compacted = 0;
  #isSyncing = false;
  #isFreeingSpace = false;

  /** Counts the recovered entries too, so that a node that restarts often still compacts. */
  constructor(parts: CompactionParts<Command, Reply, Query, Answer>) {
    this.#parts = parts;
    this.#bytes = this.#bytesAfter(parts.engine.node.log.snapshot.index);
  }

  /** Call after each batch with the size of its entries. */
  appliedMore(bytes: number): void {
    this.#bytes += bytes;
    this.#compactIfDue();
  }

  /** Call when a leader's snapshot has replaced the log. */
  restored(): void {
    this.#bytes = 0;
  }

  /** A snapshot transfer can postpone compaction, and the disk can fill up, without any entry being applied. */
  tick(): void {
    this.#discardFirstEntry();
    this.#compactIfDue();
    if (isAmple(this.#parts.disk.own) || this.#isFreeingSpace) return;
    this.#isFreeingSpace = true;
    this.#freeSpace().catch((error) => this.#parts.snapshots.failed(error)).finally(() => this.#isFreeingSpace = false);
  }

  /**
   * Without entry 1, a new member gets the snapshot, and does not apply old commands with today's code. The stored log
   * keeps the entry, so that the node can still rebuild its state if the snapshot is damaged.
   */
  #discardFirstEntry(): void {
    const { engine, machine } = this.#parts;
    const { applied, log, snapshot } = engine.node;
    const isWhole = log.snapshot.index === 0 && this.#compacted === 0 && machine.durability === undefined;
    if (isWhole && O.isSome(snapshot) && applied > 1) engine.deliver({ type: "Compact", index: 1 });
  }

  #compactIfDue(): void {
    const { applier, engine, settings: { compaction: limits }, machine, snapshots } = this.#parts;
    const index = Math.max(engine.node.log.snapshot.index, this.#compacted);
    if (applier.index - index < limits.entries && this.#bytes < limits.bytes) return this.#compactEarly(index);
    if (this.#parts.applier.corruption !== null || this.#compactableIndex(applier.index) <= index) return;
    if (machine.durability !== undefined) return this.#compactDurable(machine.durability.durable());
    if (!snapshots.isReady || applier.dispute !== null || this.#waitsForTurn(applier.index - index)) return;
    this.#compactNow().catch((error) => snapshots.failed(error));
  }

  /**
   * All members reach the limits at the same entry, and a snapshot of a large state pauses a node for seconds. Taking turns
   * leaves nodes that answer, and keeps nodes on one server from slowing each other down.
   */
  #waitsForTurn(entries: number): boolean {
    const { applier, engine: { node }, settings: { compaction: limits } } = this.#parts;
    if (applier.lastHoldMs < LONG_PAUSE_MS) return false;
    const turn = Math.max(0, node.configuration.members.indexOf(node.id)) % TURN_FACTORS.length;
    return entries < TURN_FACTORS[turn] * limits.entries && this.#bytes < TURN_FACTORS[turn] * limits.bytes;
  }

  /** Compacts at the program's request. Unlike an automatic compaction, it rejects if the state was not stored. */
  async compact(): Promise<number> {
    const { applier, machine, signal, snapshots } = this.#parts;
    if (applier.corruption !== null) throw cannotCompact("the state is corrupt, and waits for its repair");
    const covered = await this.#compactNow();
    if (signal.aborted) throw cannotCompact("the node has stopped", CompactionAborted);
    if (machine.durability === undefined && snapshots.failure !== null) throw cannotCompact(snapshots.failure);
    return covered;
  }

  /** Discards the entries up to a switch of the machine's version, however few they are. */
  async compactThrough(index: number): Promise<void> {
    const { applier, engine, signal, snapshots } = this.#parts;
    if (applier.corruption !== null || applier.isWithheld || !snapshots.isReady || this.#compacted >= index) return;
    const covered = Math.min(await this.#makeDurable(), engine.node.applied);
    const isDue = index <= covered && index > Math.max(engine.node.log.snapshot.index, this.#compacted);
    if (isDue && !signal.aborted) this.#discard(index, covered);
  }

  /** Snapshots or syncs the state machine and compacts as far as allowed. Resolves with the index that is now durable. */
  async #compactNow(): Promise<number> {
    const { clock } = this.#parts;
    const covered = await this.#makeDurable();
    this.#compactTo(covered);
    // Let the event loop process the compaction before resolving.
    await new Promise<void>((resolve) => clock.soon(resolve));
    return covered;
  }

  /** Resolves with the index up to which the state is durable. */
  async #makeDurable(): Promise<number> {
    const { engine, machine: { durability }, snapshots } = this.#parts;
    const { index } = engine.node.log.snapshot;
    return durability === undefined ? O.toNullable(await snapshots.make())?.index ?? index : await durability.sync();
  }

  /** Compacts the log regardless of the thresholds, before it grows into the reserve. */
  async #freeSpace(): Promise<void> {
    const { applier, disk: { isLow, own }, engine, machine, snapshots } = this.#parts;
    if (own === undefined || applier.corruption !== null || (machine.durability === undefined && !snapshots.isReady)) {
      return;
    }
    const compacted = (): number => Math.max(engine.node.log.snapshot.index, this.#compacted);
    const log = { compacted: compacted(), applied: applier.index, bytes: this.#bytes };
    const limit = compactionForRoom(own, isLow, { ...log, appliedByPeers: this.#appliedByPeers() });
    if (limit === null) return;
    const discard = (durable: number): void => {
      const covered = Math.min(durable, engine.node.applied);
      if (Math.min(limit, covered) > compacted()) this.#discard(Math.min(limit, covered), covered);
    };
    discard(machine.durability?.durable() ?? 0); // The sync may itself be waiting for space.
    discard(await this.#makeDurable());
  }

  /** The lowest applied index that the other members have reported. */
  #appliedByPeers(): number {
    const { engine: { node }, probes } = this.#parts;
    const peers = node.configuration.members.filter((id) => id !== node.id);
    return Math.min(...peers.map((id) => probes.reportOf(id)?.applied ?? 0));
  }

  /** The log is held in memory, so it should fill its limit only while a member lags. */
  #compactEarly(compacted: number): void {
    const { applier, engine, machine: { durability }, settings: { historyBytes } } = this.#parts;
    if (durability === undefined || this.#bytes < 2 * historyBytes || applier.corruption !== null) return;
    const retained = Math.ceil((applier.index - compacted) * historyBytes / this.#bytes);
    const covered = Math.min(durability.durable(), engine.node.applied);
    const to = Math.min(covered, this.#appliedByPeers(), applier.index - retained);
    if (to - compacted >= retained) this.#discard(to, covered);
  }

  #compactDurable(durable: number): void {
    const { applier, settings: { compaction: limits }, logger, machine } = this.#parts;
    this.#compactTo(durable);
    const isBehind = applier.index - durable >= limits.entries / 2 || this.#bytes >= limits.bytes;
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

  /** Discards the entries up to `wanted`, as far as they are confirmed. The state is durable up to `covered`. */
  #discard(wanted: number, covered: number): void {
    const { engine, events, gate, snapshots } = this.#parts;
    const { log, configuration } = engine.node;
    // A follower must be able to compute an unconfirmed result itself, because it may refuse a snapshot in its place.
    const to = Math.min(wanted, gate.limit);
    if (to <= Math.max(log.snapshot.index, this.#compacted)) return;
    const id = log.idAt(covered);
    // The reducer compacts only up to a snapshot, so report the durable state as one, although it cannot be sent.
    engine.deliver({ type: "SnapshotAvailable", index: id.index, term: id.term, configuration, data: NO_BYTES });
    engine.deliver({ type: "Compact", index: to });
    snapshots.compactedTo(to);
    this.#compacted = to;
    this.#bytes = this.#bytesAfter(to);
    events.emit({ type: "Compacted", index: to });
  }

  /** Returns the highest index that may be compacted, given that the state is durable up to `covered`. */
  #compactableIndex(covered: number): number {
    const { applier, engine, settings: { compaction: limits }, probes, snapshots } = this.#parts;
    const retained = this.#retainedEntries();
    const to = covered - retained;
    // Each hold has its own limit, so that a hopeless follower does not take the log from a new member.
    const entryBytes = this.#bytes /
      Math.max(1, applier.index - Math.max(engine.node.log.snapshot.index, this.#compacted));
    const fits = (index: number): boolean =>
      to - index < TRANSFER_SLACK.entries * limits.entries &&
      (applier.index - index) * entryBytes < TRANSFER_SLACK.bytes * limits.bytes;
    // A follower has caught up only relative to the applied index, because `covered` may lag far behind.
    const held = snapshots.sender.holds.before(
      applier.index - retained,
      engine.node,
      (peer) => probes.reportOf(peer)?.applied,
    );
    const needed = this.#parts.disk.neededIndexes().filter((index) => index >= engine.node.log.snapshot.index);
    return Math.min(to, this.#parts.gate.limit, ...[...held, ...needed].filter(fits));
  }

  /** Retains at most half of the byte limit, assuming entries of average size. */
  #retainedEntries(): number {
    const { applier, engine, settings: { compaction: limits } } = this.#parts;
    const entries = applier.index - Math.max(engine.node.log.snapshot.index, this.#compacted);
    return 2 * this.#bytes < limits.bytes
      ? limits.keep
      : Math.min(limits.keep, Math.floor(entries * limits.bytes / this.#bytes / 2));
  }

  #bytesAfter(compacted: number): number {
    const { applier, engine: { node: { log } } } = this.#parts;
    let bytes = 0;
    for (let index = compacted + 1; index <= applier.index; index++) bytes += log.at(index).data.length;
    return bytes;
  }
}
