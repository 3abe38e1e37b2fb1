// Polls a file lock cheaply. In Node and Bun on Linux, each attempt starts a process or searches all of `/proc`. So the
// holder writes its process id into the file, and no attempt is made while that process still has the file open. The id
// only saves attempts: the lock alone decides who holds it.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { type Clock, wait } from "../clock/clock.ts";
import { descriptorsOf, linkTarget } from "./lock_file.ts";

const IS_LINUX = process.platform === "linux";
const IS_ATTEMPT_COSTLY = IS_LINUX && !("Deno" in globalThis);

/** Both intervals keep a waiting process under 0.2 % of a core. A look at `/proc` costs less than any attempt. */
const ATTEMPT_MS = 250;
const LOOK_MS = 200;

/**
 * A holder may be invisible for a moment while it locks or dies, so the first retry is quick.
 * The delay then doubles, because a holder in another container stays invisible.
 */
const MIN_RETRY_MS = 20;
const MAX_RETRY_MS = 2_000;

/** The holder's descriptor in `/proc`, and the real path of the lock file. */
interface Holder {
  readonly link: string;
  readonly target: string;
}

export class LockPoller {
  readonly #path: string;
  readonly #tryLock: () => Option<() => void>;
  readonly #isAttemptCostly: boolean;
  #blindAttempts = 0;

  /** Only tests pass `isAttemptCostly`. */
  constructor(path: string, tryLock: () => Option<() => void>, isAttemptCostly: boolean = IS_ATTEMPT_COSTLY) {
    this.#path = path;
    this.#tryLock = tryLock;
    this.#isAttemptCostly = isAttemptCostly;
  }

  /** Returns the unlock function, or none if the lock is still held. */
  attempt(): Option<() => void> {
    const lock = this.#tryLock();
    if (IS_LINUX && O.isSome(lock)) O.tryCatch(() => fs.writeFileSync(this.#path, `${process.pid}\n`));
    return lock;
  }

  /** Resolves when the lock may have been released or deleted, or when `signal` aborts. */
  untilAttemptDue(clock: Clock, signal: AbortSignal): Promise<void> {
    if (!this.#isAttemptCostly) return wait(ATTEMPT_MS, clock, signal);
    const holder = findHolder(this.#path);
    this.#blindAttempts = holder === undefined ? this.#blindAttempts + 1 : 0;
    if (holder !== undefined) return wait(LOOK_MS, repeatingWhileHeld(holder, clock), signal);
    return wait(Math.min(MIN_RETRY_MS * 2 ** (this.#blindAttempts - 1), MAX_RETRY_MS), clock, signal);
  }
}

function findHolder(path: string): Holder | undefined {
  return O.toUndefined(O.tryCatch(() => {
    const target = fs.realpathSync(path);
    const [link] = descriptorsOf(Number(fs.readFileSync(target, "utf8")), target);
    return link === undefined ? undefined : { link, target };
  }));
}

/** A timer that starts over until the file is closed or deleted. A promise for each look would cost more CPU time. */
function repeatingWhileHeld({ link, target }: Holder, clock: Clock): Pick<Clock, "after"> {
  return {
    after(ms, callback) {
      const look = (): void => {
        if (linkTarget(link) === target) cancel = clock.after(ms, look);
        else callback();
      };
      let cancel = clock.after(ms, look);
      return () => cancel();
    },
  };
}
