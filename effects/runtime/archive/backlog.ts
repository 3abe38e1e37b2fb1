// The applied entries that wait in memory for their file, with the results that the node has had for them. They stay in the
// applier's batches, so that only their encoding takes time for each entry.
import { type Entry, isConfChange } from "../../../core/entry.ts";
import { isStamped } from "../session/stamp.ts";
import { type Point, type Run, RUN_BYTES } from "./format.ts";

/** The cluster never waits for the archive. Beyond this size, the backlog is dropped. */
const MAX_BYTES = 64 << 20;

/** The memory of an entry besides its data. */
const ENTRY_BYTES = 100;

/** The running hashes after an entry, as far as the machine has them. */
export interface Results {
  readonly rows: number | null;
  readonly replies: number | null;
}

const NO_RESULTS: Results = { rows: null, replies: null };

/** Consecutive entries, from `first` to `last`. */
export interface Batch {
  readonly entries: readonly Entry[];
  readonly first: number;
  readonly last: number;
  /** The size of their data, or more. */
  readonly bytes: number;
  /** Whether the first entry has a timestamp or changes the members, so that a replay to a time may end before it. */
  readonly isBoundary: boolean;
  readonly before: Results;
  readonly after: Results;
}

export class Backlog {
  /** In ascending order. A snapshot from a peer leaves a gap. */
  #batches: Batch[] = [];
  #memory = 0;
  #latest: Results;

  constructor(results: Results) {
    this.#latest = results;
  }

  get first(): number | undefined {
    return this.#batches[0]?.first;
  }

  /** `entries` is empty if a snapshot has replaced the log that had them. */
  add(entries: readonly Entry[], bytes: number, after: Results): void {
    const before = this.#latest;
    this.#latest = after;
    if (entries.length === 0) return;
    if (this.#memory > MAX_BYTES) this.dropThrough(Infinity);
    const first = entries[0].index;
    const isBoundary = isConfChange(entries[0]) || isStamped(entries[0].data);
    const batch = { entries, first, last: first + entries.length - 1, bytes, isBoundary, before, after };
    this.#batches.push(batch);
    this.#memory += memoryOf(batch);
  }

  /** Call when a snapshot has replaced the state, which may have been wrong. */
  forgetResults(): void {
    this.#batches = this.#batches.map((batch) => ({ ...batch, before: NO_RESULTS, after: NO_RESULTS }));
    this.#latest = NO_RESULTS;
  }

  dropThrough(index: number): void {
    const kept = this.#batches.findIndex(({ last }) => last > index);
    for (const batch of this.#batches.splice(0, kept < 0 ? Infinity : kept)) this.#memory -= memoryOf(batch);
    const [head] = this.#batches;
    if (head === undefined || head.first > index) return;
    const count = index + 1 - head.first;
    this.#batches[0] = { ...head, entries: head.entries.slice(count), first: index + 1, before: NO_RESULTS };
    this.#memory -= count * ENTRY_BYTES;
  }

  /** The first entries, up to a gap or to `last`. */
  through(last: number): readonly Batch[] {
    const batches: Batch[] = [];
    let next = this.first;
    for (const batch of this.#batches) {
      if (batch.first !== next || batch.first > last) break;
      const count = last + 1 - batch.first;
      batches.push(
        batch.last <= last ? batch : { ...batch, entries: batch.entries.slice(0, count), last, after: NO_RESULTS },
      );
      next = batch.last + 1;
    }
    return batches;
  }
}

/** For entries from the log, whose results the node no longer knows. */
export function batchesOf(entries: readonly Entry[]): readonly Batch[] {
  const unknown = { isBoundary: false, before: NO_RESULTS, after: NO_RESULTS };
  return entries.map((entry) => {
    const { data, index } = entry;
    return { entries: [entry], first: index, last: index, bytes: data.length, ...unknown };
  });
}

/** Joins consecutive batches. `abandoned` has the indexes of the commands on which the cluster has given up. */
export function* runsOf(batches: readonly Batch[], abandoned: readonly number[]): Generator<Run, void> {
  for (let start = 0; start < batches.length;) {
    let end = start;
    for (let memory = 0; end < batches.length && memory < RUN_BYTES; end++) memory += memoryOf(batches[end]);
    yield runOf(batches.slice(start, end), abandoned);
    start = end;
  }
}

function runOf(batches: readonly Batch[], allAbandoned: readonly number[]): Run {
  const [{ before, first }] = batches;
  const rows: Point[] = [];
  const replies: Point[] = before.replies === null ? [] : [{ index: first - 1, hash: before.replies }];
  const entries = new Array<Entry>(batches[batches.length - 1].last + 1 - first);
  for (let i = 0; i < batches.length; i++) {
    const batch = batches[i];
    for (let j = 0; j < batch.entries.length; j++) entries[batch.first - first + j] = batch.entries[j];
    // Other results would only take space.
    if (i + 1 < batches.length && !batches[i + 1].isBoundary) continue;
    const { after, last: index } = batch;
    if (after.rows !== null) rows.push({ index, hash: after.rows });
    if (after.replies !== null) replies.push({ index, hash: after.replies });
  }
  const abandoned = allAbandoned.filter((index) => first <= index && index < first + entries.length);
  return { entries, rows, replies, marks: [], abandoned };
}

function memoryOf({ bytes, entries }: Batch): number {
  return bytes + entries.length * ENTRY_BYTES;
}
