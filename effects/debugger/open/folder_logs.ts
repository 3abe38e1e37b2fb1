// Chooses the message logs of a directory, and says why it leaves out each other file that may be one.
//
// If the directory has `*.jsonl` logs in the native format, those are its current run. Other files are then read only if
// they complete that run, because `explain` would refuse an earlier run beside the current one.
//
// A "rotation" is the series of files that log rotation has made of one log, such as `a.jsonl.2`, `a.jsonl.1` and `a.jsonl`.
// The "opening" of a file is what its first lines show: a header, steps, or other text.
import { readdir, realpath, stat } from "node:fs/promises";
import type { NodeId } from "../../../core/entry.ts";
import { readFirstBytes } from "../../base/input/file_chunks.ts";
import { describeOtherCompression } from "../../base/input/gzip.ts";
import type { TextLinesOptions } from "../../base/input/text_lines.ts";
import {
  type Generation,
  isCurrent,
  isStandaloneLog,
  type Opening,
  openingOf,
  opensAsNative,
  opensWithMessages,
  patternOf,
  rotationsIn,
  runPasses,
  SavedLog,
} from "../../logs/mod.ts";
import { hasLogHeader, kindOfFile } from "./file_kind.ts";
import { LINK_NOT_FOLLOWED, type LogNames, logNamesIn, readFileLines } from "./log_files.ts";
import type { SkippedFile } from "./read_recordings.ts";
import { SIGNATURE_BYTES } from "./content_kind.ts";

export interface FolderLogs {
  readonly files: readonly string[];
  readonly skipped: readonly SkippedFile[];
}

interface Candidate extends Generation {
  readonly opening: Opening;
  /** Why it cannot be read, if it cannot. */
  readonly obstacle: string | null;
}

/** The files that were rotated from one, the oldest first. */
type Rotation = readonly Candidate[];

/** A number of any length may remain, although it does not order the file among the rotated ones. */
const NATIVE_NAME = /\.jsonl(?:[.-]\d+)?$/;

const UNREADABLE = "it cannot be opened. Check its permissions";
const EARLIER_RUN = "its nodes begin anew in a later file, so it seems to be from an earlier run";
const OTHER_LOG = "it is in another format, or from another run. Replay it separately";
const NO_HEADER = "it has steps of recordLog without a header, and its name does not show which file it continues. " +
  "Concatenate each node's files, the oldest first, or record with `numbered: true`";
const NOT_SEARCHED = "it is a subdirectory, which is read only if you pass it by name";

/** Kubernetes has `POD/CONTAINER/0.log`. That level is searched only if the others have no log. */
export const MAX_LOG_DEPTH = 2;

const NO_NAMES: LogNames = { files: [], links: [] };

const NOT_OPENED: Opening = {
  kind: "text",
  isRecorded: false,
  isProgramOutput: false,
  isFirstStart: false,
  beginsWithinLine: false,
  nodes: [],
  at: null,
  clock: null,
};

/** `nativeLogs` are the files `*.jsonl` in `folder` that begin with a header. */
export async function logsInFolder(folder: string, nativeLogs: readonly string[]): Promise<FolderLogs> {
  const directory = folder.replace(/[\\/]+$/, "");
  const native = new Set(nativeLogs);
  const isInScope = (name: string): boolean => native.size === 0 || !name.includes("/", directory.length + 1);
  const { depth, names, rotations } = await searchLevels(directory, native.size > 0 ? 1 : MAX_LOG_DEPTH, isInScope);

  const isCurrentRun = (candidate: Candidate): boolean =>
    native.has(candidate.name) ||
    (native.size === 0 && isCurrent(candidate) && candidate.name.endsWith(".jsonl") &&
      candidate.opening.kind === "steps");
  const logs = rotations.filter((rotation) => rotation.some(hasMessages) || rotation.some(isCurrentRun))
    .map((rotation) =>
      rotation.filter((candidate) =>
        native.size === 0 || isCurrentRun(candidate) || !isStandaloneLog(candidate.opening, rotation)
      )
    );
  const hasRun = native.size > 0 || logs.some((rotation) => rotation.length > 1 && rotation.some(isCurrentRun));
  const otherNames = native.size > 0 ? "exclude" : "include";
  const chosen = new Set(hasRun ? currentRunIn(logs, isCurrentRun, otherNames) : logs.flat());
  const files = [...chosen].filter(({ obstacle }) => obstacle === null).map(({ name }) => name);

  const links = await skippedLinks(names.links.filter(isInScope), files);
  const known = rotations.flat().map(({ name }) => name);
  const directories = await skippedDirectories(directory, native.size > 0 ? 0 : depth, known);
  return {
    files: [...new Set([...nativeLogs, ...files])].sort(),
    skipped: [...skippedIn(rotations, new Set(files)), ...links, ...directories],
  };
}

/** Searches ever deeper, until a level has messages or `maxDepth` is reached. */
async function searchLevels(
  directory: string,
  maxDepth: number,
  isInScope: (name: string) => boolean,
): Promise<{ readonly depth: number; readonly names: LogNames; readonly rotations: readonly Rotation[] }> {
  for (let depth = 1;; depth++) {
    const names = await logNamesIn(directory, depth).catch(() => NO_NAMES);
    const rotations: Rotation[] = [];
    for (const files of rotationsIn(names.files)) {
      if (files.some(({ name }) => isInScope(name))) rotations.push(await openCandidates(files));
    }
    if (depth === maxDepth || rotations.flat().some(hasMessages)) return { depth, names, rotations };
  }
}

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
async function skippedDirectories(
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
  const targets = new Set(skipped.some(({ logs }) => logs) ? await Promise.all(read.map(resolve)) : []);
  const areRead = async (paths: readonly string[]): Promise<boolean> =>
    paths.length > 0 && (await Promise.all(paths.map(resolve))).every((path) => targets.has(path));
  const rest: SkippedFile[] = [];
  for (const entry of skipped) {
    const { file, logs } = entry;
    const isRead = logs === undefined ? names.has(file) : await areRead([file]) || await areRead(logs);
    if (!isRead) rest.push(entry);
  }
  return rest;
}

function resolve(path: string): Promise<string> {
  return realpath(path).catch(() => path);
}

/** A link leaves nothing unchecked if its target is read anyway, or has no messages. */
async function skippedLinks(links: readonly string[], read: readonly string[]): Promise<readonly SkippedFile[]> {
  const targets = new Set(links.length === 0 ? [] : await Promise.all(read.map(resolve)));
  const skipped: SkippedFile[] = [];
  for (const file of links) {
    const isOtherFile = (await stat(file).catch(() => null))?.isFile() && !targets.has(await resolve(file));
    const mayHoldMessages = (await openCandidates(isOtherFile ? rotationsIn([file]).flat() : []))
      .some(({ obstacle, opening: { kind } }) => obstacle !== null || (kind !== "text" && kind !== "empty"));
    skipped.push({ file, reason: LINK_NOT_FOLLOWED, mayHoldMessages });
  }
  return skipped;
}

async function openCandidates(files: readonly Generation[]): Promise<Rotation> {
  const candidates: Candidate[] = [];
  for (const candidate of files) {
    const { name } = candidate;
    const obstacle = await readFirstBytes(name, SIGNATURE_BYTES).then(describeOtherCompression, () => UNREADABLE);
    const source = { name, open: (decoding: TextLinesOptions) => readFileLines(name, decoding) };
    const log = new SavedLog([{ file: 0, name }], MAX_OPENING_CHARS);
    const opening = obstacle === null ? await runPasses(openingOf(log), [source]) : NOT_OPENED;
    candidates.push({ ...candidate, opening, obstacle });
  }
  return candidates;
}

/** Any file may be opened here, such as a large one of JSON data. */
const MAX_OPENING_CHARS = 2 ** 26;

function isNative({ opening }: Candidate): boolean {
  return opensAsNative(opening);
}

function hasMessages({ opening }: Candidate): boolean {
  return opensWithMessages(opening);
}

/**
 * The files of the current run: back from the newest of each log, until each node's first start. `otherNames` says whether
 * logs that are not named `*.jsonl` may belong to it.
 */
function currentRunIn(
  logs: readonly Rotation[],
  isCurrentRun: (candidate: Candidate) => boolean,
  otherNames: "include" | "exclude",
): readonly Candidate[] {
  const chosen: Candidate[] = [];
  /** The nodes for which no older file can continue the run backwards. */
  const finished = new Set<NodeId>();
  const choose = (files: Rotation): void => {
    chosen.push(...files);
    const first = files.find(isNative);
    if (!first?.opening.isFirstStart) return;
    for (const node of first.opening.nodes) finished.add(node);
  };
  const stretches = logs.flatMap((rotation) =>
    splitAtHeaders(rotation).map((files, age) => ({ files, age, rotation }))
  );
  const isKept = ({ files, rotation }: typeof stretches[number]): boolean =>
    files.some(isCurrentRun) || (otherNames === "include" && !rotation.some(isCurrentRun));
  for (const { files } of stretches.filter(isKept)) choose(files);
  // Only the logs of `recordLog` are joined.
  if (chosen.some((candidate) => isCurrentRun(candidate) && !candidate.opening.isRecorded)) return chosen;
  for (const { files } of stretches.filter((stretch) => !isKept(stretch)).sort((a, b) => a.age - b.age)) {
    // Beside `*.jsonl` logs, a file with another name is usually a copy, or is from another run.
    if (otherNames === "exclude" && !NATIVE_NAME.test(files[0].original)) continue;
    const nodes = files.flatMap(({ opening }) => opening.nodes);
    if (nodes.length > 0 && !nodes.some((node) => finished.has(node))) choose(files);
  }
  return chosen;
}

/** Each file with a header, together with the files that continue it. The newest come first. */
function splitAtHeaders(rotation: Rotation): readonly Rotation[] {
  const stretches: Candidate[][] = [];
  for (const candidate of rotation) {
    if (stretches.length === 0 || candidate.opening.kind === "header") stretches.unshift([]);
    stretches[0].push(candidate);
  }
  return stretches;
}

function skippedIn(rotations: readonly Rotation[], read: ReadonlySet<string>): readonly SkippedFile[] {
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
