/**
 * A file of a {@linkcode MemoryDisk}: its visible contents, its durable contents and the unsynced changes.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import type { Random } from "../random/random.ts";

/** The sector size in bytes. */
const SECTOR = 512;

/** A change that is not durable yet. */
type Change =
  | { readonly type: "write"; readonly at: number; readonly bytes: Bytes }
  | { readonly type: "size"; readonly size: number };

/** A file's data, independent of its name, like an inode. */
export class MemoryFile {
  readonly content = new Content();
  readonly #durable = new Content();
  #changes: Change[] = [];
  /** The number of changes already removed from the front of `#changes`. */
  #settled = 0;

  /** `bytes` is the initial, durable content. */
  constructor(bytes?: Bytes) {
    if (bytes === undefined) return;
    this.content.write(bytes, 0);
    this.#durable.write(bytes, 0);
  }

  write(bytes: Bytes, at: number): void {
    this.#change({ type: "write", at, bytes: bytes.slice() });
  }

  resize(size: number): void {
    this.#change({ type: "size", size });
  }

  /** Returns a token for `settle` or `lose` that covers all changes so far. */
  mark(): number {
    return this.#settled + this.#changes.length;
  }

  /** Makes the changes before `mark` durable. */
  settle(mark: number): void {
    for (const change of this.#forget(mark)) apply(this.#durable, change);
  }

  /** Models a failed fsync: the changes before `mark` stay visible, but no later sync makes them durable. */
  lose(mark: number): void {
    this.#forget(mark);
  }

  /** Flips a bit of the byte at `at`, as a failing disk does. */
  flip(at: number, bit: number): void {
    this.content.flip(at, bit);
    this.#durable.flip(at, bit);
  }

  /** Returns the file as a crash could leave it, with a random subset of the unsynced changes. */
  afterCrash(random: Random): MemoryFile {
    const survivor = this.#durable.copy();
    const outcome = OUTCOMES[Math.floor(random.next() * OUTCOMES.length)];
    const last = Math.floor(random.next() * (this.#changes.length + 1));
    this.#changes.forEach((change, i) => {
      const survival = survivalOf(outcome, i - last, random);
      if (survival === "whole") apply(survivor, change);
      else if (survival === "torn") tear(survivor, change, random);
    });
    return new MemoryFile(survivor.view());
  }

  #change(change: Change): void {
    apply(this.content, change);
    this.#changes.push(change);
  }

  #forget(mark: number): readonly Change[] {
    const count = Math.max(mark - this.#settled, 0);
    const forgotten = this.#changes.slice(0, count);
    this.#changes = this.#changes.slice(count);
    this.#settled += count;
    return forgotten;
  }
}

/** Which unsynced changes survive a crash: none, all, a prefix followed by a torn write, or a random subset. */
const OUTCOMES = ["none", "all", "first", "first", "some", "some"] as const;

/** Decides whether one change survives. `distance` is its position relative to the end of the surviving prefix. */
function survivalOf(outcome: typeof OUTCOMES[number], distance: number, random: Random): "whole" | "torn" | "lost" {
  switch (outcome) {
    case "none":
      return "lost";
    case "all":
      return "whole";
    case "first":
      return distance < 0 ? "whole" : distance === 0 ? "torn" : "lost";
    case "some":
      return random.next() < 0.5 ? "torn" : random.next() < 0.5 ? "whole" : "lost";
  }
}

function apply(content: Content, change: Change): void {
  if (change.type === "write") content.write(change.bytes, change.at);
  else content.resize(change.size);
}

// Sectors reach the disk in any order, and power loss can interrupt a sector. The file may also have grown without its
// data being written.
function tear(content: Content, change: Change, random: Random): void {
  if (change.type === "size") return apply(content, change);
  const { at, bytes } = change;
  if (random.next() < 0.3) return content.write(bytes.subarray(0, Math.floor(random.next() * (bytes.length + 1))), at);
  const share = random.next();
  if (random.next() < 0.5) content.resize(Math.max(content.length, at + bytes.length));
  for (let from = 0; from < bytes.length;) {
    const to = Math.min(from + SECTOR - (at + from) % SECTOR, bytes.length);
    if (random.next() < share) content.write(bytes.subarray(from, to), at + from);
    from = to;
  }
}

class Content {
  #bytes = new Uint8Array(0);
  #size = 0;

  get length(): number {
    return this.#size;
  }

  view(): Bytes {
    return this.#bytes.subarray(0, this.#size);
  }

  copy(): Content {
    const copy = new Content();
    copy.write(this.view(), 0);
    return copy;
  }

  write(bytes: Bytes, at: number): void {
    if (bytes.length === 0) return;
    if (at + bytes.length > this.#size) this.resize(at + bytes.length);
    this.#bytes.set(bytes, at);
  }

  resize(size: number): void {
    if (size > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(size, this.#bytes.length * 2));
      grown.set(this.view());
      this.#bytes = grown;
    }
    if (size < this.#size) this.#bytes.fill(0, size, this.#size);
    this.#size = size;
  }

  flip(at: number, bit: number): void {
    if (at < this.#size) this.#bytes[at] ^= 1 << bit;
  }
}
