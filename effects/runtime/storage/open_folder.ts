// Locks a data directory, loads its log and snapshots, and implements `OpenStorage` on them.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { identity, pipe } from "fp-ts/lib/function.js";
import { type EntryId, type NodeId, ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import type { Persist } from "../../../core/outbox.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { LOG_HEADROOM } from "./log_headroom.ts";
import type { DiskSpace } from "../../base/disk/disk.ts";
import { IS_UNLINKED } from "../../base/disk/unlinked.ts";
import { CHECK_FILES } from "./file_check.ts";
import type { Folder } from "./folder.ts";
import { damaged, storageError, StorageHealth } from "./health.ts";
import { LogMetadata, type LogState } from "./log/log_metadata.ts";
import { LogWriter } from "./log/log_writer.ts";
import { type RecoveredLog, recoverLog, repairFolder, SyncMarkWriter } from "./log/recover_log.ts";
import { segmentName } from "./log/segment.ts";
import { type ClosedSegment, createLog, type CurrentSegment, Segments } from "./log/segments.ts";
import { isStateOutdated } from "./outdated_state.ts";
import { finishRebuild, loadFormerLog, rebuildFolder } from "./rebuild_folder.ts";
import { finishSetAside, resumeSetAside } from "./set_aside.ts";
import { withCurrentNames } from "./snapshots/former_names.ts";
import {
  completeName,
  isStraySnapshot,
  type Pause,
  readEnds,
  type SnapshotName,
  snapshotName,
  verifySnapshot,
} from "./snapshots/snapshot_format.ts";
import { type CompleteSnapshot, StoredSnapshots } from "./snapshots/stored_snapshots.ts";
import {
  type FormerLog,
  type Found,
  type Identity,
  type Incarnation,
  type OpenStorage,
  type RepairOptions,
  type SnapshotFile,
  type SnapshotReceiver,
  type SnapshotWriter,
  type StorageError,
  StorageFailure,
} from "./storage.ts";
import { DELETE_UNINSTALLED } from "./uninstalled_snapshots.ts";
import { readTrail, TrailFile } from "./trail_file.ts";

interface StorageSettings {
  /** The maximum size of a log segment. */
  readonly segmentBytes: number;
  /** The size at which a buffered record is written without waiting for a sync. */
  readonly recordBytes: number;
  readonly pause: Pause;
  readonly repair?: RepairOptions;
}

export const LOCK = "lock";

const NO_SNAPSHOTS: LoadedSnapshots = { complete: [], newest: O.none, obsolete: [], notices: [] };

/** Locks `folder` and opens the storage in it. The lock is released if opening fails. */
export function openFolder(folder: Folder, settings: StorageSettings): TaskEither<StorageError, OpenStorage> {
  return pipe(
    () => Promise.resolve(lockFolder(folder)),
    TE.flatMap((unlock) =>
      pipe(
        TE.tryCatch(() => openOrRebuild(folder, settings, unlock), storageError),
        TE.flatMapEither(identity),
        TE.orElseFirstIOK(() => unlock),
      )
    ),
  );
}

/** Returns the unlock function, or `Locked` if another process holds the lock. */
function lockFolder(folder: Folder): Either<StorageError, () => void> {
  const path = folder.show(LOCK);
  return pipe(
    E.tryCatch(() => {
      folder.make();
      return folder.lock(LOCK);
    }, storageError),
    E.flatMap(E.fromOption((): StorageError => ({
      type: "Locked",
      path,
      message: `Cannot open ${path}: another process has the folder open.`,
    }))),
  );
}

async function openOrRebuild(
  folder: Folder,
  settings: StorageSettings,
  unlock: () => void,
): Promise<Either<StorageError, OpenStorage>> {
  const corruption = settings.repair?.isStateLost
    ? ["The state machine's data is not usable and will be rebuilt."]
    : [];
  finishRebuild(folder);
  const plan = resumeSetAside(folder);
  if (plan !== undefined) {
    const fresh = await openLocked(folder, { ...settings, repair: undefined }, () => {}, [])();
    if (E.isLeft(fresh)) return fresh;
    await finishSetAside(folder, plan, fresh.right);
  }
  const opened = await openLocked(folder, settings, unlock, corruption)();
  if (E.isRight(opened) || opened.left.type !== "Damaged" || settings.repair === undefined) return opened;
  const { message } = opened.left;
  const rebuilt = await rebuildFolder(folder, settings.repair, settings.pause);
  if (E.isRight(rebuilt)) return await openLocked(folder, settings, unlock, [`${message} ${rebuilt.right}`])();
  const changes = settings.repair.isStateLost ? "No file of the log was changed." : "No file was changed.";
  // A restored node may delete its snapshot while it loads it.
  const advice = settings.repair.applied === 0 && opened.left.path.endsWith(".snapshot") && !hasSnapshots(folder)
    ? " If this node was stopped during its first start after a restore, restore the backup again into an empty directory."
    : "";
  return E.left({
    ...opened.left,
    message: `${message} It cannot be repaired, because ${rebuilt.left}. ${changes}${advice}`,
  });
}

function openLocked(
  folder: Folder,
  settings: StorageSettings,
  unlock: () => void,
  corruption: readonly string[],
): TaskEither<StorageError, OpenStorage> {
  return pipe(
    TE.fromEither(recoverLog(folder)),
    TE.flatMap(O.match(
      () => openNew(folder, settings, unlock),
      (log) => openExisting(folder, settings, log, { corruption, unlock }),
    )),
  );
}

function openNew(
  folder: Folder,
  settings: StorageSettings,
  unlock: () => void,
): TaskEither<StorageError, OpenStorage> {
  if (hasSnapshots(folder)) return TE.left(damaged(folder.show(segmentName(1)), 0, "the log is missing"));
  return async () => {
    const current = await createLog(folder, settings.segmentBytes);
    const found = { state: new LogMetadata(), log: Log.after(), closed: [], snapshots: NO_SNAPSHOTS, notices: [] };
    return E.right(assemble(folder, settings, { ...found, current, unlock }));
  };
}

// No file is modified until both the log and the snapshots have been validated.
function openExisting(
  folder: Folder,
  settings: StorageSettings,
  recovered: RecoveredLog,
  opening: Required<Pick<Opened, "corruption" | "unlock">>,
): TaskEither<StorageError, OpenStorage> {
  const { log, replay: state, segments } = recovered;
  return pipe(
    TE.fromEither(loadSnapshots(folder, log, state.position.covered)),
    TE.tapEither(() => checkReturnedState(folder, settings, recovered)),
    TE.tap((snapshots) => () => verifyStartingState(folder, settings, log, snapshots)),
    TE.flatMap((loaded) => async () => {
      const former = loadFormerLog(folder, state);
      const snapshots = { ...loaded, complete: withCurrentNames(folder, loaded.complete) };
      const file = await repairFolder(folder, recovered, snapshots.obsolete);
      const current = { ...recovered.current, file };
      const notices = [...opening.corruption, ...recovered.notices, ...snapshots.notices];
      const closed = segments.filter(({ sequence }) => sequence !== current.sequence);
      const wasClosed = recovered.current.sealed;
      return E.right(
        assemble(folder, settings, { ...opening, state, log, closed, current, snapshots, notices, former, wasClosed }),
      );
    }),
  );
}

/** A log that was rebuilt without the state machine's data must be rebuilt again if the operator has put that data back. */
function checkReturnedState(
  folder: Folder,
  { repair }: StorageSettings,
  { log, replay }: RecoveredLog,
): Either<StorageError, unknown> {
  const { lost } = replay;
  if (repair === undefined || lost === null || repair.applied <= log.last.index) return E.right(null);
  if (isStateOutdated(repair.applied, { log, lost, former: loadFormerLog(folder, replay) })) return E.right(null);
  const message = `The state machine has applied entry ${repair.applied}, which the log has lost.`;
  return E.left({ type: "Damaged", path: folder.show(""), offset: 0, message });
}

/** Verifies the snapshot that the state machine is about to restore, while the directory can still be rebuilt. */
async function verifyStartingState(
  folder: Folder,
  { repair, pause }: StorageSettings,
  log: Log,
  { complete, newest }: LoadedSnapshots,
): Promise<Either<StorageError, unknown>> {
  if (repair === undefined || (repair.applied > 0 && repair.applied >= log.snapshot.index)) return E.right(null);
  const file = complete.find(({ snapshot }) => snapshot === O.toNullable(newest));
  if (file !== undefined) return await verifySnapshot(folder, file.name, pause);
  if (!repair.isStateLost || log.snapshot.index === 0) return E.right(null);
  const message = `The state machine has no usable data, and the log is compacted up to index ${log.snapshot.index}.`;
  return E.left({ type: "Damaged", path: folder.show(""), offset: 0, message });
}

/** The recovered state, and the segment at which writing resumes. */
interface Opened {
  readonly state: LogState;
  readonly log: Log;
  readonly closed: readonly ClosedSegment[];
  readonly current: CurrentSegment;
  readonly snapshots: LoadedSnapshots;
  readonly notices: readonly string[];
  readonly corruption?: readonly string[];
  readonly unlock: () => void;
  readonly wasClosed?: boolean;
  readonly former?: FormerLog;
}

function assemble(folder: Folder, { segmentBytes, recordBytes, pause }: StorageSettings, opened: Opened): OpenStorage {
  const { state, closed, current, snapshots: { newest, complete }, unlock } = opened;
  const health = new StorageHealth();
  const segments = new Segments(folder, health, segmentBytes, { closed, current });
  const log = new LogWriter(segments, recordBytes, LogMetadata.of(state, opened.log), new SyncMarkWriter(folder));
  const snapshots = new StoredSnapshots({ folder, health, pause }, complete, O.isSome(newest) ? newest.value : ORIGIN);
  const trail = readTrail(folder, log.owner);
  const found = { ...foundIn(opened), ...trail !== undefined && { trail } };
  return new OpenFileStorage(found, { folder, health, log, segments, snapshots, trail: new TrailFile(folder), unlock });
}

function foundIn({ state, log, snapshots, notices, corruption, former, wasClosed }: Opened): Found {
  return {
    identity: state.owner,
    hardState: state.hard,
    log,
    snapshot: snapshots.newest,
    peers: new Map(state.peers),
    lost: state.lost ?? undefined,
    former,
    notices,
    ...corruption?.length ? { corruption } : {},
    wasClosed,
  };
}

interface StorageParts {
  readonly folder: Folder;
  readonly health: StorageHealth;
  readonly log: LogWriter;
  readonly segments: Segments;
  readonly snapshots: StoredSnapshots;
  readonly trail: TrailFile;
  /** Releases the directory lock. */
  unlock(): void;
}

class OpenFileStorage implements OpenStorage {
  readonly #parts: StorageParts;
  #syncing: Promise<void> | null = null;
  #identified: boolean;
  /** The fingerprint of the identity, which is too slow to compute for each batch. */
  #owner: number | undefined;
  #closed = false;

  constructor(public found: Found, parts: StorageParts) {
    this.#parts = parts;
    this.#identified = O.isSome(found.identity);
  }

  async identify(identity: Identity): Promise<void> {
    this.#attempt(() => {
      if (this.#identified) throw misuse("Cannot set the identity: the data directory already has one.");
      this.#identified = true;
      this.#parts.log.identify(identity);
    });
    await this.sync();
  }

  write(persists: readonly Persist[]): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      for (let i = 0; i < persists.length; i++) {
        const { snapshot } = persists[i];
        if (O.isSome(snapshot) && !snapshots.accept(snapshot.value)) throw misuse(incomplete(snapshot.value));
        log.persist(persists[i]);
      }
    });
  }

  async sync(): Promise<void> {
    const { health, log } = this.#parts;
    while (this.#syncing !== null) await this.#settled();
    health.attempt(() => log.beginSync()); // Fail synchronously, so that nothing is appended after a partial write.
    try {
      this.#syncing = log.sync();
      await this.#syncing;
      health.check();
    } catch (error) {
      throw health.fail(error);
    } finally {
      this.#syncing = null;
    }
  }

  rememberPeer(peer: NodeId, incarnation: Option<Incarnation>): void {
    this.#attempt(() => this.#parts.log.peer(peer, incarnation));
  }

  writeTrail(text: string): void {
    const { health, log, trail } = this.#parts;
    this.#owner ??= log.owner;
    if (health.isHealthy && !this.#closed) trail.write(text, this.#owner);
  }

  compact(to: EntryId): void {
    this.#attempt(() => {
      const { log, snapshots } = this.#parts;
      if (to.index > log.last) throw misuse(`Cannot compact the log up to ${to.index}: it ends at ${log.last}.`);
      log.compact(to, snapshots.covering(to));
      // Otherwise the recovered entries, and those appended to the same chunk, would stay in memory for good.
      if (to.index >= this.found.log.last.index) this.found = { ...this.found, log: Log.after(this.found.log.last) };
    });
  }

  createSnapshot(snapshot: Snapshot): SnapshotWriter {
    return this.#attemptSpare(() => this.#parts.snapshots.create(snapshot));
  }

  receiveSnapshot(from: NodeId, at: EntryId, size: number, asLocal = false): SnapshotReceiver {
    return this.#attemptSpare(() => this.#parts.snapshots.receive(from, at, size, asLocal));
  }

  openSnapshot(at: EntryId): Option<SnapshotFile> {
    // A failure would stop the node, whose memory may hold the last copy of the state.
    return this.#attempt(() => this[IS_UNLINKED]() ? O.none : this.#parts.snapshots.open(at));
  }

  keepSnapshots(kept: readonly EntryId[]): void {
    this.#attempt(() => this.#parts.snapshots.keep(kept));
  }

  createBackup(snapshot: Snapshot): SnapshotWriter {
    return this.#attemptSpare(() => this.#parts.snapshots.create(snapshot, "Replaced"));
  }

  takeSnapshot(at: EntryId): Option<SnapshotFile> {
    return this.#attempt(() => this.#parts.snapshots.take(at));
  }

  async dropSnapshots(upTo: number): Promise<void> {
    const { log, snapshots } = this.#parts;
    const names = this.#attempt(() => log.uncover(upTo) ? snapshots.forget(upTo) : []);
    await this.sync();
    this.#attempt(() => snapshots.removeForgotten(names));
  }

  space(): DiskSpace | null {
    return this.#parts.folder.space();
  }

  [DELETE_UNINSTALLED](at: EntryId): void {
    this.#attempt(() => this.#parts.snapshots.deleteUninstalled(at));
  }

  [CHECK_FILES](): readonly string[] {
    const { folder, segments, snapshots } = this.#parts;
    if (segments.isUnlinked) return []; // the whole directory is gone, so no file can be replaced
    this.#attempt(() => segments.checkSoleWriter());
    const needed = [...segments.closedNames, snapshots.newestName].filter((name) => name !== undefined);
    const names = needed.length === 0 ? null : folder.tryToList();
    return names === null ? [] : needed.filter((name) => !names.includes(name));
  }

  [LOG_HEADROOM](): number {
    return this.#parts.log.headroom;
  }

  [IS_UNLINKED](): boolean {
    return this.#parts.segments.isUnlinked;
  }

  /** Errors from the final sync are ignored, because unsynced writes were never acknowledged. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    const { health, log, snapshots, trail, unlock } = this.#parts;
    await this.#settled();
    await snapshots.close();
    if (health.isHealthy) await log.finish().catch(() => {});
    health.fail(misuse("Cannot use the storage: it is closed."));
    await log.close();
    trail.close();
    unlock();
  }

  /** Resolves when no sync is in flight. */
  async #settled(): Promise<void> {
    while (this.#syncing !== null) await this.#syncing.catch(() => {});
  }

  #attempt<A>(operation: () => A): A {
    this.#checkOpen();
    return this.#parts.health.attempt(operation);
  }

  #attemptSpare<A>(operation: () => A): A {
    this.#checkOpen();
    return this.#parts.health.attemptSpare(operation);
  }

  #checkOpen(): void {
    if (this.#closed) throw misuse("Cannot use the storage: it is closed.");
  }
}

function incomplete({ index, term }: EntryId): string {
  return `Cannot install the snapshot at index ${index}, term ${term}: its file is missing.`;
}

function misuse(message: string): StorageFailure {
  return new StorageFailure({ type: "Failed", path: "", message });
}

interface LoadedSnapshots {
  readonly complete: readonly CompleteSnapshot[];
  /** The latest snapshot that the log continues from. */
  readonly newest: Option<Snapshot>;
  /** The names of leftover files, to be deleted. */
  readonly obsolete: readonly string[];
  /** Warnings for the operator. */
  readonly notices: readonly string[];
}

/** Loads the snapshots in `folder`. Fails unless one is at least as recent as `covered`. */
function loadSnapshots(folder: Folder, log: Log, covered: EntryId): Either<StorageError, LoadedSnapshots> {
  const complete: CompleteSnapshot[] = [];
  const obsolete: string[] = [];
  const notices: string[] = [];
  let newest: Option<Snapshot> = O.none;
  const all = snapshotNames(folder);
  const names = all.filter(([name, what]) =>
    !("at" in what && isStraySnapshot(folder, name, what.at, log.matches(what.at.index, what.at.term)))
  );
  for (const [name] of all.filter((one) => !names.includes(one))) {
    notices.push(`Ignored ${folder.show(name)}: it does not hold the snapshot that its name states.`);
  }
  for (const [name, what] of names) {
    if (what.type === "Incoming") continue;
    if (what.type === "Received" && names.some(([, other]) => isMadeAt(other, what.at))) {
      obsolete.push(name);
      continue;
    }
    if (what.type === "Making" || (what.type === "Received" && isLeftover(what.at, log, covered))) {
      const why = what.type === "Making" ? "it was not finished" : "it was received, but never installed";
      obsolete.push(name);
      notices.push(`Removed the snapshot ${folder.show(name)}: ${why}.`);
      continue;
    }
    const found = load(folder, name);
    if (E.isLeft(found)) return found;
    if (what.type === "Made" && isAhead(what.at, log)) return E.left(ahead(folder.show(name), log));
    complete.push(found.right);
    const { snapshot } = found.right;
    if (!log.matches(snapshot.index, snapshot.term)) continue;
    if (O.isNone(newest) || newest.value.index < snapshot.index) newest = O.some(snapshot);
  }
  const index = O.isSome(newest) ? newest.value.index : 0;
  if (index < covered.index) return E.left(missing(folder, covered));
  return E.right({ complete, newest, obsolete, notices });
}

function isMadeAt(name: SnapshotName, { index, term }: EntryId): boolean {
  return name.type === "Made" && name.at.index === index && name.at.term === term;
}

/** Whether there is a complete snapshot. */
function hasSnapshots(folder: Folder): boolean {
  return snapshotNames(folder).some(([name, what]) => "at" in what && !isStraySnapshot(folder, name, what.at, true));
}

function snapshotNames(folder: Folder): readonly (readonly [string, SnapshotName])[] {
  return folder.list().flatMap((name) => {
    const what = snapshotName(name);
    return what === null ? [] : [[name, what] as const];
  });
}

// A received snapshot beyond the log's compaction point was never installed.
function isLeftover(at: EntryId, log: Log, covered: EntryId): boolean {
  return at.index > log.snapshot.index && !(at.index === covered.index && at.term === covered.term);
}

/** Whether the snapshot's last entry lies beyond the log or conflicts with it. */
function isAhead({ index, term }: EntryId, log: Log): boolean {
  return index > log.last.index || (log.knows(index) && log.termAt(index) !== term);
}

function load(folder: Folder, name: string): Either<StorageError, CompleteSnapshot> {
  const file = folder.open(name);
  try {
    return pipe(readEnds(file, folder.show(name)), E.map((ends) => ({ ...ends, name })));
  } finally {
    file.close();
  }
}

function ahead(path: string, log: Log): StorageError {
  const { index, term } = log.last;
  return damaged(
    path,
    0,
    `the snapshot is ahead of the log, which has lost its entries after index ${index}, term ${term}`,
  );
}

function missing(folder: Folder, covered: EntryId): StorageError {
  const path = folder.show(completeName("Made", covered));
  return damaged(path, 0, "the snapshot is missing, and the entries it covers are compacted");
}
