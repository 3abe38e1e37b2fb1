// RaftKV's queries and their answers.
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Tagged } from "../../../core/message.ts";
import type { Call } from "../engine/call.ts";
import type { RespReply } from "../engine/reply.ts";
import type { ColumnFamily, Pairs } from "../store/pair.ts";
import type { ScriptLog } from "./events.ts";

/** Reads values atomically. Answer: `Values`. */
export interface Get extends Tagged<"Get"> {
  /** The column family. */
  readonly cf: ColumnFamily;
  /** The keys. */
  readonly keys: readonly Bytes[];
  /** Stops before the value that would bring the total above this many bytes. Default: no limit. */
  readonly maxBytes?: number;
  /** Whether to return the expiry time of a single key. Default: false. */
  readonly withDeadline?: boolean;
}

/** Reads the lengths of values without loading them. Answer: `Lengths`. */
export interface GetLengths extends Tagged<"GetLengths"> {
  /** The column family. */
  readonly cf: ColumnFamily;
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** Reads expiry times. Answer: `Deadlines`. */
export interface GetDeadlines extends Tagged<"GetDeadlines"> {
  /** Only the `default` column family has TTLs. */
  readonly cf: "default";
  /** The keys. */
  readonly keys: readonly Bytes[];
}

/** Runs several queries atomically. Answer: `Answers`. */
export interface AskAll extends Tagged<"AskAll"> {
  /** Always `default`; each query names its own column family. */
  readonly cf: "default";
  /** The queries. */
  readonly queries: readonly (Get | GetLengths | GetDeadlines)[];
}

/** Lists string keys and their values in byte order. Answer: `Pairs`. */
export interface Scan extends Tagged<"Scan"> {
  /** The column family. */
  readonly cf: ColumnFamily;
  /** The first key, inclusive. */
  readonly start: Bytes;
  /** The maximum number of pairs. */
  readonly limit: number;
  /** Whether to return expiry times. Default: false. */
  readonly withDeadlines?: boolean;
}

/** Counts keys. Answer: `Size`. */
export interface CountKeys extends Tagged<"CountKeys"> {
  /** The column family. */
  readonly cf: ColumnFamily;
  /** Whether to describe the keys that have a TTL too. Default: false. */
  readonly withTtls?: boolean;
}

/** Lists the keys that have expired on this node since it started. Answer: `Expired`. */
export interface GetExpired extends Tagged<"GetExpired"> {
  /** Only the `default` column family has TTLs. */
  readonly cf: "default";
  /** The `count` of the previous answer, or `Infinity` to get only the count. */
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
  /** Asks whose turn it is among blocked clients. */
  readonly lines?: readonly LineQuery[];
}

/** Asks for the clients that wait to pop from a key. The answer is a hint that differs between nodes. */
export interface LineQuery {
  /** The key. */
  readonly key: Bytes;
  /** The type that the clients pop from. */
  readonly type: "list" | "zset";
  /** The ticket of the asking node's first client. */
  readonly ticket: string;
  /** Tickets to forget, because their clients no longer wait. */
  readonly departed: readonly string[];
  /** Whether to forget all tickets before `ticket`. */
  readonly skipsAhead: boolean;
}

/** The answer to a {@linkcode LineQuery}. */
export interface LineAnswer {
  /** The number of elements at the key. */
  readonly size: number;
  /** The tickets that have waited longest, at most one per element. Absent if the asking ticket is unknown. */
  readonly next?: readonly string[];
}

/** A query. */
export type KvQuery = Get | GetLengths | GetDeadlines | AskAll | Scan | CountKeys | GetExpired | Read;

/** Values, in the order of the keys. */
export interface Values extends Tagged<"Values"> {
  /** None for a missing key. With `maxBytes`, the list may be shorter than the keys, but it is never empty. */
  readonly values: readonly Option<Bytes>[];
  /** The expiry time in Unix milliseconds, if it was requested and the key has one. */
  readonly deadline?: number;
  /** Set if one of the keys holds a collection. Its value is none. */
  readonly wrongType?: true;
}

/** Value lengths, in the order of the keys. */
export interface Lengths extends Tagged<"Lengths"> {
  /** Lengths in bytes; none for a missing key, 0 for a collection. */
  readonly lengths: readonly Option<number>[];
}

/** Expiry times, in the order of the keys. */
export interface Deadlines extends Tagged<"Deadlines"> {
  /** Unix milliseconds; `Infinity` for a key without a TTL, none for a missing key. */
  readonly deadlines: readonly Option<number>[];
}

/** The result of `AskAll`. */
export interface Answers extends Tagged<"Answers"> {
  /** One answer per query, in order. */
  readonly answers: readonly (Values | Lengths | Deadlines)[];
}

/** A number of keys. */
export interface Size extends Tagged<"Size"> {
  /** The number. */
  readonly count: number;
  /** If requested, the number of keys with a TTL, and their mean TTL in milliseconds, or 0 for more than 1,000 keys. */
  readonly ttls?: { readonly count: number; readonly meanMs: number };
}

/** The result of a `Scan`. */
export interface ScannedPairs extends Pairs {
  /** If requested, each pair's expiry time in Unix milliseconds; none without a TTL. */
  readonly deadlines?: readonly Option<number>[];
}

/** Recently expired keys. */
export interface Expired extends Tagged<"Expired"> {
  /** Oldest first. Only the last 10,000 are guaranteed to be kept. */
  readonly keys: readonly Bytes[];
  /** The number of keys that have expired since the node started. */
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
  /** One answer for each of the query's `lines`. */
  readonly lines?: readonly LineAnswer[];
  /** The cluster's limits on a request, once it has stored any. */
  readonly limits?: ClusterLimits;
}

/** An answer. */
export type KvAnswer = Values | Lengths | Deadlines | Answers | ScannedPairs | Size | Expired | Replies;

/** The limits on one command, transaction or script. */
export interface ClusterLimits {
  /** The maximum estimated memory, in bytes. */
  readonly memoryBytes: number;
  /** False if no budget or setting demands the memory limit. It then rejects only what the fixed limits would reject. */
  readonly isStrict: boolean;
  /** The number of instructions that any script may execute. */
  readonly instructions: number;
  /** The memory budget in bytes of each member that has one, by node id. */
  readonly budgets: Readonly<Record<string, number>>;
  /** The cluster version whose defaults apply. Absent before version 5, and in a cluster without budgets. */
  readonly version?: number;
}
