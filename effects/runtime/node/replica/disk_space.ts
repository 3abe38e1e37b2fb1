// Measures this node's volume, collects the peers' free space from their probes, and reports what `core/disk/` decides.
// See docs/maintainers/disk-space.md.
import * as O from "fp-ts/lib/Option.js";
import { isLearner } from "../../../../core/configuration.ts";
import {
  assessDisks,
  type DiskObservation,
  type DiskVerdict,
  isDispensable,
  type MemberReport,
  noVerdict,
} from "../../../../core/disk/assess.ts";
import { atQuota, isAmple, usableRoom } from "../../../../core/disk/reserve.ts";
import {
  type DeclinedSnapshot,
  declinesSnapshots,
  discardsState,
  neededWithoutSnapshot,
} from "../../../../core/disk/snapshots.ts";
import {
  commandFits,
  deleteFits,
  type DiskUse,
  logFits,
  type LogOutcome,
  needsMeasurement,
  nextMeasurement,
  rationLog,
  sizeInLog,
  takesEntries,
} from "../../../../core/disk/writes.ts";
import type { NodeId, Proposal } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { diskOf } from "../contract/disk_reserve.ts";
import { neededSpaceAlarm, obstacleAlarm } from "../contract/obstacle.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { Persistence } from "../state/persistence.ts";
import type { DiskStatus } from "../contract/raft_node.ts";
import type { Durability } from "../../../machine/state_machine.ts";
import { DirectoryWatch } from "./directory_watch.ts";

interface DiskWatchParts extends NodeContext {
  readonly machine: { readonly durability?: Durability };
  readonly persistence: Persistence;
  readonly probes: PeerProbes;
}

export class DiskWatch {
  /** This node's volume at the last measurement, if its size is known. */
  own: DiskStatus | undefined;
  /** The size of the latest snapshot. */
  snapshotBytes = 0;
  /** Whether the node can apply nothing until it has room for a snapshot. Entries would only take that room. */
  waitsForSnapshotRoom = false;
  /** Notices if the data directory is deleted or replaced. */
  readonly directory: DirectoryWatch;
  readonly #parts: DiskWatchParts;
  #verdict: DiskVerdict = noVerdict();
  /** What the verdict is based on. */
  #assessed: DiskObservation | undefined;
  /** The total size of the entries that this node has written to its log. */
  #writtenBytes = 0;
  #measureAt = -Infinity;
  /** The value of `#writtenBytes` at the last measurement. */
  #measuredBytes = 0;
  /** The log's preallocated space at the last measurement. It is infinite if the storage does not report it. */
  #headroom = Infinity;
  /** Whether this node ignored the latest entries. Large ones are ignored before the usable room is gone. */
  #hasPostponed = false;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.measure();
    parts.journal.poll(() => obstacleAlarm(parts.identity.id, parts.abilities.state.obstacle(), this.own));
    parts.journal.poll(() => neededSpaceAlarm(parts.identity.id, parts.abilities.state.obstacle()));
    this.directory = new DirectoryWatch(parts);
  }

  /** Measures this node's volume now. */
  measure(): DiskStatus | undefined {
    const measured = diskOf(this.#parts.storage, this.stateBytes);
    const isAtQuota = this.#parts.abilities.state.obstacle()?.cause === "quota";
    const own = measured !== undefined && isAtQuota ? atQuota(measured) : measured;
    this.own = own;
    this.#measuredBytes = this.#writtenBytes;
    this.#headroom = this.#parts.abilities.storage.logHeadroom();
    this.#measureAt = nextMeasurement(own, this.#parts.clock.now());
    return own;
  }

  /** The size of the durable state if it is known, and otherwise that of the latest snapshot. */
  get stateBytes(): number {
    return this.#parts.machine.durability?.size?.() ?? this.snapshotBytes;
  }

  /** The voters that are below their reserve and block writes. */
  get full(): readonly NodeId[] {
    return this.#verdict.full;
  }

  /** Whether this node is below its reserve. */
  get isLow(): boolean {
    return this.#verdict.samples.get(this.#parts.identity.id)?.isFull ?? false;
  }

  /** Whether this node is below its reserve while a majority has ample room. It must not lead then. */
  get isExcused(): boolean {
    return this.#verdict.excused.includes(this.#parts.identity.id);
  }

  /** The disk that limits writes, if its size is known. */
  get tightest(): DiskStatus | undefined {
    return this.#verdict.limit?.disk;
  }

  /** The size of the state, if the state machine stores it itself. */
  get durableBytes(): number {
    return this.#parts.machine.durability === undefined ? 0 : this.#assessed?.stateBytes ?? 0;
  }

  /** Call with the size of the entries that are appended to the log. */
  written(bytes: number): void {
    this.#writtenBytes += bytes;
    this.#measureAt = -Infinity;
  }

  /** Whether this node's log can take `entries`. Writing them would otherwise stop the node. */
  logFits(entries: readonly Proposal[]): boolean {
    const end = this.#writtenBytes + sizeInLog(entries);
    const bytes = end - this.#measuredBytes;
    if (logFits(this.own, this.#headroom, bytes) && !needsMeasurement(this.own, this.#headroom, bytes)) return true;
    this.measure(); // A refusal needs a new measurement too, because the space may have come back.
    return logFits(this.own, this.#headroom, end - this.#measuredBytes);
  }

  /** Returns the outcome of each part of a batch that `logFits` has just measured the disk for, and refused. */
  rationLog(parts: readonly (readonly Proposal[])[]): readonly LogOutcome[] {
    return rationLog(this.own, this.#headroom, this.#parts.abilities.state.borrowedBytes(), parts.map(sizeInLog));
  }

  /** Whether `entries` fit into the free space that a peer has last reported. */
  peerHasRoom(id: NodeId, entries: readonly Proposal[]): boolean {
    return logFits(this.#verdict.samples.get(id)?.disk, 0, sizeInLog(entries));
  }

  /** Whether a majority with ample room could take over from this node. */
  get isDispensable(): boolean {
    return isDispensable(this.#verdict, this.observe());
  }

  /** Whether to ignore entries for now, for lack of room. */
  postpones(append: Append): boolean {
    if (append.entries.length === 0) return false;
    this.#hasPostponed = this.waitsForSnapshotRoom || this.#lacksRoomFor(append);
    return this.#hasPostponed;
  }

  #lacksRoomFor({ commit, entries }: Append): boolean {
    const { engine: { node: { configuration, id } } } = this.#parts;
    if (!this.logFits(entries)) return true;
    const takes = takesEntries(this.own, sizeInLog(entries), entries[entries.length - 1].index <= commit);
    return takes === "ifNeeded" ? isLearner(configuration, id) || this.isDispensable : takes === "no";
  }

  /** Whether the disks have room for a command of `bytes`, after the commands that are queued. */
  fits(use: DiskUse, bytes: number, queuedBytes: number): boolean {
    if (use === "data" && this.#isBehind) return false;
    if (use === "keys" && this.#deleteFitsHere(bytes)) return true;
    return commandFits(this.#verdict, use, bytes, this.#writtenBytes + queuedBytes);
  }

  /**
   * A flush may have taken the space of any replica for a moment, which only its own node knows. If this node's volume
   * is tight too, the replicas' volumes are probably alike, and its answer stands for all.
   */
  #deleteFitsHere(bytes: number): boolean {
    const { durability } = this.#parts.machine;
    if (durability === undefined) return true;
    return !isAmple(this.measure()) &&
      deleteFits(this.own, this.#headroom, this.#parts.abilities.state.borrowedBytes(), bytes);
  }

  /** Explains a rejection. */
  whyFull(): string {
    const id = this.full[0] ?? (this.#isBehind ? this.#parts.identity.id : this.#verdict.limit?.id);
    const advice = this.#isBehind
      ? "Use another node, or make room on this one."
      : "Delete data or enlarge its volume.";
    return `${this.#describe(id)} ${advice}`;
  }

  #describe(id: NodeId): string {
    const { freeBytes = 0, totalBytes = 0 } = this.#verdict.samples.get(id)?.disk ?? {};
    return `Node ${id} has only ${formatMib(freeBytes)} of ${formatMib(totalBytes)} free.`;
  }

  /** Whether this node takes no entries, so that it would never learn the result of a write. */
  get #isBehind(): boolean {
    const lacksRoom = this.#hasPostponed || usableRoom(this.own) < 0;
    return this.isExcused && lacksRoom && this.#parts.engine.node.role !== "leader";
  }

  /** Whether a peer has reported that it would decline any snapshot. */
  declinesSnapshots(id: NodeId): boolean {
    return declinesSnapshots(this.#verdict.samples.get(id)?.disk);
  }

  discardsStateFor(snapshot: DeclinedSnapshot): boolean {
    return discardsState(snapshot, this.observe());
  }

  /** The indexes after which members need the log, because they could not take a snapshot instead. */
  neededIndexes(): readonly number[] {
    const { durability } = this.#parts.machine;
    if (durability === undefined || this.#parts.abilities.state.discard !== null || this.#assessed === undefined) {
      return [];
    }
    return neededWithoutSnapshot(this.#verdict, this.#assessed);
  }

  tick(): void {
    const { clock, journal, persistence, probes } = this.#parts;
    const now = clock.now();
    const before = this.#verdict;
    if (now >= this.#measureAt) this.measure();
    if (now < before.nextAt && !this.#hasNews()) return;
    this.#assessed = this.observe();
    this.#verdict = assessDisks(before, this.#assessed);
    const { full, outdated, samples } = this.#verdict;
    for (const { id: peer, isFull } of samples.values()) {
      if (!isFull) continue;
      journal.recordOngoing({
        type: "Alert",
        peer,
        code: "DiskFull",
        what: full.includes(peer) ? BLOCKS_WRITES : IS_FULL,
      });
    }
    for (const id of outdated) probes.refresh(id);
    this.#logChanges(before);
    if (this.isLow) persistence.wantSync(() => {}); // Compacted segments are deleted after a sync.
  }

  /** Whether a write, a measurement or a new configuration has come since the last assessment. */
  #hasNews(): boolean {
    const { engine: { node }, probes } = this.#parts;
    const seen = this.#assessed;
    if (seen?.configuration !== node.configuration || seen.writtenBytes !== this.#writtenBytes) return true;
    for (const id of node.configuration.members) {
      if (seen.reports.get(id)?.space !== (id === node.id ? this.own : probes.reportOf(id)?.disk)) return true;
    }
    return false;
  }

  /** Describes the members' disks to `core/disk`. */
  observe(): DiskObservation {
    const { clock, engine: { node: { applied, commit, configuration, id: self, lead } }, probes } = this.#parts;
    const now = clock.now();
    const reports = new Map<NodeId, MemberReport>();
    for (const id of configuration.members) {
      const report = probes.reportOf(id);
      if (report === undefined) continue;
      const silentMs = probes.lastContactMs(id, now) ?? Infinity;
      const { applied, disk: space, isEligible, stalled } = report;
      reports.set(id, { space, silentMs, isStalled: stalled !== null, isEligible, applied });
    }
    reports.set(self, { space: this.own, silentMs: 0, isStalled: false, isEligible: true, applied });
    return {
      now,
      self,
      configuration,
      commit,
      reports,
      leader: O.toNullable(lead),
      stateBytes: this.stateBytes,
      writtenBytes: this.#writtenBytes,
    };
  }

  #logChanges(before: DiskVerdict): void {
    const { logger } = this.#parts;
    const { excused, full } = this.#verdict;
    const wasFull = before.full.length > 0;
    const newlyExcused = excused.filter((id) => !before.excused.includes(id));
    const haveExcusesEnded = before.excused.length > 0 && excused.length === 0;
    const isFreed = full.length === 0 && (wasFull || haveExcusesEnded);
    if (isFreed) logger.log("info", "No disk blocks writes any more", { code: "DiskFreed" });
    for (const member of newlyExcused) {
      const message = `A voter's disk is nearly full, so it will fall behind until it has room. ` +
        `${this.#describe(member)}`;
      logger.log("error", message, { code: "DiskLow", member });
    }
    if (full.length > 0 && !wasFull) {
      const fields = { code: "DiskFull", member: full[0] };
      logger.log("error", `A disk is nearly full, so writes that add data are rejected. ${this.whyFull()}`, fields);
    }
  }
}

const IS_FULL = "its disk is nearly full. Delete data or enlarge its volume";
const BLOCKS_WRITES =
  "its disk is nearly full, so writes that add data are rejected. Delete data or enlarge its volume";

export function formatMib(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
