// Serves blocking commands such as `BLPOP` and `XREAD BLOCK`. The state machine never waits: it replies `Blocked`. The
// client then waits in the line for each of its keys (`lines.ts`), and its request is retried when it is woken.
//
// A *ticket* identifies a blocked client in the whole cluster, as `NODE.NUMBER`. Each pop carries it through the log,
// so that all nodes serve their clients in the order in which they began to wait.
import { allows, type Tokens } from "../../runtime/http/token.ts";
import type { Call } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import { NO_LIST, NOTHING, type RespReply, sizeOfReply } from "../engine/reply.ts";
import { awaitedKeys, poppedType } from "../engine/waiting_lines.ts";
import type { Backend } from "./backend.ts";
import { SMALL_REPLY_BYTES, type UnreadReplies } from "./unread_replies.ts";
import { type Client, updateRights } from "./client_state.ts";
import { NO_AUTH } from "./error_replies.ts";
import type { NodeAccess } from "./node_access.ts";
import { Pops } from "./pops.ts";
import type { RespRequest } from "./request_parser.ts";
import { type Line, Lines, Waiter } from "./lines.ts";

/** Longer timers overflow. */
const MAX_TIMER_MS = 0x7fff_ffff;

export class BlockedClients {
  /** The number of clients whose first attempt found nothing. */
  count = 0;
  readonly pops: Pops;
  readonly #access: NodeAccess;
  readonly #backend: Backend;
  readonly #unread: UnreadReplies;
  readonly #passwords: Tokens;
  readonly #lines: Lines;
  #lastTicket = 0;

  constructor(access: NodeAccess, backend: Backend, unread: UnreadReplies, passwords: Tokens) {
    this.#passwords = passwords;
    this.#unread = unread;
    this.#access = access;
    this.#backend = backend;
    this.#lines = new Lines(access);
    this.pops = new Pops(access, backend);
  }

  /** Attempts the request, and while it is blocked, retries it whenever it is the client's turn. */
  async serve(client: Client, command: DataCommand, request: RespRequest): Promise<RespReply> {
    this.#lastTicket++;
    const waiter = new Waiter(client, `${this.#access.node.id}.${this.#lastTicket}`);
    const type = command.isWrite ? poppedType(command) : "stream";
    // Register first, so that no change between the attempt and the wait is missed.
    const lines = awaitedKeys(command, request).map((key) => this.#lines.join(type, key, waiter));
    this.#lines.followLog();
    client.unblock = waiter.end;
    try {
      const reply = await this.#attempt(waiter, command, request, "first");
      if (reply.type !== "Blocked") return reply;
      const retried = reply.retry.length > 0 ? reply.retry : request;
      return await this.#wait(waiter, lines, reply.timeoutMs, () => this.#attempt(waiter, command, retried, "retry"));
    } finally {
      client.unblock = undefined;
      for (const line of lines) this.#lines.leave(line, waiter);
    }
  }

  /** Whether woken clients are being served. */
  get isServing(): boolean {
    return this.#lines.isServing;
  }

  /** Redis serves blocked clients before the next command. A request that would notice the difference waits here. */
  served(): Promise<void> {
    return this.#lines.served();
  }

  /** Stops following the log. */
  close(): void {
    this.#lines.close();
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

  /** Sleeps until the waiter is woken, and retries. A `timeoutMs` of 0 means no timeout. */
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
          // Elements may have arrived during the attempt, when this waiter could not be woken.
          for (const line of lines) if (line.type !== "stream") this.#lines.signal(line);
          await woken;
        }
        if (waiter.result !== undefined) return waiter.result;
        waiter.isSignaled = false;
        const reply = await this.#lines.track(retry());
        if (reply.type !== "Blocked") return reply;
      }
    } finally {
      this.count--;
      cancel?.();
    }
  }
}
