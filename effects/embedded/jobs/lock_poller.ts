// Decides when a standby should try the job's file lock again. In Node and Bun on Linux, an attempt is costly: it
// starts a process or searches all of `/proc`. So the holder writes its process id into the lock file, and standbys
// make no attempt while that process still has the file open. The id only saves attempts. It never proves that the lock
// is free.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { type Clock, wait } from "../../base/clock/clock.ts";
import { descriptorsOf } from "../../base/platform/fallback_lock.ts";
import { systemRandom } from "../../base/random/random.ts";

const IS_LINUX = process.platform === "linux";
const IS_ATTEMPT_COSTLY = IS_LINUX && !("Deno" in globalThis);

/**
 * The intervals between cheap attempts, and between checks of the holder's descriptor. Shorter ones cost more CPU time.
 */
const ATTEMPT_MS = 250;
const HOLDER_POLL_MS = 200;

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
  #attemptsWithoutHolder = 0;

  /** Only tests pass `isAttemptCostly`. */
  constructor(path: string, isAttemptCostly: boolean = IS_ATTEMPT_COSTLY) {
    this.#path = path;
    this.#isAttemptCostly = isAttemptCostly;
  }

  /**
   * Writes this process's id into the lock file, by which an earlier holder notices the takeover. Call after claiming
   * the note, and before writing to the log.
   */
  announce(): void {
    if (IS_LINUX) O.tryCatch(() => fs.writeFileSync(this.#path, `${process.pid}\n`));
  }

  /** Resolves when the lock may have been released, or when `signal` aborts. */
  untilAttemptDue(clock: Clock, signal: AbortSignal): Promise<void> {
    if (!this.#isAttemptCostly) return wait(ATTEMPT_MS, clock, signal);
    const holder = findHolder(this.#path);
    this.#attemptsWithoutHolder = holder === undefined ? this.#attemptsWithoutHolder + 1 : 0;
    if (holder !== undefined) return wait(HOLDER_POLL_MS, repeatingWhileHeld(holder, clock), signal);
    const backoffMs = MIN_RETRY_MS * 2 ** (this.#attemptsWithoutHolder - 1);
    return wait(Math.min(backoffMs, MAX_RETRY_MS), clock, signal);
  }

  /** Replaces `untilAttemptDue` once the holder is known to have gone. A dying process may release its lock last. */
  untilReleaseDue(clock: Clock, signal: AbortSignal): Promise<void> {
    this.#attemptsWithoutHolder = 0;
    return wait(MIN_RETRY_MS + systemRandom.next() * MAX_JITTER_MS, clock, signal);
  }
}

/** Distinguishes the file at `path` from one that replaces it. Undefined if there is none. */
export function fileId(path: string): string | undefined {
  const file = fs.statSync(path, { throwIfNoEntry: false });
  return file && `${file.dev}:${file.ino}`;
}

function findHolder(path: string): Holder | undefined {
  try {
    const target = fs.realpathSync(path);
    const pid = Number(fs.readFileSync(target, "utf8"));
    const [link] = descriptorsOf(pid, target);
    const id = link && fileId(link);
    return id === undefined ? undefined : { link, id };
  } catch {
    return undefined;
  }
}

/**
 * A clock whose timer restarts itself until the holder has closed the lock file, even a deleted one. This costs less
 * CPU time than a promise for each check.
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
      const poll = (): void => {
        if (isClosed()) callback();
        else cancel = clock.after(ms, poll);
      };
      let cancel = clock.after(ms, poll);
      return () => cancel();
    },
  };
}
