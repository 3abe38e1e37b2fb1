/**
 * Says why there is no recording at a path, where there are some, and how to have one.
 *
 * @module
 */
import { stat } from "node:fs/promises";
import { BadInput } from "../../runtime/input/bad_input.ts";
import { checkFile } from "../../runtime/input/reader.ts";
import { SUPPORTED_FORMATS } from "../message_log/log_event.ts";
import { clustersBelow, DEPTH, folderOf, recordingsIn } from "./search_folder.ts";

/** What to tell of `path`, where no recording was found. */
export async function noRecordingAt(path: string): Promise<BadInput> {
  const info = await stat(path).catch(() => null);
  if (info?.isDirectory()) return new BadInput(await whyNone(path));
  if (info === null) {
    const near = await nearestTo(path);
    if (near.length > 0) {
      return new BadInput(`${path}: there is no such file or directory. There are recordings in ${some(near)}.`);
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

async function whyNone(folder: string): Promise<string> {
  const clusters = await clustersBelow(folder);
  if (clusters.length > 1) {
    const places = some(clusters.map(({ folder }) => folder));
    return `${folder}: there is no recording in this folder itself, and below it those of several clusters. Name one: ${places}.`;
  }
  return `${folder}: there is no recording in this folder. It was searched ${DEPTH} levels down for files such as ` +
    "00000001.recording. Nodes write them with serve --record <folder>, and those of start do so by themselves " +
    "(in <data>/<node>/recording, unless --no-view is given). Those of etcd-io/raft are named file by file.";
}

/** What to name instead of a path that is not there: the nearest folders above it with recordings, if it is not far off. */
async function nearestTo(path: string): Promise<readonly string[]> {
  let folder = path.replace(/[\\/]+$/, "");
  for (let up = 0; up < MOST_UP; up++) {
    folder = folderOf(folder);
    if (!(await stat(folder).catch(() => null))?.isDirectory()) continue;
    if ((await recordingsIn(folder).catch(() => [])).length > 0) return [folder];
    return (await clustersBelow(folder)).map(({ folder }) => folder);
  }
  return [];
}

/** So many levels above a path that is not there, another one is looked for. */
const MOST_UP = 2;

/** So many places are named. */
const MOST_SHOWN = 5;

function some(places: readonly string[]): string {
  return `${places.slice(0, MOST_SHOWN).join(", ")}${places.length > MOST_SHOWN ? ", …" : ""}`;
}
