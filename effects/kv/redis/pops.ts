// Proposes the pops of blocked clients so that no element is lost while this node runs.
//
// All pops that are due share one log entry. It goes through a session, which learns the reply even across a change of
// leader or a snapshot. If a client has disconnected by then, its elements are put back.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { ProposeError, Session } from "../../runtime/node/contract/raft_node.ts";
import { int } from "../commands/parse.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import { forProtocol, type RespReply } from "../engine/reply.ts";
import { fromLatin1, isWord } from "../engine/words.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { RESTORING_CALLS } from "../machine/growth.ts";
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
  /**
   * Maps a pop's reply to its key's deadline. A pop that empties the key deletes the TTL, which putting back restores.
   */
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
    // If the key has a TTL, the engine wraps the reply in a `Push`, together with the key's deadline.
    if (reply.type !== "Push" || reply.items[1].type !== "Integer") return reply;
    this.#deadlines.set(reply.items[0], Number(reply.items[1].value));
    return reply.items[0];
  }

  /** Reverts a pop whose reply cannot be delivered. Consecutive calls are executed in reverse order. */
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
          for (const item of group) if (!isRestoring(item)) item.resolve(refusal);
          group = group.filter(isRestoring);
        }
        const replies = await this.#propose(group);
        // The calls of an entry share its memory limit. Those that did not fit get another entry.
        this.#queue.unshift(...group.filter((_, i) => isLeftOver(replies[i])));
        for (const [i, { resolve }] of group.entries()) if (!isLeftOver(replies[i])) resolve(replies[i]);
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
    const refusal = await this.#backend.machine.probeStore();
    if (refusal !== undefined || !this.#backend.machine.keepsCollections) return refusal;
    if (O.isNone(node.status().lead)) {
      const reached = await node.read({ type: "Read", cf, calls: [] });
      if (E.isLeft(reached)) return errorOf(reached.left, this.#access, "read");
    }
    if (this.#session !== undefined || node.openSession === undefined) return undefined;
    const opened = await node.openSession({ timeoutMs: TIMEOUT_MS });
    if (E.isRight(opened)) this.#session = opened.right;
    else if (opened.left.type !== "Rejected" || opened.left.reason !== "TooManyKeys") {
      return errorOf(opened.left, this.#access, "read");
    }
    return undefined;
  }

  #takeGroup(): QueuedCall[] {
    const group: QueuedCall[] = [];
    let bytes = 0;
    while (this.#queue.length > 0 && group.length < MAX_CALLS) {
      const [next] = this.#queue;
      bytes += sizeOfCall(next.call);
      if (group.length > 0 && bytes > MAX_BYTES) break;
      const reply = next.withdrawn();
      if (reply === undefined) group.push(next);
      else next.resolve(reply);
      this.#queue.shift();
    }
    return group;
  }

  async #propose(group: readonly QueuedCall[]): Promise<readonly RespReply[]> {
    const { node } = this.#access;
    const calls = group.map(({ call }) => call);
    if (!this.#backend.machine.keepsCollections || calls.length === 0) {
      return await Promise.all(calls.map((item) => this.#backend.run(item)));
    }
    const command: KvCommand = { type: "Run", cf, calls: calls.map((call) => this.#backend.allowances.restrict(call)) };
    const proposer = this.#session ?? node;
    const result: Either<ProposeError, KvReply> = await proposer.propose(command, { timeoutMs: TIMEOUT_MS });
    if (E.isRight(result) && result.right.type === "Ran") return result.right.replies;
    return calls.map(() => E.isLeft(result) ? errorOf(result.left, this.#access, "write") : INTERNAL_WRITE_ERROR);
  }
}

/** The strings in a reply, in order. */
function wordsIn(general: RespReply): readonly Bytes[] {
  const reply = forProtocol(general, 2);
  if ("items" in reply) return reply.items.flatMap(wordsIn);
  return "bytes" in reply ? [reply.bytes] : [];
}

/** The requests that revert a pop. `deadline` is that of the popped key, or 0 if it had no TTL. */
function inverseOf(
  { name: fullName, group }: DataCommand,
  request: readonly Bytes[],
  reply: RespReply,
  deadline: number,
): readonly (readonly Bytes[])[] {
  const name = fullName.replace(/^b/, "");
  const words = wordsIn(reply);
  if (words.length === 0) return [];
  if (name === "lmove" || name === "rpoplpush") return [inverseOfMove(name, request, words, deadline)];

  // These replies begin with the key that was popped from.
  const isBlocking = name !== fullName;
  const [key, ...popped] = isBlocking || name.endsWith("mpop") ? words : [request[1], ...words];
  const add = (command: string, args: readonly Bytes[]): readonly Bytes[] =>
    deadline > 0 ? putBackScript({ keys: [key], deadline, command, args }) : [fromLatin1(command), key, ...args];
  if (group === "set") return batchesOf(popped, 1).map((batch) => add("sadd", batch));
  if (group !== "list") {
    // The reply has each member before its score, and ZADD the reverse. A member that was added again keeps its score.
    const scoresFirst = popped.map((_, i) => popped[i % 2 === 0 ? i + 1 : i - 1]);
    return batchesOf(scoresFirst, 2).map((batch) => add("zadd", [fromLatin1("nx"), ...batch]));
  }
  const numkeysAt = isBlocking ? 2 : 1;
  const isLeft = name === "lmpop" ? isWord(request[numkeysAt + 1 + int(request[numkeysAt])], "left") : name === "lpop";
  return batchesOf(popped.toReversed(), 1).map((batch) => add(isLeft ? "lpush" : "rpush", batch));
}

function inverseOfMove(
  name: string,
  request: readonly Bytes[],
  moved: readonly Bytes[],
  deadline: number,
): readonly Bytes[] {
  const fromLeft = name === "lmove" && isWord(request[3], "left");
  const toLeft = name === "rpoplpush" || isWord(request[4], "left");
  return putBackScript({
    keys: request.slice(1, 3),
    deadline,
    removeCount: toLeft ? 1 : -1,
    command: fromLeft ? "lpush" : "rpush",
    args: moved,
  });
}

/** The keys and arguments of `PUT_BACK`. */
interface PutBackInput {
  readonly keys: readonly Bytes[];
  readonly deadline: number;
  readonly removeCount?: number;
  readonly command: string;
  readonly args: readonly Bytes[];
}

function putBackScript({ keys, deadline, removeCount = 0, command, args }: PutBackInput): readonly Bytes[] {
  return [
    ...["eval", PUT_BACK, `${keys.length}`].map(fromLatin1),
    ...keys,
    ...[`${deadline}`, `${removeCount}`, command].map(fromLatin1),
    ...args,
  ];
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
