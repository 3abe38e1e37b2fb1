/**
 * Blocking pops and reads. The state machine never waits: this node follows the log and retries a request when one of
 * its keys changes. The clients of one node are served in arrival order.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import { keysIn } from "../engine/command_table.ts";
import type { DataCommand } from "../engine/context.ts";
import { NO_LIST, type RespReply } from "../engine/reply.ts";
import { asLatin1, fromLatin1 } from "../engine/words.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { Backend } from "./backend.ts";
import type { Client } from "./client_state.ts";
import type { NodeAccess } from "./node_access.ts";
import type { RespRequest } from "./request_parser.ts";

/** The log is no longer followed after this many entries without a blocked client. */
const MAX_IDLE_EVENTS = 1_000;
/** Longer timers overflow. */
const MAX_TIMER_MS = 0x7fff_ffff;
/** One woken client can wake another, and on a busy queue that never ends. */
const MAX_CHAINED_WAKEUPS = 4;
const EXISTS = fromLatin1("exists");

class Waiter {
  /** Whether a key has changed since the last attempt began. */
  isSignaled = false;
  /** Set when the wait has timed out or was canceled. */
  result: RespReply | undefined;
  wake = (): void => {};

  constructor(readonly command: DataCommand, readonly client: Client) {}

  readonly end = (reply: RespReply): void => {
    this.result ??= reply;
    this.wake();
  };
}

export class BlockedClients {
  /** The number of clients whose first attempt found nothing. */
  count = 0;
  readonly #access: NodeAccess;
  readonly #backend: Backend;
  readonly #byKey = new Map<string, Set<Waiter>>();
  readonly #retries = new Set<Promise<unknown>>();
  #watch: AbortController | undefined;

  constructor(access: NodeAccess, backend: Backend) {
    this.#access = access;
    this.#backend = backend;
  }

  async serve(client: Client, command: DataCommand, request: RespRequest): Promise<RespReply> {
    const [waiter, keys] = [new Waiter(command, client), keysIn(command, request)];
    const names = keys.map((key) => asLatin1(key));
    const attempt = async (words: RespRequest, isRetry: boolean): Promise<RespReply> => {
      const call = { ...this.#backend.callOf([words]), isRetry };
      return command.isWrite ? await this.#backend.run(call) : (await this.#backend.read([call], client.readOnly))[0];
    };
    // Register first, so that no change between the attempt and the wait is missed.
    for (const name of names) this.#byKey.set(name, (this.#byKey.get(name) ?? new Set()).add(waiter));
    if (this.#watch === undefined) void this.#follow(this.#watch = new AbortController());
    client.unblock = waiter.end;
    try {
      const reply = await attempt(request, false);
      if (reply.type !== "Blocked") return reply;
      return await this.#wait(
        waiter,
        keys,
        reply.timeoutMs,
        () => attempt(reply.retry.length > 0 ? reply.retry : request, true),
      );
    } finally {
      client.unblock = undefined;
      for (const name of names) {
        const waiters = this.#byKey.get(name);
        if (waiters?.delete(waiter) && waiters.size === 0) this.#byKey.delete(name);
        else if (command.isWrite) this.#signal(name); // Elements may be left for the next client.
      }
    }
  }

  /** Whether woken clients are being served. */
  get isServing(): boolean {
    return this.#retries.size > 0;
  }

  /** Redis serves blocked clients before the next command. A request that would notice the difference waits here. */
  async served(): Promise<void> {
    for (let i = 0; i < MAX_CHAINED_WAKEUPS && this.isServing; i++) {
      await Promise.allSettled(this.#retries);
      await new Promise<void>((resolve) => this.#access.clock.soon(resolve));
    }
  }

  /** Stops following the log. */
  close(): void {
    this.#watch?.abort();
    this.#watch = undefined;
  }

  async #wait(
    waiter: Waiter,
    keys: readonly Bytes[],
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
          await new Promise<void>((resolve) => waiter.wake = resolve);
        }
        waiter.isSignaled = false;
        const retrying = this.#retry(waiter, keys, retry);
        this.#retries.add(retrying);
        const reply = await retrying.finally(() => this.#retries.delete(retrying));
        if (reply !== undefined && reply.type !== "Blocked") return reply;
      }
    } finally {
      this.count--;
      cancel?.();
    }
  }

  async #retry(
    waiter: Waiter,
    keys: readonly Bytes[],
    retry: () => Promise<RespReply>,
  ): Promise<RespReply | undefined> {
    if (waiter.result !== undefined) return waiter.result;
    // A local read is much cheaper than a pop that finds nothing.
    const [existing] = await this.#backend.read([{ requests: [[EXISTS, ...keys]] }], true);
    return waiter.result ?? (existing.type === "Integer" && existing.value === 0 ? undefined : await retry());
  }

  /** Wakes every reader of a key, and the first client that pops each type. */
  #signal(name: string): void {
    const waiters = this.#byKey.get(name);
    if (waiters === undefined) return;
    const served = new Set<string>();
    for (const waiter of waiters) {
      if (waiter.command.isWrite && served.has(waiter.command.group)) continue;
      served.add(waiter.command.group);
      waiter.isSignaled = true;
      waiter.wake();
    }
  }

  async #follow({ signal }: AbortController): Promise<void> {
    let idleEvents = 0;
    try {
      for await (const event of this.#access.node.watch({ snapshot: false, failOnStall: true, signal })) {
        idleEvents = this.#byKey.size > 0 ? 0 : idleEvents + 1;
        if (idleEvents > MAX_IDLE_EVENTS) return this.close();
        if (event.type === "Missed") { for (const name of this.#byKey.keys()) this.#signal(name); }
        if (event.type !== "Applied" || event.reply === undefined || idleEvents > 0) continue;
        for (const change of eventsOf(event)) if (change.type === "Changed") this.#signal(asLatin1(change.key));
      }
    } catch (cause) {
      this.#access.logger?.log("error", "Cannot follow the log for blocked clients", { cause: String(cause) });
    }
    if (signal.aborted) return;
    this.close();
    // The node is stopped or cut off. A disconnect makes clients try another one.
    for (const waiters of this.#byKey.values()) {
      for (const { client } of waiters) client.disconnect();
    }
  }
}
