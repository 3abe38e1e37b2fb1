/**
 * Builds the error for a path without recordings, suggesting nearby ones.
 *
 * @module
 */
import { stat } from "node:fs/promises";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { checkFile } from "../../runtime/input/reader.ts";
import { SUPPORTED_FORMATS } from "../message_log/log_event.ts";
import { clustersBelow, MAX_SEARCH_DEPTH, parentDirectory, recordingsIn } from "./search_folder.ts";

export async function noRecordingError(path: string): Promise<BadInput> {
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
  return new BadInput(
    `${path}: not a recording or message log. ${SUPPORTED_FORMATS}.`,
  );
}

async function describeEmptyDirectory(folder: string): Promise<string> {
  const clusters = await clustersBelow(folder);
  if (clusters.length > 1) {
    const places = formatSuggestions(clusters.map(({ folder }) => folder));
    return `${folder}: this directory contains recordings of several clusters. Name one: ${places}.`;
  }
  return `${folder}: there is no recording in this folder. It was searched ${MAX_SEARCH_DEPTH} levels down for files such as ` +
    "00000001.recording. Nodes write them with serve --record <folder>, and start records automatically " +
    "(in <data>/<node>/recording, unless --no-view is given). Name the logs of other implementations directly.";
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
  return `${places.slice(0, MAX_SUGGESTIONS).join(", ")}${places.length > MAX_SUGGESTIONS ? ", …" : ""}`;
}
