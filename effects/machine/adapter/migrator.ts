// Migrates the state of a running machine, in slices wherever the work is raftfold's own.
//
// A rehearsal, a trial and a switch must not differ in what `migrate` gets, or one could pass where the next fails. So each
// works on a copy, which `migrate` may change although the live state is frozen. The result is copied too, so that it equals
// a state that is restored from a snapshot, and shares nothing with the program's constants.
import type { Bytes } from "../../../core/entry.ts";
import { type HeapUsage, heapUsage, RAISE_HEAP } from "../../base/platform/heap.ts";
import type { Environment } from "../check/environment.ts";
import { logCodec, orThrow } from "../machine_codecs.ts";
import type { ManagingNode } from "../managed.ts";
import { hashInSteps } from "../marks/state_hash.ts";
import { hashReplica } from "../marks/state_marks.ts";
import { copyAnyStateInSteps, copyStateInSteps } from "../values/copy.ts";
import { unkeptError } from "../values/encoding.ts";
import { searchUnkept } from "../values/unkept.ts";
import type { Link } from "../versions/chain.ts";
import { findCodecLoss } from "../versions/codec_loss.ts";
import { callMigrate, migrationFailure, TRIAL_SETTINGS, TrialRun } from "../versions/migration.ts";
import { newStage, type Stage, StateReader } from "./stage.ts";

/** Estimates the number of values from the size of an encoded state. */
const ENCODED_BYTES_PER_VALUE = 12;

const LOSS_ADVICE = "Fix the codec. If it changes or omits that on purpose, let migrate return what decode would";

export interface Migration {
  readonly start: Stage;
  /** The versions after that of `start`, in ascending order. There is at least one. */
  readonly links: readonly Link[];
  readonly time: number;
  readonly node: ManagingNode | null;
  /** Whether it fails if a `stateCodec` loses data. A switch must not, because its entry is committed. */
  readonly refusesLoss?: boolean;
}

/** A private copy of the state on its way through the versions. Each step replaces it, so that the last one is garbage. */
interface Draft {
  state: unknown;
}

/** Whether the new version can take over the state as it is. */
export function keepsState({ link: { machine } }: Stage, links: readonly Link[]): boolean {
  return links.every((link) => link.migrate === undefined && link.machine.stateCodec === machine.stateCodec);
}

/** Returns the state of the last version. A switch must not fail for a lack of room, because its entry is committed. */
export async function migrateForSwitch(migration: Migration): Promise<unknown> {
  return await complete(await draftOf(migration, () => {}), migration);
}

/** Like `migrateForSwitch`, but fails instead of risking the heap. */
export async function migrateIfRoom(migration: Migration, checkRoom: RoomCheck): Promise<unknown> {
  return await complete(await draftOf(migration, checkRoom), migration);
}

/** Migrates two copies, each with its own clock and random numbers. Batches wait only for the first copy. */
export async function rehearseMigration(migration: Migration, checkRoom: RoomCheck): Promise<void> {
  const { links, node, start } = migration;
  const first = await draftOf(migration, checkRoom);
  const second = await draftOf({ ...migration, start: stageOf(start.link, first), node: unheld(node) }, () => {});
  const runs = TRIAL_SETTINGS.map((setting) => new TrialRun(setting));
  await completeRun(first, migration, runs[0]);
  await completeRun(second, migration, runs[1]);
  runs[0].requireSameAs(runs[1], links[links.length - 1]);
}

/** Hashes the result of a migration to `link` as a mark would. */
export function hashMigrated(state: unknown, link: Link, node: ManagingNode | null): Promise<string | null> {
  const { stateCodec } = link.machine;
  const kind = stateCodec === undefined ? "value" : "encoded";
  return readDraft(hashReplica(stageOf(link, { state }).replica, stateCodec, kind, 0), node);
}

/** Begins to read the state before it returns. */
function draftOf({ links, node, start }: Migration, checkRoom: RoomCheck): Promise<Draft> {
  return blaming(links[0], async () => {
    const data = start.link.machine.stateCodec === undefined ? null : savedOrNull(start);
    if (data === null) return { state: await copied(start, node, checkRoom) };
    checkRoom(data.length / ENCODED_BYTES_PER_VALUE);
    return { state: decoded(start.link, data) };
  });
}

/** A release is how a user repairs a state that its codec refuses. */
function savedOrNull({ replica }: Stage): Bytes | null {
  try {
    return replica.save();
  } catch {
    return null;
  }
}

function decoded({ machine }: Link, data: Bytes): unknown {
  return orThrow("The state", logCodec("stateCodec", machine.stateCodec).decode(data));
}

function copied({ replica, snapshots }: Stage, node: ManagingNode | null, checkRoom: RoomCheck): Promise<unknown> {
  const steps = copyAnyStateInSteps(replica.settledState());
  const next = (): IteratorResult<number, unknown> => {
    const step = steps.next();
    if (!step.done) checkRoom(step.value);
    return step;
  };
  return snapshots.reader.read({ next }, node);
}

async function complete(draft: Draft, migration: Migration): Promise<unknown> {
  const { links } = migration;
  await migrateDraft(draft, migration);
  await settle(draft, links[links.length - 1], migration);
  return draft.state;
}

/** Leaves `run` with a hash of the result, and empties the draft. Fails if no snapshot can hold the result. */
async function completeRun(draft: Draft, migration: Migration, run: TrialRun): Promise<void> {
  const { links, node } = migration;
  const last = links[links.length - 1];
  await migrateDraft(draft, migration, run.environment);
  // Without a codec, settling would only copy the state, and a search needs no memory for that.
  await (last.machine.stateCodec === undefined ? requireStorable(draft, last, node) : settle(draft, last, migration));
  run.endedWithHash(await readDraft(hashInSteps(draft.state), node));
  draft.state = null;
}

function requireStorable(draft: Draft, link: Link, node: ManagingNode | null): Promise<void> {
  return blaming(link, async () => {
    const { encoding } = stageOf(link, draft).replica;
    if (await readDraft(searchUnkept(encoding, draft.state), node) !== null) throw unkeptError(encoding, draft.state);
  });
}

/** Leaves the draft as the last `migrate` has returned it. */
async function migrateDraft(draft: Draft, migration: Migration, environment?: Environment): Promise<void> {
  const { links, node, time } = migration;
  for (const [position, link] of links.entries()) {
    if (position > 0) await settle(draft, links[position - 1], migration);
    // `migrate` cannot pause, so heartbeats leave right before and after it.
    await node?.newSlice().pause();
    await blaming(link, () => {
      draft.state = callMigrate(link, draft.state, time, environment);
    });
    await node?.newSlice().pause();
  }
}

/** Replaces the state by what a snapshot of it would restore. */
function settle(draft: Draft, link: Link, { node, refusesLoss }: Migration): Promise<void> {
  return blaming(link, async () => {
    const stage = stageOf(link, draft);
    if (link.machine.stateCodec !== undefined) {
      const copy = decoded(link, stage.replica.save());
      const loss = refusesLoss ? await readDraft(findCodecLoss(stage.replica.encoding, draft.state, copy), node) : null;
      if (loss !== null) throw new Error(`its stateCodec does not restore ${loss}. ${LOSS_ADVICE}`);
      draft.state = copy;
      return;
    }
    const { copy, isStorable } = await readDraft(copyStateInSteps(draft.state), node);
    if (!isStorable) throw unkeptError(stage.replica.encoding, draft.state);
    draft.state = copy;
  });
}

function stageOf(link: Link, { state }: Draft): Stage {
  return newStage(link, { type: "Given", state }, () => {});
}

function readDraft<A>(steps: Iterator<unknown, A>, node: ManagingNode | null): Promise<A> {
  return new StateReader().read(steps, unheld(node));
}

/** No command changes a draft, so batches continue while one is read. */
function unheld(node: ManagingNode | null): ManagingNode | null {
  return node && { ...node, holdBatches: () => () => {} };
}

async function blaming<A>(link: Link, work: () => A | Promise<A>): Promise<A> {
  try {
    return await work();
  } catch (cause) {
    throw migrationFailure(link, cause);
  }
}

/** What all copies of a rehearsal take together, for each value of the state. They share its strings. */
const HEAP_BYTES_PER_VALUE = 120;
/** That is too much for a state of many numbers, so the need is also limited to this multiple of the heap in use. */
const HEAP_FACTOR = 3;
/** The collector gives up before the heap is full. */
const USABLE_HEAP_SHARE = 0.9;
/** A smaller state needs no more room than an ordinary request, however full the program has made the heap. */
const MIN_CHECKED_VALUES = 10_000;

/** Throws if the heap has no room to migrate a state with this many values. */
type RoomCheck = (values: number) => void;

/** Estimates whether the heap has room for the copies that a migration makes. */
export class HeapRoom {
  /** The usage includes garbage, above all that of the last trial, so the lowest reading is the best one. */
  #lowestBytes = Infinity;

  /** Call before the first copy of a migration. */
  newCheck({ limitBytes, usedBytes }: HeapUsage = heapUsage()): RoomCheck {
    const liveBytes = Math.min(this.#lowestBytes, usedBytes);
    this.#lowestBytes = liveBytes;
    return (values) => {
      const neededBytes = Math.min(values * HEAP_BYTES_PER_VALUE, HEAP_FACTOR * liveBytes);
      if (values < MIN_CHECKED_VALUES || liveBytes + neededBytes <= USABLE_HEAP_SHARE * limitBytes) return;
      const limit = `${Math.round(limitBytes / 2 ** 20)} MiB`;
      throw new RangeError(`the heap of ${limit} has no room for copies of the state. Raise its limit, ${RAISE_HEAP}`);
    };
  }
}
