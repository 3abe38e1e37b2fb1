// Polls a file lock cheaply. In Node and Bun on Linux, each attempt starts a process or searches all of `/proc`. So the
// holder writes its process id into the file, and no attempt is made while that process still has the file open. The id
// only saves attempts: the lock alone decides who holds it.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import fs from "node:fs";
import process from "node:process";
import { descriptorsOf, linkTarget } from "./lock_file.ts";

const IS_LINUX = process.platform === "linux";
const IS_ATTEMPT_COSTLY = IS_LINUX && !("Deno" in globalThis);

/** A holder in another container is invisible. After this many polls without a visible one, one in this many tries. */
const BLIND_POLLS = 8;

export class LockPoller {
  readonly #path: string;
  readonly #tryLock: () => Option<() => void>;
  /** The holder's descriptor in `/proc`, and the real path of the lock file. */
  #holder: { readonly link: string; readonly target: string } | undefined;
  #blindPolls = 0;

  constructor(path: string, tryLock: () => Option<() => void>) {
    this.#path = path;
    this.#tryLock = tryLock;
  }

  /** Returns the unlock function, or none if the lock is still held. */
  poll(): Option<() => void> {
    if (IS_ATTEMPT_COSTLY && !this.#isAttemptDue()) return O.none;
    const lock = this.#tryLock();
    if (IS_LINUX && O.isSome(lock)) O.tryCatch(() => fs.writeFileSync(this.#path, `${process.pid}\n`));
    return lock;
  }

  #isAttemptDue(): boolean {
    if (this.#holder === undefined || linkTarget(this.#holder.link) !== this.#holder.target) {
      this.#holder = O.toUndefined(O.tryCatch(() => {
        const target = fs.realpathSync(this.#path);
        const [link] = descriptorsOf(Number(fs.readFileSync(target, "utf8")), target);
        return link === undefined ? undefined : { link, target };
      }));
    }
    this.#blindPolls = this.#holder === undefined ? this.#blindPolls + 1 : 0;
    return this.#holder === undefined && (this.#blindPolls < BLIND_POLLS || this.#blindPolls % BLIND_POLLS === 0);
  }
}
