// What keeps a durable state machine from writing its database, or from freeing its write-ahead log: how the state
// machine reports it, and the alarm that tells the operator.
import { type Volume, walFillsVolume } from "../../../../core/disk/reserve.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Alarm } from "../../diagnosis/observation.ts";
import { NO_SPACE, type SpaceLimit } from "../../../base/input/no_space.ts";
import type { Durability } from "../../../machine/state_machine.ts";

/** A lack of space, another program's connection to the database, or a snapshot that the node itself is reading. */
export type ObstacleCause = SpaceLimit | "connection" | "snapshot";

export interface Obstacle {
  readonly cause: ObstacleCause;
  /** Whether writes are waiting. Otherwise only the write-ahead log (WAL) grows. */
  readonly blocksWrites: boolean;
  readonly walPath: string;
  readonly walBytes: number;
  /** The free space without which the waiting writes cannot be stored, if it is known. */
  readonly neededBytes?: number;
}

/** The key of the method of `Durability`. A symbol cannot collide with a user's field. */
export const OBSTACLE: unique symbol = Symbol("raftfold.obstacle");

/** The key of the method of `Durability` that reports the most disk space that work in progress may return. */
export const BORROWED_BYTES: unique symbol = Symbol("raftfold.borrowedBytes");

interface ObstructedDurability extends Durability {
  readonly [OBSTACLE]?: () => Obstacle | null;
  readonly [BORROWED_BYTES]?: () => number;
}

/** Returns null if nothing is known. A user's `Proxy` may throw on an unknown key, which must not stop the node. */
export function obstacleOf(durability: ObstructedDurability | undefined): Obstacle | null {
  try {
    return durability !== undefined && OBSTACLE in durability ? durability[OBSTACLE]?.() ?? null : null;
  } catch {
    return null;
  }
}

/** Returns 0 if nothing is known. Like `obstacleOf`, it never throws. */
export function borrowedBytes(durability: ObstructedDurability | undefined): number {
  try {
    return durability !== undefined && BORROWED_BYTES in durability ? durability[BORROWED_BYTES]?.() ?? 0 : 0;
  } catch {
    return 0;
  }
}

/** Rounds up, which also keeps the text from changing with every attempt. */
export function describeNeed(neededBytes: number): string {
  return `at least ${Math.ceil(neededBytes / 2 ** 20)} MiB of free space`;
}

/** Says how much space a state machine needs to continue. Deleting data cannot help it, because deletes wait too. */
export function neededSpaceAlarm(peer: NodeId, obstacle: Obstacle | null): Alarm | null {
  if (obstacle?.neededBytes === undefined) return null;
  const what = `it needs ${describeNeed(obstacle.neededBytes)} on its volume to store the entries that it has applied`;
  return { type: "Alert", peer, code: "NoRoomToApply", what };
}

/** Returns null while the obstacle does no harm. The texts have no sizes, because a new text starts a new alarm. */
export function obstacleAlarm(peer: NodeId, obstacle: Obstacle | null, disk: Volume | undefined): Alarm | null {
  if (obstacle === null) return null;
  const { blocksWrites, cause, walBytes, walPath } = obstacle;
  const alarm = (code: Alarm["code"], what: string): Alarm => ({ type: "Alert", peer, code, what });
  const wal = walFillsVolume(disk, walBytes) ? `its WAL ${walPath} is filling the disk` : null;
  const problem = wal ?? (blocksWrites ? "it cannot write its database" : null);
  switch (cause) {
    case "connection":
      return problem === null
        ? null
        : alarm("DatabaseInUse", `${problem}, because another program has a transaction open on the database`);
    case "snapshot":
      return problem === null
        ? null
        : alarm("DiskFull", `${problem} until a snapshot, a backup or a replica check has ended`);
    case "volume":
      return problem === null ? null : alarm("DiskFull", `${problem}, because the database has no room to grow`);
    case "quota": // The free space may not show a quota, so no other alarm names it.
      return alarm("DiskFull", `it cannot write its database, because ${NO_SPACE.quota}. Raise the quota`);
  }
}
