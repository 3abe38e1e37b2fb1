// The alarms that name what keeps a durable state machine from writing its database, or from freeing its write-ahead log.
import { type Volume, walFillsVolume } from "../../../../core/disk/reserve.ts";
import type { NodeId } from "../../../../core/entry.ts";
import type { Obstacle } from "../../../machine/abilities.ts";
import type { Alarm } from "../../diagnosis/observation.ts";
import { NO_SPACE } from "../../../base/input/no_space.ts";

/** A forgotten transaction never ends by itself, so it is named long before a large volume is full. */
const MAX_USUAL_WAL_BYTES = 128 << 20;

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
    case "connection": {
      const harm = problem ?? (walBytes > MAX_USUAL_WAL_BYTES ? `its WAL ${walPath} keeps growing` : null);
      return harm === null
        ? null
        : alarm("DatabaseInUse", `${harm}, because another program has a transaction open on the database`);
    }
    case "snapshot":
      return problem === null
        ? null
        : alarm("DiskFull", `${problem} until a snapshot, a backup, a report or a replica check has ended`);
    case "volume":
      return problem === null ? null : alarm("DiskFull", `${problem}, because the database has no room to grow`);
    case "quota": // The free space may not show a quota, so no other alarm names it.
      return alarm("DiskFull", `it cannot write its database, because ${NO_SPACE.quota}. Raise the quota`);
  }
}
