// Lists the files, links and subdirectories that a command leaves out of a directory, each with a reason for the user.
// `mayHoldMessages` marks those that make a check incomplete. `log_candidates.ts` defines the terms.
import { realpath, stat } from "node:fs/promises";
import { isStandaloneLog, patternOf, rotationsIn } from "../../logs/mod.ts";
import { LINK_NOT_FOLLOWED, logNamesIn } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { type Candidate, hasMessages, isNative, NO_NAMES, openCandidates, type Rotation } from "./log_candidates.ts";
import { skippedDirectories } from "./skipped_directories.ts";

const EARLIER_RUN = "its nodes begin anew in a later file, so it seems to be from an earlier run";
const IF_RESTARTED = ". If they only restarted, concatenate each node's files, the oldest first";
const DAMAGED = "its messages cannot be read. Replay it alone to see why";
const OTHER_LOG = "it is in another format, or from another run. Replay it separately";
const NO_HEADER = "it has steps of recordLog without a header, and its name does not show which file it continues. " +
  "Concatenate each node's files, the oldest first, or record with `numbered: true`";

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
  const isUnreadLog = (candidate: Candidate): boolean => hasMessages(candidate) && !isRead(candidate);
  const selection: Selection = {
    read,
    patterns: new Set([...read].map(patternOf)),
    isClusterRecreated: rotations.filter((rotation) => rotation.some(isRead)).every((rotation) =>
      rotation.some(isUnreadLog)
    ),
  };
  return rotations.flatMap((rotation) =>
    rotation.filter((candidate) => !isRead(candidate)).map((candidate) => whySkipped(candidate, rotation, selection))
  );
}

/** What is known about the files that are read. */
interface Selection {
  readonly read: ReadonlySet<string>;
  /** The patterns of their names. */
  readonly patterns: ReadonlySet<string>;
  /** Whether every node begins anew. If only some do, they may have lost their disks just when their logs were rotated. */
  readonly isClusterRecreated: boolean;
}

function whySkipped(
  candidate: Candidate,
  rotation: Rotation,
  { isClusterRecreated, patterns, read }: Selection,
): SkippedFile {
  const { name: file, obstacle, opening } = candidate;
  const isNamedLikeLog = patterns.has(patternOf(file));
  const isRotationRead = rotation.some(({ name }) => read.has(name));
  if (obstacle !== null) return { file, reason: obstacle, mayHoldMessages: isNamedLikeLog || read.size === 0 };
  if (opening.kind === "damaged") return { file, reason: DAMAGED, mayHoldMessages: true };
  if (!hasMessages(candidate)) {
    const reason = opening.kind === "empty" ? "it is empty" : "it has no Raft messages";
    return { file, reason, mayHoldMessages: isNamedLikeLog && !isRotationRead, isEmpty: true };
  }

  const isEarlierRun = isRotationRead && isNative(candidate) && !isStandaloneLog(opening, rotation);
  if (isEarlierRun) {
    return {
      file,
      reason: isClusterRecreated ? EARLIER_RUN : EARLIER_RUN + IF_RESTARTED,
      mayHoldMessages: !isClusterRecreated,
    };
  }
  const lacksHeader = opening.kind === "steps" && opening.isProgramOutput && opening.clock === null;
  return { file, reason: lacksHeader ? NO_HEADER : OTHER_LOG, mayHoldMessages: true };
}
