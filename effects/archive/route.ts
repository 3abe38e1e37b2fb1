// Finds the way through an archive's files to a point: a base, and the runs of entries after it. The files may come from any
// nodes, so a damaged or missing one matters only if no other has its entries.
import * as E from "fp-ts/lib/Either.js";
import fs from "node:fs";
import { basename, join, resolve } from "node:path";
import type { Base, Listing, Span } from "../../core/archive/plan.ts";
import { type Entry, isConfChange } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { codeOf, describeFileError } from "../base/input/file_error.ts";
import { Problem } from "../base/problem.ts";
import { type ArchivedMark, clusterIdIn, listingOf, type Run } from "../runtime/archive/format.ts";
import { readSpan, UnreadableSpan } from "../runtime/archive/volume.ts";
import type { Backup } from "../runtime/backup/backup_file.ts";
import { verifyChunks } from "../runtime/storage/snapshots/snapshot_format.ts";
import { isStamped, readStamp, type Stamp } from "../runtime/session/stamp.ts";
import { openBackupAt, systemStateOf } from "./backup_files.ts";

/** A log index, or a log time. */
export type Moment = number | Date;

/** A replay checks about this many marks. The last one covers the whole state, and the others only narrow a difference down. */
const MAX_MARKS = 16;

/** A mark is archived once it is computed, which may be this many runs after its entry. */
const LATE_MARK_RUNS = 32;

export interface Request {
  readonly from?: Moment;
  readonly until?: Moment;
  /** Whether the replay begins at the oldest base, unless `from` is set. */
  readonly wantsAll: boolean;
  readonly warn: (warning: string) => void;
}

/** A replay whose files have all been read once, and have passed their checksums. */
export interface Route {
  readonly folder: string;
  /** The caller closes it. */
  readonly base: Backup;
  readonly last: number;
  /** In ascending order. */
  readonly marks: readonly ArchivedMark[];
}

export async function findRoute(path: string, request: Request): Promise<Route> {
  const folder = await findFolder(path);
  const listing = await list(folder);
  const base = await openBase(folder, listing, request);
  try {
    return { folder, base, ...await scan(folder, base, request) };
  } catch (error) {
    base.close();
    throw error;
  }
}

/** A restore or a drill adds a cluster, and only the operator knows which one is meant. */
async function findFolder(path: string): Promise<string> {
  const folders = (await namesIn(path)).filter((name) => clusterIdIn(name) !== null).sort();
  if (folders.length === 1) return resolve(path, folders[0]);
  if (folders.length === 0 && clusterIdIn(basename(resolve(path))) !== null) return resolve(path);
  if (folders.length === 0) {
    throw new BadInput(
      `${path} is not an archive. Pass the \`directory\` of the option \`archive\`, a copy of it, or one of its folders, ` +
        "which must keep its name.",
    );
  }
  const lines: string[] = [];
  for (const name of folders) {
    const [oldest] = (await list(join(path, name))).bases;
    lines.push(`\n  ${join(path, name)}, ${oldest === undefined ? "without a base" : `from ${dateOf(oldest.time)}`}`);
  }
  throw new BadInput(
    `${path} holds several clusters, as after a restore or a drill. Pass one of these:${lines.join("")}`,
  );
}

async function namesIn(path: string): Promise<readonly string[]> {
  try {
    return await fs.promises.readdir(path);
  } catch (error) {
    throw new BadInput(`Cannot read the archive ${path}: ${describeFileError(error)}.`);
  }
}

async function list(folder: string): Promise<Listing> {
  return listingOf(await namesIn(folder));
}

/** Opens the best base that is intact. */
async function openBase(folder: string, { bases }: Listing, request: Request): Promise<Backup> {
  const { from, until, wantsAll, warn } = request;
  if (bases.length === 0) {
    throw new BadInput(`The archive ${folder} has no base, which is a file that ends in .backup. Copy all its files.`);
  }
  const usable = bases.filter((base) => until === undefined || !isAfter(base, until));
  const preceding = usable.filter((base) => from === undefined || isBefore(base, from));
  const candidates = wantsAll && from === undefined ? preceding : preceding.toReversed();
  let damage: string | null = null;
  for (const base of preceding.length > 0 ? candidates : usable.slice(0, 1)) {
    let backup: Backup | undefined;
    try {
      backup = openBackupAt(join(folder, base.name));
      if (backup.snapshot.index !== base.index) throw new BadInput(`${join(folder, base.name)} was renamed.`);
      await verifyChunks(backup);
      // A cluster has had no command before its log time began, so its first base precedes any `from`.
      if (preceding.length > 0 || (await systemStateOf(backup)).time.now === 0) {
        if (damage !== null) warn(`${damage} The replay begins at another base.`);
        return backup;
      }
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      damage ??= error.message;
    }
    backup?.close();
  }
  if (damage !== null) throw new BadInput(`The archive has no intact base for this replay. ${damage}`);
  const [name, moment] = usable.length === 0 ? ["until", until] : ["from", from];
  throw new BadInput(
    `\`${name}\` is ${describe(moment ?? 0)}, but the archive ${folder} begins with the state after entry ` +
      `${bases[0].index}, at ${dateOf(bases[0].time)}.`,
  );
}

/** Finds the last entry and the marks to check. So a gap or damage is refused before the long work begins. */
async function scan(folder: string, base: Backup, { until, warn }: Request): Promise<Pick<Route, "last" | "marks">> {
  const { time } = await systemStateOf(base);
  const sample = new MarkSample();
  let last = base.snapshot.index;
  let isReached = last === until;
  let laterRuns = 0;
  try {
    for await (const { entries, marks } of runsAfter(folder, last, warn)) {
      for (const entry of isReached ? [] : entries) {
        const stamp = stampOf(entry);
        if (stamp !== null) time.advance(stamp);
        const isLate = until !== undefined && isAfter({ index: entry.index, time: time.now }, until);
        if (!isLate) last = entry.index;
        isReached = isLate || last === until;
        if (isReached) break;
      }
      for (const mark of marks) if (base.snapshot.index <= mark.index && mark.index <= last) sample.add(mark);
      if (isReached && ++laterRuns > LATE_MARK_RUNS) break;
    }
  } catch (error) {
    if (!isReached || !(error instanceof BadInput)) throw error;
  }
  if (until !== undefined && !isReached && !(typeof until !== "number" && until.getTime() === time.now)) {
    throw new BadInput(
      `\`until\` is ${describe(until)}, but the archive ${folder} ends with entry ${last}, at ${dateOf(time.now)}. ` +
        "Either nothing has happened since, or this copy is out of date. To replay all that it has, omit `until`.",
    );
  }
  return { last, marks: sample.marks };
}

function stampOf(entry: Entry): Stamp | null {
  const stamped = !isConfChange(entry) && isStamped(entry.data) ? readStamp(entry.data) : null;
  return stamped !== null && E.isRight(stamped) ? stamped.right.stamp : null;
}

/** Keeps evenly spaced marks and the latest one, in bounded memory. */
class MarkSample {
  #kept: ArchivedMark[] = [];
  #latest: ArchivedMark | null = null;
  #count = 0;
  #stride = 1;

  get marks(): readonly ArchivedMark[] {
    return this.#latest === null || this.#kept.at(-1) === this.#latest ? this.#kept : [...this.#kept, this.#latest];
  }

  add(mark: ArchivedMark): void {
    if (mark.index <= (this.#latest?.index ?? -1)) return;
    this.#latest = mark;
    if (this.#count++ % this.#stride === 0) this.#kept.push(mark);
    if (this.#kept.length <= MAX_MARKS) return;
    this.#kept = this.#kept.filter((_, i) => i % 2 === 0);
    this.#stride *= 2;
  }
}

/** Yields runs with each entry after `after` once, up to the end of the archive. Throws a `BadInput` at a gap. */
export async function* runsAfter(folder: string, after: number, warn: Request["warn"]): AsyncGenerator<Run, void> {
  let index = after;
  const failures = new Map<string, UnreadableSpan | null>();
  let listing = await list(folder);
  let position = 0;
  let open: Span[] = [];
  for (;;) {
    const { spans } = listing;
    while (position < spans.length && spans[position].first <= index + 1) {
      if (spans[position].last >= after) open.push(spans[position]);
      position++;
    }
    open = open.filter((span) => (span.last > index || isEmpty(span)) && !failures.has(span.name));
    const span = open.find(isEmpty) ?? open.reduce((a, b) => b.last > a.last ? b : a, open[0]);
    if (span === undefined) break;
    open = open.filter((other) => other !== span);
    try {
      for await (const run of readSpan(folder, span)) {
        const entries = run.entries.filter((entry) => entry.index > index);
        if (entries.length === 0 && run.marks.length === 0) continue;
        index = entries.at(-1)?.index ?? index;
        yield { ...run, entries };
      }
    } catch (error) {
      if (error instanceof UnreadableSpan) {
        failures.set(span.name, error);
      } else if (codeOf(error) === "ENOENT") { // A running node has merged the file into another one.
        failures.set(span.name, null);
        listing = await list(folder);
        position = 0;
        open = [];
      } else {
        throw new BadInput(`Cannot read ${join(folder, span.name)}: ${describeFileError(error)}.`);
      }
    }
    for (const [name, failure] of failures) {
      if (failure === null || failure.span.last > index) continue;
      warn(`${failure.message} The replay does not need that part.`);
      failures.set(name, null);
    }
  }
  const damage = [...failures.values()].find((failure) => failure !== null);
  const gap = describeGap(listing, index);
  if (gap === null && damage === undefined) return;
  const cause = damage === undefined
    ? `The archive ${folder} ${gap}.`
    : `${damage.message} No other file has entry ${index + 1}.`;
  const base = listing.bases.find((base) => base.index > index);
  const later = base && `, or begin after the base at entry ${base.index}, of ${dateOf(base.time)}`;
  throw new BadInput(`${cause} Add the files of another node, or replay with \`until: ${index}\`${later ?? ""}.`);
}

function isEmpty({ first, last }: Span): boolean {
  return last < first;
}

/** Returns null if no file shows that the cluster has continued after `index`. */
function describeGap({ bases, spans }: Listing, index: number): string | null {
  const next = Math.min(
    spans.find(({ first }) => first > index + 1)?.first ?? Infinity,
    (bases.find((base) => base.index > index)?.index ?? Infinity) + 1,
  );
  return next === Infinity ? null : `lacks the entries ${index + 1} to ${next - 1}`;
}

type Position = Pick<Base, "index" | "time">;

export function isBefore({ index, time }: Position, moment: Moment): boolean {
  return typeof moment === "number" ? index < moment : time < moment.getTime();
}

function isAfter({ index, time }: Position, moment: Moment): boolean {
  return typeof moment === "number" ? index > moment : time > moment.getTime();
}

function describe(moment: Moment): string {
  return typeof moment === "number" ? `entry ${moment}` : moment.toISOString();
}

export function dateOf(time: number): string {
  return time === 0 ? "a time before the first command" : new Date(time).toISOString();
}
