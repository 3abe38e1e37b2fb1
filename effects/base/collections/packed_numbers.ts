// An append-only list of numbers that takes one or two bytes for each, if neighbors are close to each other. The
// checker of message logs keeps the lines, nodes and times of millions of events in such lists.
//
// This is frame-of-reference encoding. Each block of 256 values stores their distances from its lowest one, in as many
// bytes as the largest distance needs. Blocks are stored in chunks outside the heap, because V8 lets the heap grow to a
// multiple of its live objects.

const BLOCK_BITS = 8;
const BLOCK_VALUES = 1 << BLOCK_BITS;

/** Chunks double in size up to this limit, so that a short list stays small. */
const MAX_CHUNK_BYTES = 1 << 18;

/** The bytes per value. With 0, all values of the block are equal. With 8, they are stored as they are. */
type Width = 0 | 1 | 2 | 4 | 8;

/** A block's place is its offset in its chunk, shifted left, with its width in the low bits. */
const WIDTH_BITS = 4;
const WIDTH_MASK = (1 << WIDTH_BITS) - 1;

/** An append-only list. */
export class PackedNumbers {
  length = 0;
  /** The values of the block that is not full yet. */
  readonly #open: number[] = [];
  #blocks = 0;
  /** By block: its lowest value, the number of its chunk, and its place there. */
  #bases: Float64Array = new Float64Array(0);
  #chunkNumbers: Uint32Array = new Uint32Array(0);
  #places: Uint32Array = new Uint32Array(0);
  readonly #chunks: DataView[] = [];
  #chunk: DataView = new DataView(new ArrayBuffer(0));
  #usedBytes = 0;

  push(value: number): void {
    this.#open[this.length++ % BLOCK_VALUES] = value;
    if (this.length % BLOCK_VALUES === 0) this.#closeBlock();
  }

  /** `index` must be below the length. */
  get(index: number): number {
    const block = index >>> BLOCK_BITS;
    const position = index & (BLOCK_VALUES - 1);
    if (block === this.#blocks) return this.#open[position];
    const place = this.#places[block];
    const width = place & WIDTH_MASK;
    const base = this.#bases[block];
    if (width === 0) return base;
    const chunk = this.#chunks[this.#chunkNumbers[block]];
    const offset = (place >>> WIDTH_BITS) + position * width;
    if (width === 1) return base + chunk.getUint8(offset);
    if (width === 2) return base + chunk.getUint16(offset, true);
    return width === 4 ? base + chunk.getUint32(offset, true) : chunk.getFloat64(offset, true);
  }

  #closeBlock(): void {
    const values = this.#open;
    let lowest = Infinity;
    let highest = -Infinity;
    let areIntegers = true;
    for (const value of values) {
      lowest = Math.min(lowest, value);
      highest = Math.max(highest, value);
      areIntegers &&= Number.isSafeInteger(value);
    }
    let width: Width = 0;
    if (lowest !== highest) width = areIntegers ? widthOf(highest - lowest) : 8;

    const start = this.#allocate(width * BLOCK_VALUES);
    const chunk = this.#chunk;
    for (let i = 0; i < BLOCK_VALUES && width > 0; i++) {
      const offset = start + i * width;
      if (width === 1) chunk.setUint8(offset, values[i] - lowest);
      else if (width === 2) chunk.setUint16(offset, values[i] - lowest, true);
      else if (width === 4) chunk.setUint32(offset, values[i] - lowest, true);
      else chunk.setFloat64(offset, values[i], true);
    }

    const block = this.#blocks++;
    if (block === this.#bases.length) this.#growBlocks();
    this.#bases[block] = lowest;
    this.#chunkNumbers[block] = this.#chunks.length - 1;
    this.#places[block] = (start << WIDTH_BITS) | width;
  }

  #growBlocks(): void {
    const capacity = 2 * this.#blocks;
    const bases = new Float64Array(capacity);
    const numbers = new Uint32Array(capacity);
    const places = new Uint32Array(capacity);
    bases.set(this.#bases);
    numbers.set(this.#chunkNumbers);
    places.set(this.#places);
    this.#bases = bases;
    this.#chunkNumbers = numbers;
    this.#places = places;
  }

  /** Returns an offset in the current chunk. */
  #allocate(bytes: number): number {
    const size = this.#chunk.byteLength;
    if (this.#usedBytes + bytes > size) {
      this.#chunk = new DataView(new ArrayBuffer(Math.max(bytes, Math.min(2 * size, MAX_CHUNK_BYTES))));
      this.#chunks.push(this.#chunk);
      this.#usedBytes = 0;
    }
    this.#usedBytes += bytes;
    return this.#usedBytes - bytes;
  }
}

function widthOf(distance: number): Width {
  if (distance < 2 ** 8) return 1;
  if (distance < 2 ** 16) return 2;
  return distance < 2 ** 32 ? 4 : 8;
}
