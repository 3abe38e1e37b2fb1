// Wakes this node's blocked clients when their keys change, which it learns by following the log. Every reader of a
// stream is woken. Clients that pop are woken in the order in which they began to wait, on whichever node:
// - A *ticket* identifies a blocked client, as `NODE.NUMBER`.
// - A *line* is the queue of tickets for one key. The state machine keeps it (`../engine/waiting_lines.ts`), so every
//   node sees the same order. A `Line` here holds only this node's clients in it.
// - When elements arrive, a node wakes its own clients at the front of the line. It leaves the other elements to the
//   other nodes for a *grace period*, and then assumes that their clients are gone.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Cancel } from "../../base/clock/clock.ts";
import type { RespReply } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { LineAnswer, LineQuery } from "../machine/query.ts";
import type { Client } from "./client_state.ts";
import { clusterTime, type NodeAccess } from "./node_access.ts";
import type { AppliedCommand } from "../../runtime/node/contract/raft_node.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";

/** After this many entries without a blocked client, this node stops following the log. */
const MAX_IDLE_EVENTS = 1_000;

/** Bounds the wait in `served`. One woken client can wake another, and on a busy queue that chain never ends. */
const MAX_CHAINED_WAKEUPS = 4;

/** How long an element is left to a client of another node, which may have disconnected or lost its node. */
const GRACE_MS = 200;

const TYPES = ["list", "zset", "stream"] as const;

/** One blocked request. */
export class Waiter {
  /** False while an attempt is in flight. */
  isIdle = false;
  /** For a read: whether a key has changed since the last attempt began. */
  isSignaled = false;
  /** Set when the wait has timed out or was canceled. */
  result: RespReply | undefined;
  #resolve = (): void => {};

  constructor(readonly client: Client, readonly ticket: string) {}

  /** Resolves at the next `wake`. */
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
export interface Line {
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

/** The lines of this node's blocked clients. */
export class Lines {
  readonly #access: NodeAccess;
  /** By type and key. */
  readonly #lines = new Map<string, Line>();
  /** The lines in which a client's turn may have come. */
  readonly #changed = new Set<Line>();
  /** The work of serving woken clients. */
  readonly #serving = new Set<Promise<unknown>>();
  #isChecking = false;
  /** Set while this node follows the log. */
  #watch: AbortController | undefined;

  constructor(access: NodeAccess) {
    this.#access = access;
  }

  /** Starts to follow the log, unless this node does so already. */
  followLog(): void {
    if (this.#watch !== undefined) return;
    this.#watch = new AbortController();
    void this.#follow(this.#watch);
  }

  /** Whether woken clients are being served. */
  get isServing(): boolean {
    return this.#serving.size > 0;
  }

  /** Resolves when the woken clients have been served. A wakeup takes two rounds: a check of the turns, and a retry. */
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

  /** Makes `served` wait for `work`. */
  track<A>(work: Promise<A>): Promise<A> {
    this.#serving.add(work);
    return work.finally(() => this.#serving.delete(work));
  }

  /** Appends `waiter` to the line of the clients that wait for `key` to hold elements of `type`. */
  join(type: Line["type"], key: Bytes, waiter: Waiter): Line {
    const name = type + asLatin1(key);
    const line = this.#lines.get(name) ??
      { key: key.slice(), type, waiters: new Map(), departed: [], skipsAhead: false };
    this.#lines.set(name, line);
    line.waiters.set(waiter.ticket, waiter);
    return line;
  }

  leave(line: Line, { ticket }: Waiter): void {
    if (!line.waiters.delete(ticket)) return;
    if (line.waiters.size === 0) {
      this.#lines.delete(line.type + asLatin1(line.key));
      line.grace?.cancel();
    } else if (line.type !== "stream") {
      this.signal(line); // Elements may be left for the next client.
    }
  }

  /** Wakes every reader of a stream. For a line of pops, it schedules a check of whose turn it is. */
  signal(line: Line): void {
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
    this.track(this.#checkTurns()).catch((cause) => this.#disconnectAll(cause));
  }

  /**
   * Asks the local state machine which tickets are next in each changed line. That is much cheaper than a pop in vain.
   */
  async #checkTurns(): Promise<void> {
    try {
      while (this.#changed.size > 0) {
        const queries = this.#takeQueries();
        if (queries.size === 0) return;
        const found = await this.#access.node.read(
          { type: "Read", cf: "default", calls: [], lines: [...queries.values()], now: clusterTime(this.#access) },
          { consistency: "stale" },
        );
        const answers = E.isRight(found) && found.right.type === "Replies" ? found.right.lines : undefined;
        // If the read has failed, for example because a slow request came first, the first client tries its pop.
        [...queries.keys()].forEach((line, i) => this.#wakeNext(line, answers?.[i] ?? { size: 1 }));
      }
    } finally {
      this.#isChecking = false;
    }
  }

  /** A query for each changed line with a sleeping client. It also reports the line's departures, which are then reset. */
  #takeQueries(): ReadonlyMap<Line, LineQuery> {
    const queries = new Map<Line, LineQuery>();
    for (const line of this.#changed) {
      const first = line.waiters.values().find(({ isIdle }) => isIdle);
      if (first === undefined || line.type === "stream") continue;
      const { key, type, skipsAhead, departed } = line;
      queries.set(line, { key, type, ticket: first.ticket, departed, skipsAhead });
      line.departed = [];
      line.skipsAhead = false;
    }
    this.#changed.clear();
    return queries;
  }

  /** `next` are the tickets whose turn it is. Without them, the first `size` clients of this node are woken. */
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
        this.signal(line);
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
        if (event.type === "Missed") this.#lines.forEach((line) => this.signal(line));
        if (event.type === "Applied" && this.#lines.size > 0) this.#onApplied(event);
      }
    } catch (cause) {
      if (!signal.aborted) return this.#disconnectAll(cause);
    }
    if (!signal.aborted) this.#disconnectAll();
  }

  #onApplied(event: AppliedCommand<KvCommand, KvReply>): void {
    // Only collections block, and the events of a change to one are in its reply.
    if (event.reply === undefined) return;
    for (const change of eventsOf(event)) if (change.type === "Changed") this.#keyChanged(asLatin1(change.key));
  }

  #keyChanged(name: string): void {
    for (const type of TYPES) {
      const line = this.#lines.get(type + name);
      if (line !== undefined) this.signal(line);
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
