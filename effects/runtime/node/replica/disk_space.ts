// Keeps the voters' volumes from filling up.
//
// Each node keeps a reserve free for elections, deletes and the writes that are in flight. While a majority has ample
// room, a voter below its reserve is a faulty minority: it gives up leadership and falls behind. Otherwise our own data
// is filling the volumes, and all nodes reject the commands that can add data, so that deletes still reach every
// replica. Nodes learn each other's free space from probes. Nothing is replicated, and writes resume when there is space.
import * as O from "fp-ts/lib/Option.js";
import { isLearner } from "../../../../core/configuration.ts";
import { type NodeId, payloadSize, type Proposal } from "../../../../core/entry.ts";
import type { Append } from "../../../../core/message.ts";
import { voteResult } from "../../../../core/quorum.ts";
import type { DiskSpace } from "../../disk/disk.ts";
import { LOG_HEADROOM, type WithLogHeadroom } from "../../storage/log_headroom.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import { supports } from "../state/cluster_record.ts";
import { diskOf, type DiskUse, spareRoom, usableRoom, withReserve } from "../contract/disk_reserve.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { ProbeReport } from "../peers/peer_rpc.ts";
import type { Persistence } from "../state/persistence.ts";
import type { DiskStatus } from "../contract/raft_node.ts";
import type { Durability } from "../contract/state_machine.ts";

/** Writes resume only at this multiple of the reserve, because logs grow and shrink all the time. */
const RESUME_FACTOR = 1.125;

/** A written byte is stored in the log and in the state. */
const AMPLIFICATION = 2;

/** The same for a short command that adds metadata: a TTL takes several rows. */
const METADATA_AMPLIFICATION = 16;

/** The log is preallocated, so it takes this much between two measurements even if the volume is full. */
const MIN_LOG_BYTES = 64 << 10;

/** Another program may have filled the volume, so a node measures it before appending this much beyond its headroom. */
const MAX_UNMEASURED_BYTES = 16 << 10;

/** What an entry takes in the log besides its data, and what entries leave for votes and other metadata. */
const [ENTRY_OVERHEAD_BYTES, LOG_SLACK_BYTES] = [32, 4 << 10];

/** A voter that has been silent for this long takes no writes, so its disk must not block them. */
const MAX_SILENCE_MS = 5_000;

/** An idle node measures its volume before another program that writes this fast could reach the reserve. */
const FOREIGN_BYTES_PER_MS = 256 << 10;
const MAX_SAMPLE_AGE_MS = 5_000;

interface DiskWatchParts extends NodeContext {
  readonly machine: { readonly durability?: Durability };
  readonly persistence: Persistence;
  readonly probes: PeerProbes;
}

interface Sample {
  readonly space: DiskSpace;
  readonly disk: DiskStatus;
  /** The value of `#writtenBytes` when the sample arrived. */
  readonly writtenBytes: number;
  /** The value of `#writtenBytes` at which half of the reserve is gone. */
  readonly burstLimit: number;
  readonly isFull: boolean;
  readonly isAmple: boolean;
  /** This node's commit index when the sample arrived, and when the previous one did. */
  readonly commit: number;
  readonly earlierCommit: number;
}

export class DiskWatch {
  /** This node's volume at the last measurement, if its size is known. */
  own: DiskStatus | undefined;
  /** The size of the latest snapshot. */
  snapshotBytes = 0;
  /** The voters that are below their reserve and block writes. */
  full: readonly NodeId[] = [];
  readonly #parts: DiskWatchParts;
  #samples = new Map<NodeId, Sample>();
  /** The total size of the entries that this node has written to its log. */
  #writtenBytes = 0;
  #measureAt = -Infinity;
  /** The value of `#writtenBytes` at the last measurement. */
  #measuredBytes = 0;
  /** The log's preallocated space at the last measurement. It is infinite if the storage does not report it. */
  #headroom = Infinity;
  /** The voters that are below their reserve, but that the cluster can do without. */
  #excused: readonly NodeId[] = [];
  /** Whether this node ignored the latest entries. Large ones are ignored before the usable room is gone. */
  #hasPostponed = false;
  /** The voter with the least room among those that must be able to store every write. */
  #limit: { readonly id: NodeId; readonly sample: Sample } | undefined;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    const own = this.measure();
    if (own !== undefined) this.#samples.set(parts.identity.id, this.#sample(own, undefined));
  }

  /** Measures this node's volume now. */
  measure(): DiskStatus | undefined {
    const own = this.own = diskOf(this.#parts.storage, this.#stateBytes);
    const storage: OpenStorage & WithLogHeadroom = this.#parts.storage;
    [this.#measuredBytes, this.#headroom] = [this.#writtenBytes, storage[LOG_HEADROOM]?.() ?? Infinity];
    const room = own === undefined ? Infinity : own.freeBytes - own.reserveBytes;
    this.#measureAt = this.#parts.clock.now() + Math.min(room / FOREIGN_BYTES_PER_MS, MAX_SAMPLE_AGE_MS);
    return own;
  }

  /** The state is replicated, so its size also determines the peers' reserves. */
  get #stateBytes(): number {
    return this.#parts.machine.durability?.size?.() ?? this.snapshotBytes;
  }

  /** Whether this node is below its reserve. */
  get isLow(): boolean {
    return this.#samples.get(this.#parts.identity.id)?.isFull ?? false;
  }

  /** Whether this node is below its reserve while a majority has ample room. It must not lead then. */
  get isExcused(): boolean {
    return this.#excused.includes(this.#parts.identity.id);
  }

  /** The disk that limits writes, if its size is known. */
  get tightest(): DiskStatus | undefined {
    return this.#limit?.sample.disk;
  }

  /** Call with the size of the entries that are appended to the log. */
  written(bytes: number): void {
    this.#writtenBytes += bytes;
    this.#measureAt = -Infinity;
  }

  /** Whether this node's log can take `entries`. Writing them would otherwise stop the node. */
  logFits(entries: readonly Proposal[]): boolean {
    const bytes = sizeOf(entries);
    const needed = (): number => this.#writtenBytes - this.#measuredBytes + bytes + LOG_SLACK_BYTES;
    const mayHaveFilled = (this.own?.freeBytes ?? 0) < FOREIGN_BYTES_PER_MS * MAX_SAMPLE_AGE_MS;
    if (mayHaveFilled && needed() > Math.max(this.#headroom, MAX_UNMEASURED_BYTES)) this.measure();
    return needed() <= (this.own?.freeBytes ?? Infinity) + this.#headroom;
  }

  /** Whether a majority with ample room could take over from this node. */
  get isDispensable(): boolean {
    return this.isExcused || this.#hasMajority((id) => id !== this.#parts.identity.id && this.#isAmple(id));
  }

  /**
   * Whether to ignore entries for now: they do not fit, or only the last quarter of the reserve is left and the cluster does
   * not need this node's acknowledgement. Rejecting writes does not protect such a node.
   */
  postpones(append: Append): boolean {
    if (append.entries.length === 0) return false;
    return this.#hasPostponed = this.#lacksRoomFor(append);
  }

  #lacksRoomFor({ commit, entries }: Append): boolean {
    const { engine: { node: { configuration, id } } } = this.#parts;
    if (!this.logFits(entries)) return true;
    if (this.own === undefined) return false;
    const bytes = sizeOf(entries);
    if (usableRoom(this.own) >= AMPLIFICATION * bytes) return false;
    if (isLearner(configuration, id) || this.isDispensable) return true;
    // All volumes may be this full, and a voter that lags a little must still receive the deletes that free them.
    const isExhausted = this.own.freeBytes - this.own.reserveBytes / 8 < AMPLIFICATION * bytes;
    return isExhausted && entries[entries.length - 1].index <= commit;
  }

  /** Whether the disks have room for a command of `bytes`, after the commands that are queued. */
  fits(use: DiskUse, bytes: number, queuedBytes: number): boolean {
    if (use === "data" && (this.full.length > 0 || this.#isBehind)) return false;
    if (use === "nothing" || this.#limit === undefined) return true;
    // A burst of writes could use up a reserve between two samples.
    const { sample } = this.#limit;
    const burst = this.#writtenBytes - sample.writtenBytes + queuedBytes + bytes;
    if (use === "data") return sample.writtenBytes + burst <= sample.burstLimit;
    if (use === "metadata") return METADATA_AMPLIFICATION * burst <= usableRoom(sample.disk);
    // Counting the command twice leaves room for small deletes beside large commands that will be rolled back.
    return burst + bytes <= Math.max(sample.disk.freeBytes / 2, MIN_LOG_BYTES);
  }

  /** Explains a rejection. */
  whyFull(): string {
    const id = this.full[0] ?? (this.#isBehind ? this.#parts.identity.id : this.#limit?.id);
    const advice = this.#isBehind
      ? "Use another node, or make room on this one."
      : "Delete data or enlarge its volume.";
    return `${this.#describe(id)} ${advice}`;
  }

  #describe(id: NodeId): string {
    const { freeBytes = 0, totalBytes = 0 } = this.#samples.get(id)?.disk ?? {};
    return `Node ${id} has only ${formatMib(freeBytes)} of ${formatMib(totalBytes)} free.`;
  }

  /** Whether this node takes no entries, so that it would never learn the result of a write. */
  get #isBehind(): boolean {
    const lacksRoom = this.#hasPostponed || usableRoom(this.own) < 0;
    return this.isExcused && lacksRoom && this.#parts.engine.node.role !== "leader";
  }

  tick(): void {
    const { clock, engine: { node }, journal, persistence, probes } = this.#parts;
    const now = clock.now();
    if (now >= this.#measureAt) this.measure();
    this.#collectSamples(now);
    const [full, excused]: NodeId[][] = [[], []];
    this.#limit = undefined;
    for (const [id, sample] of this.#samples) {
      const isVoter = !isLearner(node.configuration, id);
      // A log that is compacted early keeps its volume near the mark, so an excuse lasts until the majority is full too.
      const staysExcused = this.#excused.includes(id) && sample.isFull;
      const isSpare = isVoter && !sample.isAmple &&
        this.#hasMajority((other) => staysExcused ? !this.#samples.get(other)?.isFull : this.#isAmple(other));
      const mustFit = isVoter && !isSpare && (sample.isAmple || !this.#isStuck(id, sample));
      if (sample.isFull) {
        if (mustFit || isSpare) (mustFit ? full : excused).push(id);
        journal.recordOngoing({ type: "Alert", peer: id, code: "DiskFull", what: mustFit ? BLOCKS_WRITES : IS_FULL });
      }
      // A leader cannot postpone its own entries, so its disk counts until it has a successor.
      if (!mustFit && id !== O.toNullable(node.lead)) continue;
      if (this.#limit === undefined || sample.burstLimit < this.#limit.sample.burstLimit) {
        this.#limit = { id, sample };
      }
      const room = sample.burstLimit - sample.writtenBytes;
      if (id !== node.id && this.#writtenBytes - sample.writtenBytes > room / 16) probes.refresh(id);
    }
    this.#logChanges(full, excused);
    if (this.isLow) persistence.wantSync(() => {}); // Compacted segments are deleted after a sync.
  }

  #collectSamples(now: number): void {
    const { engine: { node } } = this.#parts;
    const before = this.#samples;
    this.#samples = new Map();
    for (const id of node.configuration.members) {
      const space = id === node.id ? this.own : this.#reportOf(id, now)?.disk;
      if (space !== undefined) this.#samples.set(id, this.#sample(space, before.get(id)));
    }
  }

  #reportOf(id: NodeId, now?: number): ProbeReport | undefined {
    const { probes } = this.#parts;
    return (probes.lastContactMs(id, now) ?? Infinity) < MAX_SILENCE_MS ? probes.reportOf(id) : undefined;
  }

  /** A volume of unknown size counts as large. */
  #isAmple(id: NodeId): boolean {
    return this.#samples.get(id)?.isAmple ?? true;
  }

  /** Whether working voters with room can commit alone. An older release would fill its disk instead of waiting. */
  #hasMajority(hasRoom: (id: NodeId) => boolean): boolean {
    const { engine: { node }, system } = this.#parts;
    const counts = (id: NodeId): boolean => (id === node.id || this.#reportOf(id)?.stalled === null) && hasRoom(id);
    return supports(system.cluster.version, "fullMinority") &&
      voteResult(node.configuration, node.configuration.members.map(counts)) === "won";
  }

  /** Whether a peer has reported that it would decline any snapshot. */
  declinesSnapshots(id: NodeId): boolean {
    return usableRoom(this.#samples.get(id)?.disk) <= 0;
  }

  /** Whether a peer postpones entries. It would never see the deletes that could unblock the cluster. */
  #isStuck(id: NodeId, { disk, earlierCommit }: Sample): boolean {
    return usableRoom(disk) < 0 && (this.#reportOf(id)?.applied ?? Infinity) < earlierCommit;
  }

  #logChanges(full: readonly NodeId[], excused: readonly NodeId[]): void {
    const { logger } = this.#parts;
    const [wasFull, newlyExcused] = [this.full.length > 0, excused.filter((id) => !this.#excused.includes(id))];
    const isFreed = full.length === 0 && (wasFull || (this.#excused.length > 0 && excused.length === 0));
    [this.full, this.#excused] = [full, excused];
    if (isFreed) logger.log("info", "No disk blocks writes any more", { code: "DiskFreed" });
    for (const member of newlyExcused) {
      const message = `A voter's disk is nearly full, so it will fall behind until it has room. ${
        this.#describe(member)
      }`;
      logger.log("error", message, { code: "DiskLow", member });
    }
    if (full.length > 0 && !wasFull) {
      const fields = { code: "DiskFull", member: full[0] };
      logger.log("error", `A disk is nearly full, so writes that add data are rejected. ${this.whyFull()}`, fields);
    }
  }

  #sample(space: DiskSpace, before: Sample | undefined): Sample {
    if (space === before?.space) return before;
    const disk = withReserve(space, this.#stateBytes);
    const isFull = disk.freeBytes < disk.reserveBytes * (before?.isFull ? RESUME_FACTOR : 1);
    const isAmple = spareRoom(disk) >= 0;
    const writtenBytes = this.#writtenBytes;
    const burstLimit = writtenBytes + (disk.freeBytes - disk.reserveBytes / 2) / AMPLIFICATION;
    const { commit } = this.#parts.engine.node;
    return { space, disk, isFull, isAmple, writtenBytes, burstLimit, commit, earlierCommit: before?.commit ?? 0 };
  }
}

function sizeOf(entries: readonly Proposal[]): number {
  return payloadSize(entries) + entries.length * ENTRY_OVERHEAD_BYTES;
}

const IS_FULL = "its disk is nearly full. Delete data or enlarge its volume";
const BLOCKS_WRITES =
  "its disk is nearly full, so writes that add data are rejected. Delete data or enlarge its volume";

export function formatMib(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
