// Submits requests to the node, in the form that its store supports.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import { type Clock, dateOf, turnTime } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { ProposeError, RaftNode, ReadOptions } from "../../runtime/node/contract/raft_node.ts";
import { UNKNOWN_CURSOR } from "../commands/scan.ts";
import { NO_SCRIPT } from "../commands/scripts.ts";
import { type Call, type CallLimits, DEFAULT_CALL_LIMITS } from "../engine/call.ts";
import type { Translation } from "../engine/context.ts";
import { isTooLong } from "../engine/definition.ts";
import { localRegistries, runCall } from "../engine/engine.ts";
import { fail, FAILURES, replyOfError } from "../engine/errors.ts";
import { error, type ErrorReply, failure, NO_LIST, type RespReply } from "../engine/reply.ts";
import { awaited, Scheduler, type Steps } from "../engine/steps.ts";
import { asLatin1 } from "../engine/words.ts";
import { PLAIN_STRING } from "../machine/attributes.ts";
import { requestMemoryOf, WORD_BYTES } from "../machine/cluster_limits.ts";
import type { AppendValue, Expectation, KvCommand, KvReply } from "../machine/command.ts";
import type { ScriptLog } from "../machine/events.ts";
import type { SingleCommand } from "../machine/execute.ts";
import { KeySpace } from "../machine/key_space.ts";
import type { ClusterLimits, KvAnswer, KvQuery, Read } from "../machine/query.ts";
import type { Registries } from "../machine/registries.ts";
import { shareBudget } from "../share_budget.ts";
import type { Pairs, StoredFamily } from "../store/pair.ts";
import { PairsInMemory } from "../store/memory_store.ts";
import { type Action, alone, type RunAlone, type Write } from "./action.ts";
import { Allowances } from "./allowance.ts";
import type { Client } from "./client_state.ts";
import { type ClientAddress, INTERNAL_READ_ERROR, INTERNAL_WRITE_ERROR, proposeError } from "./error_replies.ts";
import type { RespLimits } from "./limits.ts";

/** The node behind a Redis server. */
export type RespNode =
  & Pick<
    RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>,
    "id" | "propose" | "read" | "status" | "transferLeadership" | "changeMembers" | "compact" | "repairFrom" | "watch"
  >
  & Partial<Pick<RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>, "openSession">>
  & {
    /** The cluster's time in Unix milliseconds. Default: the server's clock. */
    now?(): number;
  };

export interface NodeAccess {
  readonly node: RespNode;
  readonly clock: Clock;
  /** Where clients reach a node, for `NOTLEADER`. */
  readonly clientAddress?: ClientAddress;
  readonly logger?: Logger;
}

export function clusterTime({ clock, node }: NodeAccess): number {
  return node.now?.() ?? dateOf(clock);
}

export function errorOf(
  cause: ProposeError,
  { clientAddress = () => O.none }: NodeAccess,
  isWrite: boolean,
): ErrorReply {
  return proposeError(cause, isWrite, clientAddress);
}

function writeLogs({ logger }: NodeAccess, logs: readonly ScriptLog[] = []): void {
  for (const { level, text } of logs) logger?.log(level, "Script output", { text });
}

const cf = "default";
const STALE = { consistency: "stale" } as const;
const LINEARIZABLE = { consistency: "linearizable" } as const;

const EXCEEDS_MEMORY = error(
  "ERR the request needs more memory than the cluster allows (request-max-memory); nothing was changed",
);

/** How long a stale read waits to replicate its cursor. It must also work without a quorum. */
const STALE_FOLLOW_UP_MS = 250;

/** How often a server with writes looks for changed limits. */
const LIMITS_CHECK_MS = 1_000;

export class Backend {
  /** Whether `Run` entries are known to be supported. It never becomes false again. */
  hasEngine = false;
  /** The most words in a request, because every replica has to decode them. */
  maxWords: number;
  readonly memoryBytes: number;
  #limitsCheckedAt = -Infinity;
  /** Whether the store has turned out to lack `keepsCollections`. */
  #lacksEngine = false;
  readonly allowances: Allowances;
  readonly #access: NodeAccess;
  readonly #limits: RespLimits;
  readonly #callLimits: CallLimits | undefined;
  readonly #fallback: Fallback;
  readonly #time: Pick<Clock, "now">;

  constructor(access: NodeAccess, limits: RespLimits, memoryBytes: number) {
    const names = Object.keys(DEFAULT_CALL_LIMITS) as (keyof CallLimits)[];
    this.#access = access;
    this.#limits = limits;
    this.memoryBytes = memoryBytes;
    this.maxWords = memoryBytes === Infinity ? Infinity : Math.floor(requestMemoryOf(memoryBytes) / WORD_BYTES);
    this.#callLimits = names.every((name) => limits[name] === DEFAULT_CALL_LIMITS[name]) ? undefined : limits;
    this.#fallback = new Fallback(access);
    this.#time = turnTime({ now: () => clusterTime(access) });
    this.allowances = new Allowances(() => access.node.status(), this.#time);
  }

  /** A call with this server's limits. */
  callOf(requests: Call["requests"], client?: Pick<Client, "rights">): Call {
    const call = this.#callLimits === undefined ? { requests } : { requests, limits: this.#callLimits };
    return client?.rights === "read" ? { ...call, isGuest: true } : call;
  }

  /** Finds out whether the store keeps collections. Returns an error if the node cannot answer. */
  async probe(): Promise<ErrorReply | undefined> {
    if (this.hasEngine || this.#lacksEngine) return undefined;
    const { node } = this.#access;
    const found = await node.read({ type: "Read", cf, calls: [] }, STALE);
    if (E.isLeft(found)) return errorOf(found.left, this.#access, false);
    this.#lacksEngine = found.right.type !== "Replies" || !found.right.keepsCollections;
    if (this.hasEngine || this.#lacksEngine) return undefined;
    await this.checkLimits(true);
    this.hasEngine = true;
    return undefined;
  }

  /** Shares this node's budget if needed, and returns the cluster's limits. */
  async checkLimits(required: boolean = this.hasEngine): Promise<ClusterLimits | undefined> {
    this.#limitsCheckedAt = this.#time.now();
    const limits = await shareBudget(this.#access.node, this.memoryBytes, required);
    if (limits !== undefined) this.maxWords = limits.isStrict ? Math.floor(limits.memoryBytes / WORD_BYTES) : Infinity;
    return limits;
  }

  /** Whether a request that translates to `command` may be proposed as that command. */
  mayTranslate(command: SingleCommand): boolean {
    return this.#lacksEngine || !this.allowances.mustMeasure(command);
  }

  /** The action for a request that translates to a typed command. */
  typedAction({ command, reply }: Translation): Action {
    if (command.type === "Set" && command.condition === "always" && !command.returnOld) return { type: "Put", command };
    // The length of a string is checked before it is proposed, so `TooLong` can only mean the memory limit.
    const toReply = (result: KvReply): RespReply =>
      result.type === "Failed" && result.reason === "TooLong" ? EXCEEDS_MEMORY : reply(result);
    const write: Write = { type: "Write", command, reply: toReply };
    if (command.type === "AppendValue") return alone(async () => await this.#checkAppend(command) ?? this.write(write));
    return write;
  }

  /** The action for a call that goes through the log. */
  callAction(call: Call): Write | RunAlone {
    return this.hasEngine ? this.#runAction(call) : alone(() => this.run(call));
  }

  /** Executes a call. `expected` holds the watched keys of a store without collections. */
  async run(call: Call, expected: readonly Expectation[] = []): Promise<RespReply> {
    const refusal = await this.probe();
    if (refusal !== undefined) return refusal;
    return this.hasEngine ? await this.write(this.#runAction(call)) : await this.#fallback.run(call, expected);
  }

  async write({ command, reply }: Omit<Write, "type">): Promise<RespReply> {
    if (Math.abs(this.#time.now() - this.#limitsCheckedAt) > LIMITS_CHECK_MS) this.checkLimits().catch(() => {});
    const result = await this.#access.node.propose(command);
    return E.isRight(result) ? reply(result.right) : errorOf(result.left, this.#access, true);
  }

  /** Answers at least the first call, and stops early when the replies fill the client's buffer. */
  async read(calls: readonly Call[], stale: boolean): Promise<readonly RespReply[]> {
    const query: Read = {
      type: "Read",
      cf,
      calls,
      maxBytes: this.#limits.maxUnwrittenBytes,
      now: this.#time.now(),
    };
    const result = await this.#access.node.read(query, stale ? STALE : LINEARIZABLE);
    if (E.isLeft(result) || result.right.type !== "Replies") {
      return calls.map(() => E.isLeft(result) ? errorOf(result.left, this.#access, false) : INTERNAL_READ_ERROR);
    }
    const { followUps, logs, replies } = result.right;
    // Another node may have issued the cursor or loaded the script a moment ago.
    if (stale && (replies.includes(UNKNOWN_CURSOR) || replies.includes(NO_SCRIPT))) {
      return await this.read(calls, false);
    }
    if (logs.length > 0) writeLogs(this.#access, logs);
    if (followUps.length > 0) {
      await this.probe();
      if (this.hasEngine) await this.#replicate(followUps, calls[0].isGuest, stale ? STALE_FOLLOW_UP_MS : undefined);
    }
    return replies;
  }

  #runAction(call: Call): Write {
    return {
      type: "Write",
      command: { type: "Run", cf, calls: [this.allowances.restrict(call)] },
      reply: this.#onlyReply,
    };
  }

  readonly #onlyReply = (reply: KvReply): RespReply => {
    if (reply.type !== "Ran") return INTERNAL_WRITE_ERROR;
    writeLogs(this.#access, reply.logs);
    return reply.replies[0];
  };

  /** A failure is harmless: the client later gets `NOSCRIPT` or an unknown cursor. */
  async #replicate(requests: Call["requests"], isGuest = false, timeoutMs?: number): Promise<void> {
    const calls = requests.map((request) => this.callOf([request], { rights: isGuest ? "read" : "write" }));
    await Promise.all(calls.map((call) => this.#access.node.propose(this.#runAction(call).command, { timeoutMs })));
  }

  /** A typed append carries no limit. A stale length is close enough to enforce one. */
  async #checkAppend(append: AppendValue): Promise<ErrorReply | undefined> {
    const { node } = this.#access;
    await this.probe();
    const found = await node.read({ type: "GetLengths", cf, keys: [append.key] }, STALE);
    const length = E.isRight(found) && found.right.type === "Lengths" ? found.right.lengths[0] : O.none;
    return isTooLong(append, length, this.#limits) ? FAILURES.TooLong : undefined;
  }
}

// Runs scripts and transactions for a custom store that lacks `keepsCollections`. The usual command definitions run here
// on a copy of the keys, one call at a time. Their writes are then proposed as a transaction that expects every key read
// to be unchanged. Only strings are available.

const RETRY_MS = 5_000;
const CONTENDED = failure("TRYAGAIN not executed: other clients keep changing the same keys");

export class Fallback {
  /** The scripts and cursors that this node knows. */
  readonly registries: Registries = localRegistries();
  readonly #access: NodeAccess;
  readonly #scheduler: Scheduler;

  constructor(access: NodeAccess) {
    this.#access = access;
    this.#scheduler = new Scheduler(access.clock);
  }

  /** The reply is `NoList` if one of the `watched` expectations does not hold. */
  async run(call: Call, watched: readonly Expectation[]): Promise<RespReply> {
    try {
      return await this.#scheduler.run(this.#retry(call, watched, this.#access.clock.now() + RETRY_MS));
    } catch (cause) {
      return replyOfError(cause);
    }
  }

  *#retry(call: Call, watched: readonly Expectation[], deadline: number): Steps<RespReply> {
    const access = this.#access;
    while (access.clock.now() <= deadline) {
      const copy = new LocalCopy(access);
      const { space } = copy;
      const writes: SingleCommand[] = [];
      const logs: ScriptLog[] = [];
      const prefetch = (keys: readonly Bytes[]): Promise<void> => copy.fetch(keys);
      const reply = yield* runCall({
        space,
        now: space.time,
        registries: [this.registries],
        changes: [],
        logs,
        prefetch,
        writes,
      }, call);
      yield* this.registries.pages.flush();
      if (copy.failure !== undefined) return copy.failure;
      const expected = [...watched, ...copy.expected];
      // This also validates a call that wrote nothing, because its reads may be stale.
      const result = yield* awaited(
        access.node.propose({ type: "Transaction", cf, expected, steps: writes, allOrNothing: true }),
      );
      if (E.isLeft(result)) return errorOf(result.left, access, writes.length > 0);
      if (result.right.type !== "Executed") return INTERNAL_WRITE_ERROR;
      const { executed, replies, unexpected } = result.right;
      if (unexpected !== undefined && unexpected >= watched.length) continue;
      writeLogs(access, logs);
      const last = replies.at(-1);
      if (executed) return reply;
      return last?.type === "Failed" ? FAILURES[last.reason] : NO_LIST;
    }
    return CONTENDED;
  }
}

/** Reads the values and deadlines of keys atomically, or fails the command. */
export async function observe(
  access: NodeAccess,
  keys: readonly Bytes[],
  options?: ReadOptions,
): Promise<Required<Omit<Expectation, "exists">>[]> {
  const found = await ask(access, {
    type: "AskAll",
    cf,
    queries: [{ type: "Get", cf, keys }, { type: "GetDeadlines", cf, keys }],
  }, options);
  const [values, deadlines] = found.type === "Answers" ? found.answers : [];
  if (values?.type !== "Values" || deadlines?.type !== "Deadlines") fail(INTERNAL_READ_ERROR);
  return keys.map((key, i) => ({
    key,
    value: values.values[i],
    deadline: O.filter<number>(Number.isFinite)(deadlines.deadlines[i]),
  }));
}

async function ask(access: NodeAccess, query: KvQuery, options?: ReadOptions): Promise<KvAnswer> {
  const result = await access.node.read(query, options);
  return E.isRight(result) ? result.right : fail(errorOf(result.left, access, false));
}

/** The keys that one attempt has read, with its writes applied. */
class LocalCopy {
  readonly space: KeySpace;
  readonly expected: Expectation[] = [];
  /** Set if a read failed. A script could catch the error, so the attempt is discarded afterwards. */
  failure: ErrorReply | undefined;
  readonly #access: NodeAccess;
  readonly #pairs = new PairsInMemory();
  readonly #fetched = new Set<string>();
  #existing = 0;
  #isCleared = false;

  constructor(access: NodeAccess) {
    const pairs = this.#pairs;
    const isPartial = (family: StoredFamily): boolean => family === cf && !this.#isCleared;
    this.#access = access;
    this.space = new KeySpace({
      keepsAttributes: true,
      get: pairs.get.bind(pairs),
      put: pairs.put.bind(pairs),
      remove: pairs.remove.bind(pairs),
      clear: (family) => {
        this.#isCleared = true;
        return pairs.clear(family);
      },
      scan: (family, start, limit) => isPartial(family) ? this.#scan(start, limit) : pairs.scan(family, start, limit),
      count: (family) => isPartial(family) ? this.#count() : pairs.count(family),
    });
    this.space.time = clusterTime(access);
  }

  async fetch(keys: readonly Bytes[]): Promise<void> {
    const unknown = keys.filter((key) => this.#fetched.size < this.#fetched.add(asLatin1(key)).size);
    if (unknown.length === 0 || this.#isCleared) return;
    for (const seen of await this.#recorded(observe(this.#access, unknown, { consistency: "stale" })) ?? []) {
      this.expected.push(seen);
      if (O.isNone(seen.value)) continue;
      this.#existing++;
      // The key is validated as existing, so it must not look expired by this node's clock.
      const deadline = Math.max(O.toUndefined(seen.deadline) ?? Infinity, this.space.time + 1);
      this.space.put(cf, seen.key, seen.value.value, { ...PLAIN_STRING, deadline });
    }
  }

  /** Keys that others add or delete meanwhile are not validated. */
  async #scan(start: Bytes, limit: number): Promise<Pairs> {
    const remote = await this.#recorded(ask(this.#access, { type: "Scan", cf, start, limit }));
    const local = this.#pairs.scan(cf, start, limit);
    if (remote?.type !== "Pairs") return local;
    const [end] = [remote.next, local.next].filter(O.isSome).map(({ value }) => value).sort((a, b) =>
      compareBytes(a, b)
    );
    const pairs = [...remote.pairs.filter(({ key }) => !this.#fetched.has(asLatin1(key))), ...local.pairs]
      .filter(({ key }) => end === undefined || compareBytes(key, end) < 0)
      .sort((a, b) => compareBytes(a.key, b.key));
    return { type: "Pairs", pairs, next: O.fromNullable(end) };
  }

  async #count(): Promise<number> {
    const remote = await this.#recorded(ask(this.#access, { type: "CountKeys", cf }));
    return (remote?.type === "Size" ? remote.count : 0) - this.#existing + this.#pairs.count(cf);
  }

  #recorded<A>(read: Promise<A>): Promise<A | undefined> {
    return read.catch((cause) => {
      this.failure = replyOfError(cause);
      return undefined;
    });
  }
}
