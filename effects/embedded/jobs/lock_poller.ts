// Polls a file lock cheaply. In Node and Bun on Linux, each attempt starts a process or searches all of `/proc`. So the
// holder writes its process id into the file, and no attempt is made while that process still has the file open. To a
// standby, the id only saves attempts: it never shows that the lock is free.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { descriptorsOf } from "../../base/platform/lock_file.ts";
import { systemRandom } from "../../base/random/random.ts";

const IS_LINUX = process.platform === "linux";
const IS_ATTEMPT_COSTLY = IS_LINUX && !("Deno" in globalThis);

/** These trade a standby's CPU time for the delay of a takeover. A look at `/proc` costs less than any attempt. */
const ATTEMPT_MS = 250;
const LOOK_MS = 200;

/**
 * A holder may be invisible for a moment while it locks or dies, so the first retry is quick.
 * The delay then doubles, because a holder in another container stays invisible.
 */
const MIN_RETRY_MS = 20;
const MAX_RETRY_MS = 2_000;

/** Standbys that attempt at the same moment exclude each other, so each adds a random delay of up to this. */
const MAX_JITTER_MS = 60;

/** The holder's descriptor in `/proc`, and the `fileId` of the file that it refers to. */
interface Holder {
  readonly link: string;
  readonly id: string;
}

export class LockPoller {
  readonly #path: string;
  readonly #isAttemptCostly: boolean;
  #blindAttempts = 0;

  /** Only tests pass `isAttemptCostly`. */
  constructor(path: string, isAttemptCostly: boolean = IS_ATTEMPT_COSTLY) {
    this.#path = path;
    this.#isAttemptCostly = isAttemptCostly;
  }

  /** Call after claiming the note, and before writing to the log. By this write, an earlier holder notices the takeover. */
  announce(): void {
    if (IS_LINUX) O.tryCatch(() => fs.writeFileSync(this.#path, `${process.pid}\n`));
  }

  /** Resolves when the lock may have been released, or when `signal` aborts. */
  untilAttemptDue(clock: Clock, signal: AbortSignal): Promise<void> {
    if (!this.#isAttemptCostly) return wait(ATTEMPT_MS, clock, signal);
    const holder = findHolder(this.#path);
    this.#blindAttempts = holder === undefined ? this.#blindAttempts + 1 : 0;
    if (holder !== undefined) return wait(LOOK_MS, repeatingWhileHeld(holder, clock), signal);
    return wait(Math.min(MIN_RETRY_MS * 2 ** (this.#blindAttempts - 1), MAX_RETRY_MS), clock, signal);
  }

  /** Replaces `untilAttemptDue` once the holder is known to have gone. A dying process may release its lock last. */
  untilReleaseDue(clock: Clock, signal: AbortSignal): Promise<void> {
    this.#blindAttempts = 0;
    return wait(MIN_RETRY_MS + systemRandom.next() * MAX_JITTER_MS, clock, signal);
  }
}

/** Distinguishes the file at `path` from one that replaces it. Undefined if there is none. */
export function fileId(path: string): string | undefined {
  const file = fs.statSync(path, { throwIfNoEntry: false });
  return file && `${file.dev}:${file.ino}`;
}

function findHolder(path: string): Holder | undefined {
  return O.toUndefined(O.tryCatch(() => {
    const target = fs.realpathSync(path);
    const [link] = descriptorsOf(Number(fs.readFileSync(target, "utf8")), target);
    const id = link && fileId(link);
    return id === undefined ? undefined : { link, id };
  }));
}

/**
 * A timer that starts over until the holder has closed the file, even a deleted one. A promise for each look would cost
 * more CPU time.
 */
function repeatingWhileHeld({ id, link }: Holder, clock: Clock): Pick<Clock, "after"> {
  const isClosed = (): boolean => {
    try {
      return fileId(link) !== id;
    } catch (error) {
      // The process may have become invisible. Any other failure says nothing, and a deleted file cannot be found again.
      return ["EACCES", "EPERM", "ESRCH"].includes(Object(error).code);
    }
  };
  return {
    after(ms, callback) {
      const look = (): void => {
        if (isClosed()) callback();
        else cancel = clock.after(ms, look);
      };
      let cancel = clock.after(ms, look);
      return () => cancel();
    },
  };
}
