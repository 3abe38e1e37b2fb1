// The queue of writes of a simulated node (`forked_node.ts`). Writes become durable in order, and a crash may lose any
// number of the latest ones. `disk_model.ts` defines what a disk holds.
import { Log } from "../../../core/log.ts";
import type { Node } from "../../../core/node.ts";
import type { Persist } from "../../../core/outbox.ts";
import { type Disk, diskOf, withWrite } from "./disk_model.ts";

/** A write that the node has requested. */
export interface Write {
  readonly persist: Pick<Persist, "sync" | "then">;
  /** The line of the step that requested it, if the caller knows one. */
  readonly line: number;
  /** The disk without this write. Null once the write is durable. */
  before: Disk | null;
  /** Whether a crash has cut it off, so that its messages never left. */
  isLost: boolean;
  /** The process that requested it. */
  readonly process: { hasCrashed: boolean };
}

export class ForkedDisk {
  /** The disk once all writes are durable. */
  #disk: Disk;
  /** The writes that are not known to be durable, oldest first. */
  readonly #writes: Write[] = [];
  #process = { hasCrashed: false };

  constructor(node: Node) {
    this.#disk = diskOf(node);
  }

  add(persist: Persist, line: number): Write {
    const write = { persist, line, before: this.#disk, isLost: false, process: this.#process };
    this.#writes.push(write);
    this.#disk = withWrite(this.#disk, persist);
    return write;
  }

  /** The disks that a crash could leave now. The one at position `n` lacks the last `n` synced writes. */
  possibleAfterCrash(): readonly Disk[] {
    const unfinished = this.#writes.flatMap(({ before, persist }) => persist.sync && before !== null ? [before] : []);
    return [this.#disk, ...unfinished.reverse()];
  }

  /** Completes the oldest pending write, and returns it. Returns null if there is none. */
  completeNext(): Write | null {
    return this.#completeOldest(1).at(0) ?? null;
  }

  /** Completes the first pending write that matches, if any, and all writes before it. */
  completeThroughFirst(matches: (write: Write) => boolean): void {
    this.#completeOldest(this.#writes.findIndex(matches) + 1);
  }

  completeUpToLine(line: number): void {
    this.#completeOldest(this.#writes.findLastIndex((write) => write.line <= line) + 1);
  }

  /**
   * Ends the process, and begins a new one with the disk of `node`. Its entries after the stable index become one
   * pending write.
   */
  restart(node: Node, unwritten: number): void {
    this.#endProcess(unwritten);
    const { log, stable } = node;
    this.#disk = diskOf(node);
    if (stable < log.lastIndex && log.knows(stable)) {
      const before = { ...this.#disk, log: Log.of(log.snapshot, log.slice(log.first, stable)) };
      this.#writes.push({ persist: { sync: true, then: [] }, line: 0, before, isLost: false, process: this.#process });
    }
  }

  /** Loses the last `unwritten` synced writes and all writes after them. The earlier writes become durable. */
  #endProcess(unwritten: number): void {
    const synced = this.#writes.filter(({ persist }) => persist.sync);
    if (unwritten > 0 && synced.length > 0) {
      const [firstLost] = synced.slice(-unwritten);
      for (const write of this.#writes.slice(this.#writes.indexOf(firstLost))) write.isLost = true;
    }
    this.#completeOldest(this.#writes.length);
    this.#process.hasCrashed = true;
    this.#process = { hasCrashed: false };
  }

  #completeOldest(count: number): readonly Write[] {
    const completed = this.#writes.splice(0, count);
    for (const write of completed) write.before = null;
    return completed;
  }
}
