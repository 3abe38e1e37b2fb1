// The files that a command reads, for recognizing the links to them and their copies among the other files of a directory.
import { readFile, stat } from "node:fs/promises";
import { equalBytes } from "../../base/bytes.ts";

/** The files that the command reads. */
export class ReadFiles {
  readonly paths: readonly string[];
  /** The same paths, with symbolic links resolved. */
  readonly targets: ReadonlySet<string>;
  /** Computed on first use, because most directories have no unread recording. */
  #sizes: readonly (number | null)[] | undefined;

  constructor(paths: readonly string[], targets: readonly string[]) {
    this.paths = paths;
    this.targets = new Set(targets);
  }

  /** Whether one of the files has the same bytes as `file`, or is the one from which `file` was compressed. */
  async hasCopyOf(file: string): Promise<boolean> {
    if (this.paths.includes(file.replace(/\.(?:gz|bz2|lz4|xz|zst)$/, ""))) return true;
    this.#sizes ??= await Promise.all(this.paths.map(sizeOf));
    const size = await sizeOf(file);
    if (size === null) return false;
    for (const [i, other] of this.paths.entries()) {
      if (this.#sizes[i] === size && equalBytes(await readFile(other), await readFile(file))) return true;
    }
    return false;
  }
}

function sizeOf(path: string): Promise<number | null> {
  return stat(path).then(({ size }) => size, () => null);
}
