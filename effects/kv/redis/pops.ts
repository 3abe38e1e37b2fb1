// Proposes the pops of blocked clients so that no element is lost while this node runs.
//
// All pops that are due share one log entry. It goes through a session, which learns the reply even across a change of
// leader or a snapshot. If a client has disconnected by then, its elements are put back.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { ProposeError, Session } from "../../runtime/node/raft_node.ts";
import { int } from "../commands/parse.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import { forProtocol, type RespReply } from "../engine/reply.ts";
import { fromLatin1, isWord } from "../engine/words.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { RESTORING_CALLS } from "../machine/growth.ts";
import { LIMITS_VERSION } from "../share_budget.ts";
import type { Backend } from "./backend.ts";
import { INTERNAL_WRITE_ERROR, isLeftOver } from "./error_replies.ts";
import { errorOf, type NodeAccess } from "./node_access.ts";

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

export class Pops {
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
        const replies = refusal === undefined ? await this.#propose(group) : group.map(() => refusal);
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
    const hasTickets = (node.status().clusterVersion ?? 0) >= LIMITS_VERSION;
    const calls = group.map(({ call }) => hasTickets ? call : { ...call, ticket: undefined });
    if (!this.#backend.hasEngine || calls.length === 0) {
      return await Promise.all(calls.map((one) => this.#backend.run(one)));
    }
    const result: Either<ProposeError, KvReply> = await (this.#session ?? node)
      .propose({ type: "Run", cf, calls }, { timeoutMs: TIMEOUT_MS });
    if (E.isRight(result) && result.right.type === "Ran") return result.right.replies;
    return calls.map(() => E.isLeft(result) ? errorOf(result.left, this.#access, true) : INTERNAL_WRITE_ERROR);
  }
}

/** The strings in a reply, in order. */
function wordsIn(general: RespReply): readonly Bytes[] {
  const reply = forProtocol(general, 2);
  return "items" in reply ? reply.items.flatMap(wordsIn) : "bytes" in reply ? [reply.bytes] : [];
}

/** The requests that revert a pop. */
function inverseOf(
  { name: fullName, group }: DataCommand,
  request: readonly Bytes[],
  reply: RespReply,
  deadline: number,
): readonly (readonly Bytes[])[] {
  const [name, words] = [fullName.replace(/^b/, ""), wordsIn(reply)];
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
  for (let at = 0, bytes = Infinity; at < words.length; at += width) {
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
