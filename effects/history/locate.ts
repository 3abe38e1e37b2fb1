// Resolves the path that a user passes to `readHistory`: a node's storage directory, a directory with one such storage
// inside, or a backup file. Users often pass something close, such as a recording or the parent of several nodes' data.
// The error then says what is there instead.
import fs from "node:fs";
import { basename, join } from "node:path";
import { contentOf } from "../base/disk/content_of.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { promptsToRead } from "../base/platform/permissions.ts";
import { hasMagic } from "../runtime/storage/file_header.ts";
import { sequenceOf } from "../runtime/storage/log/segment.ts";
import { snapshotName } from "../runtime/storage/snapshots/snapshot_format.ts";
import { FORMAT_HEADER } from "../wire/version.ts";
import { listInWords } from "../base/words.ts";
import { openReadOnly } from "../base/disk/read_only_file.ts";

export interface Location {
  readonly type: "directory" | "backup";
  readonly path: string;
  /** Another storage inside that directory, which may be a newer copy. */
  readonly nested?: string;
}

const WHAT_TO_PASS = "Pass the directory of one node's fileStorage, or a backup, from a service on stateMachineOf.";

export const OF_RAFTKV = "it holds the data of RaftKV, which has no machine for checkMachine.";

/** Bounds the search for a hint in a directory that has nothing to do with a node. */
const MAX_INSPECTED_NAMES = 200;
const MAX_LISTED_NAMES = 3;

export function locate(path: string): Location {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw unreadable(path, "it does not exist.");
  if (stats.isDirectory()) return locateStorage(path);
  if (!stats.isFile()) throw unreadable(path, "it is neither a file nor a directory.");
  const kind = kindOfFile(path);
  if (kind === "snapshot") return { type: "backup", path };
  throw unreadable(path, `it is ${FILE_DESCRIPTIONS[kind]}`);
}

export function unreadable(path: string, found: string): BadInput {
  return new BadInput(`Cannot read a history from ${path}: ${found} ${WHAT_TO_PASS}`);
}

function locateStorage(path: string): Location {
  const names = fs.readdirSync(path).sort();
  if (names.some(isStorageFile)) {
    if (basename(path) === "raft" && hasKvStore(join(path, "..", "kv"))) throw unreadable(path, OF_RAFTKV);
    return { type: "directory", path, nested: childrenOf(path).find(isStorage) };
  }
  if (hasKvStore(path) || hasKvStore(join(path, "kv"))) throw unreadable(path, OF_RAFTKV);
  const children = childrenOf(path);
  const storages = children.filter(isStorage);
  // Repeating `cp -r data/1 copy` puts the second copy into the first, where it must not be overlooked.
  const all = [...storages, ...children.flatMap(childrenOf).filter(isStorage)];
  if (storages.length === 1 && all.length === 1) return { type: "directory", path: storages[0] };
  if (all.length > 0) {
    throw unreadable(path, `it has ${all.length > 1 ? "several logs" : "a log"} further down, in ${listSome(all)}.`);
  }
  if (names.length === 0) throw unreadable(path, "the directory is empty.");
  // Each node records into a directory of its own.
  const files = describeFiles(children) ?? describeFiles(children.flatMap((child) => childrenOf(child).slice(0, 1)));
  throw unreadable(path, files ?? `it has no log, but ${listSome(names)}.`);
}

function describeFiles(paths: readonly string[]): string | null {
  for (const path of paths) {
    const kind = orElse("other", () => fs.statSync(path).isFile() ? kindOfFile(path) : "other");
    if (kind !== "other") return `it has no log, but ${path}, which is ${FILE_DESCRIPTIONS[kind]}`;
  }
  return null;
}

type FileKind = keyof typeof FILE_DESCRIPTIONS;

const FILE_DESCRIPTIONS = {
  snapshot: "a backup.",
  segment: "only one segment of a log.",
  recording: "a recording, which lacks the data of snapshots.",
  archive: "an archive. Unpack it first.",
  text: "text. For a message log of startHost, use the option log of checkMachine instead.",
  other: "not a backup.",
} as const;

/** The first bytes of gzip, zip and zstd. */
const ARCHIVE_MAGICS: readonly (readonly number[])[] = [[0x1f, 0x8b], [0x50, 0x4b, 3, 4], [0x28, 0xb5, 0x2f, 0xfd]];

function kindOfFile(path: string): FileKind {
  const head = contentOf(openReadOnly(path), FORMAT_HEADER);
  const format = (["snapshot", "segment", "recording"] as const).find((name) => hasMagic(head, name));
  if (format !== undefined) return format;
  const isCompressed = ARCHIVE_MAGICS.some((magic) => magic.every((byte, i) => head[i] === byte));
  if (isCompressed || path.endsWith(".tar")) return "archive";
  return /\.(jsonl|log)$/.test(path) ? "text" : "other";
}

function isStorageFile(name: string): boolean {
  return sequenceOf(name) > 0 || snapshotName(name) !== null;
}

function isStorage(path: string): boolean {
  return namesIn(path).some(isStorageFile);
}

function hasKvStore(path: string): boolean {
  return namesIn(path).some((name) => /^pairs-\d+\.db/.test(name));
}

function childrenOf(path: string): readonly string[] {
  return namesIn(path).slice(0, MAX_INSPECTED_NAMES).map((name) => join(path, name));
}

/** Empty for a file, and for a directory that may not be read, such as `lost+found`. */
function namesIn(path: string): readonly string[] {
  return promptsToRead(path) ? [] : orElse([], () => fs.readdirSync(path).sort());
}

function orElse<A>(fallback: A, read: () => A): A {
  try {
    return read();
  } catch {
    return fallback;
  }
}

function listSome(names: readonly string[]): string {
  const others = names.length - MAX_LISTED_NAMES;
  return listInWords(others > 0 ? [...names.slice(0, MAX_LISTED_NAMES), `${others} more`] : names);
}
