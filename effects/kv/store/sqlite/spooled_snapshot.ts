// A snapshot of a database whose file was deleted, so that a backup can still save it.
//
// No second connection can open such a database. The writing connection therefore copies all chunks to a file at once,
// and later commits cannot change them.
import { closeSync, mkdirSync, openSync, readSync, rmdirSync, unlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { isMissing } from "../../../base/disk/unlinked.ts";
import { StoreFailure } from "../store.ts";

export class SpooledSnapshot {
  readonly #file: number;
  readonly #lengths: number[] = [];
  #position = 0;

  /** `path` is where the database was. */
  constructor(readonly path: string, chunks: Iterable<Uint8Array>) {
    this.#file = openNameless(`${path}-spool`);
    try {
      for (const chunk of chunks) {
        writeFileSync(this.#file, chunk);
        this.#lengths.push(chunk.length);
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Returns the next encoded chunk, or null at the end. */
  next(): Uint8Array<ArrayBuffer> | null {
    const length = this.#lengths.shift();
    if (length === undefined) return null;
    const chunk = new Uint8Array(length);
    for (let done = 0; done < length;) {
      const read = readSync(this.#file, chunk, done, length - done, this.#position + done);
      if (read === 0) throw new StoreFailure("Cannot read the copy of the deleted database: it is truncated.");
      done += read;
    }
    this.#position += length;
    return chunk;
  }

  close(): void {
    closeSync(this.#file);
  }
}

/** Opens a temporary file, and leaves no trace of it: a restore needs an empty directory. */
function openNameless(path: string): number {
  const missing: string[] = [];
  for (let at = dirname(path); at !== dirname(at) && isMissing(at); at = dirname(at)) missing.push(at);
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const file = openSync(path, "w+", 0o600);
  try {
    unlinkSync(path);
    for (const directory of missing) rmdirSync(directory);
  } catch {
    // Another process has begun to use one of the directories.
  }
  return file;
}
