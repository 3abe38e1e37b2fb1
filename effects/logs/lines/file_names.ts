// Groups log files by rotation, from their names alone: `n1.log.2`, `n1.log.1` and `n1.log` are three generations of
// one log. The result is only a candidate. `runs/rotation.ts` confirms it from the contents of the files.
import { groupBy } from "../../base/group_by.ts";
import { pushTo } from "../../base/collections/push_to.ts";
import type { LogPart } from "./saved_log.ts";

/** One file of a rotated log. */
export interface Generation extends LogPart {
  /** Higher for an older file. Null for a dated file, and for the current one. */
  readonly number: number | null;
  /** Empty unless the name has a date. */
  readonly date: string;
  /** The name that it had before it was rotated, without its directory. */
  readonly original: string;
}

interface ParsedName extends Pick<Generation, "date" | "number" | "original"> {
  readonly directory: string;
}

const COMPRESSED = /\.(?:gz|bz2|xz|zst|lz4|zip)$/;
const DATE = String.raw`(?:20\d\d[-_.]?\d\d|\d\d[-_.]?\d\d[-_.]?20\d\d|\d{6})(?:[-_.T]?\d){0,20}Z?`;
const STAMP = String.raw`(?:\.(?<number>\d{1,4})|[-_.](?<date>${DATE}))`;

/** As in `n1.log.2`, `n1.log-20270101` and, with logrotate's `addextension`, `n1.log.2.old`. */
const STAMP_AFTER_EXTENSION = new RegExp(String.raw`^(?<stem>.*?[A-Za-z])${STAMP}(?:\.old)?$`);

/**
 * As in `n1.2`, `n1.2.log` and `n1-2027-01-01T10-00-00.000.log`. Such a name is also usual for a node or a run, so it
 * counts only beside the current file.
 */
const OTHER_STAMP = new RegExp(String.raw`^(?<stem>.+?)${STAMP}(?<extension>\.[A-Za-z]{1,6})?$`);

/** The usual names of logrotate's `olddir`, for one that is not below the current file. */
const ARCHIVE = /(?:old|archive|rotated|backup)[^\\/]*[\\/]$/i;

export function isCurrent({ date, number }: Generation): boolean {
  return number === null && date === "";
}

/** Groups files by the current file that they were rotated from. Each group has its oldest file first. */
export function rotationsIn(names: readonly string[]): readonly (readonly Generation[])[] {
  const bases = new Set(names.map((name) => splitPath(name).base));
  const files = names.map((name, file) => ({ file, name, ...parseName(name, (base) => bases.has(base)) }));
  const currentFiles = groupBy(files.filter(isCurrent), ({ original }) => original);

  const groups = new Map<string, Generation[]>();
  for (const file of files) {
    const current = findCurrentFile(file, currentFiles.get(file.original) ?? []);
    // A current file may be given twice, or also in its compressed form. The duplicate gets a key that no path can have.
    const isDuplicate = isCurrent(file) && current !== file;
    const key = isDuplicate ? `\0${file.file}` : (current ?? file).directory + file.original;
    pushTo(groups, key, file);
  }
  return [...groups.values()].map((group) => group.sort(compareAges));
}

/** Finds the current file in the same directory, in the parent directory, or anywhere if this one is an archive. */
function findCurrentFile({ directory }: ParsedName, candidates: readonly ParsedName[]): ParsedName | undefined {
  const parent = directory.replace(/[^\\/]+[\\/]$/, "");
  const nearby = candidates.find((other) => other.directory === directory) ??
    candidates.find((other) => other.directory === parent);
  if (nearby !== undefined) return nearby;
  return candidates.length === 1 && ARCHIVE.test(directory) ? candidates[0] : undefined;
}

function splitPath(name: string): { readonly directory: string; readonly base: string } {
  const start = Math.max(name.lastIndexOf("/"), name.lastIndexOf("\\")) + 1;
  return { directory: name.slice(0, start).replace(/^\.[\\/]/, ""), base: name.slice(start).replace(COMPRESSED, "") };
}

/** Separates the rotation stamp from a name. `exists` reports whether a file with a given base name was passed. */
function parseName(name: string, exists: (base: string) => boolean): ParsedName {
  const { base, directory } = splitPath(name);
  const other = OTHER_STAMP.exec(base)?.groups;
  const stamp = other && exists(other.stem + (other.extension ?? ""))
    ? other
    : STAMP_AFTER_EXTENSION.exec(base)?.groups;
  const { date = "", extension = "", number, stem = base } = stamp ?? {};
  return {
    number: number === undefined ? null : Number(number),
    date: date.replace(/^(\d\d)\D(\d\d)\D(20\d\d)/, "$3-$2-$1"),
    directory,
    original: stem + extension,
  };
}

/** Sorts the oldest first: higher numbers, then earlier dates, and the current file last. */
function compareAges(a: Generation, b: Generation): number {
  if (isCurrent(a) !== isCurrent(b)) return isCurrent(a) ? 1 : -1;
  if (a.number !== b.number) return (b.number ?? -1) - (a.number ?? -1);
  return a.date.localeCompare(b.date, "en", { numeric: true });
}

/** A name without the numbers, ids and single letters by which the files of a cluster's nodes differ. */
export function patternOf(name: string): string {
  const { directory, original } = parseName(name, () => false);
  return (directory + original).replace(/[\da-f]{12,}|\d+|\b[a-z]\b/g, "*");
}
