// Resolves the paths that a user passes to a command into the recordings and message logs to read.
//
// A path may be a file, a directory or a pattern. Files that look relevant but are not read are returned as "skipped", with a
// reason, so that no command reports a clean result for input that it has not seen.
import { stat } from "node:fs/promises";
import { BadInput } from "../../base/input/bad_input.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { codeOf, describeFileError } from "../../base/input/file_error.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { patternOf, rotationsIn } from "../../logs/mod.ts";
import { type FileKind, SIGNATURE_BYTES } from "./content_kind.ts";
import { kindOfFile } from "./file_kind.ts";
import { logsInFolder } from "./folder_logs.ts";
import { logsBesideRecordings, stillSkipped } from "./skipped_logs.ts";
import { expandPatterns } from "./path_patterns.ts";
import type { FoundRecording, SkippedFile } from "./read_recordings.ts";
import { clustersBelow, recordingsIn, recordingsOfSegments } from "./search_folder.ts";
import { withHarmlessEmptyFiles, withNumberedLogs } from "./numbered_logs.ts";
import { describePackedFile, unreadRecordings } from "./unread_recordings.ts";
import { noRecordingError } from "./no_recording.ts";
import { isPipe } from "./log_files.ts";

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
  const inputs = await withUnreadableLogs(classified);
  const found: FoundRecording[] = [];
  for (const { contents, kind, path } of inputs) {
    // A pipe can be read only once.
    const mayBePacked = kind === "segment" || (kind === "other" && !await isPipe(path));
    const packed = mayBePacked ? await describePackedFile(path) : null;
    if (packed !== null) throw new BadInput(`${path}: ${packed}.`);

    if (kind === "other") throw await noRecordingError(path, contents?.skipped);
    if (kind === "folder") {
      for (const recording of contents?.found ?? []) found.push(recording);
    } else if (kind !== "segment" && contents === undefined) found.push({ name: path, format: kind, files: [path] });
  }
  const segments = inputs.flatMap(({ kind, path }) => kind === "segment" ? [path] : []);
  found.push(...await recordingsOfSegments(segments));

  const folders = inputs.flatMap(({ kind, path }) => kind === "folder" ? [path] : []);
  const read = [...folders, ...found.flatMap(({ files }) => files)];
  const unread = await stillSkipped(inputs.flatMap(({ contents }) => contents?.skipped ?? []), read);
  const skipped = await withHarmlessEmptyFiles(unread, read);
  return skipped.length === 0 ? found : found.with(0, { ...found[0], skipped });
}

/** Finds the recordings of one cluster. `run` selects a test of a message log. */
export async function findRecordings(paths: readonly string[], run?: string): Promise<readonly FoundRecording[]> {
  const found = await findAll(paths);
  if (found.length > 0 && found.every(({ format }) => format === "log")) {
    const files = found.flatMap(({ files }) => files);
    const joined = { ...found[0], name: files.join(", "), files };
    return [run === undefined ? joined : { ...joined, run }];
  }
  if (run === undefined) return found;
  throw new BadInput("--run <name> applies only to logs of tests, not to recordings of nodes.");
}

/**
 * Beside logs, a file that is empty or cannot be decompressed is not an error. A node that received nothing leaves an
 * empty file, and so does a rotation.
 */
async function withUnreadableLogs(inputs: readonly ClassifiedPath[]): Promise<readonly ClassifiedPath[]> {
  const logs = new Set(inputs.flatMap(({ kind, path }) => kind === "log" ? [path] : []));
  const patterns = new Set([...logs].map(patternOf));
  const rotated = new Set(
    rotationsIn(inputs.map(({ path }) => path)).filter((files) => files.some(({ name }) => logs.has(name))).flat()
      .map(({ name }) => name),
  );
  const result: ClassifiedPath[] = [];
  for (const input of inputs) {
    const { kind, path } = input;
    const mayBeLog = kind === "other" && (logs.size > 1 || rotated.has(path)) && await isRegularFile(path);
    if (!mayBeLog) {
      result.push(input);
      continue;
    }

    const head = await readFirstBytes(path, SIGNATURE_BYTES);
    const isEmpty = head.length === 0;
    const reason = isEmpty ? "it is empty" : describeOtherCompression(head);
    if (reason === null) result.push(input);
    // An empty rotated file is read, because its number shows that no file is missing between its neighbors.
    else if (isEmpty && rotated.has(path)) result.push({ path, kind: "log" });
    else {
      const mayHoldMessages = !isEmpty || patterns.has(patternOf(path));
      const skipped = [{ file: path, reason, mayHoldMessages, isEmpty }];
      result.push({ path, kind: "log", contents: { found: [], skipped } });
    }
  }
  return result;
}

async function isRegularFile(path: string): Promise<boolean> {
  const info = await stat(path).catch(() => null);
  return info?.isFile() ?? false;
}

async function contentsOf(folder: string): Promise<Contents> {
  const { found, skipped } = await searchFolder(folder);
  const isOfSeveralClusters = found.length === 0 && (await clustersBelow(folder)).length > 1;
  const files = found.flatMap(({ files }) => files);
  // Recordings cannot be replayed together with message logs, so they are no part of such a run.
  const hasLogs = found.some(({ format }) => format === "log");
  const unread = (isOfSeveralClusters ? [] : await unreadRecordings(folder, files))
    .map((file) => hasLogs ? { ...file, mayHoldMessages: false } : file);
  // If both searches list a file, prefer the entry that warns of unread messages.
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
