// Keeps a `systemDisk` working when the path of a directory that it has locked stops leading there, as when a deploy
// deletes a symbolic link to it. Each locked directory is pinned (`pinned_directory.ts`), and paths below it are
// redirected to wherever it is now, until it is unlocked.
import { dirname } from "node:path";
import { pinDirectory } from "./pinned_directory.ts";
import { isMissing, namesOf } from "./unlinked.ts";

interface LockedDirectory {
  /** The path at the time of locking. */
  readonly path: string;
  /** Its absolute and its given form. Computed at once, because a deleted working directory resolves no path. */
  readonly names: readonly string[];
  /** Returns a path that leads to the directory now. */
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
    const directory = this.#directoryContaining(path);
    return directory === undefined ? path : directory.find() + path.slice(directory.path.length);
  }

  /**
   * Returns a function that lists the paths at which a restarted process would look for the file at `path`. If their
   * directories are all gone, as after the deletion of a link, it lists the file's real place, which a new link would
   * lead to.
   */
  namesOf(path: string): () => readonly string[] {
    const directory = this.#directoryContaining(path);
    const names = directory?.names.map((name) => name + path.slice(directory.path.length)) ?? namesOf(path);
    return () => names.map((name) => dirname(name)).every(isMissing) ? [this.find(path)] : names;
  }

  #directoryContaining(path: string): LockedDirectory | undefined {
    return [...this.#all].find((directory) => path === directory.path || path.startsWith(`${directory.path}/`));
  }
}
