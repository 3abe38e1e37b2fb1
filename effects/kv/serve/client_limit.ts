/**
 * Limits Redis and HTTP connections together, so that the log, the store and peers never run out of file descriptors.
 *
 * Excess Redis clients are refused. The HTTP server has no accept hook, so idle HTTP connections are closed instead.
 *
 * @module
 */
import type { Cancel, Clock } from "../../runtime/clock/clock.ts";
import { holdSpareFiles } from "../../runtime/disk/spare_files.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import { limitRepeats } from "../../runtime/logging/repeats.ts";
import type { OpenFiles } from "./open_files.ts";

/** File descriptors withheld from clients, capped at half of the limit. */
const RESERVED = 200;

/** How long a descriptor count is cached. Counting thousands takes milliseconds. */
const COUNT_MS = 5;

/** The polling interval, which shrinks with the number of free descriptors. */
const LOOK_MS = { least: 10, most: 250, perFile: 1 / 8 };

/** Descriptors held open as a reserve for storage. */
const SPARE = 8;

/** Dependencies of {@linkcode ClientLimit}. */
export interface ClientLimitParts {
  readonly clock: Pick<Clock, "now" | "after">;
  readonly logger: Logger;
  /** Closes idle HTTP connections. */
  readonly closeIdle: () => void;
}

/** Monitors the process's file descriptors until it is closed. */
export class ClientLimit {
  /** The maximum number of clients. */
  readonly most: number;
  readonly #files: OpenFiles;
  readonly #parts: ClientLimitParts;
  #count = 0;
  #countedAt = -Infinity;
  #cancel: Cancel = () => {};

  constructor(files: OpenFiles, parts: ClientLimitParts) {
    this.#files = files;
    this.#parts = { ...parts, logger: limitRepeats(parts.logger, { clock: parts.clock, everyMs: 60_000 }) };
    this.most = files.most - Math.min(RESERVED, files.most >> 1);
    this.#look();
  }

  /** Whether one more client can be served. */
  hasRoom(): boolean {
    if (this.#counted() < this.most) return true;
    this.#warn("Refusing new clients");
    return false;
  }

  close(): void {
    this.#cancel();
    holdSpareFiles(0);
  }

  #look(): void {
    const { clock, closeIdle } = this.#parts;
    const left = this.#files.most - this.#counted();
    // Redis clients are refused before this threshold, so they alone never cause HTTP connections to close.
    if (left > (this.#files.most - this.most) >> 1) holdSpareFiles(SPARE);
    else {
      this.#warn("Closing idle HTTP connections");
      closeIdle();
    }
    this.#cancel = clock.after(clamp(left * LOOK_MS.perFile, LOOK_MS.least, LOOK_MS.most), () => this.#look());
  }

  #counted(): number {
    const { clock } = this.#parts;
    if (clock.now() - this.#countedAt < COUNT_MS) return this.#count;
    this.#countedAt = clock.now();
    return this.#count = this.#files.count();
  }

  #warn(what: string): void {
    this.#parts.logger.log(
      "warn",
      `${what}: the process is close to its limit of open files (ulimit -n).`,
      {
        open: this.#count,
        most: this.#files.most,
      },
    );
  }
}

function clamp(value: number, least: number, most: number): number {
  return Math.min(Math.max(value, least), most);
}
