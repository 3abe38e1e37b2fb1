// Chooses the one worker of a machine that holds a job's directory. The others stand by until its lock is free.
//
// The storage's own lock would not do, because a member releases that between discovery, its start and each rejoin.
import * as O from "fp-ts/lib/Option.js";
import fs from "node:fs";
import { type Clock, wait } from "../clock/clock.ts";
import { systemDisk } from "../disk/system_disk.ts";
import { LockPoller } from "../platform/lock_poller.ts";

const LOCK = "holder";

/** How often the holder checks that its directory still exists. */
const CHECK_MS = 1_000;

/** The exclusive use of a directory. */
export interface Hold {
  /** Aborts if the directory is deleted, as by `git clean` or a build. Its lock then excludes nobody. */
  readonly lost: AbortSignal;
  release(): void;
}

/** Waits until this worker holds `directory`. Resolves with null if `signal` aborts first. */
export async function holdDirectory(directory: string, clock: Clock, signal: AbortSignal): Promise<Hold | null> {
  const path = `${directory}/${LOCK}`;
  const poller = new LockPoller(path, () => systemDisk(directory).lock(LOCK));
  while (!signal.aborted) {
    createDirectory(directory);
    do {
      const lock = poller.attempt();
      if (O.isSome(lock)) return watchLock(path, lock.value, clock);
      await poller.untilAttemptDue(clock, signal);
    } while (!signal.aborted && fs.existsSync(path));
    // The holder of a deleted directory must end its run before another worker starts one in a new directory.
    await wait(2 * CHECK_MS, clock, signal);
  }
  return null;
}

function createDirectory(directory: string): void {
  const disk = systemDisk(directory);
  disk.makeFolder("");
  // A directory with other files may be the program's own, which Git must still see.
  if (fs.readdirSync(directory).length === 0) fs.writeFileSync(`${directory}/.gitignore`, "*\n");
}

function watchLock(path: string, unlock: () => void, clock: Clock): Hold {
  const lost = new AbortController();
  // Other errors say nothing about the lock, and the storage reports a failing disk.
  const readInode = (): O.Option<number | undefined> =>
    O.tryCatch(() => fs.statSync(path, { throwIfNoEntry: false })?.ino);
  const locked = O.toUndefined(readInode());
  const check = (): void => {
    const inode = readInode();
    if (O.isSome(inode) && inode.value !== locked) lost.abort();
    else cancel = clock.after(CHECK_MS, check);
  };
  let cancel = clock.after(CHECK_MS, check);
  return {
    lost: lost.signal,
    release(): void {
      cancel();
      unlock();
    },
  };
}
