// The applied entries that wait in memory for their file, with the results that the node has had for them.
import { type Entry, isConfChange } from "../../../core/entry.ts";
import { isStamped } from "../session/stamp.ts";
import { type Point, type Run, RUN_BYTES } from "./format.ts";

/** The cluster never waits for the archive. Beyond this size, the backlog is dropped. */
const MAX_BYTES = 64 << 20;

/** The memory of an entry besides its data. */
const ENTRY_BYTES = 100;

/** The running hashes at the end of a batch, as far as the machine has them. */
export interface Results {
  readonly index: number;
  readonly rows: number | null;
  readonly replies: number | null;
}

export class Backlog {
  /** In ascending order. A snapshot from a peer leaves a gap. */
  #entries: Entry[] = [];
  #results: Results[] = [];
  #bytes = 0;

  get first(): number | undefined {
    return this.#entries[0]?.index;
  }

  add(entries: readonly Entry[], results: Results): void {
    if (this.#bytes > MAX_BYTES) this.dropThrough(Infinity);
    for (let i = 0; i < entries.length; i++) {
      this.#entries.push(entries[i]);
      this.#bytes += sizeOf(entries[i]);
    }
    this.#results.push(results);
  }

  /** Call when a snapshot has replaced the state, which may have been wrong. */
  forgetResults(): void {
    this.#results = [];
  }

  /** The results at `index` stay, because the replies of the next run are counted from there. */
  dropThrough(index: number): void {
    const dropped = this.#entries.splice(0, countWhile(this.#entries, (entry) => entry.index <= index));
    for (const entry of dropped) this.#bytes -= sizeOf(entry);
    this.#results.splice(0, countWhile(this.#results, (results) => results.index < index));
  }

  /** The first entries, up to a gap or to `last`. */
  entriesThrough(last: number): readonly Entry[] {
    const first = this.first ?? 0;
    return this.#entries.slice(0, countWhile(this.#entries, ({ index }, i) => index === first + i && index <= last));
  }

  /** Divides consecutive `entries` into runs, and adds their results. Changes of the backlog do not affect the iterator. */
  runsOf(entries: readonly Entry[]): Iterable<Omit<Run, "abandoned" | "marks">> {
    return runsOf(entries, [...this.#results]);
  }
}

function* runsOf(
  entries: readonly Entry[],
  all: readonly Results[],
): Generator<Omit<Run, "abandoned" | "marks">, void> {
  let position = 0;
  for (let start = 0; start < entries.length;) {
    let end = start;
    for (let bytes = 0; end < entries.length && bytes < RUN_BYTES; end++) bytes += sizeOf(entries[end]);
    const before = entries[start].index - 1;
    const last = entries[end - 1].index;
    const rows: Point[] = [];
    const replies: Point[] = [];
    while (position > 0 && all[position - 1].index >= before) position--;
    for (; position < all.length && all[position].index <= last; position++) {
      const { index, ...hashes } = all[position];
      // Every replay ends a batch before a timestamp, and so does every point in time. Other results would only take space.
      const isKept = index === before || index === last ||
        (index > before && beginsBatch(entries[start + index - before]));
      if (isKept && hashes.rows !== null && index > before) rows.push({ index, hash: hashes.rows });
      if (isKept && hashes.replies !== null) replies.push({ index, hash: hashes.replies });
    }
    yield { entries: entries.slice(start, end), rows, replies };
    start = end;
  }
}

function beginsBatch(entry: Entry): boolean {
  return isConfChange(entry) || isStamped(entry.data);
}

function sizeOf({ data }: Entry): number {
  return data.length + ENTRY_BYTES;
}

function countWhile<A>(items: readonly A[], holds: (item: A, position: number) => boolean): number {
  const count = items.findIndex((item, position) => !holds(item, position));
  return count < 0 ? items.length : count;
}
