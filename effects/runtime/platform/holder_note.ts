// Excludes a holder that the lock itself cannot: one that shares no kernel lock with this process, and that `/proc` does
// not show. That takes a worker without `flock`, and another in a different container or under a different user.
//
// Each holder on Linux keeps a note beside the lock, and renews it once any worker has used the fallback. A killed holder
// leaves its note behind, so a note expires.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import fs from "node:fs";
import process from "node:process";
import { noteExpiryMs } from "../../../core/leadership/holder.ts";
import type { Clock } from "../clock/clock.ts";
import { spaceLimitOf } from "../input/no_space.ts";
import { inspect, type KernelLock, usesFallbackLock } from "./lock_file.ts";
import { mayRead } from "./permissions.ts";

const NOTE = t.type({ pid: t.number, pidNamespace: t.string, kinds: t.readonlyArray(t.string) });

export class HolderNote {
  readonly #lock: string;
  readonly #path: string;
  readonly #clock: Clock;
  /** The modification time of another holder's note, and since when it has had it. The wall clock may jump. */
  #seen = { modifiedAt: NaN, since: 0 };

  constructor(lock: string, clock: Clock) {
    this.#lock = lock;
    this.#path = `${lock}.note`;
    this.#clock = clock;
  }

  /** Call with the lock taken. Writes this process's note, unless the previous holder may still be alive. */
  claim(kinds: readonly KernelLock[]): boolean {
    if (process.platform !== "linux") return true;
    const modifiedAt = fs.statSync(this.#path, { throwIfNoEntry: false })?.mtimeMs;
    if (modifiedAt !== undefined) {
      const now = this.#clock.now();
      if (modifiedAt !== this.#seen.modifiedAt) this.#seen = { modifiedAt, since: now };
      if (now - this.#seen.since < this.#expiryMs(kinds)) return false;
      fs.unlinkSync(this.#path);
    }
    const note = JSON.stringify({ pid: process.pid, pidNamespace: pidNamespace(), kinds });
    try {
      fs.writeFileSync(this.#path, note, { flag: "wx", mode: 0o600 });
    } catch (error) {
      // On a full disk, the storage may still run on the space that it has reserved.
      if (spaceLimitOf(error) !== null) return true;
      if (Object(error).code === "EEXIST") return false;
      throw error;
    }
    return true;
  }

  /** Call every second while holding the lock. */
  renew(): void {
    const date = new Date();
    O.tryCatch(() => usesFallbackLock(this.#lock) && fs.utimesSync(this.#path, date, date));
  }

  /** Call before releasing the lock. */
  remove(): void {
    O.tryCatch(() => fs.unlinkSync(this.#path));
  }

  #expiryMs(own: readonly KernelLock[]): number {
    if (!usesFallbackLock(this.#lock)) return 0;
    const text = fs.readFileSync(this.#path, "utf8");
    const note = E.flatMap(E.tryCatch((): unknown => JSON.parse(text), String), NOTE.decode);
    if (E.isLeft(note)) return noteExpiryMs(own, null);
    const { kinds, pid, pidNamespace: namespace } = note.right;
    const isVisible = namespace !== "" && namespace === pidNamespace() && isInspectable(pid);
    return noteExpiryMs(own, { kinds, isVisible });
  }
}

/** Empty if it is unknown. */
function pidNamespace(): string {
  const path = "/proc/self/ns/pid";
  return mayRead(path) ? inspect(() => fs.readlinkSync(path)) ?? "" : "";
}

/** Whether the fallback would have found the descriptors of this process, if it still exists. */
function isInspectable(pid: number): boolean {
  try {
    fs.readlinkSync(`/proc/${pid}/cwd`); // needs the same access as the links of its descriptors
    return true;
  } catch (error) {
    return Object(error).code === "ENOENT";
  }
}
