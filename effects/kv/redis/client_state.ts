/**
 * What the server knows of one client.
 *
 * @module
 */
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { WatchedKey } from "../engine/call.ts";
import type { Protocol, RespReply } from "../engine/reply.ts";
import type { Expectation } from "../machine/command.ts";
import type { QueuedTransaction } from "./queued_transaction.ts";

/** To what a client can subscribe. Channels of `SSUBSCRIBE` are those of `SUBSCRIBE`, but the client is told in other words. */
export type TopicKind = "channel" | "pattern" | "shard";

/** The state of a connection. */
export interface Client {
  /** Its number: the first connection has 1. */
  readonly id: number;
  /** Where it comes from: host:port. */
  readonly address: string;
  /** When it connected, by the server's clock. */
  readonly since: number;
  /** When something arrived from it last. */
  heardAt: number;
  /** Whether it has given the password, or needed none when it connected. */
  authenticated: boolean;
  /** The version of the protocol in which it is answered. */
  protocol: Protocol;
  /** Whether it may say which keys it caches, which is refused: see `CLIENT TRACKING`. */
  tracking: boolean;
  /** Whether it reads what this node has applied, rather than the newest state. */
  readOnly: boolean;
  /** The transaction that it has begun. */
  transaction: Option<QueuedTransaction>;
  /** What it watches: the keys as they were. */
  watched: readonly (WatchedKey | Expectation)[];
  /** The names to which it has subscribed; in the keys, each character is a byte. Only `Subscriptions` changes them. */
  readonly topics: Readonly<Record<TopicKind, Map<string, Bytes>>>;
  /** Sends it a message for which it has not asked. */
  push: (message: RespReply) => void;
  /** Closes the connection at once. */
  disconnect: () => void;
  /** Set during a blocking command: ends the wait with this reply. */
  unblock: ((reply: RespReply) => void) | undefined;
  /** When it asked for a database that does not exist, and has chosen no other since. */
  databaseRefusedAt: Option<number>;
  /** The name from `CLIENT SETNAME`, or empty. */
  name: string;
  /** The library that it uses, if it says so. */
  library: string;
  /** The version of the library. */
  libraryVersion: string;
  /** The command that it has sent last. */
  lastCommand: string;
}

/** A client that has just connected. */
export function newClient(
  { id, address, since, authenticated, readOnly }: Pick<
    Client,
    "id" | "address" | "since" | "authenticated" | "readOnly"
  >,
): Client {
  return {
    id,
    address,
    since,
    heardAt: since,
    authenticated,
    protocol: 2,
    tracking: false,
    readOnly,
    transaction: O.none,
    watched: [],
    topics: { channel: new Map(), pattern: new Map(), shard: new Map() },
    push: () => {},
    disconnect: () => {},
    unblock: undefined,
    databaseRefusedAt: O.none,
    name: "",
    library: "",
    libraryVersion: "",
    lastCommand: "",
  };
}

/** Whether it has subscribed to anything. */
export function isSubscribed({ topics: { channel, pattern, shard } }: Client): boolean {
  return channel.size > 0 || pattern.size > 0 || shard.size > 0;
}
