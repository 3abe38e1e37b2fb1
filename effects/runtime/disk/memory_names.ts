/**
 * The directory entries of a {@linkcode MemoryDisk}, both visible and durable.
 *
 * @module
 */
import type { Random } from "../random/random.ts";
import type { MemoryFile } from "./memory_file.ts";

/** An unsynced directory change. It is atomic, so a rename never loses the file. */
interface Change {
  readonly folder: string;
  readonly removed: string | null;
  readonly added: { readonly path: string; readonly file: MemoryFile } | null;
}

export class MemoryNames {
  /** Visible files by path. */
  readonly files: Map<string, MemoryFile>;
  readonly #durable: Map<string, MemoryFile>;
  #changes: readonly Change[] = [];

  /** `files` are the initial, durable entries. */
  constructor(files: ReadonlyMap<string, MemoryFile> = new Map()) {
    this.files = new Map(files);
    this.#durable = new Map(files);
  }

  add(path: string, file: MemoryFile): void {
    this.#change({ folder: folderOf(path), removed: null, added: { path, file } });
  }

  remove(path: string): void {
    this.#change({ folder: folderOf(path), removed: path, added: null });
  }

  /** Both paths must be in the same directory. */
  rename(from: string, to: string, file: MemoryFile): void {
    this.#change({ folder: folderOf(to), removed: from, added: { path: to, file } });
  }

  /** Makes the entries of `folder` durable. */
  settle(folder: string): void {
    for (const change of this.#changes) if (change.folder === folder) apply(this.#durable, change);
    this.#changes = this.#changes.filter((change) => change.folder !== folder);
  }

  list(folder: string): readonly string[] {
    return [...this.files.keys()].filter((path) => folderOf(path) === folder).map(nameOf).sort();
  }

  /** Returns the entries as a crash could leave them: with none, all, a prefix or a subset of the unsynced changes. */
  afterCrash(random: Random): ReadonlyMap<string, MemoryFile> {
    const left = new Map(this.#durable);
    const outcome = Math.floor(random.next() * 4);
    const first = Math.floor(random.next() * (this.#changes.length + 1));
    this.#changes.forEach((change, i) => {
      const survives = [false, true, i < first, random.next() < 0.5][outcome];
      if (survives) apply(left, change);
    });
    return left;
  }

  #change(change: Change): void {
    apply(this.files, change);
    this.#changes = [...this.#changes, change];
  }
}

function apply(files: Map<string, MemoryFile>, { removed, added }: Change): void {
  if (removed !== null) files.delete(removed);
  if (added !== null) files.set(added.path, added.file);
}

function folderOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 0));
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
