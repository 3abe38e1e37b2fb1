// Limits Redis and HTTP connections together, so that the log, the store and peers never run out of file descriptors.
//
// Excess Redis clients and HTTP watches are refused. The HTTP server has no accept hook, so idle connections are closed.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Cancel, Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { mayRead, mayRun } from "../../base/platform/permissions.ts";

/** File descriptors withheld from clients, capped at half of the limit. */
const RESERVED_FILES = 200;

/** How long a descriptor count is cached. Counting thousands takes milliseconds. */
const COUNT_CACHE_MS = 5;

/** The polling interval, which shrinks with the number of free descriptors. */
const POLL_MS = { min: 10, max: 250, perFile: 1 / 8 };

/** Dependencies of {@linkcode ClientLimit}. */
export interface ClientLimitParts {
  readonly clock: Pick<Clock, "now" | "after">;
  readonly logger: Logger;
  /** Closes idle HTTP connections. */
  readonly closeIdle: () => void;
}

/** Monitors the process's file descriptors until it is closed. */
export class ClientLimit {
  readonly max: number;
  readonly #files: OpenFiles;
  readonly #parts: ClientLimitParts;
  #count = 0;
  #countedAt = -Infinity;
  #cancel: Cancel = () => {};

  constructor(files: OpenFiles, parts: ClientLimitParts) {
    this.#files = files;
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
    this.max = files.max - Math.min(RESERVED_FILES, files.max >> 1);
    this.#poll();
  }

  /** Whether one more client can be served. Watches are refused halfway to the threshold for closing connections. */
  hasRoom(kind: "clients" | "watches" = "clients"): boolean {
    const extra = kind === "watches" ? (this.#files.max - this.max) >> 2 : 0;
    if (this.#openCount() < this.max + extra) return true;
    this.#warn(`Refusing new ${kind}`);
    return false;
  }

  close(): void {
    this.#cancel();
  }

  #poll(): void {
    const { clock, closeIdle } = this.#parts;
    const left = this.#files.max - this.#openCount();
    // Redis clients are refused before this threshold, so they alone never cause HTTP connections to close.
    if (left <= (this.#files.max - this.max) >> 1) {
      this.#warn("Closing idle HTTP connections");
      closeIdle();
    }
    this.#cancel = clock.after(clamp(left * POLL_MS.perFile, POLL_MS.min, POLL_MS.max), () => this.#poll());
  }

  #openCount(): number {
    const { clock } = this.#parts;
    if (clock.now() - this.#countedAt < COUNT_CACHE_MS) return this.#count;
    this.#countedAt = clock.now();
    this.#count = this.#files.count();
    return this.#count;
  }

  #warn(what: string): void {
    this.#parts.logger.log(
      "warn",
      `${what}: the process is close to its limit of open files (ulimit -n).`,
      {
        open: this.#count,
        most: this.#files.max,
      },
    );
  }
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}

/** File descriptor usage. */
export interface OpenFiles {
  /** The limit (`ulimit -n`). */
  readonly max: number;
  /** Counts the open descriptors. */
  readonly count: () => number;
}

/** Returns none on platforms that do not list open descriptors. */
export function openFiles(): Option<OpenFiles> {
  try {
    const folder = Deno.build.os === "linux" ? "/proc/self/fd" : "/dev/fd";
    if (!mayRead(folder) || (Deno.build.os !== "linux" && !mayRun("sh"))) return O.none;
    const max = Deno.build.os === "linux" ? limitFromProc() : limitFromShell();
    // Listing the descriptors takes one, so it fails when all are in use.
    const count = (): number => O.toNullable(O.tryCatch(() => countIn(folder))) ?? max;
    return countIn(folder) > 0 && max > 0 ? O.some({ max, count }) : O.none;
  } catch { // unsupported platform or missing permission
    return O.none;
  }
}

/** Since version 6.2, Linux reports the count as the directory's size, which is much faster than listing it. */
function countIn(folder: string): number {
  const size = Deno.build.os === "linux" ? Deno.statSync(folder).size : 0;
  return size > 0 ? size : Array.from(Deno.readDirSync(folder)).length;
}

function limitFromProc(): number {
  return Number(/^Max open files\s+(\d+)/m.exec(Deno.readTextFileSync("/proc/self/limits"))?.[1]);
}

/** A child shell inherits this process's limits. */
function limitFromShell(): number {
  const { stdout } = new Deno.Command("sh", { args: ["-c", "ulimit -n"] }).outputSync();
  return Number(new TextDecoder().decode(stdout));
}
