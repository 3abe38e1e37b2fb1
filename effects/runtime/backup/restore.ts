// Starts a new cluster from a backup. Every initial member restores the same backup into an empty data directory.
//
// Programs use log indexes as ids, so the new log must begin above every index that was ever used, both by the old
// cluster after the backup and by the clusters of earlier restores. The new index is therefore derived from the current
// date.
//
// Members restore at different times, but must agree on that index. So only the member with the lowest id takes it from
// its clock. The others keep the backup's index, and regard that member as the only voter, so they can vote but cannot
// lead. Once it is elected, its snapshot gives them the new index and the real configuration.
import { createHash } from "node:crypto";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { type ConfigurationIds, NO_MEMBERS } from "../../../core/configuration.ts";
import type { Bytes, NodeId } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { SYSTEM_PATHS } from "../../base/disk/system_paths.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { decodeOptions, type OptionTable } from "../../base/options/decode.ts";
import { implementing, POSITIVE_INTEGER, RANDOM, required } from "../../base/options/types.ts";
import { loadMetadata, saveMetadata } from "../node/state/metadata.ts";
import { identify } from "../node/state/identity.ts";
import { SystemState } from "../node/state/system_state.ts";
import { readRecords, snapshotContents } from "../node/state/snapshot_contents.ts";
import { attempt, type Problem } from "../../base/problem.ts";
import type { Random } from "../../base/random/random.ts";
import { storageAbilities } from "../storage/abilities.ts";
import type { ChunkSource } from "../storage/snapshots/snapshot_format.ts";
import { type Address, type OpenStorage, type Storage, StorageFailure } from "../storage/storage.ts";
import { WireError } from "../../wire/wire_error.ts";
import type { Backup } from "./backup_file.ts";
import { dateOf, systemClock } from "../../base/clock/clock.ts";
import { type ClusterRecord, EARLIEST_DATE, EMPTY_RECORD, firstTermOfEpoch } from "../node/state/cluster_record.ts";
import { FEATURE_VERSIONS } from "../node/state/cluster_versions.ts";

/** Options for {@linkcode restoreBackup}. */
export interface RestoreOptions {
  /** This node's id in the new cluster. */
  readonly id: NodeId;
  /** The initial members of the new cluster. */
  readonly members: ReadonlyMap<NodeId, Address>;
  /** The source of the data directory's random id. */
  readonly random: Random;
}

const OPTION_TABLE: OptionTable<RestoreOptions> = {
  id: required(POSITIVE_INTEGER),
  members: required(implementing("a Map from ids to addresses", "keys", "has")),
  random: required(RANDOM),
};

/**
 * Writes `backup` into an empty `storage`. Run it for every initial member before starting the new cluster. Returns the
 * position of the backup with the new configuration, or the error on the left.
 *
 * The cluster starts a new epoch: it gets a new id, and its terms and indexes jump past those of the old cluster.
 * Its first election needs the member with the lowest id.
 *
 * @example
 * ```ts ignore
 * import * as E from "fp-ts/lib/Either.js";
 * import { fileStorage, openBackup, restoreBackup, systemClock, systemDisk, systemRandom } from "@raftfold/raftfold";
 *
 * const backup = openBackup(systemDisk("backups"), "monday.backup", systemClock);
 * if (E.isLeft(backup)) throw backup.left;
 * const options = { id: 1, members: new Map([[1, "127.0.0.1:7001"]]), random: systemRandom };
 * const restored = await restoreBackup(backup.right, fileStorage("data/1"), options)();
 * backup.right.close();
 * if (E.isLeft(restored)) throw restored.left;
 * ```
 *
 * @category Backups
 */
export function restoreBackup(
  backup: Backup,
  storage: Storage,
  given: RestoreOptions,
): TaskEither<Problem, Snapshot> {
  return attempt(() => {
    const options = decodeOptions(given, OPTION_TABLE);
    if (E.isLeft(options)) throw new BadInput(`Cannot restore the backup: ${options.left}`);
    return restoreInto(storage, backup, options.right);
  });
}

/** Like `restoreBackup`, for valid options. `origin` is the backup's `fingerprint`, if it is known. Throws a `Problem`. */
export async function restoreInto(
  storage: Storage,
  backup: Backup,
  options: RestoreOptions,
  origin?: string,
): Promise<Snapshot> {
  const opened = await storage.open();
  if (E.isLeft(opened)) throw new StorageFailure(opened.left);
  return await writeMember(opened.right, backup, options, origin).finally(() => opened.right.close());
}

/** The number of indexes that a restored log skips if its index is not derived from the date. */
const INDEX_GAP = 1e9;

/** No cluster appends entries at this rate, so the date stays ahead of every log. It lasts until the year 2160. */
const INDEXES_PER_MS = 1_000;

/** The index of the snapshot with which member `id` starts. */
function restoredIndex(backup: Backup, { id, members }: RestoreOptions, date: number): number {
  const { index } = backup.snapshot;
  if (id !== firstMember(members)) return index;
  const dated = Math.floor(date - EARLIEST_DATE) * INDEXES_PER_MS;
  const isClockRight = dated > index && dated < Number.MAX_SAFE_INTEGER / 2;
  return isClockRight ? dated : index + INDEX_GAP;
}

function firstMember(members: RestoreOptions["members"]): NodeId {
  return Math.min(...members.keys());
}

/** The configuration of a member that waits for the first member's snapshot. */
function waitingConfiguration(members: RestoreOptions["members"]): ConfigurationIds {
  const first = firstMember(members);
  return { ...NO_MEMBERS, voters: [first], learners: [...members.keys()].filter((id) => id !== first) };
}

async function writeMember(
  storage: OpenStorage,
  backup: Backup,
  options: RestoreOptions,
  origin?: string,
): Promise<Snapshot> {
  const { id, members, random } = options;
  const { found } = storage;
  if (O.isSome(found.identity) || O.isSome(found.hardState)) {
    throw new BadInput("Cannot restore: the directory already holds node data. Choose an empty one.");
  }
  const identity = identify({ id, members, join: false }, found, random);
  if (E.isLeft(identity)) throw new BadInput(identity.left);
  const date = dateOf(backup.clock ?? systemClock);
  const index = restoredIndex(backup, options, date);
  const { lineage, snapshot, versions } = await writeSnapshot(storage, backup, members, index, origin);
  const backupPath = SYSTEM_PATHS.get(backup.snapshot);
  // One record and one sync make this atomic: after a crash, the directory has either everything or no identity.
  const epoch = firstTermOfEpoch(snapshot.term, date);
  saveMetadata(storage, { ...loadMetadata(found), ...versions, lineage: { ...lineage, epoch }, backupPath });
  const hardState = O.some({ term: epoch, vote: O.none, commit: index });
  storage.write([{ type: "Persist", hardState, entries: [], snapshot: O.some(snapshot), sync: true, then: [] }]);
  await storage.identify(identity.right);
  return { ...backup.snapshot, configuration: { ...NO_MEMBERS, voters: [...members.keys()] } };
}

interface WrittenSnapshot extends Pick<ClusterRecord, "lineage"> {
  readonly snapshot: Snapshot;
  readonly versions: Pick<ClusterRecord, "appVersion" | "version">;
}

/** Writes the state of `backup` as the first snapshot of a cluster of these `members`, at `index`. */
export async function writeSnapshot(
  storage: OpenStorage,
  backup: Backup,
  members: RestoreOptions["members"],
  index: number,
  origin?: string,
): Promise<WrittenSnapshot> {
  const { term, data } = backup.snapshot;
  const isWaiting = index === backup.snapshot.index;
  const configuration = isWaiting ? waitingConfiguration(members) : { ...NO_MEMBERS, voters: [...members.keys()] };
  const snapshot: Snapshot = { index, term, configuration, data };
  // Members restore independently, so the new cluster id is left to the first leader.
  const lineage = { id: null, origin: origin ?? await fingerprint(backup), epoch: 0 };
  const writer = storage.createSnapshot(snapshot);
  const source: ChunkSource = backup;
  let versions: WrittenSnapshot["versions"];
  try {
    const chunks = source.chunks(storageAbilities(storage).acceptsTransientChunks(writer))[Symbol.asyncIterator]();
    const system = await readSystemState(chunks);
    const { appVersion, fenceBase, machineVersion, version } = system.cluster;
    versions = { version: Math.max(version, FEATURE_VERSIONS.record), appVersion };
    system.cluster = { ...EMPTY_RECORD, ...versions, lineage, machineVersion, fenceBase };
    system.setMembers(configuration, { addresses: members });
    const contents = snapshotContents(system.records(), remainingChunks(chunks), new AbortController().signal);
    for await (const chunk of contents) writer.write(chunk);
  } catch (error) {
    writer.abandon(); // throws again if the storage has failed
    throw error;
  }
  await writer.finish();
  return { lineage, snapshot, versions };
}

/** Hashes the backup, so that members that were restored from different backups refuse each other. It verifies the whole file. */
export async function fingerprint(backup: Pick<Backup, "snapshot"> & ChunkSource): Promise<string> {
  const hash = createHash("sha256").update(`${backup.snapshot.index} ${backup.snapshot.term}`);
  for await (const chunk of backup.chunks(true)) hash.update(chunk);
  return hash.digest("hex").slice(0, 16);
}

/** Reads the system records at the start of a backup. */
async function readSystemState(chunks: AsyncIterator<Bytes>): Promise<SystemState> {
  const system = new SystemState();
  try {
    system.restore(await readRecords(chunks));
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    throw new BadInput(`Cannot restore: the backup is malformed: ${error.message}`);
  }
  return system;
}

function remainingChunks(chunks: AsyncIterator<Bytes>): AsyncIterable<Bytes> {
  return { [Symbol.asyncIterator]: () => chunks };
}
