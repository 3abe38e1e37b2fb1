// Finds the recordings below a directory that its search does not read, and says why: they are renamed, compressed, archived,
// linked, or elsewhere than the others.
import { readdir, readFile, realpath, stat } from "node:fs/promises";
import { basename } from "node:path";
import * as O from "fp-ts/lib/Option.js";
import { equalBytes } from "../../base/bytes.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression, isGzip } from "../../base/input/gzip.ts";
import { FORMATS, startsWithMagic } from "../../wire/version.ts";
import { contentHead } from "./file_kind.ts";
import { SEGMENT_SUFFIX, sequenceOf } from "../../recording/mod.ts";
import { ARCHIVE, isArchive } from "./archives.ts";
import { LINK_NOT_FOLLOWED } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { clustersBelow, MAX_SEARCH_DEPTH } from "./search_folder.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";

/** The maximum number of files and directories examined. */
const MAX_ENTRIES = 20_000;

const COMPRESSED = "it is a compressed recording. Decompress it first";
const RENAMED =
  "it is a recording, but its name is not like 00000001.recording. Give each node's files a directory of " +
  "their own, and their original names";
const ELSEWHERE = "it is a recording in another place than the others. Pass its directory by name";

/** `read` has the files that are read anyway. */
export async function unreadRecordings(folder: string, read: readonly string[]): Promise<readonly SkippedFile[]> {
  const targets = new Set(await Promise.all(read.map(resolve)));
  const known = new Set(read);
  const isCopy = copyFinder(read);
  const skipped: SkippedFile[] = [];

  for await (const { isLink, path: file } of entriesBelow(folder.replace(/[\\/]+$/, ""))) {
    if (known.has(file)) continue;
    const found = isLink ? await linkedRecordings(file) : [file];
    const unread = (await Promise.all(found.map(resolve))).filter((target) => !targets.has(target));
    const reason = unread.length === 0 ? null : isLink ? LINK_NOT_FOLLOWED : await whyUnread(file);
    if (reason === null) continue;
    // An archive next to readable recordings is usually their source, and a copy adds nothing.
    const isRedundant = reason === ARCHIVE ? read.length > 0 : !isLink && await isCopy(file);
    const logs = isLink ? unread : [file];
    skipped.push({ file, reason, mayHoldMessages: !isRedundant, logs });
  }
  return skipped;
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

/** The returned function tells whether a file in `read` has the same bytes, or is the one from which `file` was compressed. */
function copyFinder(read: readonly string[]): (file: string) => Promise<boolean> {
  const sizeOf = async (path: string): Promise<number> => (await stat(path).catch(() => null))?.size ?? NaN;
  let sizes: readonly number[] | undefined; // Most directories have no unread recording, and never need these.
  return async (file) => {
    if (read.includes(file.replace(/\.(?:gz|bz2|lz4|xz|zst)$/, ""))) return true;
    sizes ??= await Promise.all(read.map(sizeOf));
    const size = await sizeOf(file);
    for (const [i, other] of read.entries()) {
      if (sizes[i] === size && equalBytes(await readFile(other), await readFile(file))) return true;
    }
    return false;
  };
}

/** The files and links, level by level. Hidden and unreadable directories are left out, as in the search. */
async function* entriesBelow(folder: string): AsyncGenerator<{ readonly path: string; readonly isLink: boolean }> {
  const directories = [{ path: folder, depth: 0 }];
  let count = 0;
  for (const { depth, path: directory } of directories) {
    const entries = await readdir(directory || "/", { withFileTypes: true }).catch(() => []);
    for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
      if (++count > MAX_ENTRIES) return;
      const path = `${directory}/${entry.name}`;
      if (entry.isFile() || entry.isSymbolicLink()) yield { path, isLink: entry.isSymbolicLink() };
      else if (entry.isDirectory() && depth < MAX_SEARCH_DEPTH && !/^(\.|node_modules$)/.test(entry.name)) {
        directories.push({ path, depth: depth + 1 });
      }
    }
  }
}

function resolve(path: string): Promise<string> {
  return realpath(path).catch(() => path);
}
