// Builds the error for a path that has no recording. It says what was found instead, and suggests nearby recordings.
import * as O from "fp-ts/lib/Option.js";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { BadInput } from "../../base/input/bad_input.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { checkFile } from "../../base/input/reader.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { SUPPORTED_FORMATS } from "../../logs/mod.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";
import { ARCHIVE } from "./archives.ts";
import { MAX_LOG_DEPTH } from "./log_candidates.ts";
import { clustersBelow, MAX_SEARCH_DEPTH, recordingsIn } from "./search_folder.ts";
import { parentDirectory } from "./segment_files.ts";
import type { SkippedFile } from "./read_recordings.ts";

export async function noRecordingError(path: string, skipped: readonly SkippedFile[] = []): Promise<BadInput> {
  const unread = skipped.find(({ mayHoldMessages }) => mayHoldMessages);
  if (unread !== undefined) {
    const otherwise = unread.reason === ARCHIVE ? ` Nothing else in ${path} is a recording or a message log.` : "";
    return new BadInput(`${unread.file}: ${unread.reason}.${otherwise}`);
  }
  const info = await stat(path).catch(() => null);
  if (info?.isDirectory()) return new BadInput(await describeEmptyDirectory(path));
  if (info === null) {
    const near = await findNearbyRecordings(path);
    if (near.length > 0) {
      return new BadInput(
        `${path}: there is no such file or directory. There are recordings in ${formatSuggestions(near)}.`,
      );
    }
  }
  try {
    await checkFile(path);
  } catch (error) {
    if (error instanceof BadInput) return error;
    throw error;
  }
  const compression = describeOtherCompression(await readFirstBytes(path, SIGNATURE_BYTES));
  return new BadInput(`${path}: ${compression ?? `not a recording or message log. ${SUPPORTED_FORMATS}`}.`);
}

async function describeEmptyDirectory(folder: string): Promise<string> {
  const clusters = await clustersBelow(folder);
  if (clusters.length > 1) {
    const places = formatSuggestions(clusters.map(({ folder }) => folder));
    return `${folder}: this directory contains recordings of several clusters. Name one: ${places}.`;
  }
  const data = await dataDirectoryIn(folder);
  if (data !== null) {
    return `${data}: this is a node's data directory, which holds its Raft log and no recording. To run your state ` +
      "machine on that log, pass the directory to readHistory, and the result to checkMachine. To record a node, pass " +
      "a fileRecorder to startNode, or use serve --record <folder>.";
  }
  return `${folder}: there is no recording in this folder. It was searched ${MAX_SEARCH_DEPTH} levels down for files such as ` +
    "00000001.recording. Nodes write them with serve --record <folder>, and start records automatically " +
    "(in <data>/<node>/recording, unless --no-view is given). " +
    `No log file in it has Raft messages either, down to ${MAX_LOG_DEPTH} levels of subdirectories.`;
}

/** The directory of a node's storage that is `folder`, or is up to `depth` levels below it. */
async function dataDirectoryIn(folder: string, depth: number = 2): Promise<string | null> {
  if (O.isSome(fileStorage(folder).peekIdentity?.() ?? O.none)) return folder;
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  for (const { name } of depth === 0 ? [] : entries.filter((entry) => entry.isDirectory())) {
    const found = await dataDirectoryIn(join(folder, name), depth - 1);
    if (found !== null) return found;
  }
  return null;
}

/** Finds directories with recordings near a path that does not exist. */
async function findNearbyRecordings(path: string): Promise<readonly string[]> {
  let folder = path.replace(/[\\/]+$/, "");
  for (let up = 0; up < MAX_PARENTS_SEARCHED; up++) {
    folder = parentDirectory(folder);
    if (!(await stat(folder).catch(() => null))?.isDirectory()) continue;
    if ((await recordingsIn(folder).catch(() => [])).length > 0) return [folder];
    return (await clustersBelow(folder)).map(({ folder }) => folder);
  }
  return [];
}

/** The number of parent directories searched for suggestions. */
const MAX_PARENTS_SEARCHED = 2;

const MAX_SUGGESTIONS = 5;

function formatSuggestions(places: readonly string[]): string {
  // A lone dot would merge with the period that ends the sentence.
  const shown = places.slice(0, MAX_SUGGESTIONS).map((place) => place === "." ? "the current directory" : place);
  return shown.join(", ") + (places.length > MAX_SUGGESTIONS ? ", …" : "");
}
