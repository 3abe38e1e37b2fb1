// A candidate is a file in a directory that may be a message log. Its "opening" is what its first lines show: a header, steps,
// or other text. A "rotation" is the series of files that log rotation has made of one log, such as `a.jsonl.2`, `a.jsonl.1`
// and `a.jsonl`.
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import type { TextLinesOptions } from "../../base/input/text_lines.ts";
import {
  type Generation,
  type Opening,
  openingOf,
  opensAsNative,
  opensWithMessages,
  runPasses,
  SavedLog,
} from "../../logs/mod.ts";
import type { LogNames } from "./log_files.ts";
import { readFileLines } from "./log_lines.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";

export interface Candidate extends Generation {
  readonly opening: Opening;
  /** Why it cannot be read, if it cannot. */
  readonly obstacle: string | null;
}

/** The files that were rotated from one, the oldest first. */
export type Rotation = readonly Candidate[];

/** A number of any length may remain, although it does not order the file among the rotated ones. */
export const NATIVE_NAME = /\.jsonl(?:[.-]\d+)?$/;

/** Kubernetes has `POD/CONTAINER/0.log`. That level is searched only if the others have no log. */
export const MAX_LOG_DEPTH = 2;

export const NO_NAMES: LogNames = { files: [], links: [] };

/** Any file may be opened here, such as a large one of JSON data. */
const MAX_OPENING_CHARS = 2 ** 26;

const UNREADABLE = "it cannot be opened. Check its permissions";

const NOT_OPENED: Opening = {
  kind: "text",
  isRecorded: false,
  isProgramOutput: false,
  isFirstStart: false,
  beginsWithinLine: false,
  nodes: [],
  at: null,
  clock: null,
};

/** Reads the first lines of each file. */
export async function openCandidates(files: readonly Generation[]): Promise<Rotation> {
  const candidates: Candidate[] = [];
  for (const candidate of files) {
    const { name } = candidate;
    const obstacle = await readFirstBytes(name, SIGNATURE_BYTES).then(describeOtherCompression, () => UNREADABLE);
    const source = { name, open: (decoding: TextLinesOptions) => readFileLines(name, decoding) };
    const log = new SavedLog([{ file: 0, name }], MAX_OPENING_CHARS);
    const opening = obstacle === null ? await runPasses(openingOf(log), [source]) : NOT_OPENED;
    candidates.push({ ...candidate, opening, obstacle });
  }
  return candidates;
}

export function isNative({ opening }: Candidate): boolean {
  return opensAsNative(opening);
}

export function hasMessages({ opening }: Candidate): boolean {
  return opensWithMessages(opening);
}
