// Resolves paths to recordings.
import * as O from "fp-ts/lib/Option.js";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { BadInput } from "../../base/input/bad_input.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { codeOf, describeFileError } from "../../base/input/file_error.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { checkFile } from "../../base/input/reader.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { patternOf, rotationsIn, SUPPORTED_FORMATS } from "../../logs/mod.ts";
import type { FileKind } from "./content_kind.ts";
import { kindOfFile } from "./file_kind.ts";
import { ARCHIVE } from "./archives.ts";
import { logsBesideRecordings, logsInFolder, MAX_LOG_DEPTH, stillSkipped } from "./folder_logs.ts";
import { expandPatterns, isPipe } from "./log_files.ts";
import type { FoundRecording, SkippedFile } from "./read_recordings.ts";
import {
  clustersBelow,
  MAX_SEARCH_DEPTH,
  parentDirectory,
  recordingsIn,
  recordingsOfSegments,
} from "./search_folder.ts";
import { withHarmlessEmptyFiles, withNumberedLogs } from "./numbered_logs.ts";
import { describePackedFile, unreadRecordings } from "./unread_recordings.ts";

export type PathKind = FileKind | "folder";

interface ClassifiedPath {
  readonly path: string;
  readonly kind: PathKind;
  /** For a directory, or a file that is left out. */
  readonly contents?: Contents;
}

interface Contents {
  readonly found: readonly FoundRecording[];
  readonly skipped: readonly SkippedFile[];
}

/**
 * Finds the recordings at `paths`. A directory of segments is one recording, and a directory of such directories is
 * several. Segments named individually are grouped by directory, in the given order. A path may be a pattern.
 */
export async function findAll(paths: readonly string[]): Promise<readonly FoundRecording[]> {
  const classified: ClassifiedPath[] = [];
  for (const path of await expandPatterns(paths)) classified.push(await classify(path));
  const named = await withUnreadableLogs(classified);
  const found: FoundRecording[] = [];
  for (const { contents, kind, path } of named) {
    // A pipe can be read only once.
    const mayBePacked = kind === "segment" || (kind === "other" && !await isPipe(path));
    const packed = mayBePacked ? await describePackedFile(path) : null;
    if (packed !== null) throw new BadInput(`${path}: ${packed}.`);
    if (kind === "other") throw await noRecordingError(path, contents?.skipped);
    if (kind === "folder") {
      for (const one of contents?.found ?? []) found.push(one);
    } else if (kind !== "segment" && contents === undefined) found.push({ name: path, format: kind, files: [path] });
  }
  const segments = named.flatMap(({ kind, path }) => kind === "segment" ? [path] : []);
  found.push(...await recordingsOfSegments(segments));
  const folders = named.flatMap(({ kind, path }) => kind === "folder" ? [path] : []);
  const read = [...folders, ...found.flatMap(({ files }) => files)];
  const unread = await stillSkipped(named.flatMap(({ contents }) => contents?.skipped ?? []), read);
  const skipped = await withHarmlessEmptyFiles(unread, read);
  return skipped.length === 0 ? found : found.with(0, { ...found[0], skipped });
}

/** Finds the recordings of one cluster. `run` selects a test of a message log. */
export async function findRecordings(paths: readonly string[], run?: string): Promise<readonly FoundRecording[]> {
  const found = await findAll(paths);
  if (found.length > 0 && found.every(({ format }) => format === "log")) {
    const files = found.flatMap(({ files }) => files);
    return [{ ...found[0], name: files.join(", "), files, ...run !== undefined && { run } }];
  }
  if (run === undefined) return found;
  throw new BadInput("--run <name> applies only to logs of tests, not to recordings of nodes.");
}

/**
 * Beside logs, a file that is empty or cannot be decompressed is not an error. A node that received nothing leaves an
 * empty file, and so does a rotation.
 */
async function withUnreadableLogs(named: readonly ClassifiedPath[]): Promise<readonly ClassifiedPath[]> {
  const logs = new Set(named.flatMap(({ kind, path }) => kind === "log" ? [path] : []));
  const patterns = new Set([...logs].map(patternOf));
  const rotated = new Set(
    rotationsIn(named.map(({ path }) => path)).filter((files) => files.some(({ name }) => logs.has(name))).flat()
      .map(({ name }) => name),
  );
  const result: ClassifiedPath[] = [];
  for (const one of named) {
    const { kind, path } = one;
    const mayBeLog = kind === "other" && (logs.size > 1 || rotated.has(path)) &&
      (await stat(path).catch(() => null))?.isFile();
    const head = mayBeLog ? await readFirstBytes(path, 8) : null;
    const reason = head === null ? null : head.length === 0 ? "it is empty" : describeOtherCompression(head);
    const isEmpty = head?.length === 0;
    const mayHoldMessages = !isEmpty || patterns.has(patternOf(path));
    const skipped = [{ file: path, reason: reason ?? "", mayHoldMessages, isEmpty }];
    // The number of an empty file shows that none is missing between its neighbors.
    if (isEmpty && rotated.has(path)) result.push({ path, kind: "log" });
    else result.push(reason === null ? one : { path, kind: "log", contents: { found: [], skipped } });
  }
  return result;
}

async function contentsOf(folder: string): Promise<Contents> {
  const { found, skipped } = await searchFolder(folder);
  const isOfSeveralClusters = found.length === 0 && (await clustersBelow(folder)).length > 1;
  const files = found.flatMap(({ files }) => files);
  // Recordings cannot be replayed together with message logs, so they are no part of such a run.
  const hasLogs = found.some(({ format }) => format === "log");
  const unread = (isOfSeveralClusters ? [] : await unreadRecordings(folder, files))
    .map((one) => hasLogs ? { ...one, mayHoldMessages: false } : one);
  // Where both searches name a file, the reason that matters more stays.
  const matters = new Set(skipped.flatMap(({ file, mayHoldMessages }) => mayHoldMessages ? [file] : []));
  const added = unread.filter(({ file, mayHoldMessages }) => mayHoldMessages || !matters.has(file));
  const replaced = new Set(added.map(({ file }) => file));
  return { found, skipped: [...added, ...skipped.filter(({ file }) => !replaced.has(file))] };
}

async function searchFolder(folder: string): Promise<Contents> {
  const recordings = await recordingsIn(folder).catch((error) => {
    if (codeOf(error) !== "EACCES") throw error;
    throw new BadInput(
      `${error.path ?? folder}: ${describeFileError(error)}. Check its permissions, or pass the files.`,
    );
  });
  if (recordings.some(({ format }) => format !== "log")) {
    return { found: recordings, skipped: await logsBesideRecordings(folder, recordings.flatMap(({ files }) => files)) };
  }
  const logs = await logsInFolder(folder, recordings.map(({ name }) => name));
  const { files, skipped } = await withNumberedLogs(folder, logs);
  return { found: files.map((name) => ({ name, format: "log", files: [name] })), skipped };
}

async function classify(path: string): Promise<ClassifiedPath> {
  const info = await stat(path).catch(() => null);
  if (!info?.isDirectory()) return { path, kind: info === null ? "other" : await kindOfFile(path) };
  const contents = await contentsOf(path);
  return { path, kind: contents.found.length > 0 ? "folder" : "other", contents };
}

/** Classifies `path`. Returns "other" if it holds no recording. */
export async function classifyPath(path: string): Promise<PathKind> {
  return (await classify(path)).kind;
}

// ---- No recording ----
// Builds the error for a path without recordings, suggesting nearby ones.

async function noRecordingError(path: string, skipped: readonly SkippedFile[] = []): Promise<BadInput> {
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
  const compression = describeOtherCompression(await readFirstBytes(path, 8));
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
