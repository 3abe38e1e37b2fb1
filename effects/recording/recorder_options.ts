// The options of the file recorder.
import type { Clock } from "../base/clock/clock.ts";
import type { Disk } from "../base/disk/disk.ts";
import { type Logger, silentLogger } from "../base/logging/logger.ts";
import { CLOCK, FUNCTION, implementing, LOGGER, NON_NEGATIVE, oneOf, required, STRING } from "../base/options/types.ts";
import type { Payloads } from "../wire/payload.ts";
import { decodeOrThrow, type OptionTable } from "../base/options/decode.ts";

/** Options for `fileRecorder`. */
export interface FileRecorderOptions {
  /** The disk to write to. */
  readonly disk: Disk;
  /** The directory on `disk`; each node needs its own. Default: the disk's root. */
  readonly folder?: string;
  /** The recorded node's clock. */
  readonly clock: Clock;
  /** Receives write errors and gaps. Default: no logging. */
  readonly logger?: Logger;
  /** How much of each command to record. Default: "full". */
  readonly payloads?: Payloads;
  /** The size in bytes at which a new segment file starts. Default: 64 MiB, and at most a quarter of `maxBytes`. */
  readonly segmentBytes?: number;
  /** The total size in bytes above which the oldest segments are deleted. Default: 1 GiB. */
  readonly maxBytes?: number;
  /**
   * Recording pauses while the Raft log is larger than this many bytes, because every segment starts with a copy of it.
   * A quarter of `maxBytes` keeps the files within that limit. Default: no limit.
   */
  readonly maxLogBytes?: number;
  /** The maximum number of steps between full hashes. Default: 256. */
  readonly hashEvery?: number;
  /** The number of steps between keyframes; large states get fewer. Default: 20,000. */
  readonly keyframeEvery?: number;
  /** The maximum number of unflushed bytes, above which steps are dropped. Default: 16 MiB. */
  readonly bufferBytes?: number;
  /** The flush interval in milliseconds. Default: 100. */
  readonly flushMs?: number;
  /** The cluster's name, which keeps recordings of different clusters from being merged. Default: none. */
  readonly cluster?: string;
  /** Returns the wall-clock time as an ISO 8601 string. Default: no dates are recorded. */
  readonly wall?: () => string;
}

const OPTION_TABLE: OptionTable<FileRecorderOptions> = {
  disk: required(implementing("a Disk, such as systemDisk(directory)", "open")),
  folder: STRING,
  clock: required(CLOCK),
  logger: LOGGER,
  payloads: oneOf("full", "hash", "none"),
  segmentBytes: NON_NEGATIVE,
  maxBytes: NON_NEGATIVE,
  maxLogBytes: NON_NEGATIVE,
  hashEvery: NON_NEGATIVE,
  keyframeEvery: NON_NEGATIVE,
  bufferBytes: NON_NEGATIVE,
  flushMs: NON_NEGATIVE,
  cluster: STRING,
  wall: FUNCTION,
};

/** The options with their defaults. */
export type RecorderSettings =
  & Required<Omit<FileRecorderOptions, "cluster" | "wall">>
  & FileRecorderOptions;

/** Applies defaults. At least four segments fit into the size limit, so one can be deleted while another grows. */
export function recorderSettings(given: FileRecorderOptions): RecorderSettings {
  const options = decodeOrThrow(given, OPTION_TABLE);
  const { maxBytes = 1 << 30, segmentBytes = 1 << 26 } = options;
  return {
    folder: "",
    payloads: "full",
    hashEvery: 256,
    keyframeEvery: 20_000,
    bufferBytes: 1 << 24,
    flushMs: 100,
    logger: silentLogger,
    maxLogBytes: Infinity,
    ...options,
    maxBytes,
    segmentBytes: Math.min(segmentBytes, Math.floor(maxBytes / 4)),
  };
}
