// Serves blocking commands such as `BLPOP` and `XREAD BLOCK`. The state machine never waits: it replies `Blocked`. This
// node then follows the log, and retries the request when one of its keys changes.
//
// Clients on all nodes are served in the order in which they began to wait:
//
// - A *ticket* identifies a blocked client, as `NODE.NUMBER`. Each pop carries it through the log.
// - A *line* is the queue of tickets for one key. The state machine keeps it (`../engine/waiting_lines.ts`), so every
//   node sees the same order. A `Line` here holds only this node's clients in it.
// - When elements arrive, a node retries the pops of its own clients at the front of the line. It leaves the other
//   elements to the other nodes for a *grace period*, and then assumes that their clients are gone.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Cancel } from "../../base/clock/clock.ts";
import { allows, type Tokens } from "../../runtime/http/token.ts";
import type { Call } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import { NO_LIST, NOTHING, type RespReply, sizeOfReply } from "../engine/reply.ts";
import { awaitedKeys, poppedType } from "../engine/waiting_lines.ts";
import { asLatin1 } from "../engine/words.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { LineAnswer, LineQuery } from "../machine/query.ts";
import type { Backend } from "./backend.ts";
import { SMALL_REPLY_BYTES, type UnreadReplies } from "./client_memory.ts";
import { type Client, updateRights } from "./client_state.ts";
import { NO_AUTH } from "./error_replies.ts";
import { clusterTime, type NodeAccess } from "./node_access.ts";
import { Pops } from "./pops.ts";
import type { RespRequest } from "./request_parser.ts";

/** After this many entries without a blocked client, this node stops following the log. */
const MAX_IDLE_EVENTS = 1_000;
/** Longer timers overflow. */
const MAX_TIMER_MS = 0x7fff_ffff;
/** Bounds the wait in `served`. One woken client can wake another, and on a busy queue that chain never ends. */
const MAX_CHAINED_WAKEUPS = 4;
/** How long an element is left to a client of another node, which may have disconnected or lost its node. */
const GRACE_MS = 200;

const TYPES = ["list", "zset", "stream"] as const;

/** One blocked request. */
class Waiter {
  /** False while an attempt is in flight. */
  isIdle = false;
  /** For a read: whether a key has changed since the last attempt began. */
  isSignaled = false;
  /** Set when the wait has timed out or was canceled. */
  result: RespReply | undefined;
  #resolve = (): void => {};

  constructor(readonly client: Client, readonly ticket: string) {}

  sleep(): Promise<void> {
    this.isIdle = true;
    return new Promise((resolve) => this.#resolve = resolve);
  }

  wake(): void {
    this.isIdle = false;
    this.#resolve();
  }

  readonly end = (reply: RespReply): void => {
    this.result ??= reply;
    this.wake();
  };
}

/** This node's clients that wait for a key to have one type. */
interface Line {
  readonly key: Bytes;
  readonly type: typeof TYPES[number];
  /** By ticket, in arrival order. */
  readonly waiters: Map<string, Waiter>;
  /** The tickets of this node's former waiters, which the state machine still has in its line. */
  departed: string[];
  /** The running grace period, and the tickets of other nodes that elements are left to. */
  grace?: { readonly tickets: ReadonlySet<string>; readonly cancel: Cancel; isOver: boolean };
  /** Set once a grace period has passed in vain, so that the tickets ahead of this node's first waiter are dropped. */
  skipsAhead: boolean;
}

export class BlockedClients {
  /** The number of clients whose first attempt found nothing. */
  count = 0;
  readonly pops: Pops;
  readonly #access: NodeAccess;
  readonly #backend: Backend;
  readonly #unread: UnreadReplies;
  readonly #passwords: Tokens;
  readonly #lines = new Map<string, Line>();
  /** The lines in which a client's turn may have come. */
  readonly #changed = new Set<Line>();
  /** The work of serving woken clients. */
  readonly #serving = new Set<Promise<unknown>>();
  #isChecking = false;
  #lastTicket = 0;
  #watch: AbortController | undefined;

  constructor(access: NodeAccess, backend: Backend, unread: UnreadReplies, passwords: Tokens) {
    this.#passwords = passwords;
    this.#unread = unread;
    this.#access = access;
    this.#backend = backend;
    this.pops = new Pops(access, backend);
  }

  async serve(client: Client, command: DataCommand, request: RespRequest): Promise<RespReply> {
    const waiter = new Waiter(client, `${this.#access.node.id}.${++this.#lastTicket}`);
    const type = command.isWrite ? poppedType(command) : "stream";
    // Register first, so that no change between the attempt and the wait is missed.
    const lines = awaitedKeys(command, request).map((key) => this.#join(type, key, waiter));
    if (this.#watch === undefined) {
      this.#watch = new AbortController();
      void this.#follow(this.#watch);
    }
    client.unblock = waiter.end;
    try {
      const reply = await this.#attempt(waiter, command, request, "first");
      if (reply.type !== "Blocked") return reply;
      const retried = reply.retry.length > 0 ? reply.retry : request;
      return await this.#wait(waiter, lines, reply.timeoutMs, () => this.#attempt(waiter, command, retried, "retry"));
    } finally {
      client.unblock = undefined;
      for (const line of lines) this.#leave(line, waiter);
    }
  }

  /** Whether woken clients are being served. */
  get isServing(): boolean {
    return this.#serving.size > 0;
  }

  /** Redis serves blocked clients before the next command. A request that would notice the difference waits here. */
  async served(): Promise<void> {
    for (let i = 0; i < 2 * MAX_CHAINED_WAKEUPS && this.isServing; i++) {
      await Promise.allSettled(this.#serving);
      await new Promise<void>((resolve) => this.#access.clock.soon(resolve));
    }
  }

  /** Stops following the log. */
  close(): void {
    this.#watch?.abort();
    this.#watch = undefined;
  }

  /** Once a pop is proposed, its reply overrides a timeout. Only a disconnect makes it return the elements. */
  async #attempt(
    waiter: Waiter,
    command: DataCommand,
    request: RespRequest,
    attempt: "first" | "retry",
  ): Promise<RespReply> {
    const isRetry = attempt === "retry";
    const { client, ticket } = waiter;
    updateRights(client, this.#passwords);
    if (!allows(client.rights, command.isWrite ? "write" : "read")) return NO_AUTH;
    const call = { ...this.#backend.callOf([request]), isRetry };
    if (!command.isWrite) return await this.#readInTurn(call, client);
    const withdrawn = (): RespReply | undefined => {
      if (client.hasLeft) return NOTHING;
      return isRetry ? waiter.result : undefined;
    };
    const reply = await this.pops.pop({ ...call, ticket }, withdrawn);
    if (!client.hasLeft) return reply;
    await this.pops.putBack(command, request, reply);
    return NOTHING;
  }

  /**
   * Runs a blocking read, and waits for memory if its reply is large, because one large entry can wake many readers. A
   * reply without room is discarded and read again.
   */
  async #readInTurn(call: Call, client: Client): Promise<RespReply> {
    let reply: RespReply | undefined = (await this.#backend.read([call], client.readOnly))[0];
    const bytes = sizeOfReply(reply);
    if (bytes <= SMALL_REPLY_BYTES) return reply;
    if (!this.#unread.accepts(bytes)) reply = undefined;
    await new Promise<void>((resolve) => this.#unread.reserve(bytes, resolve));
    try {
      return reply ?? (await this.#backend.read([call], client.readOnly))[0];
    } finally {
      this.#access.clock.soon(() => this.#unread.release(bytes)); // By then the connection holds the reply.
    }
  }

  async #wait(
    waiter: Waiter,
    lines: readonly Line[],
    timeoutMs: number,
    retry: () => Promise<RespReply>,
  ): Promise<RespReply> {
    const cancel = timeoutMs > 0 && timeoutMs <= MAX_TIMER_MS
      ? this.#access.clock.after(timeoutMs, () => waiter.end(NO_LIST))
      : undefined;
    this.count++;
    try {
      for (;;) {
        if (!waiter.isSignaled && waiter.result === undefined) {
          const woken = waiter.sleep();
          for (const line of lines) if (line.type !== "stream") this.#signal(line);
          await woken;
        }
        if (waiter.result !== undefined) return waiter.result;
        waiter.isSignaled = false;
        const reply = await this.#track(retry());
        if (reply.type !== "Blocked") return reply;
      }
    } finally {
      this.count--;
      cancel?.();
    }
  }

  #track<A>(work: Promise<A>): Promise<A> {
    this.#serving.add(work);
    return work.finally(() => this.#serving.delete(work));
  }

  #join(type: Line["type"], key: Bytes, waiter: Waiter): Line {
    const name = type + asLatin1(key);
    const line = this.#lines.get(name) ??
      { key: key.slice(), type, waiters: new Map(), departed: [], skipsAhead: false };
    this.#lines.set(name, line);
    line.waiters.set(waiter.ticket, waiter);
    return line;
  }

  #leave(line: Line, { ticket }: Waiter): void {
    if (!line.waiters.delete(ticket)) return;
    if (line.waiters.size === 0) {
      this.#lines.delete(line.type + asLatin1(line.key));
      line.grace?.cancel();
    } else if (line.type !== "stream") {
      this.#signal(line); // Elements may be left for the next client.
    }
  }

  /** Wakes every reader of a stream. For a line of pops, it schedules a check of whose turn it is. */
  #signal(line: Line): void {
    if (line.type === "stream") {
      for (const waiter of line.waiters.values()) {
        waiter.isSignaled = true;
        waiter.wake();
      }
      return;
    }
    this.#changed.add(line);
    if (this.#isChecking) return;
    this.#isChecking = true;
    this.#track(this.#checkTurns()).catch((cause) => this.#disconnectAll(cause));
  }

  /**
   * Asks the local state machine which tickets are next in each changed line. That is much cheaper than a pop in vain.
   */
  async #checkTurns(): Promise<void> {
    try {
      while (this.#changed.size > 0) {
        const queries = new Map<Line, LineQuery>();
        for (const line of this.#changed) {
          const first = line.waiters.values().find(({ isIdle }) => isIdle);
          if (first === undefined || line.type === "stream") continue;
          const { key, type, skipsAhead } = line;
          queries.set(line, { key, type, ticket: first.ticket, departed: line.departed.splice(0), skipsAhead });
          line.skipsAhead = false;
        }
        this.#changed.clear();
        if (queries.size === 0) return;
        const found = await this.#access.node.read(
          { type: "Read", cf: "default", calls: [], lines: [...queries.values()], now: clusterTime(this.#access) },
          { consistency: "stale" },
        );
        const answers = E.isRight(found) && found.right.type === "Replies" ? found.right.lines : undefined;
        // If the read has failed, for example behind a slow request, the first client tries its pop.
        [...queries.keys()].forEach((line, i) => this.#wakeNext(line, answers?.[i] ?? { size: 1 }));
      }
    } finally {
      this.#isChecking = false;
    }
  }

  #wakeNext(line: Line, { size, next }: LineAnswer): void {
    const remoteTickets = new Set<string>();
    for (const ticket of next ?? line.waiters.keys().take(size)) {
      const waiter = line.waiters.get(ticket);
      if (waiter !== undefined) waiter.wake();
      else if (ticket.startsWith(`${this.#access.node.id}.`)) line.departed.push(ticket);
      else remoteTickets.add(ticket);
    }
    this.#updateGrace(line, remoteTickets);
  }

  /** Starts, continues or ends the grace period, given the tickets of other nodes whose turn it is. */
  #updateGrace(line: Line, remoteTickets: ReadonlySet<string>): void {
    const { grace } = line;
    const isKeptWaiting = grace !== undefined && !grace.tickets.isDisjointFrom(remoteTickets);
    if (isKeptWaiting && grace.isOver) line.skipsAhead = true;
    if (line.skipsAhead || line.departed.length > 0) this.#changed.add(line);
    if (isKeptWaiting && !grace.isOver) return;

    grace?.cancel();
    line.grace = undefined;
    if (remoteTickets.size === 0 || line.skipsAhead || line.waiters.size === 0) return;
    const started: NonNullable<Line["grace"]> = {
      tickets: remoteTickets,
      isOver: false,
      cancel: this.#access.clock.after(GRACE_MS, () => {
        started.isOver = true;
        this.#signal(line);
      }),
    };
    line.grace = started;
  }

  /** Watches the applied entries, and signals the lines whose keys have changed. */
  async #follow({ signal }: AbortController): Promise<void> {
    let idleEvents = 0;
    try {
      for await (const event of this.#access.node.watch({ snapshot: false, failOnStall: true, signal })) {
        idleEvents = this.#lines.size > 0 ? 0 : idleEvents + 1;
        if (idleEvents > MAX_IDLE_EVENTS) return this.close();
        if (event.type === "Missed") this.#lines.forEach((line) => this.#signal(line));
        if (event.type !== "Applied" || event.reply === undefined || idleEvents > 0) continue;
        for (const change of eventsOf(event)) if (change.type === "Changed") this.#keyChanged(asLatin1(change.key));
      }
    } catch (cause) {
      if (!signal.aborted) return this.#disconnectAll(cause);
    }
    if (!signal.aborted) this.#disconnectAll();
  }

  #keyChanged(name: string): void {
    for (const type of TYPES) {
      const line = this.#lines.get(type + name);
      if (line !== undefined) this.#signal(line);
    }
  }

  /** The node is stopped or cut off. A disconnect makes clients try another one. */
  #disconnectAll(cause?: unknown): void {
    if (cause !== undefined) {
      this.#access.logger?.log("error", "Cannot follow the log for blocked clients", { cause: String(cause) });
    }
    this.close();
    for (const { waiters } of this.#lines.values()) {
      for (const { client } of waiters.values()) client.disconnect();
    }
  }
}
