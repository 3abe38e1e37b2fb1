// Drops the lines with which a rotated file repeats the end of the file before it, as when a log shipper resumes from
// an earlier position. Replaying those steps twice would report faults that never happened.
//
// The first lines of a file are held back while they match some run of lines in the previous file's tail. If the match
// reaches the end of that tail, they are dropped. At the first mismatch, they are passed on.

/** The limits of a repetition that is recognized. */
const MAX_LINES = 1_000;
const MAX_CHARS = 2 ** 22;

export class RepeatedLines {
  readonly #emit: (raw: string) => void;
  readonly #skip: (count: number) => void;
  /** The latest lines: at least as many as the limits allow, and at most twice as many. */
  #older: string[] = [];
  #newer: string[] = [];
  #newerChars = 0;
  /** The last lines of the previous file. Empty once the current file is known not to repeat them. */
  #tail: readonly string[] = [];
  /** The positions in `#tail` from which it matches all held lines. */
  #matchStarts: readonly number[] = [];
  #held: string[] = [];

  constructor(emit: (raw: string) => void, skip: (count: number) => void) {
    this.#emit = emit;
    this.#skip = skip;
  }

  /** Call before a file that may repeat the previous one. */
  beginFile(): void {
    this.#tail = this.#older.concat(this.#newer);
  }

  push(raw: string): void {
    if (this.#tail.length === 0) return this.#rememberAndEmit(raw);
    const tail = this.#tail;
    const count = this.#held.push(raw);
    this.#matchStarts = count === 1
      ? positionsOf(raw, tail)
      : this.#matchStarts.filter((start) => tail[start + count - 1] === raw);
    if (this.#matchStarts.length === 0) return this.flush();
    if (!this.#holdsRepetition()) return;

    this.#skip(this.#held.length);
    this.#held = [];
    this.flush();
  }

  /** Whether the held lines are exactly the end of the previous file, and not just by coincidence. */
  #holdsRepetition(): boolean {
    const tail = this.#tail;
    const held = this.#held;
    if (!this.#matchStarts.includes(tail.length - held.length)) return false;
    if (held.length === 1 && mayRepeatLegitimately(held[0])) return false;
    // Lines that recur anyway, such as heartbeats without times, prove nothing.
    return held.some((line) => tail.indexOf(line) === tail.lastIndexOf(line));
  }

  /** Call after each file. */
  flush(): void {
    this.#tail = [];
    this.#matchStarts = [];
    for (const raw of this.#held.splice(0)) this.#rememberAndEmit(raw);
  }

  #rememberAndEmit(raw: string): void {
    if (this.#newer.length === MAX_LINES || this.#newerChars > MAX_CHARS) {
      this.#older = this.#newer;
      this.#newer = [];
      this.#newerChars = 0;
    }
    this.#newer.push(raw);
    this.#newerChars += raw.length;
    this.#emit(raw);
  }
}

function positionsOf(line: string, lines: readonly string[]): readonly number[] {
  const positions: number[] = [];
  for (let at = lines.indexOf(line); at >= 0; at = lines.indexOf(line, at + 1)) positions.push(at);
  return positions;
}

/** Hosts do log equal steps within one millisecond, but no tick with the same random number. */
function mayRepeatLegitimately(raw: string): boolean {
  return raw.includes("message") && raw.includes("}}") && !raw.includes("random");
}
