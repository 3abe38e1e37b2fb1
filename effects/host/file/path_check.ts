// Checks that a write is in the file that the next start will open. Another program may have replaced the open file, as an
// editor or a deploy does, and the system then still accepts writes to the old one.
import { Buffer } from "node:buffer";
import type { Bytes } from "../../../core/entry.ts";
import type { DiskFile } from "../../base/disk/disk.ts";
import type { Location, Place } from "./location.ts";

/** Two files of the same size count as equal if they end with the same bytes. */
const COMPARED_BYTES = 2 ** 16;

export class PathCheck {
  readonly #location: Location;
  #id: string | null = null;

  constructor(location: Location) {
    this.#location = location;
  }

  /** Call when the file has been opened. */
  opened(): void {
    const found = this.#location.find();
    this.#id = typeof found === "string" ? null : found.id;
  }

  /** Call before an append, which would leave a gap or overwrite a line if the file was rewritten in place. */
  checkSize(file: DiskFile, size: number): void {
    // In Deno, asking by the path is much cheaper than asking the open file.
    if (!this.#isUnchanged(this.#location.find(), size) && file.size() !== size) throw this.#error("changed");
  }

  /** Rejects unless the path leads to the `size` bytes of the open `file`. */
  async checkPath(file: DiskFile, size: number): Promise<void> {
    const found = this.#location.find();
    if (found === "forbidden") return; // this proves nothing, because the process may have dropped its privileges
    if (found === "missing") throw this.#error("deleted or moved");
    if (this.#isUnchanged(found, size)) return;
    // Some file systems renumber inodes or cache sizes, so only the content shows that the file is another one.
    this.checkSize(file, size);
    await this.#checkContent(found.place(), endOf(file), size);
    this.#id = found.id;
  }

  #isUnchanged(found: ReturnType<Location["find"]>, size: number): boolean {
    return typeof found !== "string" && found.id === this.#id && found.size === size;
  }

  async #checkContent({ disk, name }: Place, expectedEnd: Bytes, size: number): Promise<void> {
    const named = disk.open(name);
    try {
      if (named.size() !== size || Buffer.compare(endOf(named), expectedEnd) !== 0) throw this.#error("replaced");
      // It may be a copy that was made just now. It has this write, and the check fails after the next append.
      await named.sync();
      await disk.syncFolder("");
    } finally {
      named.close();
    }
  }

  #error(what: string): Error {
    return new Error(
      `${this.#location.path} was ${what} while it was open, so the next start would not find this write. ` +
        "Start the node again only on a file that has all its earlier writes. If there is none, it needs a new id. " +
        "Stop a node before you edit or move its file.",
    );
  }
}

function endOf(file: DiskFile): Bytes {
  const size = file.size();
  const bytes = new Uint8Array(Math.min(size, COMPARED_BYTES));
  file.read(bytes, size - bytes.length);
  return bytes;
}
