// Stores one line of text with the hashes of recent replies (`core/marks/trail.ts`) or with a vote (`core/confirm/`),
// which the node overwrites before it sends replies. The file is never synced: the page cache survives a killed process, and after a power failure, an
// earlier line or none at all is harmless.
//
// The line begins with a checksum of the directory's owner and the text. So a torn write, and the file of a log that
// has been set aside, both count as missing.
import { DiskError, type DiskFile } from "../../base/disk/disk.ts";
import { checksum } from "../../wire/checksum.ts";
import type { Folder } from "./folder.ts";

export const TRAIL = "reply-hashes";

const MAX_BYTES = 512;
const CHECKSUM_BYTES = 4;
const NEWLINE = 0x0a;

const ENCODER = new TextEncoder();

/** `owner` is the fingerprint of the directory's identity. Returns undefined if there is no valid line. */
export function readTrail(folder: Folder, owner: number): string | undefined {
  if (!folder.list().includes(TRAIL)) return undefined;
  const bytes = folder.head(TRAIL, MAX_BYTES);
  const end = bytes.indexOf(NEWLINE, CHECKSUM_BYTES);
  if (end < 0) return undefined;
  const stored = new DataView(bytes.buffer, bytes.byteOffset).getInt32(0, true);
  const isValid = stored === (checksum(bytes, CHECKSUM_BYTES, end) ^ owner);
  return isValid ? new TextDecoder().decode(bytes.subarray(CHECKSUM_BYTES, end)) : undefined;
}

export class TrailFile {
  readonly #folder: Folder;
  readonly #bytes = new Uint8Array(MAX_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  readonly #line = this.#bytes.subarray(CHECKSUM_BYTES);
  #file: DiskFile | null = null;

  constructor(folder: Folder) {
    this.#folder = folder;
  }

  write(text: string, owner: number): void {
    const end = CHECKSUM_BYTES + ENCODER.encodeInto(text, this.#line).written;
    this.#bytes[end] = NEWLINE;
    this.#view.setInt32(0, checksum(this.#bytes, CHECKSUM_BYTES, end) ^ owner, true);
    try {
      this.#file ??= this.#folder.create(TRAIL);
      this.#file.write(this.#bytes.subarray(0, end + 1), 0);
    } catch (error) {
      // No data depends on this file, so it must not stop the node. The next write to the log reports a failing disk.
      if (!(error instanceof DiskError)) throw error;
    }
  }

  close(): void {
    this.#file?.close();
  }
}
