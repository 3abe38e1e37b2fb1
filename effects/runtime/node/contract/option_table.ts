// The options of a node: the type and the default of each, and what happens to another value.
//
// Released programs rely on these outcomes, so a row never becomes stricter for a value that has worked.
import * as E from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { systemClock } from "../../../base/clock/clock.ts";
import { containLogger } from "../../../base/logging/contain.ts";
import { counterOf } from "../../../base/logging/recurring.ts";
import { errorLogger } from "../../../base/logging/writers.ts";
import {
  decodeOptions,
  loggerOf,
  type OptionRow,
  type OptionTable,
  plainOptions,
} from "../../../base/options/decode.ts";
import {
  BOOLEAN,
  FUNCTION,
  hasMethod,
  isFunction,
  LOGGER,
  nullable,
  OPT_IN,
  satisfying,
} from "../../../base/options/types.ts";
import { reasonOf } from "../../../base/problem.ts";
import { systemRandom } from "../../../base/random/random.ts";
import { StartFailure } from "./failures.ts";
import { MIN_MEMORY_BYTES } from "./memory_budget.ts";

const isNumber = t.number.is;

const DURATION = satisfying("a positive number of milliseconds", (ms) => isNumber(ms) && ms > 0);
const COUNT = nullable(satisfying("a non-negative integer", (n) => Number.isSafeInteger(n) && Number(n) >= 0));
const LIMIT = nullable(satisfying("a non-negative number", (n) => isNumber(n) && n >= 0));
const BUDGET = satisfying(`at least ${MIN_MEMORY_BYTES} (256 MiB)`, (bytes) => Number(bytes) >= MIN_MEMORY_BYTES);
const INDEXES = t.array(
  satisfying("a log index", (index) => index === undefined || Number.isSafeInteger(index)),
  "an array of log indexes, as in [17]",
);
const MONITOR = satisfying(
  'a "host:port" such as "127.0.0.1:9001", or an object with one as `listen`',
  (value) => /^[^\s/@]*:\d+$/.test(typeof value === "string" ? value : String(Object(value).listen)),
);

/** An implementation of one of our interfaces. An inherited function would lose its methods when it is bound. */
function component(method: string): OptionRow {
  return {
    type: nullable(satisfying(`an implementation with the method \`${method}\``, hasMethod(method))),
    inherited: (value) => typeof value === "object" && hasMethod(method)(value),
  };
}

/** An inherited object counts if its fields `names`, by default all of its own, are numbers or absent. */
function limits(names?: readonly string[]): OptionRow {
  return {
    type: nullable(t.unknown),
    inherited: (value) =>
      typeof value === "object" && value !== null &&
      (names ?? Object.keys(value)).every((name) => isNumber(Reflect.get(value, name) ?? 0)),
  };
}

const NO_CLIENTS = {};

/** `settings.ts` has what depends on several options, or on discovery: derived defaults, and the checks of those. */
export const NODE_SETTINGS = {
  id: {},
  cluster: {},
  storage: {},
  transport: {},
  stateMachine: {},
  address: {},
  peers: {},
  join: { default: false },
  acceptJoins: { type: OPT_IN, default: false },
  seeds: { default: [], inherited: t.array(t.string).is },
  appVersion: { default: 0, inherited: isNumber },
  logger: { ...component("log"), type: nullable(LOGGER), default: errorLogger },
  clock: { ...component("after"), default: systemClock },
  random: { ...component("next"), default: systemRandom },
  recorder: component("begin"),
  meters: component("sync"),
  tracer: { ...component("proposal"), ifInvalid: "log" },
  clients: { type: nullable(FUNCTION), default: () => NO_CLIENTS, ifInvalid: "log", inherited: isFunction },
  monitor: { type: MONITOR, ifInvalid: "log" },
  onLeaderChange: { type: FUNCTION, ifInvalid: "log" },
  leaseEndsOnDisconnect: { type: BOOLEAN, default: false, ifInvalid: "log" },
  fastFailover: { type: BOOLEAN, default: true, ifInvalid: "log" },
  leaseReads: { type: OPT_IN, default: false },
  electionMs: { type: DURATION, default: 1_000, inherited: isNumber },
  heartbeatMs: { type: DURATION, inherited: isNumber },
  requestTimeoutMs: { type: nullable(DURATION), default: 5_000, inherited: isNumber },
  leaderPriority: { type: COUNT, default: 0, inherited: isNumber },
  integrityCheckMs: { type: COUNT, default: 60_000, inherited: isNumber },
  memoryBytes: { type: BUDGET, inherited: isNumber },
  compaction: limits(["entries", "bytes", "keep"]),
  sessions: limits(),
  skipEntries: { type: nullable(INDEXES), inherited: t.array(t.number).is },
  maxWaiting: { type: LIMIT, default: 100_000, formerName: "mostWaiting", inherited: isNumber },
  mostWaiting: { inherited: isNumber },
  maxCommandBytes: { type: LIMIT, default: 8 * 1024 * 1024, formerName: "mostCommandBytes", inherited: isNumber },
  mostCommandBytes: { inherited: isNumber },
} satisfies OptionTable;

/** The options of `startNode` itself. For the other entry points, `strictReplay` is a program's own field. */
export const START_NODE_OPTIONS = {
  ...NODE_SETTINGS,
  strictReplay: { type: BOOLEAN, ifInvalid: "log" },
} satisfies OptionTable;

/** The rows of `JobOptions`. They came after `startJob`, so a program of any entry point may own their names. */
const JOB_OPTIONS = {
  jobGraceMs: {
    type: satisfying("a non-negative number of milliseconds", (ms) => isNumber(ms) && ms >= 0),
    ifInvalid: "log",
    inherited: isNumber,
  },
} satisfies OptionTable;

/** The options of `runOnLeader` and `replicate`. */
export const MEMBER_OPTIONS = {
  ...NODE_SETTINGS,
  clients: { ...NODE_SETTINGS.clients, inherited: undefined }, // a method of this name is the program's own
  closeOnSignal: {},
  dataDir: {},
  ephemeralMember: { type: BOOLEAN, ifInvalid: "log" },
  expect: { inherited: isNumber },
  insecure: {}, // `tcpTransport` takes only `true`
  ...JOB_OPTIONS,
  listen: {},
  tls: {},
} satisfies OptionTable;

const STRICT_BOOLEAN: OptionRow = { type: BOOLEAN };

/** The options of `startJob`. No released program passes it an invalid value, so none is ignored or converted. */
export const START_JOB_OPTIONS: OptionTable = {
  ...Object.fromEntries(Object.entries(MEMBER_OPTIONS).map(([name, row]) => [name, { ...row, ifInvalid: "refuse" }])),
  acceptJoins: STRICT_BOOLEAN,
  appVersion: { ...NODE_SETTINGS.appVersion, type: COUNT },
  closeOnSignal: STRICT_BOOLEAN,
  insecure: STRICT_BOOLEAN,
  ...JOB_OPTIONS,
  join: STRICT_BOOLEAN,
  leaseReads: STRICT_BOOLEAN,
  local: {},
};

/** Returns the options as a plain object, without defaults. Throws a `StartFailure` if one is refused. */
export function decodeNodeOptions<Options extends object>(given: Options, table: OptionTable): Options {
  const failures = new Map<string, unknown>();
  const options = plainOptions(given, table, (name, error) => failures.set(name, error));
  for (const [name, error] of failures) {
    // Release 0.5.0 read no inherited option, so beside a plain `cluster` a getter may be the program's own.
    if (!Object.hasOwn(given, "cluster")) throw error;
    const message = `The option \`${name}\` is ignored, because its getter failed.`;
    loggerOf(options).log("error", message, { error: reasonOf(error) });
  }
  const decoded = decodeOptions(options, table);
  if (E.isLeft(decoded)) throw new StartFailure({ type: "Settings", message: `Cannot start: ${decoded.left}` });
  return withContainedLogger("ephemeralMember" in table ? keepJoins(options, decoded.right) : decoded.right);
}

/** A counting logger never throws, and a wrapper would hide its counter from the journal. */
function withContainedLogger<Options extends object>(options: Options): Options {
  const logger = Reflect.get(options, "logger");
  return LOGGER.is(logger) && counterOf(logger) === undefined ? { ...options, logger: containLogger(logger) } : options;
}

/** An ephemeral member is refused without joins, but programs have run with a string such as "false". */
function keepJoins<Options extends object>(given: Options, decoded: Options): Options {
  const wasConverted = Reflect.get(given, "acceptJoins") && !Reflect.get(decoded, "acceptJoins");
  if (!wasConverted || !Reflect.get(decoded, "ephemeralMember")) return decoded;
  loggerOf(decoded).log("error", "The option `acceptJoins` is ignored: `ephemeralMember` always accepts joins.");
  return { ...decoded, acceptJoins: undefined };
}
