// Lists the files, links and subdirectories that a command leaves out of a directory, each with a reason for the user.
// `mayHoldMessages` marks those that make a check incomplete. `log_candidates.ts` defines the terms.
import { readdir, realpath, stat } from "node:fs/promises";
import { isStandaloneLog, patternOf, rotationsIn } from "../../logs/mod.ts";
import { hasLogHeader, kindOfFile } from "./file_kind.ts";
import { LINK_NOT_FOLLOWED, logNamesIn } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import {
  type Candidate,
  hasMessages,
  isNative,
  MAX_LOG_DEPTH,
  NATIVE_NAME,
  NO_NAMES,
  openCandidates,
  type Rotation,
} from "./log_candidates.ts";

const EARLIER_RUN = "its nodes begin anew in a later file, so it seems to be from an earlier run";
const OTHER_LOG = "it is in another format, or from another run. Replay it separately";
const NO_HEADER = "it has steps of recordLog without a header, and its name does not show which file it continues. " +
  "Concatenate each node's files, the oldest first, or record with `numbered: true`";
const NOT_SEARCHED = "it is a subdirectory, which is read only if you pass it by name";
/** The message logs in a directory whose `recordings` are read. */
export async function logsBesideRecordings(
  folder: string,
  recordings: readonly string[],
): Promise<readonly SkippedFile[]> {
  const read = new Set(recordings);
  const directory = folder.replace(/[\\/]+$/, "");
  const { files, links } = await logNamesIn(directory, 0).catch(() => NO_NAMES);
  const candidates = await openCandidates(rotationsIn(files.filter((name) => !read.has(name))).flat());
  return [
    ...candidates.filter(hasMessages).map(({ name }) => ({ file: name, reason: OTHER_LOG, mayHoldMessages: true })),
    ...await skippedLinks(links, recordings),
    ...await skippedDirectories(directory, 0, recordings),
  ];
}

/**
 * The subdirectories below `readDepth` levels, and the hidden and linked ones. The `known` files are read or named
 * anyway. `level` is that of the entries of `directory`.
 */
export async function skippedDirectories(
  directory: string,
  readDepth: number,
  known: readonly string[],
  level: number = 1,
): Promise<readonly SkippedFile[]> {
  const skipped: SkippedFile[] = [];
  const entries = await readdir(directory, { withFileTypes: true }).catch(() => []);
  for (const entry of entries.sort((a, b) => a.name < b.name ? -1 : 1)) {
    const file = `${directory}/${entry.name}`;
    if (!(entry.isSymbolicLink() ? await stat(file).catch(() => null) : entry)?.isDirectory()) continue;
    const isSearched = entry.isDirectory() && !entry.name.startsWith(".") && level <= MAX_LOG_DEPTH;
    const knownInside = known.filter((name) => name.startsWith(`${file}/`));
    if (isSearched && level <= readDepth) {
      for (const deeper of await skippedDirectories(file, readDepth, knownInside, level + 1)) skipped.push(deeper);
      continue;
    }
    const logs = isSearched ? await otherLogsIn(file, MAX_LOG_DEPTH - level, new Set(knownInside)) : [];
    const reason = logs.length > 0 ? `${NOT_SEARCHED}. It has the message log ${logs[0]}` : NOT_SEARCHED;
    if (logs.length > 0 || knownInside.length === 0) {
      skipped.push({ file, reason, mayHoldMessages: logs.length > 0, logs });
    }
  }
  return skipped;
}

async function otherLogsIn(directory: string, depth: number, known: ReadonlySet<string>): Promise<readonly string[]> {
  const { files } = await logNamesIn(directory, depth).catch(() => logNamesIn(directory, 0)).catch(() => NO_NAMES);
  const logs: string[] = [];
  for (const name of files.filter((name) => !known.has(name))) {
    // A file outside the run must not stop its check.
    if (await isMessageLog(name).catch(() => false)) logs.push(name);
  }
  return logs;
}

async function isMessageLog(name: string): Promise<boolean> {
  return await kindOfFile(name) === "log" &&
    ((NATIVE_NAME.test(name) && await hasLogHeader(name)) ||
      (await openCandidates(rotationsIn([name]).flat())).some(hasMessages));
}

/** Leaves out what another argument of the command has `read`. */
export async function stillSkipped(
  skipped: readonly SkippedFile[],
  read: readonly string[],
): Promise<readonly SkippedFile[]> {
  const names = new Set(read);
  const targets = new Set(skipped.some(({ logs }) => logs) ? await Promise.all(read.map(realPathOf)) : []);
  const areRead = async (paths: readonly string[]): Promise<boolean> =>
    paths.length > 0 && (await Promise.all(paths.map(realPathOf))).every((path) => targets.has(path));
  const rest: SkippedFile[] = [];
  for (const entry of skipped) {
    const { file, logs } = entry;
    const isRead = logs === undefined ? names.has(file) : await areRead([file]) || await areRead(logs);
    if (!isRead) rest.push(entry);
  }
  return rest;
}

function realPathOf(path: string): Promise<string> {
  return realpath(path).catch(() => path);
}

/** A link leaves nothing unchecked if its target is read anyway, or has no messages. */
export async function skippedLinks(links: readonly string[], read: readonly string[]): Promise<readonly SkippedFile[]> {
  const targets = new Set(links.length === 0 ? [] : await Promise.all(read.map(realPathOf)));
  const skipped: SkippedFile[] = [];
  for (const file of links) {
    const isOtherFile = (await stat(file).catch(() => null))?.isFile() && !targets.has(await realPathOf(file));
    const mayHoldMessages = (await openCandidates(isOtherFile ? rotationsIn([file]).flat() : []))
      .some(({ obstacle, opening: { kind } }) => obstacle !== null || (kind !== "text" && kind !== "empty"));
    skipped.push({ file, reason: LINK_NOT_FOLLOWED, mayHoldMessages });
  }
  return skipped;
}

/** The files of `rotations` that are not `read`, each with its reason. */
export function skippedIn(rotations: readonly Rotation[], read: ReadonlySet<string>): readonly SkippedFile[] {
  const isRead = ({ name }: Candidate): boolean => read.has(name);
  const patterns = new Set([...read].map(patternOf));
  // If only some nodes begin anew in a file, they may have lost their disks just when it was rotated.
  const logs = rotations.filter((rotation) => rotation.some(isRead));
  const isCreatedAgain = logs.every((rotation) =>
    rotation.some((candidate) => hasMessages(candidate) && !isRead(candidate))
  );
  return rotations.flatMap((rotation) =>
    rotation.filter((candidate) => !isRead(candidate)).map((candidate): SkippedFile => {
      const { name: file, obstacle, opening: { kind } } = candidate;
      const isLikeLog = patterns.has(patternOf(file));
      if (obstacle !== null) return { file, reason: obstacle, mayHoldMessages: isLikeLog || read.size === 0 };
      if (kind === "damaged") {
        return { file, reason: "its messages cannot be read. Replay it alone to see why", mayHoldMessages: true };
      }
      if (!hasMessages(candidate)) {
        const reason = kind === "empty" ? "it is empty" : "it has no Raft messages";
        return { file, reason, mayHoldMessages: isLikeLog && !rotation.some(isRead), isEmpty: true };
      }
      if (!rotation.some(isRead) || !isNative(candidate) || isStandaloneLog(candidate.opening, rotation)) {
        const lacksHeader = kind === "steps" && candidate.opening.isProgramOutput && candidate.opening.clock === null;
        return { file, reason: lacksHeader ? NO_HEADER : OTHER_LOG, mayHoldMessages: true };
      }
      const advice = isCreatedAgain ? "" : ". If they only restarted, concatenate each node's files, the oldest first";
      return { file, reason: EARLIER_RUN + advice, mayHoldMessages: !isCreatedAgain };
    })
  );
}
