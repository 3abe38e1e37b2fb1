// The snapshot stream that all stores share. Sizes are in bytes.
//
// ```text
// stream  "RFKV" · major (1) · minor (1) · pairs · end
// pair    family (1) · length of the key (4) · length of the value (4) · key · value
// end     255 · number of pairs (8)
// ```
//
// Pairs are unique and sorted by family and key. Chunk boundaries can fall inside a pair. Version 1.1 added the
// families `attributes` and `due`. System records are stored outside this stream.
//
// `elements` and `system` stay empty until all members support them, so they need no new version.

/** The maximum chunk size in bytes. */
export const CHUNK = 1 << 20;

/** "RFKV" in ASCII. */
export const MAGIC: readonly number[] = [0x52, 0x46, 0x4b, 0x56];

/** The current version. Readers reject a newer major version and accept a newer minor version. */
export const VERSION: readonly [major: number, minor: number] = [1, 1];

/** The size of the stream header in bytes. */
export const HEADER = 6;

/** The value of the family byte that marks the end of the stream. */
export const END = 255;

/** The size in bytes of a pair's header, and of the end marker. */
export const PAIR_HEADER = 9;
