// Drops the lines with which a rotated file repeats the end of the file before it, as when a log shipper resumes from
// an earlier position.

/** The limits of a repetition that is recognized. */
const MAX_LINES = 1_000;
const MAX_CHARS = 2 ** 22;

export class RepeatedLines {
  readonly #take: (raw: string) => void;
  readonly #skip: (count: number) => void;
  /** The latest lines: at least as many as the limits allow, and at most twice as many. */
  #older: string[] = [];
  #newer: string[] = [];
  #newerChars = 0;
  /** The end of the previous file, and the positions in it from which the held lines repeat it. */
  #tail: readonly string[] = [];
  #starts: readonly number[] = [];
  #held: string[] = [];

  constructor(take: (raw: string) => void, skip: (count: number) => void) {
    this.#take = take;
    this.#skip = skip;
  }

  /** Call before a file that may repeat the previous one. */
  beginFile(): void {
    this.#tail = this.#older.concat(this.#newer);
  }

  push(raw: string): void {
    if (this.#tail.length === 0) return this.#pass(raw);
    const tail = this.#tail;
    const count = this.#held.push(raw);
    this.#starts = count === 1
      ? positionsOf(raw, tail)
      : this.#starts.filter((start) => tail[start + count - 1] === raw);
    if (this.#starts.length === 0) return this.flush();
    // Lines that also occur earlier are a routine, such as ticks and heartbeats without times.
    const isUnique = (line: string): boolean => tail.indexOf(line) === tail.lastIndexOf(line);
    if (!this.#starts.includes(tail.length - count) || !this.#held.some(isUnique)) return;
    if (count === 1 && mayComeTwice(raw)) return;
    this.#skip(this.#held.splice(0).length);
    this.flush();
  }

  /** Call after each file. */
  flush(): void {
    this.#tail = [];
    this.#starts = [];
    for (const raw of this.#held.splice(0)) this.#pass(raw);
  }

  #pass(raw: string): void {
    if (this.#newer.length === MAX_LINES || this.#newerChars > MAX_CHARS) {
      this.#older = this.#newer;
      this.#newer = [];
      this.#newerChars = 0;
    }
    this.#newer.push(raw);
    this.#newerChars += raw.length;
    this.#take(raw);
  }
}

function positionsOf(line: string, lines: readonly string[]): readonly number[] {
  const positions: number[] = [];
  for (let at = lines.indexOf(line); at >= 0; at = lines.indexOf(line, at + 1)) positions.push(at);
  return positions;
}

/** Hosts do log equal steps within one millisecond, but no tick with the same random number. */
function mayComeTwice(raw: string): boolean {
  return raw.includes("message") && raw.includes("}}") && !raw.includes("random");
}
