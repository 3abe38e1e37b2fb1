// Sorts records by their keys, much faster than by comparing keys that are scattered in memory.
//
// The prefix that all keys share is skipped. The next bytes of each key become the digits of one number, its sort code.
// A digit's base is only as large as the range of bytes at that position: for keys such as `user:4711`, it is 11, so
// that nine digits fit. Sorting the codes as numbers orders most records, and only the ties need a comparison of keys.

/** The limit for numeric sorting: of a double's 53 bits, 32 hold the digits and 21 the index of the record. */
const MAX_PACKED_RECORDS = 1 << 21;

const MAX_DIGITS = 16;

/** Reads the keys of records, which are identified by numbers, without allocating. */
export interface KeyReader {
  keyLength(record: number): number;
  keyByte(record: number, position: number): number;
}

/** Maps a key byte to a digit: 0 past the end of the key, otherwise `byte - min + 1`. */
interface Digit {
  readonly base: number;
  readonly min: number;
}

/** Returns `records` in the order of their keys. It may reorder the given array. */
export function sortByKey(keys: KeyReader, records: number[]): readonly number[] {
  if (records.length > MAX_PACKED_RECORDS) return records.sort((a, b) => compareKeys(keys, a, b));
  const codes = sortCodes(keys, records).sort();
  const sorted = new Array<number>(records.length);
  for (let i = 0; i < sorted.length; i++) sorted[i] = records[codes[i] % MAX_PACKED_RECORDS];
  breakTies(keys, sorted, codes);
  return sorted;
}

/** For each record, its digits followed by its index in `records`, as one number. */
function sortCodes(keys: KeyReader, records: readonly number[]): Float64Array<ArrayBuffer> {
  const shared = sharedPrefixLength(keys, records);
  const digits = chooseDigits(keys, records, shared);
  const codes = new Float64Array(records.length);
  for (let i = 0; i < records.length; i++) {
    const record = records[i];
    const length = keys.keyLength(record) - shared;
    let packed = 0;
    for (let j = 0; j < digits.length; j++) {
      const { base, min } = digits[j];
      packed = base * packed + (j < length ? keys.keyByte(record, shared + j) - min + 1 : 0);
    }
    codes[i] = packed * MAX_PACKED_RECORDS + i;
  }
  return codes;
}

/** One digit for each byte after the `shared` prefix, as many as fit into 32 bits. */
function chooseDigits(keys: KeyReader, records: readonly number[], shared: number): readonly Digit[] {
  const digits: Digit[] = [];
  let combinations = 1;
  while (digits.length < MAX_DIGITS) {
    const digit = digitAt(keys, records, shared + digits.length);
    combinations *= digit.base;
    if (combinations > 2 ** 32) break;
    digits.push(digit);
  }
  return digits;
}

/** The digit with the smallest base that covers the bytes that the keys have at `position`. */
function digitAt(keys: KeyReader, records: readonly number[], position: number): Digit {
  let min = 255;
  let max = 0;
  for (const record of records) {
    if (position >= keys.keyLength(record)) continue;
    const byte = keys.keyByte(record, position);
    if (byte < min) min = byte;
    if (byte > max) max = byte;
  }
  // One more value stands for the end of a key, so that shorter keys sort first.
  return { base: Math.max(0, max - min + 1) + 1, min };
}

function sharedPrefixLength(keys: KeyReader, records: readonly number[]): number {
  if (records.length === 0) return 0;
  const [first] = records;
  let shared = keys.keyLength(first);
  for (const record of records) {
    const length = Math.min(shared, keys.keyLength(record));
    shared = 0;
    while (shared < length && keys.keyByte(record, shared) === keys.keyByte(first, shared)) shared++;
  }
  return shared;
}

/** Sorts each run of records whose codes have the same digits, by comparing the full keys. */
function breakTies(keys: KeyReader, records: number[], codes: Float64Array): void {
  let from = 0;
  while (from < records.length) {
    const nextDigits = (Math.floor(codes[from] / MAX_PACKED_RECORDS) + 1) * MAX_PACKED_RECORDS;
    let to = from + 1;
    while (to < records.length && codes[to] < nextDigits) to++;
    if (to - from > 1) {
      const run = records.slice(from, to).sort((a, b) => compareKeys(keys, a, b));
      for (let i = 0; i < run.length; i++) records[from + i] = run[i];
    }
    from = to;
  }
}

function compareKeys(keys: KeyReader, a: number, b: number): number {
  const lengthOfA = keys.keyLength(a);
  const lengthOfB = keys.keyLength(b);
  const length = Math.min(lengthOfA, lengthOfB);
  for (let i = 0; i < length; i++) {
    const difference = keys.keyByte(a, i) - keys.keyByte(b, i);
    if (difference !== 0) return difference;
  }
  return lengthOfA - lengthOfB;
}
