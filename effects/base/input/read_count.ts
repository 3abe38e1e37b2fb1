// Read progress, for progress bars. Separate from `reader.ts`, because browsers load this module.

/**
 * A counter that a file reader updates as it reads.
 *
 * @ignore
 */
export interface ReadCount {
  /** The bytes read so far, before decompression. */
  bytes: number;
}
