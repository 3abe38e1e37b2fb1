// Warns before a state in memory outgrows its node. A snapshot, a mark and a restore each need room beside the state, and a node
// that lacks it crashes at every start.
import { afterEachCollection, type HeapUsage, heapUsage } from "../../../base/platform/heap.ts";
import type { Alarm } from "../../diagnosis/observation.ts";
import type { NodeContext } from "./engine.ts";

/** A restore holds two states, and so does a mark with a `stateCodec`. */
const WARNING_SHARE = 0.4;
/** The gap keeps the alarm from coming and going. */
const RECOVERY_SHARE = 0.35;

/** The largest state for the default timeouts, with a margin for the snapshot's own records. */
const MAX_DEFAULT_STATE_BYTES = 110e6;
const DEFAULT_ELECTION_MS = 1_000;

const LARGE_STATE =
  "The state has grown beyond 100 MB, so snapshots may cause timeouts and elections. Delete data, or " +
  "raise electionMs and requestTimeoutMs in proportion. See docs/reference/machines.md#large-states";

interface HeapWatchParts extends Pick<NodeContext, "identity" | "journal" | "logger" | "settings" | "signal"> {
  readonly disk: { readonly snapshotBytes: number };
  /** Whether the node holds further copies of its state at this moment, which prove nothing about its growth. */
  readonly isBusy: () => boolean;
}

export class HeapWatch {
  readonly #parts: HeapWatchParts;
  #alarm: Alarm | null = null;
  #isLarge = false;
  /** Whether the node has been busy since the last sample. A collection keeps what was alive when it began. */
  #wasBusy = false;

  /** Call `sample` after each full garbage collection. */
  constructor(parts: HeapWatchParts) {
    this.#parts = parts;
    parts.journal.poll(() => {
      this.#wasBusy ||= parts.isBusy();
      this.#checkSize();
      return this.#alarm;
    });
    parts.journal.pollNotes(() => this.#isLarge ? [`On node ${parts.identity.id}: ${LARGE_STATE}`] : []);
  }

  sample({ limitBytes, usedBytes }: HeapUsage): void {
    const share = usedBytes / limitBytes;
    const isDistorted = this.#wasBusy || this.#parts.isBusy();
    this.#wasBusy = false;
    if (share < RECOVERY_SHARE) this.#alarm = null;
    if (share < WARNING_SHARE || isDistorted) return;
    const what =
      `its heap of ${Math.round(limitBytes / 2 ** 20)} MiB is over ${100 * WARNING_SHARE} % full after garbage ` +
      "collection, and a snapshot can crash it from 50 % on. See docs/guides/troubleshooting.md#the-heap-is-full";
    this.#alarm = { type: "Alert", peer: this.#parts.identity.id, code: "HeapFull", what };
  }

  #checkSize(): void {
    const { disk, logger, settings: { electionMs } } = this.#parts;
    const isLarge = disk.snapshotBytes > MAX_DEFAULT_STATE_BYTES * Math.max(1, electionMs / DEFAULT_ELECTION_MS);
    if (isLarge && !this.#isLarge) logger.log("warn", LARGE_STATE, { bytes: disk.snapshotBytes });
    this.#isLarge = isLarge;
  }
}

export function watchHeap(parts: HeapWatchParts): void {
  const watch = new HeapWatch(parts);
  afterEachCollection(() => watch.sample(heapUsage()), parts.signal);
}
