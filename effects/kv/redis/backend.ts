// Submits Redis requests to the Raft node, as queries or proposals, and turns the node's results into Redis replies.
//
// A simple write is proposed as a typed command. Any other is proposed as a `Run` command, which the engine in the
// state machine executes. That needs a store with `keepsCollections`. With any other store, `fallback.ts` takes over.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type Clock, turnTime } from "../../base/clock/clock.ts";
import { UNKNOWN_CURSOR } from "../commands/scan.ts";
import { NO_SCRIPT } from "../commands/scripts.ts";
import { type Call, type CallLimits, DEFAULT_CALL_LIMITS } from "../engine/call.ts";
import type { Translation } from "../engine/context.ts";
import { isTooLong } from "../engine/definition.ts";
import { FAILURES } from "../engine/errors.ts";
import { error, type ErrorReply, type RespReply } from "../engine/reply.ts";
import { requestMemoryOf, WORD_BYTES } from "../machine/cluster_limits.ts";
import type { AppendValue, Expectation, KvReply } from "../machine/command.ts";
import type { SingleCommand } from "../machine/execute.ts";
import type { ClusterLimits, Read } from "../machine/query.ts";
import { shareBudget } from "../share_budget.ts";
import { type Action, type RunAlone, runAlone, type Write } from "./action.ts";
import { Allowances } from "./allowance.ts";
import type { Client } from "./client_state.ts";
import { INTERNAL_READ_ERROR, INTERNAL_WRITE_ERROR } from "./error_replies.ts";
import { Fallback } from "./fallback.ts";
import type { RespLimits } from "./limits.ts";
import { clusterTime, errorOf, type NodeAccess, writeLogs } from "./node_access.ts";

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
    if (E.isLeft(found)) return errorOf(found.left, this.#access, "read");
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
    if (command.type === "AppendValue") {
      return runAlone(async () => await this.#checkAppend(command) ?? this.write(write));
    }
    return write;
  }

  /** The action for a call that goes through the log. */
  callAction(call: Call): Write | RunAlone {
    return this.hasEngine ? this.#runAction(call) : runAlone(() => this.run(call));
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
    return E.isRight(result) ? reply(result.right) : errorOf(result.left, this.#access, "write");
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
    if (E.isLeft(result)) return calls.map(() => errorOf(result.left, this.#access, "read"));
    if (result.right.type !== "Replies") return calls.map(() => INTERNAL_READ_ERROR);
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
      reply: this.#replyOfSingleCall,
    };
  }

  readonly #replyOfSingleCall = (reply: KvReply): RespReply => {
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
