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
import { type Stretch, StretchBuilder } from "./stretches.ts";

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
  /** The number of the line that was added last. */
  #latest = 0;
  /** Whether the numbers have only risen so far. */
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
    const sorted = this.#isSorted ? null : sortedPositions(numbers, (i) => fileOf(this.#lines.get(i)));
    const stretches = new StretchBuilder(numbers.length + this.#statementCount);
    const gaps: Gap[] = [];
    let messages = 0;
    const previous = { number: 0, line: 0, checksum: 0 };
    for (let position = 0; position < numbers.length; position++) {
      const i = sorted === null ? position : sorted[position];
      const number = numbers.get(i);
      const line = this.#lines.get(i);
      if (number === previous.number) {
        if (this.#checksums.get(i) !== previous.checksum) listener.conflict(number, line, previous.line);
        continue;
      }
      listener.follows(previous.line, line);

      const followsGap = number > previous.number + 1;
      if (followsGap) gaps.push({ first: previous.number + 1, last: number - 1, line });
      this.#addToStretches(stretches, i, followsGap);
      if (this.#isMessage(i)) messages++;

      previous.number = number;
      previous.line = line;
      previous.checksum = this.#checksums.get(i);
    }
    return { stretches: stretches.finish(), gaps, lastNumber: previous.number, messages };
  }

  /** Adds the line at position `i`, and the statements that follow it. */
  #addToStretches(stretches: StretchBuilder, i: number, followsGap: boolean): void {
    const node = this.#nodes.get(i);
    const header = node === HEADER ? this.#headers.get(i) : undefined;
    stretches.beginIfNeeded(header ?? null, followsGap);
    if (node !== HEADER) stretches.addEvent(node, this.#rows.get(i));
    if (this.#statementCount > 0) stretches.addStatements(this.#statements.get(this.#numbers.get(i)) ?? []);
  }

  #isMessage(i: number): boolean {
    return this.#nodes.get(i) !== HEADER && !this.#states.has(this.#numbers.get(i));
  }
}

/**
 * The positions of `numbers`, sorted by number. Of the copies of a line, the one in the longest sequence of consecutive
 * numbers comes first. It is the original, whose place shows the order of the files and the processes.
 */
function sortedPositions(numbers: PackedNumbers, fileAt: (position: number) => unknown): Uint32Array {
  const { lengths, sequenceOf } = findSequences(numbers, fileAt);
  return sequenceOf.map((_, i) => i)
    .sort((a, b) => numbers.get(a) - numbers.get(b) || lengths[sequenceOf[b]] - lengths[sequenceOf[a]] || a - b);
}

/**
 * Assigns each position to a sequence of consecutive numbers. A line that follows a higher number in its file stays in
 * sequence 0, and does not count for its length.
 */
function findSequences(
  numbers: PackedNumbers,
  fileAt: (position: number) => unknown,
): { readonly sequenceOf: Uint32Array; readonly lengths: readonly number[] } {
  const sequenceOf = new Uint32Array(numbers.length);
  const lengths = [0];
  let file: unknown = null;
  let highestInFile = -1;
  for (let i = 0; i < numbers.length; i++) {
    const ownFile = fileAt(i);
    if (ownFile !== file) highestInFile = -1;
    file = ownFile;
    const number = numbers.get(i);
    if (number <= highestInFile) continue;
    if (number > highestInFile + 1) lengths.push(0);
    highestInFile = number;
    sequenceOf[i] = lengths.length - 1;
    lengths[sequenceOf[i]]++;
  }
  return { sequenceOf, lengths };
}
