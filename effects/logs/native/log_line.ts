// The syntax of the lines in a native message log, which is a file of JSON objects. The first line is a header with the
// initial cluster. Each later line is an event: a message that a node receives, or a state in which it starts.
//
// The codecs decode such lines for `log_reader.ts`. The patterns after them recognize, without parsing, the lines that
// `recordLog` has written.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import { closestName } from "../../../core/arguments/closest_name.ts";
import type { NodeId } from "../../../core/entry.ts";
import { DEFAULT_OPTIONS, type Options, storedOptions } from "../../../core/options.ts";
import { reasonOf } from "../../base/problem.ts";
import { parseJson } from "../../base/parse_json.ts";
import type { Version } from "../../wire/version.ts";
import { deepestError, describeErrors, pathOf } from "../../json/errors.ts";
import { anyNumber, type JsonCodec, mapCodec, nonNegativeInteger } from "../../json/values.ts";
import { isObject, optional, previewJson, required, struct } from "../../json/struct.ts";
import { paperNameOf } from "./shorthand.ts";
import { EXPECTATIONS, LOG_VERSION, type Malformed } from "../../recorder/mod.ts";

/** An example header for error messages. */
export const HEADER_EXAMPLE = '{"nodes":[1,2,3]}';

/** An example message for error messages. */
export const MESSAGE_EXAMPLE = '{"node":1,"message":{"type":"Campaign"}}';

export const INVALID_NODES =
  `"nodes" must be an array of node ids (positive integers), or of states with an "id", such as ${HEADER_EXAMPLE}`;

/**
 * How a node gets the messages that follow a disk write: `Persisted` and its own votes and acknowledgements. They are
 * either all "logged", or added by the replay as if the disk were "instant".
 */
export type DiskMode = "instant" | "logged";

/** The header, which defines the initial cluster. */
export interface HeaderLine {
  /** Default: the current version. */
  readonly version: Version;
  /** The voters, each as an id or as a state with an `id`. */
  readonly nodes: readonly unknown[];
  readonly options: Options;
  /** Null means that it is inferred from the messages. */
  readonly disk: DiskMode | null;
}

/** A line after the header: a message or a state. */
export interface EventLine {
  /** Null if the message's `to` field gives the node, or there is only one. */
  readonly node: NodeId | null;
  /** The time in milliseconds, if logged. */
  readonly at: number | null;
  /** The received message; null on a state line. */
  readonly message: unknown;
  /** The state in which the node starts or restarts; null on a message line. */
  readonly state: unknown;
  /** What was wrong with the arguments of a step; null on any other line. */
  readonly malformed: Malformed | null;
}

const version: JsonCodec<Version> = mapCodec(
  "version",
  t.string,
  (value): value is Version => isObject(value) && "major" in value,
  (text) => {
    const [, major, minor] = /^(\d+)\.(\d+)$/.exec(text) ?? [];
    if (major === undefined) return E.left(`expected a version such as "1.0", got ${previewJson(text)}`);
    if (Number(major) === LOG_VERSION.major) return E.right({ major: Number(major), minor: Number(minor) });
    return E.left(`message log ${text} is not supported; this version reads ${LOG_VERSION.major}.x`);
  },
  ({ major, minor }) => `${major}.${minor}`,
);

/** A byte limit. Null means no limit, because `JSON.stringify` writes `Infinity` that way. */
const limit: JsonCodec<number> = mapCodec(
  "limit",
  t.union([t.null, anyNumber]),
  (value): value is number => typeof value === "number",
  (value) => E.right(value ?? Infinity),
  (value) => value,
);

const options: JsonCodec<Options> = mapCodec(
  "options",
  struct<typeof DEFAULT_OPTIONS>("options", {
    electionTick: optional(nonNegativeInteger, DEFAULT_OPTIONS.electionTick),
    heartbeatTick: optional(nonNegativeInteger, DEFAULT_OPTIONS.heartbeatTick),
    maxSizePerMsg: optional(limit, DEFAULT_OPTIONS.maxSizePerMsg),
    maxInflightMsgs: optional(nonNegativeInteger, DEFAULT_OPTIONS.maxInflightMsgs),
    maxInflightBytes: optional(limit, DEFAULT_OPTIONS.maxInflightBytes),
    maxUncommittedSize: optional(limit, DEFAULT_OPTIONS.maxUncommittedSize),
    checkQuorum: optional(t.boolean, DEFAULT_OPTIONS.checkQuorum),
    preVote: optional(t.boolean, DEFAULT_OPTIONS.preVote),
    readOnlyOption: optional(t.keyof({ safe: null, leaseBased: null }), DEFAULT_OPTIONS.readOnlyOption),
    disableProposalForwarding: optional(t.boolean, DEFAULT_OPTIONS.disableProposalForwarding),
    disableConfChangeValidation: optional(t.boolean, DEFAULT_OPTIONS.disableConfChangeValidation),
    stepDownOnRemoval: optional(t.boolean, DEFAULT_OPTIONS.stepDownOnRemoval),
    nominateSuccessor: optional(t.boolean, DEFAULT_OPTIONS.nominateSuccessor),
    promiseMs: optional(anyNumber, DEFAULT_OPTIONS.promiseMs),
    wholeTicks: optional(t.boolean, DEFAULT_OPTIONS.wholeTicks),
    retrySplitVote: optional(t.boolean, DEFAULT_OPTIONS.retrySplitVote),
    retryTimeoutNow: optional(t.boolean, DEFAULT_OPTIONS.retryTimeoutNow),
    autoTransfer: optional(t.boolean, DEFAULT_OPTIONS.autoTransfer),
    exchangeCommit: optional(t.boolean, DEFAULT_OPTIONS.exchangeCommit),
    stallProbation: optional(t.boolean, DEFAULT_OPTIONS.stallProbation),
  }),
  (value): value is Options => isObject(value) && "electionTick" in value,
  (value) => E.mapLeft(({ message }: { readonly message: string }) => message)(storedOptions(value)),
  (value) => ({ ...DEFAULT_OPTIONS, ...value }),
);

const nodeList: JsonCodec<readonly unknown[]> = new t.Type<readonly unknown[], unknown>(
  "nodes",
  (value): value is readonly unknown[] => Array.isArray(value),
  (value, context) => Array.isArray(value) ? t.success(value) : t.failure(value, context, INVALID_NODES),
  (value) => value,
);

export const headerCodec: JsonCodec<HeaderLine> = struct<HeaderLine>("the first line", {
  version: optional(version, LOG_VERSION),
  nodes: required(nodeList),
  options: optional(options, DEFAULT_OPTIONS),
  disk: optional<DiskMode | null>(t.union([t.keyof({ instant: null, logged: null }), t.null]), null),
});

/** Milliseconds, or a date string. */
const time: JsonCodec<number> = mapCodec(
  "time",
  t.union([t.number, t.string]),
  (value): value is number => typeof value === "number",
  (value) => {
    const ms = typeof value === "number" ? value : parseDate(value);
    return Number.isNaN(new Date(ms).getTime())
      ? E.left(`expected milliseconds or a date such as "2026-01-31T12:00:00Z", got ${previewJson(value)}`)
      : E.right(ms);
  },
  (value) => value,
);

const malformed: JsonCodec<Malformed> = struct<Malformed>("a malformed input", {
  argument: required(t.keyof({ message: null, state: null })),
  type: required(t.string),
  field: required(t.string),
  expected: required(t.keyof(EXPECTATIONS)),
  got: required(t.string),
  hasEffect: required(t.boolean),
});

export const eventLineCodec: JsonCodec<EventLine> = struct<EventLine>("a line", {
  node: optional<number | null>(t.union([nonNegativeInteger, t.null]), null),
  at: optional<number | null>(t.union([time, t.null]), null),
  message: optional<unknown>(t.unknown, null),
  state: optional<unknown>(t.unknown, null),
  malformed: optional<Malformed | null>(t.union([malformed, t.null]), null),
});

/** Whether a line is the header of a message log. */
export function isHeaderLine(text: string): boolean {
  return headerIn(text) !== null;
}

function headerIn(text: string): Readonly<Record<string, unknown>> | null {
  const line = E.tryCatch((): unknown => parseJson(text), reasonOf);
  return E.isRight(line) && isObject(line.right) && Array.isArray(line.right.nodes) ? line.right : null;
}

/** How `recordLog` begins a header. */
export const RECORDED_HEADER_START = '{"version":"';

/** Whether a line ends as every header of `recordLog` does. That is cheap to test, so it comes before any parsing. */
export function endsLikeRecordedHeader(text: string): boolean {
  return text.endsWith('"logged"}');
}

/** How `recordLog` ends a header whose nodes are already running. */
export const REPEATED_HEADER_END = '"repeated":true,"disk":"logged"}';

/** The starts of a header, and of a step or a state, exactly as `recordLog` writes them. They may follow any text. */
export const RECORDED_HEADER: RegExp = /\{"version":"1\.\d+","nodes":\[/;
export const RECORDED_STEP: RegExp =
  /\{"node":(\d+),(?:"at":([\d.e+-]+),)?"(?:message":\{"type":"|(?:state|malformed)":\{)/;

/** The header of `recordLog` anywhere in a line, also in a string of an unknown logger. */
export const EMBEDDED_HEADER: RegExp = /\{\\*"version\\*":\\*"1\.\d+\\*",\\*"nodes\\*":\[/;

/** What a handwritten step rarely has: a host's report, a tick with a real random number, or a date. */
export const PROGRAM_STEP: RegExp = /"type":"(?:Persisted|Applied)"|"random":\d\.\d{6}|^\{"node":\d+,"at":\d{12}/;

const RECORDED_LINE = new RegExp(`^(?:${RECORDED_STEP.source}|(?:\\{.*?)?${RECORDED_HEADER.source})`);

/** Whether `recordLog` wrote the line. A header may follow half a line of a killed process. */
export function isRecordedLine(line: string): boolean {
  return RECORDED_LINE.test(line);
}

/** Where a header of `recordLog` begins that ends this line, or -1. The header may follow half a line of a killed process. */
export function recordedHeaderStart(text: string): number {
  const start = Math.max(0, text.lastIndexOf(RECORDED_HEADER_START));
  return headerIn(text.slice(start))?.disk === "logged" ? start : -1;
}

/** Parses an ISO 8601 date, as UTC unless it has an offset. `Date.parse` alone accepts "step 1" and uses local time. */
function parseDate(text: string): number {
  // The output of Date's toString and toUTCString is unambiguous too.
  if (/^\w{3},? \w{2,3} \w{2,3} \d{4} \d\d:\d\d:\d\d GMT/.test(text)) return Date.parse(text);
  const [, day, time = "00:00", zone = "Z"] =
    /^(\d{4}[-/]\d\d[-/]\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|UTC|([+-]\d\d:?\d\d))?)?$/i.exec(text) ?? [];
  const date = day?.replaceAll("/", "-");
  // Date.parse would turn February 30 into a day in March.
  return new Date(date).toJSON()?.startsWith(date) ? Date.parse(`${date}T${time}${zone}`) : NaN;
}

/** Decodes a line. A `Left` describes the error. */
export function decodeLine<A>(codec: JsonCodec<A>, value: unknown): Either<string, A> {
  return pipe(codec.decode(value), E.mapLeft(describeForWriter));
}

/**
 * Describes an error in the terms of the line's author. The codecs see a message after the field names of the Raft
 * paper were replaced, so their error may name a field that the line lacks.
 */
function describeForWriter(errors: t.Errors): string {
  const error = deepestError(errors);
  const root = error.context[0]?.actual;
  const isInHeader = error.context[0]?.type === headerCodec && error.context.length === 2;
  const option = isInHeader ? closestName(error.context[1].key, Object.keys(DEFAULT_OPTIONS)) : undefined;
  if (option !== undefined) return `${describeErrors(errors)}. Did you mean "options":{"${option}":…}?`;
  const paperName = isObject(root) && "from" in root ? paperNameOf(pathOf(error)) : undefined;
  return describeErrors(errors) + (paperName === undefined ? "" : ` (the paper calls this field ${paperName})`);
}
