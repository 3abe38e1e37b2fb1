/**
 * RaftKV: a replicated key-value store with Redis and HTTP interfaces.
 *
 * Use this module to embed the store in your program. Pass {@linkcode kvStateMachine} to `startNode`, and serve that
 * node with {@linkcode respServer} for Redis clients or {@linkcode httpServer} for HTTP clients.
 *
 * To run a local cluster without writing a program:
 *
 * ```sh
 * deno run -A jsr:@raftfold/raftfold/cli start
 * ```
 *
 * @module
 */
export { type HttpLimits, type HttpServer, httpServer, type HttpServerOptions, type KvNode } from "./http/mod.ts";
export type { Described, Distribution, Histogram, Labels, Metric, Sample } from "../runtime/telemetry/metric.ts";
export type { Span, Traceparent, Tracer } from "../runtime/telemetry/tracer.ts";
export {
  type InfoSections,
  type RespCounters,
  type RespLimits,
  type RespNode,
  type RespServer,
  respServer,
  type RespServerOptions,
} from "./redis/mod.ts";
export type { ServerCertificate } from "../runtime/http/server_certificate.ts";
export type * from "./machine/command.ts";
export { type MemoryStore, memoryStore, type MemoryStoreOptions } from "./store/memory_store.ts";
export type * from "./machine/query.ts";
export type { ColumnFamily, Pair, Pairs, StoredFamily } from "./store/pair.ts";
export { kvStateMachine } from "./machine/kv_state_machine.ts";
export { type KvStore, StoreFailure, type ValueLengths } from "./store/store.ts";
export { type SqliteStore, sqliteStore, type SqliteStoreOptions } from "./store/sqlite_store.ts";
export type { Call, CallLimits, DiskAllowance, WatchedKey } from "./engine/call.ts";
export type {
  AggregateReply,
  BlockedReply,
  BulkReply,
  ErrorReply,
  IntegerReply,
  LineReply,
  Protocol,
  RespReply,
  SwitchReply,
  VersionedReply,
} from "./engine/reply.ts";
export type * from "./machine/events.ts";
