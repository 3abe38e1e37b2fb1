// Joins the parts of a numbered line. A process manager such as pm2 may put its prefix before each part, and only the
// checksum can show how much of a part is that prefix. So the parts are joined in several ways at once.
import { OpenObject } from "./wrapped_lines.ts";

const MAX_PREFIX_CHARS = 500;

/** A part may begin like the text before the first one by chance, so this many shorter prefixes are tried too. */
const MAX_PREFIXES = 8;

/** One way to join the parts. */
class Joining {
  readonly #object: OpenObject;

  /** `prefix` is the shape of what is removed from each later part. */
  constructor(public text: string, readonly prefix: readonly string[]) {
    this.#object = new OpenObject(text);
  }

  get isClosed(): boolean {
    return this.#object.isClosed;
  }

  /** A line without the prefix is other output. */
  add(part: string): void {
    const tokens = this.prefix.length === 0 ? [] : tokensOf(part).slice(0, this.prefix.length);
    if (!this.prefix.every((shape, i) => shape === shapeOf(tokens[i] ?? ""))) return;
    const own = part.slice(tokens.join("").length);
    this.text += own;
    this.#object.add(own);
  }
}

export class SplitLine {
  /** The parts as they are. */
  readonly whole: Joining;
  /** Null until the second part shows what it has in common with the first. */
  #stripped: readonly Joining[] | null = null;
  readonly #before: string;
  /** The length of all parts. */
  chars: number;

  /** `start` is the first part, and `before` is the text before it on its line. */
  constructor(start: string, before: string) {
    this.whole = new Joining(start, []);
    this.#before = before;
    this.chars = start.length;
  }

  /** Whether the object has ended in every way of joining. */
  get isClosed(): boolean {
    return this.whole.isClosed && (this.#stripped ?? []).every(({ isClosed }) => isClosed);
  }

  /** Returns the texts whose objects end in this part. */
  add(part: string): readonly string[] {
    this.#stripped ??= prefixesOf(this.#before, part).map((prefix) => new Joining(this.whole.text, prefix));
    this.chars += part.length;
    const open = [this.whole, ...this.#stripped].filter(({ isClosed }) => !isClosed);
    for (const one of open) one.add(part);
    return open.filter(({ isClosed }) => isClosed).map(({ text }) => text);
  }
}

/** The shapes with which both texts begin, the longest first. */
function prefixesOf(a: string, b: string): readonly (readonly string[])[] {
  const [shapes, others] = [a, b].map((text) => tokensOf(text).map(shapeOf));
  const common = [...shapes, null].findIndex((shape, i) => shape !== others[i]);
  return Array.from({ length: Math.min(common, MAX_PREFIXES) }, (_, i) => shapes.slice(0, common - i));
}

function tokensOf(text: string): readonly string[] {
  return text.slice(0, MAX_PREFIX_CHARS).match(/\w+|[^]/g) ?? [];
}

/** Times, counters and ids change from line to line. */
function shapeOf(token: string): string {
  return /\d/.test(token) ? "0" : token;
}
