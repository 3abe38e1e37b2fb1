// Reads what a node would give its state machine after a restart. It only reads files, so the node may be running.
import * as E from "fp-ts/lib/Either.js";
import fs from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Bytes, type EntryId, isConfChange, NO_BYTES } from "../../core/entry.ts";
import { Log } from "../../core/log.ts";
import { concatBytes } from "../base/bytes.ts";
import { contentOf } from "../base/disk/content_of.ts";
import type { DiskFile } from "../base/disk/disk.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { decodeOrThrow } from "../base/options/decode.ts";
import type { Codec } from "../machine/state_machine.ts";
import { HISTORY_OPTIONS } from "../runtime/node/contract/option_table.ts";
import { firstSessionLimitsIn, updateIn } from "../runtime/node/state/switch_entries.ts";
import { ApplyBatch } from "../runtime/node/replica/apply_batch.ts";
import { SystemState } from "../runtime/node/state/system_state.ts";
import { readRecords } from "../runtime/node/state/snapshot_contents.ts";
import { formatValue } from "../../core/arguments/format_value.ts";
import { Problem, reasonOf } from "../base/problem.ts";
import { COMMAND_CODEC, isStoreSnapshot } from "../embedded/mod.ts";
import type { SessionLimits } from "../runtime/session/sessions.ts";
import type { SystemRecord } from "../machine/system_record.ts";
import { isCorruption } from "../runtime/storage/health.ts";
import { SYNC_MARK } from "../runtime/storage/log/sync_mark.ts";
import { sequenceOf } from "../runtime/storage/log/segment.ts";
import { readChunks, readEnds, snapshotName } from "../runtime/storage/snapshots/snapshot_format.ts";
import { StorageFailure } from "../runtime/storage/storage.ts";
import { locate, OF_RAFTKV, unreadable } from "./locate.ts";
import type { NodeHistory } from "./node_history.ts";
import { openReadOnly } from "./read_only.ts";
import { readStoredLog, type StoredLog } from "./stored_log.ts";

type Settings = NonNullable<Parameters<typeof readHistory>[1]>;

/** A snapshot, the log that continues it, and the damage because of which they may lack entries. */
interface Source {
  readonly start: Start | null;
  readonly log: Log;
  readonly damage: readonly string[];
}

interface Start {
  readonly index: number;
  readonly records: readonly SystemRecord[];
  readonly data: Bytes;
}

interface OpenSnapshot {
  readonly path: string;
  readonly at: EntryId;
  readonly file: DiskFile;
}

/**
 * Reads the snapshot and the commands of a node that runs `stateMachineOf`, for the option `history` of `checkMachine`.
 * `path` is the directory of its `fileStorage`, the parent of that directory, or a backup.
 *
 * It needs only permission to read, and neither changes nor locks anything. If the files are damaged, it returns the
 * valid prefix, and warns on the console. See `docs/reference/machines.md#readhistory`.
 *
 * ```ts ignore
 * import { readHistory } from "@raftfold/raftfold";
 * import { checkMachine } from "@raftfold/raftfold/log";
 *
 * const machine = { initial: 0, apply: (sum: number, add: number) => [sum + add, sum + add] as const };
 * checkMachine(machine, { history: await readHistory("copy-of-node-1") });
 * ```
 *
 * @throws A `BadInput` that says what is at `path`, if that is something else or cannot be read.
 * @category State machines
 */
export async function readHistory(
  path: string | URL,
  settings: {
    /** The node's option `sessions`, for a log of 0.16.0 or earlier, which lacks it. Default: `SESSION_LIMITS`. */
    readonly sessions?: Partial<SessionLimits>;
    /** The node's option `skipEntries`. Default: none. */
    readonly skipEntries?: readonly number[];
  } = {},
): Promise<NodeHistory> {
  const given = pathOf(path);
  settings = decodeOrThrow(settings, HISTORY_OPTIONS);
  const source = await readSource(given);
  const { damage, history } = replay(source, settings);
  const [first] = history.commands;
  if (first !== undefined && isCommandOfReplicate(first.data)) throw unreadable(given, OF_REPLICATE);
  if (damage.length > 0) {
    const last = history.commands.at(-1) ?? history.snapshot;
    if (last === null) throw new BadInput(`Cannot read a history from ${given}. ${damage.join(" ")} ${COPY_AGAIN}`);
    console.warn(
      `raftfold: the history of ${given} ends at entry ${last.index}, and may lack later commands. ` +
        `That is normal for a copy of a running node. ${damage.join(" ")}`,
    );
  }
  return history;
}

const COPY_AGAIN = "Copy the whole directory again, or use that of another node.";

/** Returns the path as a string. */
function pathOf(path: string | URL): string {
  if (typeof path !== "string" && !(path instanceof URL)) {
    throw new TypeError(`The path must be a string or a file URL, got ${formatValue(path)}.`);
  }
  return typeof path === "string" && !path.startsWith("file://") ? path : fileURLToPath(path);
}

async function readSource(given: string): Promise<Source> {
  try {
    const { nested, path, type } = locate(given);
    if (nested !== undefined) console.warn(`raftfold: readHistory reads ${path}, and not the other log in ${nested}.`);
    return await (type === "backup" ? readBackup(path) : readDirectory(path));
  } catch (error) {
    if (error instanceof BadInput) throw error;
    const reason = error instanceof Problem ? error.message : reasonOf(error);
    throw new BadInput(`Cannot read a history from ${given}: ${reason}`);
  }
}

async function readBackup(path: string): Promise<Source> {
  const file = openReadOnly(path);
  try {
    return { start: await readStart(file, path), log: Log.after(), damage: [] };
  } finally {
    file.close();
  }
}

/**
 * The order suits a running node. Its log only grows past the snapshots and the sync mark, so they come first. It begins
 * a segment only after finishing the one before, so the newest comes first.
 */
async function readDirectory(path: string): Promise<Source> {
  const snapshots: OpenSnapshot[] = [];
  try {
    for (const name of fs.readdirSync(path)) {
      const parsed = snapshotName(name);
      if (parsed === null || !("at" in parsed)) continue;
      const file = openIfPresent(join(path, name));
      if (file !== null) snapshots.push({ path: join(path, name), at: parsed.at, file });
    }
    const files = new Map<string, Bytes>();
    const load = (name: string): void => {
      const file = openIfPresent(join(path, name));
      if (file !== null) files.set(name, contentOf(file));
    };
    load(SYNC_MARK);
    fs.readdirSync(path).filter((name) => sequenceOf(name) > 0).sort().reverse().forEach(load);
    return await chooseStart(snapshots.toSorted((a, b) => b.at.index - a.at.index), readStoredLog(files, path), path);
  } finally {
    for (const { file } of snapshots) file.close();
  }
}

/** A running node may delete a file at any time. */
function openIfPresent(path: string): DiskFile | null {
  try {
    return openReadOnly(path);
  } catch (error) {
    if (Object(error).code === "ENOENT") return null;
    throw error;
  }
}

/** Prefers the newest intact snapshot that the log continues, then the log from entry 1, and then a snapshot alone. */
async function chooseStart(snapshots: readonly OpenSnapshot[], stored: StoredLog, path: string): Promise<Source> {
  const { log } = stored;
  const damage = stored.damage === null ? [] : [stored.damage];
  const readFirstIntact = async (candidates: readonly OpenSnapshot[]): Promise<Start | null> => {
    for (const { at, file, path } of candidates) {
      try {
        const start = await readStart(file, path);
        if (start.index === at.index) return start; // otherwise it is a copy under a wrong name
      } catch (error) {
        if (!isCorruption(error)) throw error;
        damage.push(error.reason.message);
      }
    }
    return null;
  };
  const isContinued = ({ at }: OpenSnapshot): boolean => log.matches(at.index, at.term);
  const starts = snapshots.filter(isContinued);
  const skipsNewest = stored.isSplit === true && (starts.length > 1 || log.snapshot.index === 0);
  const continued = await readFirstIntact(starts.slice(skipsNewest ? 1 : 0));
  if (continued !== null) return { start: continued, log, damage };
  const others = snapshots.filter((snapshot) => !isContinued(snapshot));
  if (others.length > 0) damage.push(`The log does not continue ${others[0].path}.`);
  if (log.snapshot.index === 0 && log.last.index > 0) return { start: null, log, damage };
  const alone = await readFirstIntact(others);
  if (alone !== null) return { start: alone, log: Log.after(), damage };
  if (log.snapshot.index === 0) return { start: null, log, damage };
  const found = `its log begins at entry ${log.first}, and no intact snapshot holds the earlier state.`;
  if (damage.length > 0) throw new BadInput(`Cannot read a history from ${path}: ${found} ${damage[0]} ${COPY_AGAIN}`);
  throw unreadable(
    path,
    `${found} The copy is incomplete, or the machine has its own database, as RaftKV does. ${OF_SQLITE}`,
  );
}

async function readStart(file: DiskFile, path: string): Promise<Start> {
  const ends = readEnds(file, path);
  if (E.isLeft(ends)) throw new StorageFailure(ends.left);
  const chunks = readChunks(file, ends.right, { path, pause: () => Promise.resolve() });
  const records = await readRecords(chunks);
  const parts: Bytes[] = [];
  for await (const chunk of chunks) {
    if (parts.length === 0) refuseOtherMachines(chunk, path);
    parts.push(chunk);
  }
  return { index: ends.right.snapshot.index, records, data: concatBytes(parts) };
}

const OF_SQLITE = "For a machine in SQLite, give checkMachine the option directory in place of history.";
const OF_REPLICATE = "it holds the data of replicate or runOnLeader, whose log has no commands of a machine.";

/** Enough of a snapshot or a command to recognize those of the built-in machines. */
const OPENING_BYTES = 64;

const openingOf = (data: Bytes): string => new TextDecoder().decode(data.subarray(0, OPENING_BYTES));
const isOfFence = (opening: string): boolean => /^fence base \d+$/.test(opening);

function refuseOtherMachines(firstChunk: Bytes, path: string): void {
  const opening = openingOf(firstChunk);
  if (opening.startsWith("RFKV")) throw unreadable(path, OF_RAFTKV);
  const isOfStore = isStoreSnapshot(opening) && /"store":\[\d+\]\}/.test(opening);
  if (isOfStore || isOfFence(opening)) throw unreadable(path, OF_REPLICATE);
}

function isCommandOfReplicate(data: Bytes): boolean {
  const decoded = COMMAND_CODEC.decode(data);
  return (E.isRight(decoded) && "writer" in decoded.right) || isOfFence(openingOf(data));
}

/** Keeps commands as bytes, copied so that they do not hold whole segments in memory. Replies are never read. */
const RAW: Codec<Bytes> = { encode: () => NO_BYTES, decode: (data) => E.right(new Uint8Array(data)) };

/** Passes the entries through the node's own code, which drops retries and keeps the log time. */
function replay(
  { damage, log, start }: Source,
  { sessions, skipEntries }: Settings,
): { readonly history: NodeHistory; readonly damage: readonly string[] } {
  const system = new SystemState(firstSessionLimitsIn(log) ?? sessions);
  if (start !== null) system.restore(start.records);
  let version = system.cluster.machineVersion ?? 0;
  const label = (): { readonly version?: number } => version === 0 ? {} : { version };
  const snapshot = start && { index: start.index, time: system.time.now, data: start.data, ...label() };
  const switches: NonNullable<NodeHistory["switches"]>[number][] = [];
  let { hasExactInitial = false } = system.cluster;
  const history = (): NodeHistory => ({
    snapshot,
    commands,
    ...switches.length > 0 && { switches },
    ...!hasExactInitial && { hasOldInitial: true },
  });
  const commands: NodeHistory["commands"][number][] = [];
  // The entry on which `apply` has thrown usually lies beyond the stored commit index, so the whole log counts.
  for (let index = (start?.index ?? 0) + 1; index <= log.last.index; index++) {
    const entry = log.at(index);
    const update = updateIn(entry);
    const change = update.machineSwitch;
    if (change !== undefined && change.to > version) {
      switches.push({ index, ...change });
      version = change.to;
    }
    if (isConfChange(entry)) {
      system.sessions.limits = update.sessionLimits ?? system.sessions.limits;
      hasExactInitial ||= update.hasExactInitial === true;
      continue;
    }
    const batch = new ApplyBatch({ command: RAW, reply: RAW }, system, skipEntries);
    try {
      batch.add(entry);
    } catch (error) {
      return { history: history(), damage: [...damage, reasonOf(error)] };
    }
    batch.settle(batch.commands);
    for (const data of batch.commands) commands.push({ index, time: batch.time, data, ...label() });
  }
  return { history: history(), damage };
}
