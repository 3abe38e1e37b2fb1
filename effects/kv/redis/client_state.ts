// Per-connection state, including the requests queued between `MULTI` and `EXEC`.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { allows, type Rights, rightsOf, type Tokens } from "../../runtime/http/token.ts";
import type { WatchedKey } from "../engine/call.ts";
import { error, line, type Protocol, type RespReply } from "../engine/reply.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import type { Expectation } from "../machine/command.ts";
import type { RespRequest } from "./request_parser.ts";

/** The kinds of subscription. Shard channels are ordinary channels whose messages are labeled `smessage`. */
export type TopicKind = "channel" | "pattern" | "shard";

export interface Client {
  /** Ids start at 1. */
  readonly id: number;
  /** The remote `host:port`. */
  readonly address: string;
  /** The connection time, by the server's monotonic clock. */
  readonly since: number;
  /** When data last arrived. */
  lastInputAt: number;
  /** What `password` allowed at the last call of `updateRights`. */
  rights: Rights;
  /** The configured password that `AUTH` matched. */
  password?: string;
  protocol: Protocol;
  /** Whether `CLIENT TRACKING` is on. */
  tracking: boolean;
  /** Whether reads may be stale (`READONLY`). */
  readOnly: boolean;
  /** Whether it has sent `READONLY`, as a Redis Cluster client does on its connection to each replica. */
  expectsReplica: boolean;
  /** Whether it has sent `CLUSTER SLOTS`, `SHARDS` or `INFO`, as only a Redis Cluster client does. */
  isClusterClient: boolean;
  /** The open `MULTI` transaction. */
  transaction: Option<QueuedTransaction>;
  /** Watched keys: tokens, or observed values if the store lacks collections. */
  watched: readonly (WatchedKey | Expectation)[];
  /** Subscribed names, keyed by their Latin-1 form. Only `Subscriptions` modifies them. */
  readonly topics: Readonly<Record<TopicKind, Map<string, Bytes>>>;
  /** Sends an out-of-band message. */
  push: (message: RespReply) => void;
  /** Closes the connection at once. */
  disconnect: () => void;
  /** Set once the connection has closed, or the client has ended it during a blocking command. */
  hasLeft: boolean;
  /** Set during a blocking command: ends the wait with this reply. */
  unblock: ((reply: RespReply) => void) | undefined;
  /** When a `SELECT` was rejected, unless `SELECT 0` has followed. */
  databaseRefusedAt: Option<number>;
  /** The name from `CLIENT SETNAME`, or empty. */
  name: string;
  /** The library name from `CLIENT SETINFO`. */
  library: string;
  libraryVersion: string;
  lastCommand: string;
}

export function newClient(
  { id, address, since, rights, readOnly }: Pick<
    Client,
    "id" | "address" | "since" | "rights" | "readOnly"
  >,
): Client {
  return {
    id,
    address,
    since,
    lastInputAt: since,
    rights,
    protocol: 2,
    tracking: false,
    readOnly,
    expectsReplica: false,
    isClusterClient: false,
    transaction: O.none,
    watched: [],
    topics: { channel: new Map(), pattern: new Map(), shard: new Map() },
    push: () => {},
    disconnect: () => {},
    hasLeft: false,
    unblock: undefined,
    databaseRefusedAt: O.none,
    name: "",
    library: "",
    libraryVersion: "",
    lastCommand: "",
  };
}

/** Call before serving the client, because the passwords can be replaced at any time. */
export function updateRights(client: Client, passwords: Tokens): void {
  const rights = rightsOf(passwords, (password) => password === client.password);
  // The queued requests were checked against the former rights.
  if (!allows(rights, client.rights) && O.isSome(client.transaction)) client.transaction.value.isAborted = true;
  client.rights = rights;
}

export function isSubscribed({ topics: { channel, pattern, shard } }: Client): boolean {
  return channel.size > 0 || pattern.size > 0 || shard.size > 0;
}

/** Commands that run immediately inside a transaction. */
const NOT_QUEUED: ReadonlySet<string> = new Set(["multi", "exec", "discard", "watch", "quit", "reset"]);

const QUEUED = line("QUEUED");

export class QueuedTransaction {
  readonly requests: RespRequest[] = [];
  /** Set when a request was rejected, which makes `EXEC` fail. */
  isAborted = false;
  #size = 0;
  #words = 0;

  get memory(): number {
    return this.isAborted && this.requests.length === 0 ? 0 : this.#size + WORD_BYTES * this.#words;
  }

  /** Queues a request and returns `QUEUED`, or an error if the transaction grows too large. */
  add(request: RespRequest, maxBytes: number, maxWords: number): RespReply {
    if (this.isAborted) return QUEUED;
    this.#size += request.reduce((sum, word) => sum + word.length, 0);
    this.#words += request.length;
    if (this.#size > maxBytes || this.#words > maxWords) {
      this.isAborted = true;
      this.requests.length = 0;
      return this.#size > maxBytes
        ? error(`ERR a transaction must be at most ${maxBytes} bytes`)
        : tooManyWords(maxWords);
    }
    this.requests.push(request.map((word) => word.slice()));
    return QUEUED;
  }
}

export function tooManyWords(maxWords: number): RespReply {
  return error(`ERR a request or transaction must have at most ${maxWords} words (request-max-memory)`);
}

export function isQueued({ name }: { readonly name: string }): boolean {
  return !NOT_QUEUED.has(name);
}
