/**
 * The queries of RaftKV, and their answers.
 *
 * @module
 */
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Call } from "../engine/call.ts";
import type { RespReply } from "../engine/reply.ts";
import type { ColumnFamily, Pairs } from "../store/pair.ts";
import type { ScriptLog } from "./events.ts";

/** The values of keys. Answer: `Values`. */
export interface Get extends Tagged<"Get"> {
  /** The key space. */
  readonly cf: ColumnFamily;
  /** The keys. */
  readonly keys: readonly Bytes[];
  /** The answer may end early: at the latest before the value with which it would have more bytes than this. */
  readonly maxBytes?: number;
  /** Whether to say when the value falls due, if there is one key; false if it is not given. */
  readonly withDeadline?: boolean;
}

/** The lengths of values, which cost the same whatever they are. Answer: `Lengths`. */
export interface GetLengths extends Tagged<"GetLengths"> {
  /** The key space. */
  readonly cf: ColumnFamily;
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** When keys fall due. Answer: `Deadlines`. */
export interface GetDeadlines extends Tagged<"GetDeadlines"> {
  /** The key space: keys of the others live for ever. */
  readonly cf: "default";
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** Several queries that are answered as of one instant. Answer: `Answers`. */
export interface AskAll extends Tagged<"AskAll"> {
  /** The key space: the queries name theirs. */
  readonly cf: "default";
  /** The queries. */
  readonly queries: readonly (Get | GetLengths | GetDeadlines)[];
}

/** Pairs in the order of their keys' bytes. Answer: `Pairs`. */
export interface Scan extends Tagged<"Scan"> {
  /** The key space. */
  readonly cf: ColumnFamily;
  /** The first key, included. */
  readonly start: Bytes;
  /** The most pairs to return. */
  readonly limit: number;
  /** Whether to say when they fall due; false if it is not given. */
  readonly withDeadlines?: boolean;
}

/** The number of keys. Answer: `Size`. */
export interface CountKeys extends Tagged<"CountKeys"> {
  /** The key space. */
  readonly cf: ColumnFamily;
}

/** Keys that this node has removed since it was started, because they had fallen due. Answer: `Expired`. */
export interface GetExpired extends Tagged<"GetExpired"> {
  /** The key space: keys of the others live for ever. */
  readonly cf: "default";
  /** So many are known already; `Infinity` to ask for the number alone. */
  readonly after: number;
}

/** Executes read-only Redis requests. Answer: `Replies`. */
export interface Read extends Tagged<"Read"> {
  /** The column family. */
  readonly cf: "default";
  /** The calls. A write among them gets an error reply. */
  readonly calls: readonly Call[];
  /** Stops after the call whose reply brings the total above this many bytes. Default: no limit. */
  readonly maxBytes?: number;
  /** The time for `TTL` and `TIME` in Unix milliseconds, if it is later than the log time. */
  readonly now?: number;
}

/** A query. */
export type KvQuery = Get | GetLengths | GetDeadlines | AskAll | Scan | CountKeys | GetExpired | Read;

/** What was asked for, in the order of the keys. */
export interface Values extends Tagged<"Values"> {
  /** None where a key does not exist. There are fewer than keys only if `maxBytes` was given, and at least one. */
  readonly values: readonly Option<Bytes>[];
  /** When the value falls due, if that was asked for and there is such a time. */
  readonly deadline?: number;
  /** Set if one of the keys holds a collection. Its value is none. */
  readonly wrongType?: true;
}

/** How long the values are, in the order of the keys. */
export interface Lengths extends Tagged<"Lengths"> {
  /** None where a key does not exist. */
  readonly lengths: readonly Option<number>[];
}

/** When keys fall due, in the order of the keys. */
export interface Deadlines extends Tagged<"Deadlines"> {
  /** Milliseconds since 1970, or `Infinity` for a key that lives for ever; none where a key does not exist. */
  readonly deadlines: readonly Option<number>[];
}

/** What several queries were answered, in their order. */
export interface Answers extends Tagged<"Answers"> {
  /** One for each query. */
  readonly answers: readonly (Values | Lengths | Deadlines)[];
}

/** A number of keys. */
export interface Size extends Tagged<"Size"> {
  /** The number. */
  readonly count: number;
}

/** Pairs, and when they fall due where that was asked for. */
export interface ScannedPairs extends Pairs {
  /** For each pair; none if it lives for ever. */
  readonly deadlines?: readonly Option<number>[];
}

/** Keys that were removed because they had fallen due. */
export interface Expired extends Tagged<"Expired"> {
  /** In order; the first ones are missing where there are very many. */
  readonly keys: readonly Bytes[];
  /** How many there were since the node was started. */
  readonly count: number;
}

/** The result of a `Read`. */
export interface Replies extends Tagged<"Replies"> {
  /** One Redis reply per call, or fewer if `maxBytes` was reached. */
  readonly replies: readonly RespReply[];
  /** Requests to propose in a `Run`, so that other nodes know the cursors and scripts of these calls. */
  readonly followUps: Call["requests"];
  /** The output of `redis.log`. */
  readonly logs: readonly ScriptLog[];
  /** Whether this node's store can apply `Run` commands. */
  readonly keepsCollections: boolean;
  /** The number of loaded scripts, if the query had no calls. */
  readonly scripts?: number;
}

/** An answer. */
export type KvAnswer = Values | Lengths | Deadlines | Answers | ScannedPairs | Size | Expired | Replies;
