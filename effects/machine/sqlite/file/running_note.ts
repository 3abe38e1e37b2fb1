// Notes in a file which commands the process is running, so that the next one knows where it has hung or crashed
// (docs/maintainers/runaways.md). No handler runs in either case, and no runtime can interrupt SQLite.
//
// The file is never synced: the operating system keeps it when a process ends, and a power failure is no command's fault.
import fs from "node:fs";
import { clearInterval, setInterval } from "node:timers";
import { O } from "../../../../core/fp_ts.ts";
import {
  afterCrash,
  afterFinishing,
  hasStrike,
  NO_STRIKES,
  type Running,
  type Strikes,
  stuckIndex,
} from "../../../../core/runaways/strikes.ts";

const FORMAT_VERSION = 1;

/** The file has seven numbers of eight bytes: the version, a `Running`, and a `Strikes`. */
const NUMBERS = 7;
const RUNNING_NUMBERS = 4;

const IDLE: Running = { first: 0, last: 0, isHung: false };

/** A command counts as hung after this many seconds. */
const HUNG_SECONDS = 10;

/** The positions in the shared memory: the running command or 0, and the last one that the watchdog has noted. */
const RUNNING = 0;
const NAMED = 1;

/** What the watchdog's thread needs. */
export interface Watched {
  readonly path: string;
  readonly shared: Float64Array;
}

export class RunningNote {
  readonly watched: Watched;
  /** The command in which earlier processes were stuck, or 0. */
  readonly stuckAt: number;
  readonly #bytes = new DataView(new ArrayBuffer(8 * NUMBERS));
  /** Null if the file cannot be opened, as on a full disk, which must not keep the node from starting. */
  #file: number | null;
  #strikes: Strikes;
  #batch: Running = IDLE;

  constructor(path: string) {
    this.watched = { path, shared: new Float64Array(new SharedArrayBuffer(16)) };
    this.#strikes = readStrikes(path);
    this.stuckAt = stuckIndex(this.#strikes);
    this.#file = O.toNullable(O.tryCatch(() => fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600)));
    this.#write(IDLE);
  }

  /** A write for each command would be too slow. */
  beginBatch(first: number, last: number): void {
    this.#batch = { first, last, isHung: false };
    this.#write(this.#batch);
  }

  endBatch(): void {
    this.#batch = IDLE;
    this.#write(IDLE);
  }

  beginCommand(index: number): void {
    if (hasStrike(this.#strikes, index)) this.#write({ first: index, last: index, isHung: false });
    this.watched.shared[RUNNING] = index;
  }

  endCommand(index: number): void {
    const { shared } = this.watched;
    shared[RUNNING] = 0;
    if (!hasStrike(this.#strikes, index) && shared[NAMED] !== index) return;
    this.#strikes = afterFinishing(this.#strikes, index);
    this.#write(this.#batch);
  }

  /** Call if the command stops the node. If it has exhausted the stack or the memory, that counts as a crash. */
  interrupt(cause: "crash" | "failure"): void {
    this.watched.shared[RUNNING] = 0;
    if (cause === "failure") this.endBatch();
  }

  close(): void {
    if (this.#file !== null) fs.closeSync(this.#file);
    this.#file = null;
  }

  #write(running: Running): void {
    const { count, first, last } = this.#strikes;
    const bytes = withRunning(this.#bytes, running);
    bytes.setFloat64(32, first, true);
    bytes.setFloat64(40, last, true);
    bytes.setFloat64(48, count, true);
    try {
      if (this.#file !== null) fs.writeSync(this.#file, bytes, 0, bytes.byteLength, 0);
    } catch {
      // A failed disk shows at the next commit. Without the note, a restart only runs the command again.
    }
  }
}

function withRunning(bytes: DataView, { first, isHung, last }: Running): DataView {
  bytes.setFloat64(0, FORMAT_VERSION, true);
  bytes.setFloat64(8, first, true);
  bytes.setFloat64(16, last, true);
  bytes.setFloat64(24, Number(isHung), true);
  return bytes;
}

/** A file that is missing or malformed has no strikes. */
function readStrikes(path: string): Strikes {
  const data = O.toNullable(O.tryCatch(() => fs.readFileSync(path)));
  if (data?.length !== 8 * NUMBERS) return NO_STRIKES;
  const numbers = Array.from({ length: NUMBERS }, (_, position) => data.readDoubleLE(8 * position));
  if (numbers[0] !== FORMAT_VERSION || !numbers.every(Number.isSafeInteger)) return NO_STRIKES;
  const [, first, last, hung, ...stored] = numbers;
  const strikes = { first: stored[0], last: stored[1], count: stored[2] };
  return first === 0 ? strikes : afterCrash(strikes, { first, last, isHung: hung === 1 });
}

/**
 * Runs the watchdog in a worker, and returns a function that stops it. It counts its own ticks and reads no clock, so a pause of
 * the whole process does not count.
 */
export function startWatchdog({ path, shared }: Watched): () => void {
  let watched = 0;
  let seconds = 0;
  const timer = setInterval(() => {
    const index = shared[RUNNING];
    seconds = index === watched ? seconds + 1 : 0;
    watched = index;
    if (index === 0 || seconds !== HUNG_SECONDS) return;
    shared[NAMED] = index;
    const bytes = withRunning(new DataView(new ArrayBuffer(8 * RUNNING_NUMBERS)), {
      first: index,
      last: index,
      isHung: true,
    });
    O.tryCatch(() => fs.writeFileSync(path, bytes, { flag: "r+" }));
    // The node's logger and `console` both need the main thread.
    O.tryCatch(() => fs.writeSync(2, describeHang(index)));
  }, 1_000);
  return () => clearInterval(timer);
}

function describeHang(index: number): string {
  return `raftfold: the command at entry ${index} has run for ${HUNG_SECONDS} s, and blocks this node. If it is only slow, ` +
    "wait. Otherwise end each node that prints this with kill -9, and start it again. " +
    "Unless a node has finished the command, it then fails with TIMED_OUT.\n";
}
