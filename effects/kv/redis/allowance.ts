// Gives calls their disk allowance. Disks differ between replicas, so the proposing node decides and the log carries it.
import type { Clock } from "../../runtime/clock/clock.ts";
import { supports } from "../../runtime/node/state/cluster_record.ts";
import { TIGHTEST_DISK, type WithTightestDisk } from "../../runtime/node/contract/disk_reserve.ts";
import { roomAbove, usableRoom } from "../../../core/disk/reserve.ts";
import type { DiskStatus, Status } from "../../runtime/node/contract/raft_node.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { SingleCommand } from "../machine/execute.ts";
import { diskUseOf, diskUseOfCall, isScript, RESTORING_CALLS } from "../machine/growth.ts";

const CHECK_MS = 20;

/** No replica can write this much between two measurements, so calls need no allowance. */
const AMPLE_BYTES = 1 << 30;

/** The share of the room for the calls since the last measurement. Each row takes room twice, in the WAL and after it. */
const GROWTH_SHARE = 1 / 2;

/** One call's share of the free space for rewriting. A delete must be able to rewrite a few pages in any case. */
const [WRITE_SHARE, MIN_WRITE_BYTES] = [1 / 4, 1 << 18];

/** A script that cleans up may first have to write a flag. Scripts get this much more, down to this free space. */
const [SMALL_GROWTH_BYTES, SMALL_GROWTH_RESERVE_SHARE] = [4 << 10, 1 / 8];

/** How long small growth stays allowed below that mark. The flush of a delete can take all free space for a moment. */
const SMALL_GROWTH_GRACE_MS = 5_000;

/** The typed commands that can add far more than their own size. */
const AMPLIFYING: ReadonlySet<string> = new Set(["Copy", "SetRange", "SetBit"]);

interface Disks {
  readonly checkedAt: number;
  /** Whether a disk is at its reserve, and every member can restrict scripts. */
  readonly isFull: boolean;
  /** The disk that limits writes, if calls need an allowance and every member can enforce one. */
  readonly tightest?: DiskStatus;
}

export class Allowances {
  readonly #status: () => Status & WithTightestDisk;
  readonly #time: Pick<Clock, "now">;
  #last: Disks = { checkedAt: -Infinity, isFull: false };
  /** When the disk that limits writes was last seen with room for the small growth of scripts. */
  #smallRoomAt = -Infinity;

  constructor(status: () => Status, time: Pick<Clock, "now">) {
    this.#status = status;
    this.#time = time;
  }

  /** Whether a request that translates to `command` must be proposed as a call instead, so that it is measured. */
  mustMeasure(command: SingleCommand): boolean {
    const { isFull, tightest } = this.#disks;
    return tightest !== undefined && (AMPLIFYING.has(command.type) || isFull && diskUseOf(command) === "metadata");
  }

  /** Returns `call` with the restrictions that the disks require. */
  restrict(call: Call): Call {
    const { checkedAt, isFull, tightest } = this.#disks;
    if ((!isFull && tightest === undefined) || RESTORING_CALLS.has(call.requests)) return call;
    const hasScript = call.requests.some(isScript);
    const flagged = isFull && hasScript ? { ...call, isDiskFull: true } : call;
    if (tightest === undefined) return flagged;
    const { freeBytes } = tightest;
    const growthBytes = Math.floor(Math.max(0, usableRoom(tightest)) * GROWTH_SHARE);
    const allowance = {
      growthBytes,
      smallGrowthBytes: hasScript && checkedAt < this.#smallRoomAt + SMALL_GROWTH_GRACE_MS ? SMALL_GROWTH_BYTES : 0,
      // The node rejects such a call unless it has room for the data that the call contains.
      prepaidBytes: diskUseOfCall(flagged) === "data" ? 2 * sizeOfCall(call) : 0,
      writeBytes: Math.floor(Math.max(MIN_WRITE_BYTES, freeBytes * WRITE_SHARE, growthBytes)),
    };
    return { ...flagged, allowance };
  }

  get #disks(): Disks {
    const now = this.#time.now();
    if (Math.abs(now - this.#last.checkedAt) < CHECK_MS) return this.#last;
    const { clusterVersion, diskFull, [TIGHTEST_DISK]: tightest } = this.#status();
    const isMeasured = supports(clusterVersion, "kvDiskAllowance") && (tightest?.freeBytes ?? Infinity) < AMPLE_BYTES;
    const isFull = diskFull !== undefined && supports(clusterVersion, "kvFullDiskScripts");
    if (roomAbove(SMALL_GROWTH_RESERVE_SHARE, tightest) > 0) this.#smallRoomAt = now;
    return this.#last = { checkedAt: now, isFull, tightest: isMeasured ? tightest : undefined };
  }
}
