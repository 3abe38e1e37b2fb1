// Reads the files that have numbered lines, and hands each such line to the `RecorderLines` of the recorder that wrote
// it. A recorder's lines may be spread over several files.
//
// A `FileScan` listens to the `LineScanner` of one file. It also notes what else the file has: damaged lines, the
// program's own statements (`raftfold: applied` and `raftfold: test`), and lines of `recordLog` without numbers, which
// are read later by `unnumbered_logs.ts`.
import type { NodeId } from "../../../../core/entry.ts";
import { detached, type Interruption } from "../../events/log_event.ts";
import { MessageStore } from "../../events/message_store.ts";
import { isRecordedLine } from "../../native/log_line.ts";
import { EventPacker } from "../../events/packed_events.ts";
import type { ParseContext } from "../parse_log.ts";
import { lineTooLongError } from "../parse_native.ts";
import type { SavedLine } from "../../lines/saved_line.ts";
import { type LogPart, type Passes, SavedLog } from "../../lines/saved_log.ts";
import { type AppliedLine, AppliedLines, type Neighbor, withoutSuffix } from "./applied_lines.ts";
import { FileEnds, linesAcrossFiles } from "./file_ends.ts";
import { LineDecoder } from "./line_decoder.ts";
import { LineScanner, type ScanListener } from "../../lines/line_scanner.ts";
import type { LineId, NumberedLine } from "../../../recorder/mod.ts";
import { type NumberedFile, NumberedFiles } from "./numbered_files.ts";
import { RecorderLines } from "./recorder_lines.ts";
import type { TestLine } from "./test_spans.ts";

/** A line that cannot be read. Nothing is lost if the line that it claims to be is intact elsewhere. */
export interface Damage extends Pick<Interruption, "cause" | "line"> {
  readonly claimed: LineId | null;
}

export interface ScanContext extends ParseContext {
  readonly maxLineChars: number;
}

export interface ScannedFiles {
  readonly files: NumberedFiles;
  readonly scans: readonly FileScan[];
  readonly recorders: ReadonlyMap<string, RecorderLines>;
}

export function* scanFiles(parts: readonly LogPart[], context: ScanContext): Passes<ScannedFiles> {
  const files = new NumberedFiles();
  const recorders = new Map<string, RecorderLines>();
  const scans: FileScan[] = [];
  let offset = 0;
  for (const part of parts) {
    const file = { ...part, offset };
    files.all.push(file);
    const decoder = new LineDecoder({ statedLogs: context.statedLogs, locate: files.locate });
    const scan = new FileScan(file, recorders, decoder, context);
    offset += yield* scan.read();
    scans.push(scan);
  }
  for (const [scan, found] of linesAcrossFiles(scans, context.maxLineChars)) scan.addLastLine(found);
  return { files, scans, recorders };
}

/** A name must be the same in every file, so it ends before a logger's suffix, or with the string that holds it. */
function testNameIn(text: string, suffix: string): string {
  return (withoutSuffix(text, suffix) ?? text).replace(/\\*".*|',?$/s, "").trim();
}

/** What one file holds. Its lines are counted as in `NumberedFiles`. */
export class FileScan implements ScanListener {
  readonly recorders = new Set<RecorderLines>();
  readonly damage: Damage[] = [];
  readonly ends = new FileEnds();
  /** The lines that begin in this file and end in another. */
  readonly lastLines: NumberedLine[] = [];
  /**
   * The lines, counted within this file, at which it switches from numbered to unnumbered lines of `recordLog` or back.
   * The first switch is to unnumbered ones.
   */
  readonly changes: number[] = [];
  /** The first line of `recordLog` that cannot be read because it has no number, or 0. */
  unreadLine = 0;
  statements: readonly AppliedLine[] = [];
  tests: TestLine[] = [];
  skippedLines = 0;
  lines = 0;
  readonly #allRecorders: Map<string, RecorderLines>;
  readonly #decoder: LineDecoder;
  readonly #packer: EventPacker;
  readonly #maxLineChars: number;
  readonly #applied = new AppliedLines();
  #latest: Neighbor | null = null;

  constructor(
    readonly file: NumberedFile,
    allRecorders: Map<string, RecorderLines>,
    decoder: LineDecoder,
    { maxLineChars, maxPayloadBytes }: ScanContext,
  ) {
    this.#allRecorders = allRecorders;
    this.#decoder = decoder;
    this.#maxLineChars = maxLineChars;
    this.#packer = new EventPacker(maxPayloadBytes === undefined ? null : new MessageStore(maxPayloadBytes));
  }

  /** The nodes that take a step or send a message. */
  get nodes(): ReadonlySet<NodeId> {
    return this.#decoder.reader.nodes;
  }

  get hasMalformed(): boolean {
    return this.#decoder.reader.hasMalformed;
  }

  get ignoredStatements(): readonly number[] {
    return this.#applied.ignored;
  }

  /** Returns the number of lines. */
  *read(): Passes<number> {
    const log = new SavedLog([this.file], this.#maxLineChars);
    const scanner = new LineScanner(this, this.#maxLineChars);
    scanner.quoting = yield* this.#detectQuoting(log);
    this.lines = yield* this.ends.watch(log.read((saved) => {
      const { interruption, isTooLong } = saved;
      if (interruption === undefined) scanner.take(saved);
      else if (isTooLong) throw lineTooLongError(log, interruption);
      else if (interruption.isCertain) this.#addLoss(interruption);
      return true;
    }));
    scanner.finish();

    // The last line may always be unfinished. If any line is damaged, every statement may be truncated too.
    const isBroken = scanner.hasBrokenLines || this.damage.length > 0;
    this.statements = this.#applied.finish(isBroken ? 0 : this.file.offset + this.lines);
    const suffix = this.#latest?.suffix ?? "";
    this.tests = this.tests.map(({ line, name }) => ({ line, name: testNameIn(name, suffix) }));
    return this.lines;
  }

  /** Reads up to the first numbered line, which shows how the file quotes its lines. Statements may precede that. */
  *#detectQuoting(log: SavedLog): Passes<LineScanner["quoting"]> {
    let isFound = false;
    const intact = (): void => {
      isFound = true;
    };
    const scanner = new LineScanner({ intact }, this.#maxLineChars);
    yield* log.read((saved) => {
      scanner.take(saved);
      return !isFound;
    });
    return scanner.quoting;
  }

  /** Adds a line that begins at the end of this file, and ends in another. */
  addLastLine(found: NumberedLine): void {
    this.lastLines.push(found);
    this.#recorderOf(found).add(found, this.file.offset + this.lines, this.#decoder);
  }

  intact(found: NumberedLine, { line }: SavedLine, suffix: string): void {
    const recorder = this.#recorderOf(found);
    const node = recorder.add(found, this.file.offset + line, this.#decoder);
    this.#latest = { recorder, number: found.number, suffix };
    this.#applied.addNumbered(node, this.#latest);
    this.ends.addIntact(recorder.id, found.number);
    if (this.#isUnnumbered) this.changes.push(Math.max(line, this.changes[this.changes.length - 1]));
  }

  damaged({ id, number }: LineId, { line }: SavedLine, cause: string): void {
    const claimed = { id: detached(id), number };
    this.damage.push({ claimed, line: this.file.offset + line, cause: `a numbered line ${cause}` });
  }

  applied(text: string, { line }: SavedLine): void {
    if (!this.#isUnnumbered || this.#latest !== null) this.#applied.add(text, this.file.offset + line);
  }

  test(text: string, { line }: SavedLine): void {
    this.tests.push({ name: detached(text), line: this.file.offset + line });
  }

  unnumbered({ line, text }: SavedLine): void {
    if (!isRecordedLine(text)) this.unreadLine ||= this.file.offset + line;
    else if (!this.#isUnnumbered) this.changes.push(line);
  }

  unrelated(): void {
    if (!this.#isUnnumbered) this.skippedLines++;
  }

  get #isUnnumbered(): boolean {
    return this.changes.length % 2 === 1;
  }

  /** A collector may also lose other output. If the next number is there, it has lost nothing that matters. */
  #addLoss({ cause, line }: Interruption): void {
    const claimed = this.#latest && { id: this.#latest.recorder.id, number: this.#latest.number + 1 };
    this.damage.push({ claimed, line: this.file.offset + line, cause });
  }

  #recorderOf({ id }: LineId): RecorderLines {
    if (this.#latest?.recorder.id === id) return this.#latest.recorder;
    const recorder = this.#allRecorders.get(id) ?? new RecorderLines(detached(id), this.#packer);
    if (!this.recorders.has(recorder)) this.#allRecorders.set(recorder.id, recorder);
    this.recorders.add(recorder);
    return recorder;
  }
}
