// Collects the numbered lines of one recorder in any order, and returns them sorted, as stretches of consecutive
// numbers.
//
// A log can have millions of lines. So each is decoded when it is found, and its event is stored as a "row" of the
// `EventPacker`. This class keeps only a few integers per line, in parallel arrays, and sorts those.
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

/** Stands for the node of a header. */
const HEADER: NodeId = 0;

export class RecorderLines {
  /** One element for each line, in the order of arrival. The row of a header is unused. */
  readonly #numbers = new PackedNumbers();
  readonly #checksums = new PackedNumbers();
  readonly #lines = new PackedNumbers();
  readonly #nodes = new PackedNumbers();
  readonly #rows = new PackedNumbers();
  /** The states of each header, by its position in those arrays. */
  readonly #headers = new Map<number, readonly LogEvent[]>();
  /** The numbers of the lines that hold a state instead of a message. */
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
    this.#nodes.push(HEADER);
    return HEADER;
  }

  addStatement(afterNumber: number, event: LogEvent): void {
    pushTo(this.#statements, afterNumber, this.packer.length);
    this.packer.push(event);
    this.#statementCount++;
  }

  /** Sorts the lines, drops exact copies, and finds the gaps. `fileOf` identifies the file of a line. */
  inOrder(fileOf: (line: number) => unknown, listener: OrderListener): OrderedLines {
    const numbers = this.#numbers;
    const sorted = this.#isSorted ? null : this.#sortedPositions(fileOf);
    const stretches = new StretchBuilder(numbers.length + this.#statementCount);
    const gaps: Gap[] = [];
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

      const followsGap = number > lastNumber + 1;
      if (followsGap) gaps.push({ first: lastNumber + 1, last: number - 1, line });
      const node = this.#nodes.get(i);
      stretches.beginIfNeeded(node === HEADER ? this.#headers.get(i) ?? null : null, followsGap);
      if (node !== HEADER) {
        stretches.addEvent(node, this.#rows.get(i));
        if (!this.#states.has(number)) messages++;
      }
      if (this.#statementCount > 0) stretches.addStatements(this.#statements.get(number) ?? []);

      lastNumber = number;
      lastLine = line;
      lastChecksum = this.#checksums.get(i);
    }
    return { stretches: stretches.finish(), gaps, lastNumber, messages };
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

/** Divides rows into stretches, which share one array. */
class StretchBuilder {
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
    this.#rows[this.#length++] = row;
  }

  addStatements(rows: readonly number[]): void {
    for (const row of rows) this.#rows[this.#length++] = row;
  }

  finish(): readonly Stretch[] {
    return this.#stretches.map(({ firstRows, header, start }, i) => {
      const end = this.#stretches[i + 1]?.start ?? this.#length;
      return { header, firstRows, rows: this.#rows.subarray(start, end) };
    });
  }
}
