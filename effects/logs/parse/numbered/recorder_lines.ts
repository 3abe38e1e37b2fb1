// Collects the lines of one recorder in any order, and returns them as stretches of consecutive numbers.
//
// Each line is decoded and packed when it is found, and only its row is sorted later. No order needs the text again.
import type { NodeId } from "../../../../core/entry.ts";
import { PackedNumbers } from "../../../base/collections/packed_numbers.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import type { LogEvent } from "../../events/log_event.ts";
import { endsLikeRecordedHeader, REPEATED_HEADER_END } from "../../native/log_line.ts";
import type { EventPacker } from "../../events/packed_events.ts";
import type { LineDecoder } from "./line_decoder.ts";
import type { NumberedLine } from "../../../recorder/mod.ts";

/** Lines with consecutive numbers. */
export interface Stretch {
  /** The states in which it begins. Null if they are unknown. */
  readonly header: readonly LogEvent[] | null;
  /** The rows of its other events in the packer. */
  readonly rows: Uint32Array;
  /** The row of each node's first event. */
  readonly firstRows: ReadonlyMap<NodeId, number>;
}

/** Missing numbers. */
export interface Gap {
  readonly first: number;
  readonly last: number;
  /** The line of the files that has the next number. */
  readonly line: number;
}

export interface OrderedLines {
  readonly stretches: readonly Stretch[];
  readonly gaps: readonly Gap[];
  readonly lastNumber: number;
  readonly messages: number;
}

/** What the ordering reports. All lines are those of the files. */
export interface OrderListener {
  /** Called for each number, in ascending order. `previous` is 0 for the first. */
  follows(previous: number, line: number): void;
  /** Two different lines have this number. */
  conflict(number: number, line: number, other: number): never;
}

export class RecorderLines {
  /** By line, in the order of arrival. A header has the node 0, and no row of its own. */
  readonly #numbers = new PackedNumbers();
  readonly #checksums = new PackedNumbers();
  readonly #lines = new PackedNumbers();
  readonly #nodes = new PackedNumbers();
  readonly #rows = new PackedNumbers();
  readonly #headers = new Map<number, readonly LogEvent[]>();
  /** By number. */
  readonly #states = new Set<number>();
  /** By number, the rows of the statements that follow the line. */
  readonly #statements = new Map<number, number[]>();
  #statementCount = 0;
  #latest = 0;
  #isSorted = true;
  /** Whether consecutive lines lead from a header to the latest line. */
  #followsHeader = false;

  constructor(readonly id: string, readonly packer: EventPacker) {}

  /** Returns the node that the line concerns, or 0 for a header. */
  add({ checksum, number, text }: NumberedLine, line: number, decoder: LineDecoder): NodeId {
    this.#isSorted &&= number > this.#latest;
    this.#followsHeader &&= number === this.#latest + 1;
    this.#latest = number;
    this.#numbers.push(this.#latest);
    this.#checksums.push(checksum);
    this.#lines.push(line);
    this.#rows.push(this.packer.length);
    if (!endsLikeRecordedHeader(text)) {
      const event = decoder.event(text, line);
      if (event.happened.kind === "state") this.#states.add(number);
      this.packer.push(event);
      this.#nodes.push(event.node);
      return event.node;
    }
    // The fold already has these states, and a long log would fill the memory with them.
    const isRedundant = this.#followsHeader && text.endsWith(REPEATED_HEADER_END);
    if (!isRedundant) this.#headers.set(this.#nodes.length, decoder.header(text, line));
    this.#followsHeader = true;
    this.#nodes.push(0);
    return 0;
  }

  addStatement(afterNumber: number, event: LogEvent): void {
    pushTo(this.#statements, afterNumber, this.packer.length);
    this.packer.push(event);
    this.#statementCount++;
  }

  inOrder(fileOf: (line: number) => unknown, listener: OrderListener): OrderedLines {
    const numbers = this.#numbers;
    const sorted = this.#isSorted ? null : this.#sortedPositions(fileOf);
    const rows = new Uint32Array(numbers.length + this.#statementCount);
    const starts: { header: Stretch["header"]; firstRows: Map<NodeId, number>; start: number }[] = [];
    const gaps: Gap[] = [];
    let count = 0;
    let messages = 0;
    let lastNumber = 0;
    let lastLine = 0;
    let lastChecksum = 0;
    for (let position = 0; position < numbers.length; position++) {
      const i = sorted === null ? position : sorted[position];
      const number = numbers.get(i);
      const line = this.#lines.get(i);
      if (number === lastNumber) {
        if (this.#checksums.get(i) !== lastChecksum) listener.conflict(number, line, lastLine);
        continue;
      }
      listener.follows(lastLine, line);
      const node = this.#nodes.get(i);
      const header = node === 0 ? this.#headers.get(i) ?? null : null;
      const followsGap = number > lastNumber + 1;
      if (followsGap) gaps.push({ first: lastNumber + 1, last: number - 1, line });
      const wasFolded = starts.length > 0 && starts[starts.length - 1].header !== null;
      if (starts.length === 0 || (wasFolded ? followsGap : header !== null)) {
        starts.push({ header, firstRows: new Map(), start: count });
      }
      if (node !== 0) {
        const { firstRows } = starts[starts.length - 1];
        rows[count++] = this.#rows.get(i);
        if (!firstRows.has(node)) firstRows.set(node, rows[count - 1]);
        if (!this.#states.has(number)) messages++;
      }
      if (this.#statementCount > 0) { for (const row of this.#statements.get(number) ?? []) rows[count++] = row; }
      lastNumber = number;
      lastLine = line;
      lastChecksum = this.#checksums.get(i);
    }
    const stretches = starts.map(({ start, ...rest }, i) => (
      { ...rest, rows: rows.subarray(start, starts[i + 1]?.start ?? count) }
    ));
    return { stretches, gaps, lastNumber, messages };
  }

  /**
   * Sorts the lines by number. Of the copies of a line, the one in the longest ascending run of a file comes first. It is
   * the original, whose place shows the order of the files and the processes.
   */
  #sortedPositions(fileOf: (line: number) => unknown): Uint32Array {
    const numbers = this.#numbers;
    const runOf = new Uint32Array(numbers.length);
    const runLengths = [0]; // run 0 has the lines that follow a higher number in their file
    let file: unknown = null;
    let highest = -1;
    for (let i = 0; i < numbers.length; i++) {
      const ownFile = fileOf(this.#lines.get(i));
      if (ownFile !== file) highest = -1;
      file = ownFile;
      if (numbers.get(i) <= highest) continue;
      if (numbers.get(i) > highest + 1) runLengths.push(0);
      highest = numbers.get(i);
      runOf[i] = runLengths.length - 1;
      runLengths[runOf[i]]++;
    }
    return runOf.map((_, i) => i)
      .sort((a, b) => numbers.get(a) - numbers.get(b) || runLengths[runOf[b]] - runLengths[runOf[a]] || a - b);
  }
}
