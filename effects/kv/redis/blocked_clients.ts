// Blocking pops and reads. The state machine never waits: this node follows the log and retries a request when one of
// its keys changes.
//
// Each pop carries a ticket, from which every node learns the order in which clients began to wait. A node retries the
// pops whose turn it is, and leaves the other elements to the nodes whose clients have waited longer.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Cancel } from "../../base/clock/clock.ts";
import { allows, type Tokens } from "../../runtime/http/token.ts";
import type { ProposeError, Session } from "../../runtime/node/contract/raft_node.ts";
import { int } from "../commands/parse.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import { forProtocol, NO_LIST, NOTHING, type RespReply, sizeOfReply } from "../engine/reply.ts";
import { awaitedKeys, poppedType } from "../engine/waiting_lines.ts";
import { asLatin1, fromLatin1, isWord } from "../engine/words.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { RESTORING_CALLS } from "../machine/growth.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { LineAnswer, LineQuery } from "../machine/query.ts";
import { type Backend, clusterTime, errorOf, type NodeAccess } from "./backend.ts";
import { SMALL_REPLY_BYTES, type UnreadReplies } from "./client_memory.ts";
import { type Client, updateRights } from "./client_state.ts";
import { INTERNAL_WRITE_ERROR, isLeftOver, NO_AUTH } from "./error_replies.ts";
import type { RespRequest } from "./request_parser.ts";

/** The log is no longer followed after this many entries without a blocked client. */
const MAX_IDLE_EVENTS = 1_000;
/** Longer timers overflow. */
const MAX_TIMER_MS = 0x7fff_ffff;
/** One woken client can wake another, and on a busy queue that never ends. */
const MAX_CHAINED_WAKEUPS = 4;
/** How long an element is left to a client of another node, which may have disconnected or lost its node. */
const GRACE_MS = 200;

const TYPES = ["list", "zset", "stream"] as const;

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
  /** The tickets of this node's former waiters that still stand in the way. */
  departed: string[];
  /** The tickets of other nodes that elements were left to, and whether their time is up. */
  grace?: { readonly tickets: ReadonlySet<string>; readonly cancel: Cancel; isOver: boolean };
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
      const reply = await this.#attempt(waiter, command, request, false);
      if (reply.type !== "Blocked") return reply;
      const retried = reply.retry.length > 0 ? reply.retry : request;
      return await this.#wait(waiter, lines, reply.timeoutMs, () => this.#attempt(waiter, command, retried, true));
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
  async #attempt(waiter: Waiter, command: DataCommand, request: RespRequest, isRetry: boolean): Promise<RespReply> {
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

  /** One large entry can wake many readers. As in a pipeline, a reply without room is discarded and read again. */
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
    } else if (line.type !== "stream") this.#signal(line); // Elements may be left for the next client.
  }

  /** Wakes every reader of a stream, or has the turns in a line of pops checked. */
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

  /** A local read is much cheaper than a pop that finds nothing. */
  async #checkTurns(): Promise<void> {
    try {
      while (this.#changed.size > 0) {
        const asked = new Map<Line, LineQuery>();
        for (const line of this.#changed) {
          const first = line.waiters.values().find(({ isIdle }) => isIdle);
          if (first === undefined || line.type === "stream") continue;
          const { key, type, skipsAhead } = line;
          asked.set(line, { key, type, ticket: first.ticket, departed: line.departed.splice(0), skipsAhead });
          line.skipsAhead = false;
        }
        this.#changed.clear();
        if (asked.size === 0) return;
        const found = await this.#access.node.read(
          { type: "Read", cf: "default", calls: [], lines: [...asked.values()], now: clusterTime(this.#access) },
          { consistency: "stale" },
        );
        const answers = E.isRight(found) && found.right.type === "Replies" ? found.right.lines : undefined;
        // If the read has failed, for example behind a slow request, the first client tries its pop.
        [...asked.keys()].forEach((line, i) => this.#wakeNext(line, answers?.[i] ?? { size: 1 }));
      }
    } finally {
      this.#isChecking = false;
    }
  }

  #wakeNext(line: Line, { size, next }: LineAnswer): void {
    const others = new Set<string>();
    for (const ticket of next ?? line.waiters.keys().take(size)) {
      const waiter = line.waiters.get(ticket);
      if (waiter !== undefined) waiter.wake();
      else if (ticket.startsWith(`${this.#access.node.id}.`)) line.departed.push(ticket);
      else others.add(ticket);
    }
    const { grace } = line;
    const isKeptWaiting = grace !== undefined && !grace.tickets.isDisjointFrom(others);
    if (isKeptWaiting && grace.isOver) line.skipsAhead = true;
    if (line.skipsAhead || line.departed.length > 0) this.#changed.add(line);
    if (isKeptWaiting && !grace.isOver) return;
    grace?.cancel();
    line.grace = undefined;
    if (others.size === 0 || line.skipsAhead || line.waiters.size === 0) return;
    const started: NonNullable<Line["grace"]> = {
      tickets: others,
      isOver: false,
      cancel: this.#access.clock.after(GRACE_MS, () => {
        started.isOver = true;
        this.#signal(line);
      }),
    };
    line.grace = started;
  }

  async #follow({ signal }: AbortController): Promise<void> {
    let idleEvents = 0;
    try {
      for await (const event of this.#access.node.watch({ snapshot: false, failOnStall: true, signal })) {
        idleEvents = this.#lines.size > 0 ? 0 : idleEvents + 1;
        if (idleEvents > MAX_IDLE_EVENTS) return this.close();
        if (event.type === "Missed") { for (const line of this.#lines.values()) this.#signal(line); }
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

// Proposes the pops of blocked clients so that no element is lost while this node runs.
//
// All pops that are due share one log entry. It goes through a session, which learns the reply even across a change of
// leader or a snapshot. If a client has disconnected by then, its elements are put back.

const cf = "default";
const MAX_CALLS = 1_024;
const MAX_BYTES = 1 << 20;
const MAX_PUT_BACK_WORDS = 2_000;
/** Giving up would lose the elements. Clients are disconnected much earlier if the cluster is unreachable. */
const TIMEOUT_MS = 600_000;

/**
 * Reverts a move, unless another client has taken the element, or a pop from a key with a TTL. KEYS: the source, and the
 * destination of a move. ARGV: the deadline or 0, LREM's count, the command that adds the elements, and its arguments.
 */
const PUT_BACK = `
local isNew = redis.call('exists', KEYS[1]) == 0
if KEYS[2] and redis.call('lrem', KEYS[2], ARGV[2], ARGV[4]) == 0 then return end
redis.call(ARGV[3], KEYS[1], unpack(ARGV, 4))
if isNew and ARGV[1] ~= '0' then redis.call('pexpireat', KEYS[1], ARGV[1]) end`;

interface QueuedCall {
  readonly call: Call;
  /** Returns a reply if the call must no longer be proposed. */
  readonly withdrawn: () => RespReply | undefined;
  readonly resolve: (reply: RespReply) => void;
}

class Pops {
  readonly #access: NodeAccess;
  readonly #backend: Backend;
  /** For the reply of a pop, when its key was to expire. A pop that empties the key deletes the TTL with it. */
  readonly #deadlines = new WeakMap<RespReply, number>();
  #queue: QueuedCall[] = [];
  #isProposing = false;
  #session: Pick<Session<KvCommand, KvReply>, "propose"> | undefined;

  constructor(access: NodeAccess, backend: Backend) {
    this.#access = access;
    this.#backend = backend;
  }

  /** Executes a pop, unless `withdrawn` returns a reply before it is proposed. */
  async pop(call: Call, withdrawn: QueuedCall["withdrawn"]): Promise<RespReply> {
    const reply = await new Promise<RespReply>((resolve) => {
      this.#queue.push({ call, withdrawn, resolve });
      void this.#proposeAll();
    });
    if (reply.type !== "Push" || reply.items[1].type !== "Integer") return reply;
    this.#deadlines.set(reply.items[0], Number(reply.items[1].value));
    return reply.items[0];
  }

  /** Reverts a pop whose reply cannot be delivered. Pops that are passed in a row are reverted last first. */
  async putBack(command: DataCommand, request: readonly Bytes[], popped: RespReply): Promise<void> {
    const inverse = inverseOf(command, request, popped, this.#deadlines.get(popped) ?? 0);
    const replies = inverse.toReversed().map((request) =>
      new Promise<RespReply>((resolve) => {
        const call = this.#backend.callOf([request]);
        RESTORING_CALLS.add(call.requests);
        this.#queue.unshift({ call, withdrawn: () => undefined, resolve });
      })
    );
    void this.#proposeAll();
    const cause = (await Promise.all(replies)).find((reply) => reply.type === "Error")?.text;
    if (cause === undefined) return;
    this.#access.logger?.log("error", "Cannot put back what was popped for a disconnected client", { cause });
  }

  async #proposeAll(): Promise<void> {
    if (this.#isProposing) return;
    this.#isProposing = true;
    while (this.#queue.length > 0) {
      let group = this.#queue;
      try {
        const refusal = await this.#prepare();
        group = this.#takeGroup();
        if (refusal !== undefined) {
          // Refusing to put elements back would lose them, so those calls wait for a leader.
          const isRestoring = ({ call }: QueuedCall): boolean => RESTORING_CALLS.has(call.requests);
          for (const one of group) if (!isRestoring(one)) one.resolve(refusal);
          group = group.filter(isRestoring);
        }
        const replies = await this.#propose(group);
        // The calls of an entry share its memory limit. Those that did not fit get another entry.
        this.#queue.unshift(...group.filter((_, i) => isLeftOver(replies[i])));
        group.forEach(({ resolve }, i) => isLeftOver(replies[i]) || resolve(replies[i]));
      } catch (cause) {
        this.#access.logger?.log("error", "A request failed with an internal error", { cause: String(cause) });
        for (const { resolve } of group.splice(0)) resolve(INTERNAL_WRITE_ERROR);
      }
    }
    this.#isProposing = false;
  }

  /** Returns an error if pops cannot be proposed now. Without a leader, that takes the usual timeout. */
  async #prepare(): Promise<RespReply | undefined> {
    const { node } = this.#access;
    const refusal = await this.#backend.probe();
    if (refusal !== undefined || !this.#backend.hasEngine) return refusal;
    if (O.isNone(node.status().lead)) {
      const reached = await node.read({ type: "Read", cf, calls: [] });
      if (E.isLeft(reached)) return errorOf(reached.left, this.#access, false);
    }
    if (this.#session !== undefined || node.openSession === undefined) return undefined;
    const opened = await node.openSession({ timeoutMs: TIMEOUT_MS });
    if (E.isRight(opened)) this.#session = opened.right;
    else if (opened.left.type !== "Rejected" || opened.left.reason !== "TooManyKeys") {
      return errorOf(opened.left, this.#access, false);
    }
    return undefined;
  }

  #takeGroup(): QueuedCall[] {
    const group: QueuedCall[] = [];
    let bytes = 0;
    for (let next; (next = this.#queue[0]) !== undefined && group.length < MAX_CALLS; this.#queue.shift()) {
      bytes += sizeOfCall(next.call);
      if (group.length > 0 && bytes > MAX_BYTES) break;
      const reply = next.withdrawn();
      if (reply === undefined) group.push(next);
      else next.resolve(reply);
    }
    return group;
  }

  async #propose(group: readonly QueuedCall[]): Promise<readonly RespReply[]> {
    const { node } = this.#access;
    const calls = group.map(({ call }) => call);
    if (!this.#backend.hasEngine || calls.length === 0) {
      return await Promise.all(calls.map((one) => this.#backend.run(one)));
    }
    const result: Either<ProposeError, KvReply> = await (this.#session ?? node)
      .propose({ type: "Run", cf, calls: calls.map((call) => this.#backend.allowances.restrict(call)) }, {
        timeoutMs: TIMEOUT_MS,
      });
    if (E.isRight(result) && result.right.type === "Ran") return result.right.replies;
    return calls.map(() => E.isLeft(result) ? errorOf(result.left, this.#access, true) : INTERNAL_WRITE_ERROR);
  }
}

/** The strings in a reply, in order. */
function wordsIn(general: RespReply): readonly Bytes[] {
  const reply = forProtocol(general, 2);
  if ("items" in reply) return reply.items.flatMap(wordsIn);
  return "bytes" in reply ? [reply.bytes] : [];
}

/** The requests that revert a pop. */
function inverseOf(
  { name: fullName, group }: DataCommand,
  request: readonly Bytes[],
  reply: RespReply,
  deadline: number,
): readonly (readonly Bytes[])[] {
  const name = fullName.replace(/^b/, "");
  const words = wordsIn(reply);
  if (words.length === 0) return [];
  const script = (keys: readonly Bytes[], count: number, add: string, args: readonly Bytes[]): readonly Bytes[] => [
    ...["eval", PUT_BACK, `${keys.length}`].map(fromLatin1),
    ...keys,
    ...[`${deadline}`, `${count}`, add].map(fromLatin1),
    ...args,
  ];
  if (name === "lmove" || name === "rpoplpush") {
    const fromLeft = name === "lmove" && isWord(request[3], "left");
    const toLeft = name === "rpoplpush" || isWord(request[4], "left");
    return [script(request.slice(1, 3), toLeft ? 1 : -1, fromLeft ? "lpush" : "rpush", words)];
  }
  const isBlocking = name !== fullName;
  const [key, ...popped] = isBlocking || name.endsWith("mpop") ? words : [request[1], ...words];
  const add = (command: string, args: readonly Bytes[]): readonly Bytes[] =>
    deadline > 0 ? script([key], 0, command, args) : [fromLatin1(command), key, ...args];
  if (group === "set") return batchesOf(popped, 1).map((batch) => add("sadd", batch));
  if (group !== "list") {
    // Members and scores alternate. A member that was added again keeps its new score.
    return batchesOf(popped.map((_, i) => popped[i ^ 1]), 2).map((batch) => add("zadd", [fromLatin1("nx"), ...batch]));
  }
  const numkeysAt = isBlocking ? 2 : 1;
  const isLeft = name === "lmpop" ? isWord(request[numkeysAt + 1 + int(request[numkeysAt])], "left") : name === "lpop";
  return batchesOf(popped.toReversed(), 1).map((batch) => add(isLeft ? "lpush" : "rpush", batch));
}

/** Splits elements of `width` words each, because one pop can return more than a request may hold. */
function batchesOf(words: readonly Bytes[], width: number): readonly (readonly Bytes[])[] {
  const batches: Bytes[][] = [];
  let bytes = Infinity;
  for (let at = 0; at < words.length; at += width) {
    const size = words[at + width - 1].length;
    if (bytes + size > MAX_BYTES || batches[batches.length - 1].length >= MAX_PUT_BACK_WORDS) {
      batches.push([]);
      bytes = 0;
    }
    batches[batches.length - 1].push(...words.slice(at, at + width));
    bytes += size;
  }
  return batches;
}
