// Searches a directory for a cluster's recordings.
import { readdir } from "node:fs/promises";
import { basename } from "node:path";
import * as O from "fp-ts/lib/Option.js";
import { groupBy } from "../../base/group_by.ts";
import { readRecording, sequenceOf } from "../../recording/mod.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { hasLogHeader, kindOfFile } from "./file_kind.ts";
import type { FoundRecording } from "./read_recordings.ts";

/** The subdirectory of a data directory that `start` records into. */
const RECORDING_DIRECTORY = "recording";
/** The subdirectory with the Raft log, which identifies a data directory. */
const RAFT_LOG_DIRECTORY = "raft";
/** The maximum directory depth searched. */
export const MAX_SEARCH_DEPTH = 4;
/** The maximum number of directories visited. */
const MAX_DIRECTORIES = 5_000;
/** Enough for the first record of a segment. */
const SEGMENT_HEAD_BYTES = 1_024;

/**
 * Finds the recordings of one node or cluster. Tries the directory's own segments, then its exported files and direct
 * subdirectories, and finally a single cluster deeper down.
 */
export async function recordingsIn(path: string): Promise<readonly FoundRecording[]> {
  const folder = path.replace(/\/+$/, "") || "/";
  const { files, folders } = await listDirectory(folder);
  if (files.some(isSegment)) return await segmentsIn(folder, files);
  const found: FoundRecording[] = [];
  for (const name of files) {
    if (!/\.jsonl(\.gz)?$/.test(name)) continue;
    const path = `${folder}/${name}`;
    const kind = await kindOfFile(path);
    // Require a header, so that other programs' JSON Lines are not picked up.
    const isRecording = kind === "lines" || (kind === "log" && await hasLogHeader(path));
    if (isRecording) found.push({ name: path, format: kind, files: [path] });
  }
  for (const name of folders) {
    const path = `${folder}/${name}`;
    const { files, folders } = await listDirectory(path);
    if (files.some(isSegment)) found.push(...await segmentsIn(path, files));
    else if (folders.includes(RECORDING_DIRECTORY)) found.push(...await recordingsIn(`${path}/${RECORDING_DIRECTORY}`));
    else if (folders.includes(RAFT_LOG_DIRECTORY)) found.push(...await recordingsInDataDirectory(path, folders));
  }
  if (found.length > 0) return found.sort((a, b) => a.name < b.name ? -1 : 1);
  const clusters = await clustersBelow(folder);
  return clusters.length === 1 ? clusters[0].recordings : [];
}

/** Finds recordings in a data directory under a custom `serve --record` name. */
async function recordingsInDataDirectory(data: string, folders: readonly string[]): Promise<readonly FoundRecording[]> {
  const found: FoundRecording[] = [];
  for (const name of folders) {
    const { files } = await listDirectory(`${data}/${name}`);
    if (files.some(isSegment)) found.push(...await segmentsIn(`${data}/${name}`, files));
  }
  return found;
}

/** A cluster's recordings and the directory that selects them. */
export interface FoundCluster {
  readonly folder: string;
  readonly recordings: readonly FoundRecording[];
}

/**
 * Finds the shallowest recordings below `folder` and groups them by parent directory. If each has its own parent, as
 * with per-node data directories, they form one cluster.
 */
export async function clustersBelow(folder: string): Promise<readonly FoundCluster[]> {
  let level: readonly string[] = [folder];
  let visited = 0;
  for (let depth = 0; depth <= MAX_SEARCH_DEPTH && level.length > 0; depth++) {
    const recordings: FoundRecording[] = [];
    const next: string[] = [];
    for (const path of level) {
      if (++visited > MAX_DIRECTORIES) return [];
      // Skip unreadable directories: partial results are still useful.
      const { files, folders } = await listDirectory(path).catch(() => ({ files: [], folders: [] }));
      if (files.some(isSegment)) recordings.push(...await segmentsIn(path, files));
      else next.push(...folders.filter((name) => !/^(\.|node_modules$)/.test(name)).map((name) => `${path}/${name}`));
    }
    if (recordings.length > 0) return clustersOf(folder, recordings);
    level = next;
  }
  return [];
}

function clustersOf(folder: string, recordings: readonly FoundRecording[]): readonly FoundCluster[] {
  const byParent = [...groupBy(recordings, ({ name }) => parentDirectory(name))];
  if (byParent.every(([, siblings]) => siblings.every(({ name }) => name === siblings[0].name))) {
    return [{ folder, recordings }];
  }
  return byParent.map(([folder, recordings]) => ({ folder, recordings }));
}

export function parentDirectory(path: string): string {
  const separator = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\"));
  return separator < 0 ? "." : path.slice(0, separator) || "/";
}

/** One recording per node id: a node that is replaced under a new id may keep recording into the same directory. */
async function segmentsIn(folder: string, names: readonly string[]): Promise<readonly FoundRecording[]> {
  const numbered = names.flatMap((name) => {
    const sequence = sequenceOf(name);
    return O.isSome(sequence) ? [{ name, sequence: sequence.value }] : [];
  });
  const files = numbered.sort((a, b) => a.sequence - b.sequence).map(({ name }) => `${folder}/${name}`);
  const parts: string[][] = [[]];
  let node: number | undefined;
  for (const file of files) {
    const owner = files.length > 1 ? await nodeOf(file) : undefined;
    if (node !== undefined && owner !== undefined && owner > node) parts.push([]);
    node = owner ?? node;
    parts[parts.length - 1].push(file);
  }
  return parts.map((files) => ({ name: folder, format: "segments", files }));
}

/** Groups files that were named one by one. Renamed ones of several nodes may share a directory. */
export async function recordingsOfSegments(files: readonly string[]): Promise<readonly FoundRecording[]> {
  const owners = new Map<string, number | undefined>();
  const isAnyRenamed = files.some((file) => !isSegment(basename(file)));
  if (isAnyRenamed) {
    for (const file of files) owners.set(file, await nodeOf(file));
  }
  const groups = groupBy(files, (file) => `${parentDirectory(file)} ${owners.get(file)}`);
  return Array.from(
    groups.values(),
    (group) => ({ name: parentDirectory(group[0]), format: "segments", files: group }),
  );
}

/** The node that wrote a segment. A corrupt file is reported later, when it is read in full. */
async function nodeOf(name: string): Promise<number | undefined> {
  try {
    const head = await readFirstBytes(name, SEGMENT_HEAD_BYTES);
    for await (const [{ record }] of readRecording([{ name, chunks: () => [head] }])) {
      return record.type === "Segment" ? record.node : undefined;
    }
  } catch {
    // The file stays with the previous node.
  }
  return undefined;
}

async function listDirectory(
  folder: string,
): Promise<{ readonly folders: readonly string[]; readonly files: readonly string[] }> {
  const entries = await readdir(folder, { withFileTypes: true });
  const names = (of: typeof entries): readonly string[] => of.map(({ name }) => name).sort();
  return {
    folders: names(entries.filter((entry) => entry.isDirectory())),
    files: names(entries.filter((entry) => entry.isFile())),
  };
}

function isSegment(name: string): boolean {
  return O.isSome(sequenceOf(name));
}
