// Keeps the voters' volumes from filling up.
//
// Each node keeps a reserve free for elections, deletes and the writes that are in flight. Every member stores every
// write, so while any voter is below its reserve, all nodes reject the commands that can add data. Nodes learn each
// other's free space from probes. Nothing is replicated, and writes resume as soon as there is space.
import { isLearner } from "../../../core/configuration.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Append } from "../../../core/message.ts";
import type { DiskSpace } from "../disk/disk.ts";
import { diskOf, roomForSnapshot, withReserve } from "./disk_reserve.ts";
import type { NodeContext } from "./engine.ts";
import type { PeerProbes } from "./peer_probes.ts";
import type { Persistence } from "./persistence.ts";
import type { DiskStatus } from "./raft_node.ts";
import type { Durability } from "./state_machine.ts";

/** Writes resume only at this multiple of the reserve, because logs grow and shrink all the time. */
const RESUME_FACTOR = 1.125;

/** A written byte is stored in the log and in the state. */
const AMPLIFICATION = 2;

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
  readonly isFull: boolean;
  /** This node's commit index when the sample arrived, and when the previous one did. */
  readonly commit: number;
  readonly earlierCommit: number;
}

export class DiskWatch {
  /** This node's volume at the last measurement, if its size is known. */
  own: DiskStatus | undefined;
  /** The size of the latest snapshot. */
  snapshotBytes = 0;
  /** The voters that are below their reserve. */
  full: readonly NodeId[] = [];
  readonly #parts: DiskWatchParts;
  #samples = new Map<NodeId, Sample>();
  /** The total size of the entries that this node has written to its log. */
  #writtenBytes = 0;
  #measureAt = -Infinity;
  /** The voter that has the least room, and the value of `#writtenBytes` at which half of its reserve is gone. */
  #limit = { id: 0, writtenBytes: Infinity };

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    const own = this.measure();
    if (own !== undefined) this.#samples.set(parts.identity.id, this.#sample(own, undefined));
  }

  /** Measures this node's volume now. */
  measure(): DiskStatus | undefined {
    const own = this.own = diskOf(this.#parts.storage, this.#stateBytes);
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

  /** Call with the size of the entries that are appended to the log. */
  written(bytes: number): void {
    this.#writtenBytes += bytes;
    this.#measureAt = -Infinity;
  }

  /**
   * Whether to ignore entries for now, because only the last quarter of the reserve is left and the cluster does not need
   * this node's acknowledgement. Rejecting writes protects neither a learner nor a node that is catching up.
   */
  postpones({ commit, entries }: Append): boolean {
    const { engine: { node: { configuration, id } } } = this.#parts;
    const sample = this.#samples.get(id);
    if (sample === undefined || entries.length === 0) return false;
    if (roomForSnapshot(sample.disk) >= AMPLIFICATION * (this.#writtenBytes - sample.writtenBytes)) return false;
    return isLearner(configuration, id) || entries[entries.length - 1].index <= commit;
  }

  /** Returns why commands of `bytes` in total that add data must be rejected, or null if they fit. */
  whyFull(bytes: number): string | null {
    // A burst of writes could use up a reserve between two samples.
    if (this.full.length === 0 && this.#writtenBytes + bytes <= this.#limit.writtenBytes) return null;
    const id = this.full[0] ?? this.#limit.id;
    const { freeBytes = 0, totalBytes = 0 } = this.#samples.get(id)?.disk ?? {};
    return `Node ${id} has only ${formatMib(freeBytes)} of ${
      formatMib(totalBytes)
    } free. Delete data or enlarge its volume.`;
  }

  tick(): void {
    const { clock, engine: { node }, journal, logger, persistence, probes } = this.#parts;
    if (clock.now() >= this.#measureAt) this.measure();
    const before = this.#samples;
    this.#samples = new Map();
    this.#limit = { id: 0, writtenBytes: Infinity };
    const full: NodeId[] = [];
    for (const id of node.configuration.members) {
      const isHeard = (probes.lastContactMs(id) ?? Infinity) < MAX_SILENCE_MS;
      const space = id === node.id ? this.own : isHeard ? probes.reportOf(id)?.disk : undefined;
      if (space === undefined) continue;
      const sample = this.#sample(space, before.get(id));
      this.#samples.set(id, sample);
      // A voter that postpones entries would never see the deletes that could unblock the cluster.
      const isStuck = id !== node.id && roomForSnapshot(sample.disk) < 0 &&
        (probes.reportOf(id)?.applied ?? 0) < sample.earlierCommit;
      const blocksWrites = !isLearner(node.configuration, id) && !isStuck;
      if (sample.isFull) {
        journal.recordOngoing({
          type: "Alert",
          peer: id,
          code: "DiskFull",
          what: blocksWrites ? BLOCKS_WRITES : IS_FULL,
        });
      }
      if (!blocksWrites) continue;
      if (sample.isFull) full.push(id);
      const room = (sample.disk.freeBytes - sample.disk.reserveBytes / 2) / AMPLIFICATION;
      if (sample.writtenBytes + room < this.#limit.writtenBytes) {
        this.#limit = { id, writtenBytes: sample.writtenBytes + room };
      }
      if (id !== node.id && this.#writtenBytes - sample.writtenBytes > room / 16) probes.refresh(id);
    }
    const wasFull = this.full.length > 0;
    this.full = full;
    if (full.length > 0 && !wasFull) {
      const fields = { code: "DiskFull", member: full[0] };
      logger.log("error", `A disk is nearly full, so writes that add data are rejected. ${this.whyFull(0)}`, fields);
    }
    if (full.length === 0 && wasFull) {
      logger.log("info", "No disk blocks writes any more", { code: "DiskFreed" });
    }
    if (this.isLow) persistence.wantSync(() => {}); // Compacted segments are deleted after a sync.
  }

  #sample(space: DiskSpace, before: Sample | undefined): Sample {
    if (space === before?.space) return before;
    const disk = withReserve(space, this.#stateBytes);
    const isFull = disk.freeBytes < disk.reserveBytes * (before?.isFull ? RESUME_FACTOR : 1);
    const { commit } = this.#parts.engine.node;
    return { space, disk, isFull, writtenBytes: this.#writtenBytes, commit, earlierCommit: before?.commit ?? 0 };
  }
}

const IS_FULL = "its disk is nearly full. Delete data or enlarge its volume";
const BLOCKS_WRITES =
  "its disk is nearly full, so writes that add data are rejected. Delete data or enlarge its volume";

export function formatMib(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
