/**
 * A client for your own replicated state machine, for Deno, Node, Bun and browsers. Nodes serve it with `clientHandler`
 * from `@raftfold/raftfold`.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import * as E from "fp-ts/lib/Either.js";
 * import * as t from "io-ts";
 * import { connect, jsonCodec } from "@raftfold/raftfold/client";
 *
 * const codec = { command: jsonCodec(t.number), reply: jsonCodec(t.number) }; // the same as on the nodes
 * const nodes = ["http://127.0.0.1:8001", "http://127.0.0.1:8002"];
 * const fetch = () => Promise.resolve(new Response("5")); // stands in for a running cluster
 * const client = connect({ nodes, codec, fetch });
 * assertEquals(await client.propose(5), E.right(5));
 * client.close();
 * ```
 *
 * @module
 */
export type { Fetch } from "./attempt.ts";
export type { ClientCodec } from "./client_codec.ts";
export type { ClientError, ClientRejected, ClientTimeout, ClientUnknown, WhyNotServed } from "./attempt.ts";
export { type Client, type ClientOptions, connect } from "./connect.ts";
export type { ClientWatchEvent } from "./watch_connection.ts";
export type { Cancel, Clock } from "../../base/clock/clock.ts";
export type { LogFields, Logger, LogLevel } from "../../base/logging/logger.ts";
export { jsonCodec } from "../../machine/json_codec.ts";
export { valueCodec } from "../../machine/values/codecs.ts";
export type {
  AppliedCommand,
  MissedCommands,
  ReadOptions,
  RequestOptions,
  TimePassed,
  WatchedSnapshot,
  WatchEvent,
  WatchOptions,
  WhyRejected,
} from "../node/contract/raft_node.ts";
export type { Codec } from "../../machine/state_machine.ts";
export type { Random } from "../../base/random/random.ts";
