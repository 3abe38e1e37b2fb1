// Resolves the paths that a user passes to a command into the recordings and message logs to read.
//
// A path may be a file, a directory or a pattern. Files that look relevant but are not read are returned as "skipped", with a
// reason, so that no command reports a clean result for input that it has not seen.
import { stat } from "node:fs/promises";
import { BadInput } from "../../base/input/bad_input.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import { patternOf, rotationsIn } from "../../logs/mod.ts";
import { type FileKind, SIGNATURE_BYTES } from "./content_kind.ts";
import { kindOfFile } from "./file_kind.ts";
import { stillSkipped } from "./skipped_logs.ts";
import { expandPatterns } from "./path_patterns.ts";
import type { FoundRecording } from "./read_recordings.ts";
import { recordingsOfSegments } from "./segment_files.ts";
import { withHarmlessEmptyFiles } from "./numbered_logs.ts";
import { describePackedFile } from "./unread_recordings.ts";
import { noRecordingError } from "./no_recording.ts";
import { isPipe } from "./log_lines.ts";
import { type Contents, contentsOf } from "./folder_contents.ts";

export type PathKind = FileKind | "folder";

interface ClassifiedPath {
  readonly path: string;
  readonly kind: PathKind;
  /** For a directory, or a file that is left out. */
  readonly contents?: Contents;
}

/**
 * Finds the recordings at `paths`. A directory of segments is one recording, and a directory of such directories is
 * several. Segments named individually are grouped by directory, in the given order. A path may be a pattern.
 */
export async function findAll(paths: readonly string[]): Promise<readonly FoundRecording[]> {
  const classified: ClassifiedPath[] = [];
  for (const path of await expandPatterns(paths)) classified.push(await classify(path));
  const inputs = await withUnreadableLogs(classified);
  for (const input of inputs) await requireReadable(input);
  const found = [...inputs.flatMap(recordingsOf), ...await recordingsOfSegments(pathsOfKind(inputs, "segment"))];

  const read = [...pathsOfKind(inputs, "folder"), ...found.flatMap(({ files }) => files)];
  const unread = await stillSkipped(inputs.flatMap(({ contents }) => contents?.skipped ?? []), read);
  const skipped = await withHarmlessEmptyFiles(unread, read);
  // The skipped files of all paths are reported once, with the first recording.
  return skipped.length === 0 ? found : found.with(0, { ...found[0], skipped });
}

/** Throws if the path is an archive or a compressed recording, or holds no recording at all. */
async function requireReadable({ contents, kind, path }: ClassifiedPath): Promise<void> {
  // A pipe can be read only once.
  const mayBePacked = kind === "segment" || (kind === "other" && !await isPipe(path));
  const packed = mayBePacked ? await describePackedFile(path) : null;
  if (packed !== null) throw new BadInput(`${path}: ${packed}.`);
  if (kind === "other") throw await noRecordingError(path, contents?.skipped);
}

/** The recordings at one path. A segment is only a part of a recording, so it yields none by itself. */
function recordingsOf({ contents, kind, path }: ClassifiedPath): readonly FoundRecording[] {
  if (contents !== undefined) return contents.found;
  return kind === "folder" || kind === "segment" || kind === "other"
    ? []
    : [{ name: path, format: kind, files: [path] }];
}

function pathsOfKind(inputs: readonly ClassifiedPath[], kind: PathKind): readonly string[] {
  return inputs.filter((input) => input.kind === kind).map(({ path }) => path);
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
  const logs = new Set(pathsOfKind(inputs, "log"));
  const patterns = new Set([...logs].map(patternOf));
  const rotations = rotationsIn(inputs.map(({ path }) => path)).map((files) => files.map(({ name }) => name));
  const rotated = new Set(rotations.filter((names) => names.some((name) => logs.has(name))).flat());
  const result: ClassifiedPath[] = [];
  for (const input of inputs) {
    const { kind, path } = input;
    const isRotated = rotated.has(path);
    const mayBeLog = kind === "other" && (logs.size > 1 || isRotated) && await isRegularFile(path);
    result.push(
      mayBeLog ? await asUnreadableLog(input, { isRotated, isNamedLikeLog: patterns.has(patternOf(path)) }) : input,
    );
  }
  return result;
}

/** Reclassifies the file as a log if it is empty or compressed in an unsupported format. */
async function asUnreadableLog(
  input: ClassifiedPath,
  { isNamedLikeLog, isRotated }: { readonly isNamedLikeLog: boolean; readonly isRotated: boolean },
): Promise<ClassifiedPath> {
  const { path } = input;
  const head = await readFirstBytes(path, SIGNATURE_BYTES);
  const isEmpty = head.length === 0;
  // An empty rotated file is read, because its number shows that no file is missing between its neighbors.
  if (isEmpty && isRotated) return { path, kind: "log" };
  const reason = isEmpty ? "it is empty" : describeOtherCompression(head);
  if (reason === null) return input;
  const skipped = [{ file: path, reason, mayHoldMessages: !isEmpty || isNamedLikeLog, isEmpty }];
  return { path, kind: "log", contents: { found: [], skipped } };
}

async function isRegularFile(path: string): Promise<boolean> {
  const info = await stat(path).catch(() => null);
  return info?.isFile() ?? false;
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
