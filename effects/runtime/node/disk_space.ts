/**
 * Keeps the voters' volumes from filling up.
 *
 * Each node keeps a reserve free for elections, deletes and the writes that are in flight. Every member stores every
 * write, so while any voter is below its reserve, all nodes reject the commands that can add data. Nodes learn each
 * other's free space from probes. Nothing is replicated, and writes resume as soon as there is space.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { DiskSpace } from "../disk/disk.ts";
import type { OpenStorage, SnapshotFile } from "../storage/storage.ts";
import type { NodeContext } from "./engine.ts";
import type { PeerProbes } from "./peer_probes.ts";
import type { Persistence } from "./persistence.ts";
import type { DiskStatus } from "./raft_node.ts";

const RESERVE_SHARE = 0.1;
const MAX_RESERVE_BYTES = 512 << 20;

/** Writes resume only at this multiple of the reserve, because logs grow and shrink all the time. */
const RESUME_FACTOR = 1.125;

/** A written byte is stored in the log and in the state. */
const AMPLIFICATION = 2;

/** A voter that has been silent for this long takes no writes, so its disk must not block them. */
const MAX_SILENCE_MS = 5_000;

export function withReserve({ freeBytes, totalBytes }: DiskSpace): DiskStatus {
  return { freeBytes, totalBytes, reserveBytes: Math.floor(Math.min(totalBytes * RESERVE_SHARE, MAX_RESERVE_BYTES)) };
}

/** Measures a storage's volume. Returns undefined if its size is unknown. */
export function diskOf(storage: Pick<OpenStorage, "space">): DiskStatus | undefined {
  const space = storage.space?.() ?? null;
  return space === null ? undefined : withReserve(space);
}

/** The bytes that a snapshot may take if the node cannot do without it. The rest of the reserve is for the log. */
export function roomForSnapshot(disk: DiskStatus | undefined): number {
  return disk === undefined ? Infinity : disk.freeBytes - disk.reserveBytes / 4;
}

/** Opens a snapshot to restore it. If a durable state machine's copy would not fit beside it, reading deletes it. */
export function openToRestore(storage: OpenStorage, at: EntryId, isDurable: boolean): Option<SnapshotFile> {
  const file = storage.openSnapshot(at);
  if (O.isNone(file) || !isDurable || storage.takeSnapshot === undefined) return file;
  // The state machine's own format may well be larger than the snapshot.
  if (roomForSnapshot(diskOf(storage)) >= 2 * file.value.size) return file;
  file.value.close();
  return storage.takeSnapshot(at);
}

interface DiskWatchParts extends NodeContext {
  readonly persistence: Persistence;
  readonly probes: PeerProbes;
}

interface Sample {
  readonly space: DiskSpace;
  readonly disk: DiskStatus;
  /** The value of `#writtenBytes` when the sample arrived. */
  readonly writtenBytes: number;
  readonly isFull: boolean;
}

export class DiskWatch {
  /** This node's volume at the last tick, if its size is known. */
  own: DiskStatus | undefined;
  /** The voters that are below their reserve. */
  full: readonly NodeId[] = [];
  readonly #parts: DiskWatchParts;
  #samples = new Map<NodeId, Sample>();
  /** The total size of the entries that this node has written to its log. */
  #writtenBytes = 0;
  /** The voter that has the least room, and the value of `#writtenBytes` at which half of its reserve is gone. */
  #limit = { id: 0, writtenBytes: Infinity };

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.own = diskOf(parts.storage);
  }

  /** Whether this node is below its reserve. */
  get isLow(): boolean {
    return this.#samples.get(this.#parts.identity.id)?.isFull ?? false;
  }

  /** Call with the size of the entries that are appended to the log. */
  written(bytes: number): void {
    this.#writtenBytes += bytes;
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
    const { engine: { node }, journal, logger, persistence, probes, storage } = this.#parts;
    const { members, voters, votersOutgoing } = node.configuration;
    this.own = diskOf(storage);
    const before = this.#samples;
    this.#samples = new Map();
    this.#limit = { id: 0, writtenBytes: Infinity };
    const full: NodeId[] = [];
    for (const id of members) {
      const isHeard = (probes.lastContactMs(id) ?? Infinity) < MAX_SILENCE_MS;
      const space = id === node.id ? this.own : isHeard ? probes.reportOf(id)?.disk : undefined;
      if (space === undefined) continue;
      const sample = this.#sample(space, before.get(id));
      this.#samples.set(id, sample);
      const isVoter = voters.includes(id) || votersOutgoing.includes(id);
      if (sample.isFull) {
        journal.recordOngoing({ type: "Alert", peer: id, what: isVoter ? VOTER_IS_FULL : LEARNER_IS_FULL });
      }
      if (!isVoter) continue;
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
      logger.log("error", `A disk is nearly full, so writes that add data are rejected. ${this.whyFull(0)}`);
    }
    if (full.length === 0 && wasFull) {
      logger.log("info", "No voter is short of disk space any more, so all writes are accepted");
    }
    if (this.isLow) persistence.wantSync(() => {}); // Compacted segments are deleted after a sync.
  }

  #sample(space: DiskSpace, before: Sample | undefined): Sample {
    if (space === before?.space) return before;
    const disk = withReserve(space);
    const isFull = disk.freeBytes < disk.reserveBytes * (before?.isFull ? RESUME_FACTOR : 1);
    return { space, disk, isFull, writtenBytes: this.#writtenBytes };
  }
}

const LEARNER_IS_FULL = "its disk is nearly full. Delete data or enlarge its volume";
const VOTER_IS_FULL =
  "its disk is nearly full, so writes that add data are rejected. Delete data or enlarge its volume";

export function formatMib(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}
