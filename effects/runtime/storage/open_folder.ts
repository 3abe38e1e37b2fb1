// Opens the storage in a data directory: locks it, finishes any interrupted rebuild or reset, and recovers the log and
// the snapshots. If they are corrupt and a repair is allowed, it rebuilds the directory and tries again.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { ORIGIN } from "../../../core/entry.ts";
import { Log } from "../../../core/log.ts";
import { hasSnapshots, type LoadedSnapshots, loadSnapshots } from "./load_snapshots.ts";
import { repairFolder } from "./log/repair_folder.ts";
import { SyncPointWriter } from "./log/sync_point.ts";
import type { Folder } from "./folder.ts";
import { damaged, storageError, StorageHealth } from "./health.ts";
import { LogMetadata, type LogState } from "./log/log_metadata.ts";
import { LogWriter } from "./log/log_writer.ts";
import { type RecoveredLog, recoverLog } from "./log/recover_log.ts";
import { segmentName } from "./log/segment.ts";
import { type ClosedSegment, createLog, type CurrentSegment, Segments } from "./log/segments.ts";
import { OpenFileStorage } from "./open_file_storage.ts";
import { isStateOutdated } from "./outdated_state.ts";
import { finishRebuild, rebuildFolder } from "./rebuild_folder.ts";
import { loadFormerLog } from "./former_log.ts";
import { finishSetAside, resumeSetAside } from "./set_aside.ts";
import { withCurrentNames } from "./snapshots/former_names.ts";
import { type Pause, verifySnapshot } from "./snapshots/snapshot_format.ts";
import { StoredSnapshots } from "./snapshots/stored_snapshots.ts";
import type { FormerLog, Found, OpenStorage, RepairOptions, StorageError } from "./storage.ts";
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
  return async () => {
    const unlock = lockFolder(folder);
    if (E.isLeft(unlock)) return unlock;
    const opened = await openOrRebuild(folder, settings, unlock.right).catch((error) => E.left(storageError(error)));
    if (E.isLeft(opened)) unlock.right();
    return opened;
  };
}

/** Returns the unlock function, or `Locked` if another process holds the lock. */
function lockFolder(folder: Folder): Either<StorageError, () => void> {
  const path = folder.show(LOCK);
  try {
    folder.make();
    const unlock = folder.lock(LOCK);
    if (O.isSome(unlock)) return E.right(unlock.value);
    return E.left({ type: "Locked", path, message: `Cannot open ${path}: another process has the folder open.` });
  } catch (error) {
    return E.left(storageError(error));
  }
}

async function openOrRebuild(
  folder: Folder,
  settings: StorageSettings,
  unlock: () => void,
): Promise<Either<StorageError, OpenStorage>> {
  const { repair } = settings;
  finishRebuild(folder);
  const plan = resumeSetAside(folder);
  if (plan !== undefined) {
    const fresh = await openLocked(folder, { ...settings, repair: undefined }, () => {}, [])();
    if (E.isLeft(fresh)) return fresh;
    await finishSetAside(folder, plan, fresh.right);
  }

  const corruption = repair?.isStateLost ? ["The state machine's data is not usable and will be rebuilt."] : [];
  const opened = await openLocked(folder, settings, unlock, corruption)();
  if (E.isRight(opened) || opened.left.type !== "Damaged" || repair === undefined) return opened;

  const damage = opened.left;
  const rebuilt = await rebuildFolder(folder, repair, settings.pause);
  if (E.isLeft(rebuilt)) return E.left(cannotRepair(folder, repair, damage, rebuilt.left));
  return await openLocked(folder, settings, unlock, [`${damage.message} ${rebuilt.right}`])();
}

function cannotRepair(folder: Folder, repair: RepairOptions, damage: StorageError, reason: string): StorageError {
  const changes = repair.isStateLost ? "No file of the log was changed." : "No file was changed.";
  const mount = repair.isStateReplaceable && !repair.isStateLost && repair.applied === 0
    ? " If the database is on a volume that is not mounted, or has been moved, put it back and start the node again."
    : "";
  // A restored node may delete its snapshot while it loads it.
  const advice = repair.applied === 0 && damage.path.endsWith(".snapshot") && !hasSnapshots(folder)
    ? " If this node was stopped during its first start after a restore, restore the backup again into an empty directory."
    : "";
  return {
    ...damage,
    message: `${damage.message} It cannot be repaired, because ${reason}. ${changes}${mount}${advice}`,
  };
}

/** `corruption` has the notices about what was repaired. */
function openLocked(
  folder: Folder,
  settings: StorageSettings,
  unlock: () => void,
  corruption: readonly string[],
): TaskEither<StorageError, OpenStorage> {
  const recovered = recoverLog(folder);
  if (E.isLeft(recovered)) return TE.left(recovered.left);
  const log = recovered.right;
  return O.isNone(log)
    ? openNew(folder, settings, unlock)
    : openExisting(folder, settings, log.value, { corruption, unlock });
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
  return async () => {
    const loaded = loadSnapshots(folder, log, state.position.covered);
    if (E.isLeft(loaded)) return loaded;
    const returnedState = checkReturnedState(folder, settings, recovered);
    if (E.isLeft(returnedState)) return returnedState;
    const startingState = await verifyStartingState(folder, settings, log, loaded.right);
    if (E.isLeft(startingState)) return startingState;

    const former = loadFormerLog(folder, state);
    const snapshots = { ...loaded.right, complete: withCurrentNames(folder, loaded.right.complete) };
    const file = await repairFolder(folder, recovered, snapshots.obsolete);
    const current = { ...recovered.current, file };
    const notices = [...opening.corruption, ...recovered.notices, ...snapshots.notices];
    const closed = segments.filter(({ sequence }) => sequence !== current.sequence);
    const wasClosed = recovered.current.sealed;
    return E.right(
      assemble(folder, settings, { ...opening, state, log, closed, current, snapshots, notices, former, wasClosed }),
    );
  };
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
  if (!(repair.isStateLost || repair.isStateReplaceable) || log.snapshot.index === 0) return E.right(null);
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
  const log = new LogWriter(segments, recordBytes, LogMetadata.of(state, opened.log), new SyncPointWriter(folder));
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
