// Translates etcd-io/raft recordings to native ones, so that other tools need only one format. A file can hold many
// independent runs.
import * as E from "fp-ts/lib/Either.js";
import { BadInput } from "../../base/input/bad_input.ts";
import { isBlank } from "../../base/input/text_lines.ts";
import { type Place, RecordingError } from "../recording/record.ts";
import { parseLine } from "./parse_line.ts";
import type { HeaderLine } from "./recorded.ts";
import { RunTranslator, type TranslatedRun } from "./run_translator.ts";

/** Options for {@linkcode translateRun}. */
export interface TranslateOptions {
  /** The name of the run to translate; needed if the file holds several. */
  readonly run?: string | undefined;
  /** Whether to fail if the reducer disagrees with the recording. Default: true. */
  readonly verify?: boolean | undefined;
}

type LineBatches = AsyncIterable<readonly string[]> | Iterable<readonly string[]>;

/** Whether the first line of a file is the header of an etcd-io/raft recording. */
export function isEtcdHeader(text: string): boolean {
  const line = parseLine(text);
  return E.isRight(line) && "run" in line.right;
}

/**
 * Translates one run. Throws {@linkcode BadInput} if the run is missing or ambiguous, and {@linkcode RecordingError}
 * for an invalid line.
 */
export async function translateRun(
  file: string,
  lines: LineBatches,
  options: TranslateOptions = {},
): Promise<TranslatedRun> {
  const reading = new FileTranslator(
    file,
    options.verify,
    (name, number) => name === (options.run ?? name) && number === 1,
  );
  let found: TranslatedRun | null = null;
  for await (const some of lines) for (const line of some) found = reading.take(line) ?? found;
  found = reading.finish() ?? found;
  checkRun(file, reading.names, options.run);
  if (found === null || found.recordings.length === 0) {
    throw reading.failure("the recording is empty: it holds no steps");
  }
  return found;
}

/** Yields every run of `file` in order, without verifying it against the reducer. */
export async function* translateRuns(file: string, lines: LineBatches): AsyncGenerator<TranslatedRun> {
  const reading = new FileTranslator(file, false, () => true);
  for await (const some of lines) {
    for (const line of some) {
      const run = reading.take(line);
      if (run !== null) yield run;
    }
  }
  const last = reading.finish();
  if (last !== null) yield last;
}

/** The maximum number of run names listed in an error. */
const MAX_LISTED = 3;

/** Throws {@linkcode BadInput} unless `wanted` names a run, or is omitted and the file has exactly one. */
function checkRun(file: string, names: readonly string[], wanted?: string): void {
  if (names.length === 0) throw new BadInput(`${file}: there is no run in this file.`);
  if (wanted === undefined ? names.length === 1 : names.includes(wanted)) return;
  const some = names.slice(0, MAX_LISTED).map((name) => `"${name}"`).join(", ");
  const list = names.length > MAX_LISTED ? `${some} and ${names.length - MAX_LISTED} more` : some;
  const why = wanted === undefined ? "each with its own cluster" : `and none is called "${wanted}"`;
  const runs = names.length === 1 ? "there is one run" : `there are ${names.length} runs`;
  throw new BadInput(`${file}: ${runs} in this file, ${why}. Choose one with --run: ${list}.`);
}

/** Splits a file into runs and translates the selected ones. */
class FileTranslator {
  /** The names of the runs so far. */
  readonly names: string[] = [];
  readonly #file: string;
  readonly #verify: boolean;
  readonly #isWanted: (name: string, number: number) => boolean;
  #line = 0;
  #wanted = 0;
  #run: RunTranslator | null = null;

  /** `isWanted` receives each run's name and the position it would have among the selected runs, from 1. */
  constructor(file: string, verify = true, isWanted: (name: string, number: number) => boolean) {
    this.#file = file;
    this.#verify = verify;
    this.#isWanted = isWanted;
  }

  /** Processes the next line. Returns the previous run if this line starts a new one. */
  take(text: string): TranslatedRun | null {
    this.#line++;
    if (isBlank(text)) return null;
    const line = parseLine(text);
    if (E.isLeft(line)) throw this.failure(line.left);
    if ("run" in line.right) return this.#begin(line.right);
    if (this.names.length === 0) throw this.failure("a run must begin with a header line");
    this.#run?.take(line.right, this.#place);
    return null;
  }

  /** Call after the last line. Returns the last run. */
  finish(): TranslatedRun | null {
    const run = this.#run?.translated() ?? null;
    this.#run = null;
    return run;
  }

  /** An error at the current line. */
  failure(reason: string): RecordingError {
    return new RecordingError(this.#place, reason);
  }

  #begin(header: HeaderLine): TranslatedRun | null {
    const before = this.finish();
    this.names.push(header.run);
    if (this.#isWanted(header.run, this.#wanted + 1)) {
      this.#wanted++;
      this.#run = new RunTranslator(header, this.#verify);
    }
    return before;
  }

  get #place(): Place {
    return { file: this.#file, at: this.#line, unit: "line" };
  }
}
