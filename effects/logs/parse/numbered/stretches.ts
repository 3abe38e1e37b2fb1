// Divides the sorted lines of one recorder into stretches that can each be replayed. A replay needs the states in a
// header, and then every following line. So a stretch ends where a line is missing, and the lines up to the next header
// form a stretch without states. A row is the position of an event in the `EventPacker`.
import type { NodeId } from "../../../../core/entry.ts";
import type { LogEvent } from "../../events/log_event.ts";

/** Lines with consecutive numbers. */
export interface Stretch {
  /** The states in which it begins. Null if they are unknown. */
  readonly header: readonly LogEvent[] | null;
  /** The rows of its other events in the packer. */
  readonly rows: Uint32Array;
  /** The row of each node's first event. */
  readonly firstRows: ReadonlyMap<NodeId, number>;
}

/** Divides rows into stretches, which share one array. */
export class StretchBuilder {
  readonly #rows: Uint32Array;
  #length = 0;
  readonly #stretches: { header: Stretch["header"]; firstRows: Map<NodeId, number>; start: number }[] = [];

  constructor(maxRows: number) {
    this.#rows = new Uint32Array(maxRows);
  }

  /** Call for each line. A stretch with a header ends at a gap, and one without ends at the next header. */
  beginIfNeeded(header: Stretch["header"], followsGap: boolean): void {
    const current = this.#stretches.at(-1);
    const begins = current === undefined || (current.header === null ? header !== null : followsGap);
    if (begins) this.#stretches.push({ header, firstRows: new Map(), start: this.#length });
  }

  addEvent(node: NodeId, row: number): void {
    const { firstRows } = this.#stretches[this.#stretches.length - 1];
    if (!firstRows.has(node)) firstRows.set(node, row);
    this.#push(row);
  }

  addStatements(rows: readonly number[]): void {
    for (const row of rows) this.#push(row);
  }

  #push(row: number): void {
    this.#rows[this.#length] = row;
    this.#length++;
  }

  finish(): readonly Stretch[] {
    return this.#stretches.map(({ firstRows, header, start }, i) => {
      const end = this.#stretches[i + 1]?.start ?? this.#length;
      return { header, firstRows, rows: this.#rows.subarray(start, end) };
    });
  }
}
