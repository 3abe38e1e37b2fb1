// Searches a directory for a cluster's recordings.
import { readdir } from "node:fs/promises";
import { groupBy } from "../../base/group_by.ts";
import { hasLogHeader, kindOfFile } from "./file_kind.ts";
import type { FoundRecording } from "./read_recordings.ts";
import { isSegment, parentDirectory, segmentsIn } from "./segment_files.ts";

/** The subdirectory of a data directory that `start` records into. */
const RECORDING_DIRECTORY = "recording";
/** The subdirectory with the Raft log, which identifies a data directory. */
const RAFT_LOG_DIRECTORY = "raft";
/** The maximum directory depth searched. */
export const MAX_SEARCH_DEPTH = 4;
/** The maximum number of directories visited. */
const MAX_DIRECTORIES = 5_000;

/**
 * Finds the recordings of one node or cluster. Tries the directory's own segments, then its exported files and direct
 * subdirectories, and finally a single cluster deeper down.
 */
export async function recordingsIn(path: string): Promise<readonly FoundRecording[]> {
  const folder = path.replace(/\/+$/, "") || "/";
  const { files, folders } = await listDirectory(folder);
  if (files.some(isSegment)) return await segmentsIn(folder, files);
  const found = await exportedFilesIn(folder, files);
  for (const name of folders) found.push(...await recordingsOfNode(`${folder}/${name}`));
  if (found.length > 0) return found.sort((a, b) => a.name < b.name ? -1 : 1);
  const clusters = await clustersBelow(folder);
  return clusters.length === 1 ? clusters[0].recordings : [];
}

/** The recordings and message logs in JSON Lines. A header is required, so that other programs' files are not picked up. */
async function exportedFilesIn(folder: string, names: readonly string[]): Promise<FoundRecording[]> {
  const found: FoundRecording[] = [];
  for (const name of names.filter((name) => /\.jsonl(\.gz)?$/.test(name))) {
    const path = `${folder}/${name}`;
    const kind = await kindOfFile(path);
    const isRecording = kind === "lines" || (kind === "log" && await hasLogHeader(path));
    if (isRecording) found.push({ name: path, format: kind, files: [path] });
  }
  return found;
}

/** The recordings in a directory that holds one node's segments, or is its data directory. */
async function recordingsOfNode(path: string): Promise<readonly FoundRecording[]> {
  const { files, folders } = await listDirectory(path);
  if (files.some(isSegment)) return await segmentsIn(path, files);
  if (folders.includes(RECORDING_DIRECTORY)) return await recordingsIn(`${path}/${RECORDING_DIRECTORY}`);
  return folders.includes(RAFT_LOG_DIRECTORY) ? await recordingsInDataDirectory(path, folders) : [];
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
      visited++;
      if (visited > MAX_DIRECTORIES) return [];
      // Skip unreadable directories: partial results are still useful.
      const { files, folders } = await listDirectory(path).catch(() => ({ files: [], folders: [] }));
      if (files.some(isSegment)) recordings.push(...await segmentsIn(path, files));
      else next.push(...folders.filter(isSearchedDirectory).map((name) => `${path}/${name}`));
    }
    if (recordings.length > 0) return clustersOf(folder, recordings);
    level = next;
  }
  return [];
}

/** Hidden directories and `node_modules` are never searched. */
export function isSearchedDirectory(name: string): boolean {
  return !name.startsWith(".") && name !== "node_modules";
}

function clustersOf(folder: string, recordings: readonly FoundRecording[]): readonly FoundCluster[] {
  const byParent = [...groupBy(recordings, ({ name }) => parentDirectory(name))];
  if (byParent.every(([, siblings]) => siblings.every(({ name }) => name === siblings[0].name))) {
    return [{ folder, recordings }];
  }
  return byParent.map(([folder, recordings]) => ({ folder, recordings }));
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
