// The server and client state that connection-level commands use.
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Tokens } from "../../runtime/http/token.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { CommandInfo } from "../engine/command_table.ts";
import type { DataCommand } from "../engine/context.ts";
import type { Action } from "./action.ts";
import type { Backend } from "./backend.ts";
import type { BlockedClients } from "./blocked_clients.ts";
import type { PendingRequests } from "./client_memory.ts";
import type { UnreadReplies } from "./unread_replies.ts";
import type { Client } from "./client_state.ts";
import type { RespLimits } from "./limits.ts";
import type { RespNode } from "./node_access.ts";
import type { RespRequest } from "./request_parser.ts";
import type { SubscriberCounts } from "./subscriber_counts.ts";
import type { Subscriptions } from "./subscriptions.ts";

/** `INFO` fields by section name and field name. */
export type InfoSections = Readonly<Record<string, Readonly<Record<string, string | number>>>>;

/** Counters since the server started. */
export interface RespCounters {
  /** Accepted connections. */
  connectionsReceived: number;
  /** Connections rejected at the connection limit. */
  connectionsRejected: number;
  /** Connections that were closed because of a protocol error. */
  protocolErrors: number;
  /** Requests with a wrong password. */
  authenticationFailures: number;
  /** Complete requests, unknown commands included. */
  requests: number;
  /** Error replies sent. */
  errorReplies: number;
  /** Bytes received from clients. */
  bytesReceived: number;
  /** Bytes sent to clients. */
  bytesSent: number;
}

export interface ServerContext {
  readonly node: RespNode;
  readonly limits: RespLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The start time, by the monotonic clock. */
  readonly startedAt: number;
  readonly port: number;
  /** The current passwords. They can change, so callers must not cache them. */
  readonly passwords: Tokens;
  /** Whether connections begin in `READONLY` mode. */
  readonly readOnlyDefault: boolean;
  /** The address of a node for clients, if it is known. */
  readonly clientAddress: (id: NodeId) => Option<Address>;
  /** Additional `INFO` sections. */
  readonly info: () => InfoSections;
  readonly backend: Backend;
  readonly requests: PendingRequests;
  readonly unread: UnreadReplies;
  readonly blocked: BlockedClients;
  readonly subscriptions: Subscriptions;
  readonly subscriberCounts: SubscriberCounts;
  readonly clients: ReadonlyMap<number, Client>;
  readonly counters: RespCounters;
}

export interface CommandContext {
  readonly server: ServerContext;
  readonly client: Client;
  /** True inside `EXEC`, where a command must not block. */
  readonly isInTransaction?: boolean;
}

/** A command as the server handles it. */
export interface CommandSpec extends CommandInfo {
  readonly subcommands?: readonly CommandSpec[];
  /** Its definition, if it runs in the state machine. */
  readonly data?: DataCommand;
  /** Turns a request with a valid arity into an action. It may change the client's state. */
  readonly interpret: (request: RespRequest, context: CommandContext) => Action;
}

export function newCounters(): RespCounters {
  return {
    connectionsReceived: 0,
    connectionsRejected: 0,
    protocolErrors: 0,
    authenticationFailures: 0,
    requests: 0,
    errorReplies: 0,
    bytesReceived: 0,
    bytesSent: 0,
  };
}

/** Looks up the RESP address that a member advertises. */
export function advertisedBy(node: Pick<RespNode, "status">): (id: NodeId) => Option<Address> {
  return (id) => O.fromNullable(node.status().members.find((member) => member.id === id)?.clients?.["resp"]);
}

export { splitAddress } from "../../runtime/transport/address.ts";
