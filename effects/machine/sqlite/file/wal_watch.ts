// Names the reader that keeps the WAL growing, before that fills the disk. It does so again whenever the size has doubled.
import type { ManagingNode } from "../../managed.ts";

interface KeptWal {
  /** The path of the database. */
  readonly path: string;
  readonly bytes: number;
  readonly hasOwnReaders: boolean;
}

/** A short read can spoil one checkpoint, so another program is blamed only after this many. */
const MIN_FOREIGN_CHECKPOINTS = 2;

export class WalWatch {
  /** The size at which each kind of reader was last named. */
  #named = { own: 0, foreign: 0 };
  #foreignCheckpoints = 0;

  emptied(): void {
    this.#named = { own: 0, foreign: 0 };
    this.#foreignCheckpoints = 0;
  }

  /** Call when a checkpoint has left a large WAL. */
  kept(node: ManagingNode | null, { bytes, hasOwnReaders, path }: KeptWal): void {
    if (!hasOwnReaders && ++this.#foreignCheckpoints < MIN_FOREIGN_CHECKPOINTS) return;
    const reader = hasOwnReaders ? "own" : "foreign";
    if (bytes < 2 * this.#named[reader]) return;
    this.#named[reader] = bytes;
    const problem = `The WAL of ${path} has grown to ${Math.ceil(bytes / 2 ** 20)} MiB`;
    if (hasOwnReaders) {
      node?.warn(`${problem} during a report, a snapshot or a digest, which is aborted before it fills the disk`);
    } else {
      node?.report(
        `${problem} and will fill the disk, because another program keeps a read transaction open. ` +
          "Close that reader, such as a sqlite3 session. fuser or lsof on the file shows its process",
      );
    }
  }
}
