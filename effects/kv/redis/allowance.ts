// Attaches a `DiskAllowance` to Redis calls while a disk of the cluster is short of space. The allowance limits how
// much a call may add to the store. Free space differs between replicas, so the proposing node sets the limits, and the
// log carries them to every replica (`../machine/growth_meter.ts`).
import type { Clock } from "../../base/clock/clock.ts";
import { DURABLE_BYTES, TIGHTEST_DISK, type WithTightestDisk } from "../../runtime/node/contract/disk_reserve.ts";
import {
  AMPLE_BYTES,
  needsOwnEntry,
  NO_ROOM_HISTORY,
  requestLimits,
  withMeasurement,
} from "../../../core/disk/allowance.ts";
import type { DiskStatus, Status } from "../../runtime/node/contract/raft_node.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { SingleCommand } from "../machine/execute.ts";
import { diskUseOf, diskUseOfCall, isScript, RESTORING_CALLS, UNSHARED_ALLOWANCES } from "../machine/growth.ts";

/** How long the state of the disks is cached. */
const CHECK_MS = 20;

/** The typed commands that can add far more than their own size. */
const AMPLIFYING: ReadonlySet<string> = new Set(["Copy", "SetRange", "SetBit"]);

interface Disks {
  readonly checkedAt: number;
  /** Whether a disk is at its reserve. */
  readonly isFull: boolean;
  /** The disk that limits writes, if calls need an allowance. */
  readonly tightest?: DiskStatus;
  readonly durableBytes: number;
}

export class Allowances {
  readonly #status: () => Status & WithTightestDisk;
  readonly #time: Pick<Clock, "now">;
  #last: Disks = { checkedAt: -Infinity, isFull: false, durableBytes: 0 };
  #history = NO_ROOM_HISTORY;

  constructor(status: () => Status, time: Pick<Clock, "now">) {
    this.#status = status;
    this.#time = time;
  }

  /** Whether a request that translates to `command` must be proposed as a call instead, so that it is measured. */
  mustMeasure(command: SingleCommand): boolean {
    const { isFull, tightest } = this.#disks;
    if (tightest === undefined) return false;
    return AMPLIFYING.has(command.type) || (isFull && diskUseOf(command) === "metadata");
  }

  /** Returns `call` with the restrictions that the disks require. */
  restrict(call: Call): Call {
    const { checkedAt, durableBytes, isFull, tightest } = this.#disks;
    if ((!isFull && tightest === undefined) || RESTORING_CALLS.has(call.requests)) return call;
    const hasScript = call.requests.some(isScript);
    const flagged = isFull && hasScript ? { ...call, isDiskFull: true } : call;
    if (tightest === undefined) return flagged;
    const limits = requestLimits(tightest, this.#history, checkedAt);
    const allowance = {
      growthBytes: limits.growthBytes,
      smallGrowthBytes: hasScript ? limits.smallGrowthBytes : 0,
      // The node rejects such a call unless it has room for the data that the call contains.
      prepaidBytes: diskUseOfCall(flagged) === "data" ? 2 * sizeOfCall(call) : 0,
      writeBytes: limits.writeBytes,
    };
    if (needsOwnEntry(limits, durableBytes)) UNSHARED_ALLOWANCES.add(allowance);
    return { ...flagged, allowance };
  }

  /** The state of the disks, measured again if the cached one is too old. */
  get #disks(): Disks {
    const now = this.#time.now();
    if (Math.abs(now - this.#last.checkedAt) < CHECK_MS) return this.#last;
    const { diskFull, [DURABLE_BYTES]: durableBytes = 0, [TIGHTEST_DISK]: tightest } = this.#status();
    const isShortOfSpace = (tightest?.freeBytes ?? Infinity) < AMPLE_BYTES;
    const isFull = diskFull !== undefined;
    this.#history = withMeasurement(this.#history, tightest, now);
    this.#last = { checkedAt: now, durableBytes, isFull, tightest: isShortOfSpace ? tightest : undefined };
    return this.#last;
  }
}
