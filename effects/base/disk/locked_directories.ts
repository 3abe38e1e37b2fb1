// The directories in which a `systemDisk` holds a lock. Paths below one of them keep leading into it until it is unlocked.
import { dirname } from "node:path";
import { pinDirectory } from "./pinned_directory.ts";
import { isMissing, namesOf } from "./unlinked.ts";

interface LockedDirectory {
  readonly path: string;
  /** Computed at once, because a deleted working directory resolves no path. */
  readonly names: readonly string[];
  readonly find: () => string;
}

export class LockedDirectories {
  readonly #all = new Set<LockedDirectory>();

  /** Returns a function that calls `unlock`, and forgets the directory. */
  add(path: string, unlock: () => void): () => void {
    const directory = { path, names: namesOf(path), find: pinDirectory(path) };
    this.#all.add(directory);
    return () => {
      this.#all.delete(directory);
      unlock();
    };
  }

  /** The path that now leads to what `path` named when its directory was locked. */
  find(path: string): string {
    const directory = this.#around(path);
    return directory === undefined ? path : directory.find() + path.slice(directory.path.length);
  }

  /**
   * Returns a function that lists where the next start would look for the file at `path`. If those paths have no directory
   * at all, as after the deletion of a link, a start through a new link finds the file where it really is.
   */
  namesOf(path: string): () => readonly string[] {
    const directory = this.#around(path);
    const names = directory?.names.map((name) => name + path.slice(directory.path.length)) ?? namesOf(path);
    return () => names.map((name) => dirname(name)).every(isMissing) ? [this.find(path)] : names;
  }

  #around(path: string): LockedDirectory | undefined {
    return [...this.#all].find((directory) => path === directory.path || path.startsWith(`${directory.path}/`));
  }
}
