// Groups segment files into recordings. A recording is the sequence of segments that one node has written to one directory.
import { basename } from "node:path";
import * as O from "fp-ts/lib/Option.js";
import { groupBy } from "../../base/group_by.ts";
import { readRecording, sequenceOf } from "../../recording/mod.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import type { FoundRecording } from "./read_recordings.ts";

/** Enough for the first record of a segment. */
const SEGMENT_HEAD_BYTES = 1_024;

/** One recording per node id: a node that is replaced under a new id may keep recording into the same directory. */
export async function segmentsIn(folder: string, names: readonly string[]): Promise<readonly FoundRecording[]> {
  const numbered = names.flatMap((name) => {
    const sequence = sequenceOf(name);
    return O.isSome(sequence) ? [{ name, sequence: sequence.value }] : [];
  });
  const files = numbered.sort((a, b) => a.sequence - b.sequence).map(({ name }) => `${folder}/${name}`);
  const parts: string[][] = [[]];
  let node: number | undefined;
  for (const file of files) {
    const owner = files.length > 1 ? await nodeOf(file) : undefined;
    const isReplacement = node !== undefined && owner !== undefined && owner > node;
    if (isReplacement) parts.push([]);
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

export function isSegment(name: string): boolean {
  return O.isSome(sequenceOf(name));
}

export function parentDirectory(path: string): string {
  const separator = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\"));
  return separator < 0 ? "." : path.slice(0, separator) || "/";
}
