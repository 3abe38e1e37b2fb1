// Executes the option `archive`: copies the applied entries, and now and then the state, into a directory. Nothing in the node
// waits for it. docs/maintainers/archive.md has the terms and the invariants.
//
// Two tasks use the volume, each with one call at a time. A volume that hangs therefore takes two threads of the runtime's pool,
// and leaves the others to the Raft log.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { basename, join, resolve } from "node:path";
import {
  DAY_MS,
  expiredIn,
  groupsToMerge,
  isBaseDue,
  type Listing,
  reachOf,
  type SinceBase,
  type Span,
} from "../../../core/archive/plan.ts";
import { type Bytes, type Entry, isConfChange, NO_BYTES } from "../../../core/entry.ts";
import { type Mark, MAX_MARKS } from "../../../core/marks/mark.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { type Cancel, type Clock, wait } from "../../base/clock/clock.ts";
import { codeOf, describeFileError } from "../../base/input/file_error.ts";
import { Problem } from "../../base/problem.ts";
import type { ReplyTrail } from "../../machine/marks/reply_trail.ts";
import { readChoice } from "../../machine/marks/keep_state.ts";
import { Writer } from "../../wire/writer.ts";
import type { ArchiveOptions, ArchiveStatus } from "../node/contract/archive.ts";
import type { PeerAdmission } from "../node/peers/admission.ts";
import type { Marks } from "../node/replica/marks.ts";
import type { ResultGate } from "../node/replica/result_gate.ts";
import { StateWriter, type StateWriterParts } from "../node/replica/state_writer.ts";
import type { ClusterClock } from "../node/requests/cluster_clock.ts";
import { isStamped, readStamp, writeStamp } from "../session/stamp.ts";
import { Backlog, type Batch, batchesOf, type Results, runsOf } from "./backlog.ts";
import {
  backupBytes,
  baseName,
  clusterIdIn,
  encodeSpanHeader,
  folderName,
  listingOf,
  partName,
  RUN_BYTES,
  spanName,
  writerOfPart,
  writeRun,
} from "./format.ts";
import { ensureFolder, publish, readFrames, UnreadableSpan } from "./volume.ts";
import { WorkerFiles } from "./worker_files.ts";

const DEFAULT_KEEP_DAYS = 30;

/** An entry waits this long for others to share its file. The rest of the promised two seconds is for the volume. */
const LINGER_MS = 1_000;

/** A mark waits this long, so that peers with another state can outvote it first. */
const MARK_DELAY_MS = 500;

/** Files expire, and recent ones are merged, this often or after this many bytes. */
const UPKEEP_MS = 3_600_000;
const MERGE_BYTES = 64 << 20;

const MIN_RETRY_MS = 10_000;

/** A volume is reported if one step takes longer than this. */
const STALL_MS = 10_000;

/** A base that makes no progress for this long gives its copy of the state back. */
const ABANDON_MS = 60_000;

/** The longest wait for the volume when the node closes, and in `copies`. */
const MAX_WAIT_MS = 2_000;

const NO_BASE: SinceBase["base"] = { index: -1, time: 0, bytes: 0 };

interface ArchiveParts<Command, Reply, Query, Answer> extends StateWriterParts<Command, Reply, Query, Answer> {
  readonly cluster: Pick<PeerAdmission, "local">;
  readonly gate: Pick<ResultGate, "limit">;
  readonly marks: Pick<Marks, "latest"> | null;
  readonly time: Pick<ClusterClock, "best">;
  readonly trail: ReplyTrail;
}

/** A state that is being read for a base. */
interface Capture {
  readonly snapshot: Snapshot;
  readonly time: number;
  readonly contents: AsyncIterableIterator<Bytes>;
  isAbandoned: boolean;
}

/** Ends a base that is no longer wanted. It is not a failure of the volume. */
class BaseAbandoned extends Error {}

/** Runs one piece of work at a time, and remembers its failure. */
class Task {
  running: Promise<void> | null = null;
  /** Why the work has been failing. It stays the same until a success, because each text is an alarm of its own. */
  failure: string | null = null;
  /** Since when the work has been waiting for the volume, or null while it waits for something else. */
  #waitingSince: number | null = null;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get stalledMs(): number {
    return this.#waitingSince === null ? 0 : this.#clock.now() - this.#waitingSince;
  }

  /** `onEnd` gets the error, or null. */
  start(work: () => Promise<void>, onEnd: (error: unknown) => void): void {
    const end = (error: unknown): void => {
      this.failure = error === null ? null : this.failure ?? describeFileError(error).replace(/\.$/, "");
      this.running = null;
      this.#waitingSince = null;
      onEnd(error);
    };
    this.progressed();
    this.running = work().then(() => end(null), end);
  }

  progressed(): void {
    this.#waitingSince = this.#clock.now();
  }

  /** Awaits something other than the volume. */
  async elsewhere<A>(pending: Promise<A>): Promise<A> {
    this.#waitingSince = null;
    return await pending.finally(() => this.progressed());
  }
}

export class Archiver<Command, Reply, Query, Answer> {
  readonly #parts: ArchiveParts<Command, Reply, Query, Answer>;
  readonly #directory: string;
  readonly #keepDays: number;
  /** Outlasts the node's signal, so that a base can finish while the node closes. */
  readonly #closed = new AbortController();
  readonly #state: StateWriter<Command, Reply, Query, Answer>;
  readonly #backlog: Backlog;
  readonly #files = new WorkerFiles();
  /** Writes the recent entries. */
  readonly #writing: Task;
  /** Deletes, merges, and writes bases. */
  readonly #upkeep: Task;
  /** The folder of this cluster, once the node has applied the entry that names it. */
  #folder: string | null = null;
  #opening: Promise<void> | null = null;
  /** The reach of a folder that has turned out to hold another history of this cluster. */
  #foreignReach = Infinity;

  /** The last entry that the node has applied. */
  #collected: number;
  /** The last entry whose results may leave the node. */
  #released = 0;
  /** The last entry that is in a file, or in a gap. */
  #written = 0;
  /** The last entry to which a replay can get. */
  #reach = 0;
  /** Since when a released entry has been beyond the reach, and since when one has been waiting for the next write. */
  #behindSince: number | null = null;
  #waitingSince: number | null = null;
  #cancelTimer: Cancel | null = null;

  #base = NO_BASE;
  /** The last entry of the latest gap. Nothing after it can be replayed without a base at this index or a later one. */
  #gapEnd = 0;
  /** A base is wanted at this index or a later one, although the entries have no gap. */
  #wantedBase = 0;
  #capture: Capture | null = null;
  #bytesSinceBase = 0;
  #unmergedBytes = 0;
  #upkeepAt = 0;
  #retryAt = 0;
  readonly #damagedFiles = new Set<string>();

  #marks: Mark[] = [];
  #newMark: { readonly mark: Mark; readonly since: number } | null = null;
  /** The index of the last mark that is in a file, or waits for one. */
  #marked = 0;

  constructor(parts: ArchiveParts<Command, Reply, Query, Answer>, options: ArchiveOptions) {
    const { applier, clock, engine, identity, journal, settings } = parts;
    this.#parts = parts;
    this.#directory = resolve(options.directory);
    this.#keepDays = options.keepDays ?? DEFAULT_KEEP_DAYS;
    this.#state = new StateWriter({ ...parts, signal: this.#closed.signal });
    this.#writing = new Task(clock);
    this.#upkeep = new Task(clock);
    this.#collected = applier.index;
    this.#backlog = new Backlog(this.#results());
    // The operator may have changed the history, so that the archived entries no longer lead to the state.
    const mayHaveOtherHistory = (settings.skipEntries ?? []).length > 0 || O.isSome(readChoice());
    if (mayHaveOtherHistory) this.#wantedBase = engine.node.log.last.index + 1;
    journal.poll(() => {
      const problem = this.#problem;
      return problem === null ? null : { type: "Alert", peer: identity.id, code: "ArchiveFailed", what: problem };
    });
  }

  get status(): ArchiveStatus {
    const lagMs = this.#behindSince === null ? 0 : Math.round(this.#parts.clock.now() - this.#behindSince);
    const problem = this.#problem;
    return {
      directory: this.#folder ?? this.#directory,
      index: this.#reach,
      lagMs,
      ...problem !== null && { problem: `This node ${problem.replace(/^it /, "")}.` },
    };
  }

  get #problem(): string | null {
    const isStalled = Math.max(this.#writing.stalledMs, this.#upkeep.stalledMs) > STALL_MS;
    const why = isStalled ? "the volume is too slow, or hangs" : this.#writing.failure ?? this.#upkeep.failure;
    return why === null ? null : `it cannot write its archive in ${this.#directory}: ${why}`;
  }

  // ---- What the node reports ----

  /** Call between batches. */
  appliedUpTo(index: number, bytes: number): void {
    const { cluster, engine: { node: { log } } } = this.#parts;
    if (index > this.#collected) {
      // A leader's snapshot may have replaced the log during the batch.
      const entries = log.has(this.#collected + 1) ? log.slice(this.#collected + 1, index) : [];
      this.#backlog.add(entries, bytes, this.#results());
      this.#collected = index;
      if (index > this.#written) this.#scheduleWrite(); // The results will usually be confirmed by then.
    }
    this.#release();
    // No command precedes the entry that names a cluster, so a base from this moment lets a replay find them all.
    if (this.#folder === null && this.#findFolder() && cluster.local.metadata.identifiedAt === index) {
      this.#captureState();
      this.#startUpkeep();
    }
  }

  switched(index: number): void {
    // A replay to the end then needs only the code of the version in force.
    this.#wantedBase = Math.max(this.#wantedBase, index);
  }

  restored(index: number): void {
    this.#collected = index;
    this.#wantedBase = Math.max(this.#wantedBase, index);
    this.#backlog.forgetResults();
    this.#marks = [];
    this.#newMark = null;
    this.#abandonCapture();
  }

  tick(): void {
    this.#release();
    this.#collectMark(MARK_DELAY_MS);
    if (this.#folder === null && !this.#findFolder()) return;
    this.#checkHistory();
    if (this.#upkeep.stalledMs > ABANDON_MS) this.#abandonCapture();
    const now = this.#parts.clock.now();
    if (this.#upkeep.running !== null || now < this.#retryAt) return;
    if (now >= this.#upkeepAt || this.#unmergedBytes >= MERGE_BYTES || this.#needsBase) this.#startUpkeep();
  }

  /** Writes what is left, unless the volume takes too long. Call once the applier has stopped. */
  async close(): Promise<void> {
    const { logger } = this.#parts;
    this.#release();
    this.#collectMark(0);
    this.#collectMark(0); // The first may have taken a mark that was already waiting.
    const finish = async (): Promise<void> => {
      while (this.#writing.running !== null) await this.#writing.running;
      this.#startWriting();
      await this.#writing.running;
      await this.#upkeep.running;
    };
    await this.#briefly(finish());
    this.#closed.abort();
    this.#files.close();
    this.#cancelTimer?.();
    this.#abandonCapture();
    if (this.#reach >= this.#released || this.#folder === null) return;
    logger.log("warn", "The archive lacks the last entries of this node. Its next start adds them", {
      archived: this.#reach,
      applied: this.#released,
    });
  }

  /** Names the places in the archive that keep data after an erasure. Never rejects. */
  async copies(): Promise<readonly string[]> {
    const own = this.#folder === null ? "" : basename(this.#folder);
    const days = this.#keepDays;
    const expiry = days === Infinity ? "which never expires" : `for about ${days + Math.min(1, days)} days`;
    const places = [`the archive ${this.#folder ?? this.#directory}, ${expiry}`];
    // A further call would only hang too.
    const names = this.#problem === null && await this.#briefly(this.#files.readdir(this.#directory).catch(() => {}));
    if (!names) return [...places, `any old epoch in ${this.#directory}, which cannot be listed now`];
    const others = names.filter((name) => name !== own && clusterIdIn(name) !== null).sort();
    const describe = (name: string): string =>
      `the archive ${join(this.#directory, name)} of another epoch or cluster, which this cluster never deletes`;
    return [...places, ...others.map(describe)];
  }

  /** Resolves with undefined if `pending` takes too long. */
  async #briefly<A>(pending: Promise<A>): Promise<A | void> {
    const done = new AbortController();
    return await Promise.race([pending, wait(MAX_WAIT_MS, this.#parts.clock, done.signal)]).finally(() => done.abort());
  }

  /** Call between batches. Without marks, a node may leave replies out of its trail. */
  #results(): Results {
    const { applier: { index }, marks, system: { results }, trail } = this.#parts;
    const rows = results.index === 0 ? null : results.hash;
    return { rows, replies: marks === null ? null : trail.pointAt(index).sum };
  }

  #release(): void {
    const { applier, gate } = this.#parts;
    const index = Math.min(this.#collected, gate.limit);
    if (index <= this.#released || applier.isWithheld || applier.corruption !== null) return;
    this.#released = index;
    if (index > this.#reach) this.#behindSince ??= this.#parts.clock.now();
    if (index > this.#written) this.#scheduleWrite();
  }

  #collectMark(delayMs: number): void {
    const { applier, clock, marks } = this.#parts;
    const latest = marks?.latest;
    if (latest === undefined) return;
    if (latest.index > this.#marked) this.#newMark ??= { mark: latest, since: clock.now() };
    if (this.#newMark === null || clock.now() - this.#newMark.since < delayMs || applier.isWithheld) return;
    const { mark } = this.#newMark;
    this.#newMark = null;
    this.#marked = mark.index;
    this.#marks = [...this.#marks, mark].slice(-MAX_MARKS);
    this.#scheduleWrite();
  }

  // ---- The folder ----

  /** A replay after a start passes through the records of earlier epochs, whose folders are closed. */
  #findFolder(): boolean {
    const { cluster: { local: { metadata: { lineage } } }, system } = this.#parts;
    if (lineage.id === null || system.cluster.lineage.id !== lineage.id) return false;
    this.#folder = join(this.#directory, folderName(lineage));
    return true;
  }

  /** A leader has every committed entry, unless all data directories were set back, as by snapshots of their volumes. */
  #checkHistory(): void {
    const { log, role } = this.#parts.engine.node;
    if (role !== "leader" || this.#written <= log.last.index || this.#foreignReach < Infinity) return;
    this.#foreignReach = this.#written;
    this.#reach = 0;
    this.#opening = null;
    this.#upkeepAt = 0;
  }

  /** Continues where the files of any node end. */
  #open(folder: string): Promise<void> {
    const open = async (): Promise<void> => {
      await ensureFolder(folder, this.#files);
      const listing = listingOf(await this.#files.readdir(folder));
      if (reachOf(listing) >= this.#foreignReach) throw new Problem(describeOtherHistory(folder));
      this.#foreignReach = Infinity;
      const base = listing.bases.at(-1);
      this.#base = base ? { ...base, bytes: (await fs.promises.stat(join(folder, base.name))).size } : NO_BASE;
      this.#gapEnd = 0;
      this.#written = reachOf(listing);
      this.#marks = this.#marks.filter(({ index }) => index > this.#written);
      this.#marked = Math.max(this.#marks.at(-1)?.index ?? 0, this.#written);
      this.#reach = 0;
      this.#updateReach();
      if (this.#released > this.#written) this.#scheduleWrite();
    };
    return this.#opening ??= open().catch((error) => {
      this.#opening = null;
      throw error;
    });
  }

  /** After the folder was deleted or the volume replaced, nothing that this node has written can be relied on. */
  #reopenIfMissing(error: unknown): void {
    if (codeOf(error) === "ENOENT") this.#opening = null;
  }

  #updateReach(): void {
    if (this.#base.index >= this.#gapEnd) this.#reach = Math.max(this.#base.index, this.#written);
    if (this.#reach >= this.#released) this.#behindSince = null;
    else if (this.#reach >= this.#written && this.#reach > 0) this.#behindSince = this.#waitingSince;
    if (this.#reach < this.#released) this.#behindSince ??= this.#parts.clock.now();
  }

  #partPath(folder: string, task: "recent" | "upkeep"): string {
    const { cluster, identity } = this.#parts;
    return join(folder, partName(identity.id, cluster.local.metadata.starts, task));
  }

  // ---- Recent entries ----

  #scheduleWrite(): void {
    const { clock, signal } = this.#parts;
    this.#waitingSince ??= clock.now();
    if (this.#cancelTimer !== null || this.#writing.running !== null || signal.aborted) return;
    this.#cancelTimer = clock.after(this.#waitingSince + LINGER_MS - clock.now(), () => this.#startWriting());
  }

  #startWriting(): void {
    const folder = this.#folder;
    this.#release();
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (folder === null || this.#writing.running !== null || this.#closed.signal.aborted) return;
    this.#waitingSince = null;
    this.#writing.start(() => this.#writeRecent(folder), (error) => {
      this.#reopenIfMissing(error);
      if (error !== null || this.#waitingSince !== null) this.#scheduleWrite();
    });
  }

  async #writeRecent(folder: string): Promise<void> {
    await this.#open(folder);
    const last = this.#released;
    do {
      const batches = this.#unwrittenThrough(last);
      const end = batches.at(-1)?.last ?? this.#written;
      const marks = this.#marks.filter(({ index }) => index <= end);
      // A file without entries is named after its mark, so no other such file can have its name.
      if (batches.length === 0 && marks.at(-1)?.index !== end) break;
      const opening = this.#opening;
      await this.#writeSpan(folder, batches, marks, end);
      if (opening !== this.#opening) return this.#scheduleWrite();
      this.#marks = this.#marks.filter((mark) => !marks.includes(mark));
      this.#written = end;
      this.#backlog.dropThrough(end);
      this.#updateReach();
    } while (this.#written < last && !this.#closed.signal.aborted);
  }

  /** The next consecutive entries. After a start or an overflow, the log may still have what the backlog lacks. */
  #unwrittenThrough(last: number): readonly Batch[] {
    const { engine: { node: { log } }, logger } = this.#parts;
    this.#backlog.dropThrough(this.#written);
    const missingEnd = Math.min(last, (this.#backlog.first ?? Infinity) - 1);
    if (missingEnd > this.#written) {
      if (log.has(this.#written + 1) && log.has(missingEnd)) return batchesOf(log.slice(this.#written + 1, missingEnd));
      if (this.#base !== NO_BASE) {
        const fields = { first: this.#written + 1, last: missingEnd };
        logger.log("warn", "The archive of this node has a gap, and continues with a new base", fields);
      }
      this.#gapEnd = missingEnd;
      this.#written = missingEnd;
    }
    return this.#backlog.through(last);
  }

  async #writeSpan(folder: string, batches: readonly Batch[], marks: readonly Mark[], last: number): Promise<void> {
    const { identity: { id: node }, settings: { skipEntries = [] }, system } = this.#parts;
    const span = { first: batches[0]?.first ?? last + 1, last, node, isMerged: false };
    const asApplied = (entry: Entry): Entry => skipEntries.includes(entry.index) ? withoutCommand(entry) : entry;
    function* pieces(): Generator<Bytes, void> {
      // Each call to the volume costs as much as encoding a thousand entries, so small pieces share one.
      const writer = new Writer(Math.min(RUN_BYTES, batches.reduce((sum, { bytes }) => sum + 2 * bytes, 1024)));
      writer.raw(headerOf(folder, span));
      for (const run of runsOf(batches, system.runaways.indexes)) {
        writeRun(writer, skipEntries.length === 0 ? run : { ...run, entries: run.entries.map(asApplied) });
        if (writer.length < RUN_BYTES / 2) continue;
        yield writer.view();
        writer.reset();
      }
      if (marks.length > 0) writeRun(writer, { entries: [], rows: [], replies: [], marks, abandoned: [] });
      yield writer.view();
    }
    const bytes = await publish(join(folder, spanName(span)), this.#partPath(folder, "recent"), pieces(), this.#files);
    this.#bytesSinceBase += bytes;
    this.#unmergedBytes += bytes;
  }

  // ---- Upkeep ----

  get #needsBase(): boolean {
    const { applier, time } = this.#parts;
    if (applier.isWithheld || applier.corruption !== null) return false;
    const wanted = Math.max(this.#gapEnd, this.#wantedBase <= applier.index ? this.#wantedBase : 0);
    if (this.#base.index < wanted) return wanted <= applier.index;
    const since = { base: this.#base, entryBytes: this.#bytesSinceBase, lastIndex: this.#written };
    return this.#base.index < applier.index && isBaseDue(since, time.best(), this.#keepDays);
  }

  #startUpkeep(): void {
    const { clock } = this.#parts;
    const folder = this.#folder;
    if (folder === null) return;
    const began = clock.now();
    this.#upkeep.start(() => this.#maintain(folder).finally(() => this.#abandonCapture()), (error) => {
      this.#reopenIfMissing(error);
      if (error === null) return;
      // A large base that keeps failing must not keep the node busy.
      this.#retryAt = clock.now() + Math.min(Math.max(MIN_RETRY_MS, 10 * (clock.now() - began)), UPKEEP_MS);
      this.#upkeepAt = 0;
    });
  }

  async #maintain(folder: string): Promise<void> {
    const { clock } = this.#parts;
    await this.#open(folder);
    const isRoutine = clock.now() >= this.#upkeepAt || this.#unmergedBytes >= MERGE_BYTES;
    // Deleting comes first, because the volume may be full.
    const listing = isRoutine ? await this.#deleteExpired(folder) : null;
    if (this.#needsBase || this.#base === NO_BASE) await this.#writeBase(folder);
    if (listing === null) return;
    this.#unmergedBytes = 0;
    this.#upkeepAt = clock.now() + Math.min(UPKEEP_MS, this.#keepDays * DAY_MS / 24);
    const spans = listing.spans.filter(({ name }) => !this.#damagedFiles.has(name));
    for (const group of groupsToMerge(spans, this.#parts.identity.id)) await this.#merge(folder, group);
  }

  /** Resolves with the files that remain. Also notices if another program has deleted files that a replay needs. */
  async #deleteExpired(folder: string): Promise<Listing> {
    const { logger, time } = this.#parts;
    const reach = this.#reach;
    const names = await this.#files.readdir(folder);
    const listing = listingOf(names);
    if (reachOf(listing) < reach) {
      logger.log("warn", "Files of the archive were deleted, so it continues with a new base", { folder });
      this.#lost(reachOf(listing), reach);
    }
    const expired = new Set(expiredIn(listing, time.best() - this.#keepDays * DAY_MS));
    for (const name of names) if (await this.#isLeftover(folder, name)) expired.add(name);
    await this.#delete(folder, expired);
    return listingOf(names.filter((name) => !expired.has(name)));
  }

  /** Call if entries after `intact` and up to `last` can no longer be replayed. */
  #lost(intact: number, last: number): void {
    this.#base = { ...this.#base, index: Math.min(this.#base.index, last - 1) };
    this.#gapEnd = Math.max(this.#gapEnd, last);
    this.#reach = Math.min(this.#reach, intact);
    this.#updateReach();
  }

  /** Whether a killed process has left this temporary file. Another node may be writing its own at this moment. */
  async #isLeftover(folder: string, name: string): Promise<boolean> {
    const { cluster, identity, journal } = this.#parts;
    const writer = writerOfPart(name);
    if (writer === null) return false;
    if (writer.node === identity.id) return writer.start !== cluster.local.metadata.starts;
    const stats = await fs.promises.stat(join(folder, name)).catch(() => null);
    return stats !== null && journal.now - stats.mtimeMs > DAY_MS;
  }

  async #delete(folder: string, names: Iterable<string>): Promise<void> {
    for (const name of names) {
      if (this.#closed.signal.aborted) return;
      await fs.promises.rm(join(folder, name), { force: true });
      this.#upkeep.progressed();
    }
  }

  async #merge(folder: string, group: readonly Span[]): Promise<void> {
    const span = { ...group[0], last: group[group.length - 1].last, isMerged: true };
    const upkeep = this.#upkeep;
    const files = this.#files;
    const { signal } = this.#closed;
    async function* pieces(): AsyncGenerator<Bytes, void> {
      yield headerOf(folder, span);
      for (const source of group) {
        for await (const { frame } of readFrames(folder, source, files)) {
          signal.throwIfAborted();
          upkeep.progressed();
          yield frame;
        }
      }
    }
    try {
      await publish(join(folder, spanName(span)), this.#partPath(folder, "upkeep"), pieces(), files);
    } catch (error) {
      if (!(error instanceof UnreadableSpan)) throw error;
      this.#parts.logger.log("error", "A file of the archive is damaged", { error: error.message });
      this.#damagedFiles.add(error.span.name);
      if (error.span.last > this.#base.index) this.#lost(error.span.first - 1, error.span.last);
      this.#upkeepAt = 0;
      return;
    }
    await this.#delete(folder, group.map(({ name }) => name));
  }

  // ---- Bases ----

  /** Call between batches. */
  #captureState(): void {
    const { applier, time } = this.#parts;
    const isUsable = applier.corruption === null && !applier.isWithheld && applier.index === applier.dequeued;
    const snapshot = isUsable ? this.#state.describeState() : null;
    if (snapshot === null) return;
    // Log time begins with the first command.
    this.#capture = {
      snapshot,
      time: applier.time || time.best(),
      contents: this.#state.contents(),
      isAbandoned: false,
    };
  }

  #abandonCapture(): void {
    if (this.#capture === null) return;
    this.#capture.isAbandoned = true;
    this.#capture.contents.return?.().catch(() => {}); // The machine reports a lasting failure on its next use.
    this.#capture = null;
  }

  async #writeBase(folder: string): Promise<void> {
    const { clock, identity, logger } = this.#parts;
    const began = clock.now();
    if (this.#capture === null && !this.#parts.signal.aborted) {
      await this.#upkeep.elsewhere(this.#state.atRest(() => Promise.resolve(this.#captureState())));
    }
    const capture = this.#capture;
    if (capture === null) return;
    const base = { index: capture.snapshot.index, time: capture.time };
    try {
      await this.#upkeep.elsewhere(this.#entriesBefore(capture));
      const bytesBefore = this.#bytesSinceBase;
      const pieces = backupBytes(capture.snapshot, this.#chunksOf(capture));
      const bytes = await publish(
        join(folder, baseName(base, identity.id)),
        this.#partPath(folder, "upkeep"),
        pieces,
        this.#files,
      );
      this.#base = { ...base, bytes };
      this.#bytesSinceBase -= bytesBefore;
      this.#updateReach();
      logger.log("info", "A base was archived", { index: base.index, bytes, ms: Math.round(clock.now() - began) });
    } catch (error) {
      if (!(error instanceof BaseAbandoned)) throw error;
    }
  }

  /** Waits until the results up to the base may leave the node, and until the entries have caught up with it. */
  async #entriesBefore(capture: Capture): Promise<void> {
    const { clock, settings } = this.#parts;
    const deadline = clock.now() + ABANDON_MS;
    const { index } = capture.snapshot;
    while (this.#released < index) {
      if (capture.isAbandoned || clock.now() > deadline || this.#parts.signal.aborted) throw new BaseAbandoned();
      await wait(settings.tickMs, clock, this.#parts.signal);
    }
    while (this.#writing.running !== null && this.#written < index) await this.#writing.running;
    if (this.#written < index) this.#startWriting();
    await this.#writing.running;
  }

  async *#chunksOf(capture: Capture): AsyncGenerator<Bytes, void> {
    const { applier } = this.#parts;
    for (;;) {
      const next = await this.#upkeep.elsewhere(capture.contents.next());
      // An abandoned iterator ends early, which must not pass for the end of the state.
      if (capture.isAbandoned || applier.dispute !== null || applier.corruption !== null) throw new BaseAbandoned();
      if (next.done) return;
      yield next.value;
    }
  }
}

function describeOtherHistory(folder: string): string {
  return "it has entries that the cluster lacks, so the data directories were replaced by older copies. " +
    `Move ${folder} to another directory, and a new archive begins`;
}

function headerOf(folder: string, { first, last }: Pick<Span, "first" | "last">): Bytes {
  return encodeSpanHeader({ clusterId: clusterIdIn(basename(folder)) ?? "", first, last });
}

/** An entry of `skipEntries` as the node has applied it: only its timestamp has had an effect. */
function withoutCommand(entry: Entry): Entry {
  if (isConfChange(entry)) return entry;
  const stamped = isStamped(entry.data) ? readStamp(entry.data) : null;
  const data = stamped !== null && E.isRight(stamped) ? writeStamp(stamped.right.stamp, NO_BYTES) : NO_BYTES;
  return { ...entry, data };
}
