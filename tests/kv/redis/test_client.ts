// A client wired directly to a request handler, without a socket.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { setImmediate } from "node:timers";
import type { Bytes } from "../../../core/entry.ts";
import { allCommands } from "../../../effects/kv/redis/all_commands.ts";
import { Backend } from "../../../effects/kv/redis/backend.ts";
import { BlockedClients } from "../../../effects/kv/redis/blocked_clients.ts";
import { PendingRequests } from "../../../effects/kv/redis/client_memory.ts";
import { UnreadReplies } from "../../../effects/kv/redis/unread_replies.ts";
import { type Client, newClient } from "../../../effects/kv/redis/client_state.ts";
import { type InfoSections, newCounters, type ServerContext } from "../../../effects/kv/redis/context.ts";
import { DEFAULT_RESP_LIMITS, type RespLimits } from "../../../effects/kv/redis/limits.ts";
import { RequestHandler, type Waiting } from "../../../effects/kv/redis/request_handler.ts";
import { SubscriberCounts } from "../../../effects/kv/redis/subscriber_counts.ts";
import { Subscriptions } from "../../../effects/kv/redis/subscriptions.ts";
import type { Clock } from "../../../effects/base/clock/clock.ts";
import { type LogFields, type Logger, silentLogger } from "../../../effects/base/logging/logger.ts";
import { FakeNode } from "../fake_node.ts";

/** The suffix of an error that the cluster caused. */
export const CLUE = " (node 1, 1970-01-01T00:00:00.000Z)";

export interface TestClientOptions {
  readonly node?: FakeNode;
  readonly password?: () => Option<string>;
  readonly readOnlyDefault?: boolean;
  readonly clientAddress?: ServerContext["clientAddress"];
  readonly info?: () => InfoSections;
  readonly limits?: Partial<RespLimits>;
  readonly logger?: Logger;
}

/** A clock whose time the test sets. */
export class SettableClock implements Clock {
  time = 0;
  now = (): number => this.time;
  after(): never {
    throw new Error("this clock has no timers");
  }
  soon(callback: () => void): void {
    setImmediate(callback);
  }
}

/** Sends requests and receives replies. Each character of a string stands for one byte. */
export class TestClient {
  readonly node: FakeNode;
  readonly clock = new SettableClock();
  readonly client: Client;
  readonly server: ServerContext;
  waitsFor: Waiting = "bytes";
  readonly handler: RequestHandler;

  constructor(options: TestClientOptions = {}) {
    this.node = options.node ?? new FakeNode();
    const limits = { ...DEFAULT_RESP_LIMITS, ...options.limits };
    const password = options.password ?? (() => O.none);
    const clients = new Map<number, Client>();
    const access = { ...options, node: this.node, clock: this.clock };
    const backend = new Backend(access, limits, Infinity);
    const unread = new UnreadReplies(limits.maxUnreadBytes, this.clock);
    const subscriptions = new Subscriptions(this.node, silentLogger);
    this.server = {
      node: this.node,
      limits,
      clock: this.clock,
      logger: options.logger ?? silentLogger,
      startedAt: 0,
      port: 6379,
      passwords: { token: password },
      readOnlyDefault: options.readOnlyDefault ?? false,
      clientAddress: options.clientAddress ?? (() => O.none),
      info: options.info ?? (() => ({})),
      backend,
      requests: new PendingRequests(limits.maxPendingBytes, this.clock),
      unread,
      blocked: new BlockedClients(access, backend, unread, { token: password }),
      subscriptions,
      subscriberCounts: new SubscriberCounts(this.node, subscriptions, this.clock, silentLogger),
      clients,
      counters: newCounters(),
    };
    this.client = newClient({
      id: 7,
      address: "127.0.0.1:9999",
      since: 0,
      rights: O.isNone(password()) ? "admin" : "none",
      readOnly: this.server.readOnlyDefault,
    });
    clients.set(7, this.client);
    this.handler = new RequestHandler({ server: this.server, client: this.client }, allCommands(), () => {
      if (this.waitsFor === "progress") this.advance();
    });
  }

  /** Sends raw bytes. */
  send(input: string | Bytes): void {
    let rest = typeof input === "string" ? bytes(input) : input;
    while (rest.length > 0) {
      const room = this.handler.room();
      const piece = rest.subarray(0, room.length);
      room.set(piece);
      this.handler.received(piece.length);
      rest = rest.subarray(piece.length);
      this.advance();
    }
  }

  advance(): void {
    this.waitsFor = this.handler.advance();
  }

  /** Returns the replies since the last call, once the handler stops making progress. */
  async replies(): Promise<string> {
    await turn();
    const received = this.handler.writer.take().map((segment) => characters(segment)).join("");
    this.handler.writer.sent();
    this.handler.resume();
    if (this.waitsFor === "progress" || this.handler.unanswered > 0) {
      if (this.waitsFor === "progress") this.advance();
      return received === "" ? "" : received + await this.replies();
    }
    return received;
  }

  /** Sends an inline command and returns its reply. */
  ask(line: string): Promise<string> {
    this.send(`${line}\r\n`);
    return this.replies();
  }
}

/** Waits for one turn of the event loop. */
export function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

/** Encodes a request as a RESP array. */
export function request(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

/** Encodes Latin-1. */
export function bytes(text: string): Bytes {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

/** Decodes Latin-1. */
export function characters(bytes: Bytes): string {
  let text = "";
  for (let i = 0; i < bytes.length; i++) text += String.fromCharCode(bytes[i]);
  return text;
}

/** A logger that records its messages. */
export class MemoryLogger implements Logger {
  /** Entries of the form `level: message`. */
  readonly lines: string[] = [];
  log(level: string, message: string, _fields?: LogFields): void {
    this.lines.push(`${level}: ${message}`);
  }
}
