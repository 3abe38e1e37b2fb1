/**
 * The lines of a message log: how the nodes began, and who got which message.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as t from "io-ts";
import type { NodeId } from "../../../core/entry.ts";
import { DEFAULT_OPTIONS, type Options, options as complete } from "../../../core/options.ts";
import { reasonOf } from "../../runtime/problem.ts";
import type { Version } from "../../runtime/wire/version.ts";
import { describeErrors } from "../recording/json_errors.ts";
import { type JsonCodec, mapped, real, whole } from "../recording/json_values.ts";
import { isObject, needed, optional, shortly, struct } from "../recording/json_struct.ts";

/** The version of the format that this program writes. */
export const LOG_VERSION: Version = { major: 1, minor: 0 };

/** The first line that a log needs, as people are shown it. */
export const FIRST_LINE = '{"nodes":[1,2,3]}';

/** Another line, as people are shown it. */
export const MESSAGE_LINE = '{"node":1,"message":{"type":"Campaign"}}';

/** What is wrong with a first line that does not name the nodes. */
export const NO_NODES = `"nodes" lists the numbers of the nodes, or their states with an "id": ${FIRST_LINE}`;

/**
 * Whether the log has what nodes tell themselves when a disk is done: their own votes and acknowledgements, and `Persisted`.
 * "logged": it has them all. "instant": it has none; each is told at once.
 */
export type Disk = "instant" | "logged";

/** The first line: how the nodes began. */
export interface FirstLine {
  /** The version of the format; the newest one if it is left out. */
  readonly version: Version;
  /** The voters of the cluster: their numbers, or their states with their numbers. */
  readonly nodes: readonly unknown[];
  /** Those that are not as usual. */
  readonly options: Options;
  /** Null if the log has to be looked at. */
  readonly disk: Disk | null;
}

/** A later line: what happened to a node. */
export interface LaterLine {
  /** The node; null if the message says it, or if there is only one. */
  readonly node: NodeId | null;
  /** When, in milliseconds; null if that is not known. */
  readonly at: number | null;
  /** The message that it got; null if there is a state. */
  readonly message: unknown;
  /** The state with which it began, or went on; null if there is a message. */
  readonly state: unknown;
}

const version: JsonCodec<Version> = mapped(
  "version",
  t.string,
  (value): value is Version => isObject(value) && "major" in value,
  (text) => {
    const [, major, minor] = /^(\d+)\.(\d+)$/.exec(text) ?? [];
    if (major === undefined) return E.left(`"${text}" is no version such as "1.0"`);
    if (Number(major) === LOG_VERSION.major) return E.right({ major: Number(major), minor: Number(minor) });
    return E.left(`message log ${text} is another format than ${LOG_VERSION.major}.x, which this version reads`);
  },
  ({ major, minor }) => `${major}.${minor}`,
);

/** A number of bytes. `JSON.stringify` makes null of `Infinity`, which is no limit. */
const limit: JsonCodec<number> = mapped(
  "limit",
  t.union([t.null, real]),
  (value): value is number => typeof value === "number",
  (value) => E.right(value ?? Infinity),
  (value) => value,
);

const options: JsonCodec<Options> = mapped(
  "options",
  struct<Required<Options>>("options", {
    electionTick: optional(whole, DEFAULT_OPTIONS.electionTick),
    heartbeatTick: optional(whole, DEFAULT_OPTIONS.heartbeatTick),
    maxSizePerMsg: optional(limit, DEFAULT_OPTIONS.maxSizePerMsg),
    maxInflightMsgs: optional(whole, DEFAULT_OPTIONS.maxInflightMsgs),
    maxInflightBytes: optional(limit, DEFAULT_OPTIONS.maxInflightBytes),
    maxUncommittedSize: optional(limit, DEFAULT_OPTIONS.maxUncommittedSize),
    checkQuorum: optional(t.boolean, DEFAULT_OPTIONS.checkQuorum),
    preVote: optional(t.boolean, DEFAULT_OPTIONS.preVote),
    readOnlyOption: optional(t.keyof({ safe: null, leaseBased: null }), DEFAULT_OPTIONS.readOnlyOption),
    disableProposalForwarding: optional(t.boolean, DEFAULT_OPTIONS.disableProposalForwarding),
    disableConfChangeValidation: optional(t.boolean, DEFAULT_OPTIONS.disableConfChangeValidation),
    stepDownOnRemoval: optional(t.boolean, DEFAULT_OPTIONS.stepDownOnRemoval),
    nominateSuccessor: optional(t.boolean, DEFAULT_OPTIONS.nominateSuccessor),
  }),
  (value): value is Options => isObject(value) && "electionTick" in value,
  (value) => E.mapLeft(({ message }: { readonly message: string }) => message)(complete(value)),
  (value) => ({ ...DEFAULT_OPTIONS, ...value }),
);

const list: JsonCodec<readonly unknown[]> = new t.Type<readonly unknown[], unknown>(
  "nodes",
  (value): value is readonly unknown[] => Array.isArray(value),
  (value, context) => Array.isArray(value) ? t.success(value) : t.failure(value, context, NO_NODES),
  (value) => value,
);

/** The codec of the first line. */
export const firstLine: JsonCodec<FirstLine> = struct<FirstLine>("the first line", {
  version: optional(version, LOG_VERSION),
  nodes: needed(list),
  options: optional(options, DEFAULT_OPTIONS),
  disk: optional<Disk | null>(t.union([t.keyof({ instant: null, logged: null }), t.null]), null),
});

/** Milliseconds, or a date that is written as such. */
const time: JsonCodec<number> = mapped(
  "time",
  t.union([t.number, t.string]),
  (value): value is number => typeof value === "number",
  (value) => {
    const ms = typeof value === "number" ? value : parseDate(value);
    return Number.isNaN(new Date(ms).getTime())
      ? E.left(`expected milliseconds or a date such as "2026-01-31T12:00:00Z", got ${shortly(value)}`)
      : E.right(ms);
  },
  (value) => value,
);

/** The codec of a line that has a message, or a state, in a member of its own. */
export const laterLine: JsonCodec<LaterLine> = struct<LaterLine>("a line", {
  node: optional<number | null>(t.union([whole, t.null]), null),
  at: optional<number | null>(t.union([time, t.null]), null),
  message: optional<unknown>(t.unknown, null),
  state: optional<unknown>(t.unknown, null),
});

/** Whether a line is the header of a message log. */
export function isFirstLine(text: string): boolean {
  return pipe(
    E.tryCatch((): unknown => JSON.parse(text), reasonOf),
    E.exists((line) => isObject(line) && Array.isArray(line.nodes)),
  );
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

/** What `codec` makes of a line, or what is wrong with it. */
export function decodeLine<A>(codec: JsonCodec<A>, value: unknown): Either<string, A> {
  return pipe(codec.decode(value), E.mapLeft(describeErrors));
}
