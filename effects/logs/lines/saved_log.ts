// A log as it was saved, in one file or in several rotated ones, and the passes over its lines.
//
// The text is never kept. A reader is a generator that yields a pass whenever it needs a file again, so the same code
// serves files, downloads and strings.
import type { TextLinesOptions } from "../../base/input/text_lines.ts";
import { lastUpTo } from "../../base/collections/binary_search.ts";
import { RepeatedLines } from "./repeated_lines.ts";
import { LineRestorer } from "./restore_lines.ts";
import type { SavedLine } from "./saved_line.ts";

/** The lines of a text, in batches. */
export type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

/** Opens a file from its start. Called once per pass. */
export type OpenLines = (options: TextLinesOptions) => LineBatches;

export interface LogSource {
  readonly name: string;
  readonly open: OpenLines;
  /** The longest line that fits into memory, in characters. The same for all sources. Default: 2^28. */
  readonly maxLineChars?: number | undefined;
}

/** A pass over the file with this index. */
export interface FilePass {
  readonly file: number;
  readonly decoding: TextLinesOptions;
  /** Returns false to end the pass early. */
  readonly take: (line: string) => boolean;
}

/** A computation that yields a pass whenever it needs to read a file, and finally returns an `A`. */
export type Passes<A> = Generator<FilePass, A>;

/** Runs the passes over `sources`. */
export async function runPasses<A>(
  passes: Passes<A>,
  sources: readonly LogSource[],
  onBatch: () => void = () => {},
): Promise<A> {
  for (let next = passes.next();; next = passes.next()) {
    if (next.done) return next.value;
    const { decoding, file, take } = next.value;
    for await (const lines of sources[file].open(decoding)) {
      if (!lines.every(take)) break;
      onBatch();
    }
  }
}

/** Half of V8's limit for a string. */
export const MAX_SAVED_LINE_CHARS: number = 2 ** 28;

/**
 * One of the files of a log.
 *
 * @ignore
 */
export interface LogPart {
  /** The position of the file among those that were given. */
  readonly file: number;
  readonly name: string;
  /** Whether its number shows that the file before it is missing. */
  readonly followsGap?: boolean;
  /** If the file also has numbered lines: whether one of its lines belongs to this log. */
  readonly hasLine?: ((line: number) => boolean) | undefined;
}

/**
 * A log whose lines are numbered from 1 through all of its parts.
 *
 * @ignore
 */
export class SavedLog {
  /** The names of all parts. */
  readonly name: string;
  /** Identifies the log, and orders it among the others. */
  readonly index: number;
  /** For each part that a pass has reached, the number of lines before it. */
  readonly #offsets: number[] = [0];
  readonly #maxLineChars: number;

  /** `parts` has the oldest first. */
  constructor(readonly parts: readonly LogPart[], maxLineChars: number = MAX_SAVED_LINE_CHARS) {
    this.name = parts.map(({ name }) => name).join(", ");
    this.index = parts[0].file;
    this.#maxLineChars = maxLineChars;
  }

  get isRotated(): boolean {
    return this.parts.length > 1;
  }

  /** Whether some of its files also have numbered lines. */
  get isMixed(): boolean {
    return this.parts.some(({ hasLine }) => hasLine !== undefined);
  }

  /**
   * A subclass that reorders lines returns a function from a line's number to its position, or to 0 if the line is
   * ignored. Null means that the lines are already in order.
   */
  positions(): ((line: number) => number) | null {
    return null;
  }

  /** Each part as a log of its own. */
  split(): readonly SavedLog[] {
    return this.parts.map((part) => new SavedLog([part], this.#maxLineChars));
  }

  /** The file of a line, and its number there. */
  readonly locate = (line: number): { readonly file: string; readonly line: number } => {
    const at = this.#partOf(line);
    return { file: this.parts[at].name, line: line - this.#offsets[at] };
  };

  #partOf(line: number): number {
    return lastUpTo(this.#offsets.length, (i) => this.#offsets[i], line - 1);
  }

  #hasLine(line: number): boolean {
    const at = this.#partOf(line);
    return this.parts[at].hasLine?.(line - this.#offsets[at]) ?? true;
  }

  /** Such as `node-1.log:12`. */
  describe(number: number): string {
    const { file, line } = this.locate(number);
    return `${file}:${line}`;
  }

  /**
   * Passes the lines to `take` until it returns false, and returns the number of the last. With `isStrict`, invalid
   * text is an error. Other programs' logs may contain any bytes.
   */
  *read(take: (line: SavedLine) => boolean, isStrict: boolean = false): Passes<number> {
    let wantsMore = true;
    const takeIfIncluded = this.isMixed ? (line: SavedLine): boolean => !this.#hasLine(line.line) || take(line) : take;
    const restorer = new LineRestorer((line) => {
      wantsMore &&= takeIfIncluded(line);
    }, this.#maxLineChars);
    const repeats = new RepeatedLines((line) => restorer.push(line), (count) => restorer.line += count);
    const receiver = this.isRotated ? repeats : restorer;
    const decoding = { fatal: isStrict, escapesBytes: true, longest: this.#maxLineChars, mayBeEmpty: true };
    for (const [i, { file, followsGap = false }] of this.parts.entries()) {
      if (!wantsMore) break;
      this.#offsets[i] = restorer.line;
      const cause = followsGap ? "the rotated file before it is missing" : "the log was rotated";
      if (i > 0) restorer.continueIn(cause, followsGap ? "loss" : "seam");
      // Only a log of `recordLog` is harmed by a repeated line. In any other, it looks like a duplicated message.
      if (restorer.isRecorded) repeats.beginFile();
      yield {
        file,
        decoding,
        take(line) {
          receiver.push(line);
          return wantsMore;
        },
      };
      repeats.flush();
    }
    restorer.finish();
    return restorer.line;
  }
}
