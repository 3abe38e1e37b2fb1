/**
 * What a command can use: the server, and the client that sent it.
 *
 * @module
 */
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Clock } from "../../runtime/clock/clock.ts";
import type { Logger } from "../../runtime/logging/logger.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import type { CommandInfo } from "../engine/command_table.ts";
import type { DataCommand } from "../engine/context.ts";
import type { Action } from "./action.ts";
import type { Backend } from "./backend.ts";
import type { BlockedClients } from "./blocked_clients.ts";
import type { Client } from "./client_state.ts";
import type { RespLimits } from "./limits.ts";
import type { RespNode } from "./node_access.ts";
import type { RespRequest } from "./request_parser.ts";
import type { Subscriptions } from "./subscriptions.ts";

/** Sections of `INFO` by name, each with its fields by name. */
export type InfoSections = Readonly<Record<string, Readonly<Record<string, string | number>>>>;

/** Counters that begin with the server. */
export interface RespCounters {
  /** Connections that were accepted. */
  connectionsReceived: number;
  /** Connections that were rejected because there were too many. */
  connectionsRejected: number;
  /** Connections that were closed because of a protocol error. */
  protocolErrors: number;
  /** Requests with a wrong password. */
  authenticationFailures: number;
  /** Complete requests, unknown commands included. */
  requests: number;
  /** Replies that are errors. */
  errorReplies: number;
  /** Bytes that were read. */
  bytesReceived: number;
  /** Bytes that were written. */
  bytesSent: number;
}

/** A server, as its commands see it. */
export interface ServerContext {
  readonly node: RespNode;
  readonly limits: RespLimits;
  readonly clock: Clock;
  readonly logger: Logger;
  /** When the server started, by its clock. */
  readonly startedAt: number;
  /** The port that it listens on. */
  readonly port: number;
  /** The password, if clients need one. It can change, so it is never kept. */
  readonly password: () => Option<string>;
  /** Whether connections begin in `READONLY` mode. */
  readonly readOnlyDefault: boolean;
  /** The address of a node for clients, if it is known. */
  readonly clientAddress: (id: NodeId) => Option<Address>;
  /** More sections of `INFO`. */
  readonly info: () => InfoSections;
  readonly backend: Backend;
  readonly blocked: BlockedClients;
  readonly subscriptions: Subscriptions;
  readonly clients: ReadonlyMap<number, Client>;
  readonly counters: RespCounters;
}

/** The server, and the client that sent the request. */
export interface CommandContext {
  readonly server: ServerContext;
  readonly client: Client;
  /** Whether the request is a part of a transaction, where nothing waits; false if it is not given. */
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
