// The types and the defaults of the options of a node.
import * as E from "fp-ts/lib/Either.js";
import { systemClock } from "../../../base/clock/clock.ts";
import { containLogger } from "../../../base/logging/contain.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import { counterOf } from "../../../base/logging/recurring.ts";
import { defaultLogger } from "../../../base/logging/writers.ts";
import { decodeOptions, type OptionTable } from "../../../base/options/decode.ts";
import {
  arrayOf,
  BOOLEAN,
  CLOCK,
  DURATION,
  FUNCTION,
  implementing,
  LOGGER,
  NON_NEGATIVE,
  NON_NEGATIVE_INTEGER,
  optionsOf,
  type OptionType,
  PATH,
  POSITIVE_INTEGER,
  RANDOM,
  required,
  STRING,
  STRINGS,
} from "../../../base/options/types.ts";
import { systemRandom } from "../../../base/random/random.ts";
import type { SessionLimits } from "../../session/limits.ts";
import { StartFailure } from "./failures.ts";
import { MIN_MEMORY_BYTES } from "./memory_budget.ts";
import { MONITOR } from "./monitor_options.ts";

/** The largest command that fits into a peer message, leaving room for headers. */
const MAX_COMMAND_BYTES = 60 * 1024 * 1024;

/** `settings.ts` checks the ids and addresses inside. */
const ADDRESSES: OptionType = {
  name: 'addresses by id, as in { 1: "127.0.0.1:7001" }',
  is: (value) => typeof value === "object" && value !== null,
};

export const STORAGE: OptionType = implementing(
  'a storage, such as fileStorage("data/1"), and not one of startHost',
  "open",
);

export const TRANSPORT: OptionType = implementing(
  'a transport, such as tcpTransport({ listen: "127.0.0.1:7001" })',
  "open",
);

/** The options that decide which entries of the log are applied. */
export const HISTORY_OPTIONS = {
  sessions: optionsOf(
    {
      entries: NON_NEGATIVE,
      sessions: NON_NEGATIVE,
      rememberMs: NON_NEGATIVE,
      max: NON_NEGATIVE,
      replyBytes: NON_NEGATIVE,
    } satisfies OptionTable<SessionLimits>,
  ),
  skipEntries: arrayOf(NON_NEGATIVE_INTEGER, "an array of log indexes, as in [17]"),
} satisfies OptionTable;

/** The options that `startNode` shares with the entry points on top of it. */
export const COMMON_OPTIONS = {
  id: POSITIVE_INTEGER,
  storage: STORAGE,
  transport: TRANSPORT,
  address: STRING,
  peers: ADDRESSES,
  join: BOOLEAN,
  acceptJoins: BOOLEAN,
  seeds: STRINGS,
  appVersion: NON_NEGATIVE_INTEGER,
  logger: LOGGER,
  clock: CLOCK,
  random: RANDOM,
  recorder: implementing("a recorder, such as fileRecorder(…)", "begin"),
  meters: implementing("an object with the methods sync and apply", "sync"),
  tracer: implementing("an object with the method proposal", "proposal"),
  clients: FUNCTION,
  monitor: MONITOR,
  onLeaderChange: FUNCTION,
  leaseEndsOnDisconnect: BOOLEAN,
  fastFailover: BOOLEAN,
  leaseReads: BOOLEAN,
  electionMs: DURATION,
  heartbeatMs: DURATION,
  requestTimeoutMs: DURATION,
  leaderPriority: NON_NEGATIVE_INTEGER,
  integrityCheckMs: NON_NEGATIVE_INTEGER,
  memoryBytes: {
    name: `at least ${MIN_MEMORY_BYTES} (256 MiB)`,
    is: (bytes) => typeof bytes === "number" && bytes >= MIN_MEMORY_BYTES,
  },
  compaction: optionsOf({ entries: NON_NEGATIVE, bytes: NON_NEGATIVE, keep: NON_NEGATIVE }),
  ...HISTORY_OPTIONS,
  maxWaiting: NON_NEGATIVE,
  maxCommandBytes: {
    name: `at most ${MAX_COMMAND_BYTES} bytes, to fit into a peer message`,
    is: (bytes) => NON_NEGATIVE.is(bytes) && Number(bytes) <= MAX_COMMAND_BYTES,
  },
} satisfies OptionTable;

export const START_NODE_OPTIONS = {
  ...COMMON_OPTIONS,
  id: required(POSITIVE_INTEGER),
  cluster: required(ADDRESSES),
  storage: required(STORAGE),
  transport: required(TRANSPORT),
  stateMachine: required({
    name: "an object with `codec`, `apply`, `query`, `snapshot` and `restore`",
    is: (machine) => typeof machine === "object" && machine !== null,
  }),
  strictReplay: BOOLEAN,
  archive: optionsOf({
    directory: required(PATH),
    keepDays: { name: "a positive number of days", is: (days) => typeof days === "number" && days > 0 },
  }),
  release: { name: '"automatic" or "manual"', is: (value) => value === "automatic" || value === "manual" },
} satisfies OptionTable;

const NO_CLIENTS = {};

/** `settings.ts` has the defaults that depend on other options. */
export const NODE_DEFAULTS = {
  join: false,
  acceptJoins: false,
  seeds: [],
  appVersion: 0,
  logger: defaultLogger,
  clock: systemClock,
  random: systemRandom,
  clients: () => NO_CLIENTS,
  leaseEndsOnDisconnect: false,
  fastFailover: true,
  leaseReads: false,
  electionMs: 1_000,
  requestTimeoutMs: 5_000,
  leaderPriority: 0,
  integrityCheckMs: 60_000,
  strictReplay: true,
  release: "automatic" as const,
  maxWaiting: 100_000,
  maxCommandBytes: 8 * 1024 * 1024,
};

/** Returns the options as a plain object, without defaults. Throws a `StartFailure` if one is invalid. */
export function decodeNodeOptions<Options extends { readonly logger?: Logger }>(
  given: Options,
  table: OptionTable,
): Options {
  const decoded = decodeOptions(given, table);
  if (E.isLeft(decoded)) throw new StartFailure({ type: "Settings", message: `Cannot start: ${decoded.left}` });
  const { logger } = decoded.right;
  // A counting logger never throws, and a wrapper would hide its counter from the journal.
  if (logger === undefined || counterOf(logger) !== undefined) return decoded.right;
  return { ...decoded.right, logger: containLogger(logger) };
}
