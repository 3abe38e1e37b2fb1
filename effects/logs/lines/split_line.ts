// Reassembles a numbered line of `recordLog` that arrives in several parts, for `LineScanner`.
//
// A process manager such as pm2 may put its prefix before each part:
//
//   0|app | 10:00:01 {"raftfold":"…","node":1,"mes
//   0|app | 10:00:02 sage":{"type":"Tick"}}
//
// The length of that prefix is unknown. So several candidates are built at once, each with a different prefix removed,
// and the caller keeps the one whose checksum is valid.
import { OpenObject } from "./wrapped_lines.ts";

const MAX_PREFIX_CHARS = 500;

/** A part may begin like the text before the first one by chance, so this many shorter prefixes are tried too. */
const MAX_PREFIXES = 8;

/** The parts so far, joined on the assumption that each has a given prefix. */
class Candidate {
  readonly #object: OpenObject;

  /** `prefix` is the shape of what is removed from each later part. */
  constructor(public text: string, readonly prefix: readonly string[]) {
    this.#object = new OpenObject(text);
  }

  get isClosed(): boolean {
    return this.#object.isClosed;
  }

  /** Appends a part without its prefix. A line that lacks the prefix is unrelated output, and is skipped. */
  add(part: string): void {
    const tokens = this.prefix.length === 0 ? [] : tokensOf(part).slice(0, this.prefix.length);
    if (!this.prefix.every((shape, i) => shape === shapeOf(tokens[i] ?? ""))) return;
    const content = part.slice(tokens.join("").length);
    this.text += content;
    this.#object.add(content);
  }
}

export class SplitLine {
  /** The candidate that assumes no prefix. */
  readonly whole: Candidate;
  /** The candidates that remove a prefix. Null until the second part shows what it has in common with the first. */
  #stripped: readonly Candidate[] | null = null;
  readonly #before: string;
  /** The length of all parts. */
  chars: number;

  /** `start` is the first part, and `before` is the text before it on its line. */
  constructor(start: string, before: string) {
    this.whole = new Candidate(start, []);
    this.#before = before;
    this.chars = start.length;
  }

  /** Whether the JSON object has ended in every candidate. */
  get isClosed(): boolean {
    return this.whole.isClosed && (this.#stripped ?? []).every(({ isClosed }) => isClosed);
  }

  /** Adds the next part. Returns the text of each candidate whose object ends in it. */
  add(part: string): readonly string[] {
    this.#stripped ??= commonPrefixes(this.#before, part).map((prefix) => new Candidate(this.whole.text, prefix));
    this.chars += part.length;
    const open = [this.whole, ...this.#stripped].filter(({ isClosed }) => !isClosed);
    for (const candidate of open) candidate.add(part);
    return open.filter(({ isClosed }) => isClosed).map(({ text }) => text);
  }
}

/** The sequences of token shapes with which both texts begin, the longest first. */
function commonPrefixes(a: string, b: string): readonly (readonly string[])[] {
  const shapes = tokensOf(a).map(shapeOf);
  const otherShapes = tokensOf(b).map(shapeOf);
  let length = 0;
  while (length < shapes.length && shapes[length] === otherShapes[length]) length++;
  return Array.from({ length: Math.min(length, MAX_PREFIXES) }, (_, i) => shapes.slice(0, length - i));
}

/** Splits the start of a text into words and single other characters. */
function tokensOf(text: string): readonly string[] {
  return text.slice(0, MAX_PREFIX_CHARS).match(/\w+|[^]/g) ?? [];
}

/** All tokens with a digit have the same shape, because times, counters and ids change from line to line. */
function shapeOf(token: string): string {
  return /\d/.test(token) ? "0" : token;
}
