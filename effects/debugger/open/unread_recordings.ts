// Finds the recordings below a directory that its search does not read, and says why: they are renamed, compressed, archived,
// linked, or elsewhere than the others.
import { readdir, realpath, stat } from "node:fs/promises";
import { basename } from "node:path";
import * as O from "fp-ts/lib/Option.js";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression, isGzip } from "../../base/input/gzip.ts";
import { FORMATS, startsWithMagic } from "../../wire/version.ts";
import { contentHead } from "./file_kind.ts";
import { SEGMENT_SUFFIX, sequenceOf } from "../../recording/mod.ts";
import { ARCHIVE, isArchive } from "./archives.ts";
import { LINK_NOT_FOLLOWED } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { clustersBelow, isSearchedDirectory, MAX_SEARCH_DEPTH } from "./search_folder.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";
import { ReadFiles } from "./read_files.ts";
import type { Dirent } from "node:fs";

/** The maximum number of files and directories examined. */
const MAX_ENTRIES = 20_000;

const COMPRESSED = "it is a compressed recording. Decompress it first";
const RENAMED =
  "it is a recording, but its name is not like 00000001.recording. Give each node's files a directory of " +
  "their own, and their original names";
const ELSEWHERE = "it is a recording in another place than the others. Pass its directory by name";

/** `read` has the files that are read anyway. */
export async function unreadRecordings(folder: string, read: readonly string[]): Promise<readonly SkippedFile[]> {
  const readFiles = new ReadFiles(read, await Promise.all(read.map(resolve)));
  const known = new Set(read);
  const skipped: SkippedFile[] = [];
  for await (const { isLink, path } of entriesBelow(folder.replace(/[\\/]+$/, ""))) {
    if (known.has(path)) continue;
    const found = isLink ? await unreadLink(path, readFiles) : await unreadFile(path, readFiles);
    if (found !== null) skipped.push(found);
  }
  return skipped;
}

async function unreadLink(file: string, read: ReadFiles): Promise<SkippedFile | null> {
  const targets = await Promise.all((await linkedRecordings(file)).map(resolve));
  const logs = targets.filter((target) => !read.targets.has(target));
  return logs.length === 0 ? null : { file, reason: LINK_NOT_FOLLOWED, mayHoldMessages: true, logs };
}

async function unreadFile(file: string, read: ReadFiles): Promise<SkippedFile | null> {
  const reason = read.targets.has(await resolve(file)) ? null : await whyUnread(file);
  if (reason === null) return null;
  // An archive next to readable recordings is usually their source, and a copy adds nothing.
  const isRedundant = reason === ARCHIVE ? read.paths.length > 0 : await read.hasCopyOf(file);
  return { file, reason, mayHoldMessages: !isRedundant, logs: [file] };
}

/** Says why a file cannot be read as a recording, if it is an archive or a compressed recording. */
export async function describePackedFile(path: string): Promise<string | null> {
  const head = await readFirstBytes(path, SIGNATURE_BYTES).catch(() => new Uint8Array());
  if (await isArchive(path)) return ARCHIVE;
  const isCompressed = isGzip(head)
    ? isRecording(await contentHead(path))
    : describeOtherCompression(head) !== null && basename(path).includes(SEGMENT_SUFFIX);
  return isCompressed ? COMPRESSED : null;
}

async function whyUnread(file: string): Promise<string | null> {
  if (O.isSome(sequenceOf(basename(file)))) return ELSEWHERE;
  return await describePackedFile(file) ?? (isRecording(await contentHead(file)) ? RENAMED : null);
}

function isRecording(head: Uint8Array): boolean {
  return startsWithMagic(head, FORMATS.recording.magic, 4);
}

async function linkedRecordings(link: string): Promise<readonly string[]> {
  const info = await stat(link).catch(() => null);
  if (info?.isDirectory()) {
    return (await clustersBelow(link)).flatMap(({ recordings }) => recordings.flatMap(({ files }) => files));
  }
  const isRecordingFile = info === null
    ? basename(link).includes(SEGMENT_SUFFIX)
    : info.isFile() && await whyUnread(link) !== null;
  return isRecordingFile ? [link] : [];
}

/** The files and links, level by level. Hidden and unreadable directories are left out, as in the search. */
async function* entriesBelow(folder: string): AsyncGenerator<{ readonly path: string; readonly isLink: boolean }> {
  let count = 0;
  for await (const { entry, path } of walk(folder)) {
    count++;
    if (count > MAX_ENTRIES) return;
    const isLink = entry.isSymbolicLink();
    if (entry.isFile() || isLink) yield { path, isLink };
  }
}

async function* walk(folder: string): AsyncGenerator<{ readonly entry: Dirent; readonly path: string }> {
  // The loop also visits the directories that it appends to this queue.
  const directories = [{ path: folder, depth: 0 }];
  for (const { depth, path: directory } of directories) {
    const entries = await readdir(directory || "/", { withFileTypes: true }).catch(() => []);
    for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
      const path = `${directory}/${entry.name}`;
      yield { entry, path };
      const isSearched = entry.isDirectory() && depth < MAX_SEARCH_DEPTH && isSearchedDirectory(entry.name);
      if (isSearched) directories.push({ path, depth: depth + 1 });
    }
  }
}

function resolve(path: string): Promise<string> {
  return realpath(path).catch(() => path);
}
