// Submits Redis requests to the Raft node, as queries or proposals, and turns the node's results into Redis replies. A
// write takes one of three ways:
//
// - A simple one, such as `SET`, is translated to a typed `KvCommand` (`typedAction`).
// - Any other is proposed as a `Run` command that holds the request's words, and the Redis engine in the state machine
//   executes it (`callAction`). A `Call` is one such request, or the requests of one transaction.
// - A store that keeps no collections cannot execute `Run` commands, so `fallback.ts` emulates them there.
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
import type { AppendValue, Expectation, KvReply } from "../machine/command.ts";
import type { SingleCommand } from "../machine/execute.ts";
import type { Read } from "../machine/query.ts";
import { type Action, type RunAlone, runAlone, type Write } from "./action.ts";
import { Allowances } from "./allowance.ts";
import type { Client } from "./client_state.ts";
import { INTERNAL_READ_ERROR, INTERNAL_WRITE_ERROR } from "./error_replies.ts";
import { Fallback } from "./fallback.ts";
import type { RespLimits } from "./limits.ts";
import { MachineInfo } from "./machine_info.ts";
import { clusterTime, errorOf, type NodeAccess, writeLogs } from "./node_access.ts";

const cf = "default";
const STALE = { consistency: "stale" } as const;
const LINEARIZABLE = { consistency: "linearizable" } as const;

const EXCEEDS_MEMORY = error(
  "ERR the request needs more memory than the cluster allows (request-max-memory); nothing was changed",
);

/** How long a stale read waits for its follow-up writes. The read must also succeed without a quorum. */
const STALE_FOLLOW_UP_MS = 250;

export class Backend {
  readonly machine: MachineInfo;
  /** Limits how much a call may add to the store while a disk is nearly full. */
  readonly allowances: Allowances;
  readonly #access: NodeAccess;
  readonly #limits: RespLimits;
  /** Undefined if this server has the default limits, which the log then need not carry. */
  readonly #callLimits: CallLimits | undefined;
  readonly #fallback: Fallback;
  readonly #time: Pick<Clock, "now">;

  /** `memoryBytes` is this node's memory budget, or `Infinity`. */
  constructor(access: NodeAccess, limits: RespLimits, memoryBytes: number) {
    const names = Object.keys(DEFAULT_CALL_LIMITS) as (keyof CallLimits)[];
    this.#access = access;
    this.#limits = limits;
    this.#callLimits = names.every((name) => limits[name] === DEFAULT_CALL_LIMITS[name]) ? undefined : limits;
    this.#fallback = new Fallback(access);
    this.#time = turnTime({ now: () => clusterTime(access) });
    this.machine = new MachineInfo(access, this.#time, memoryBytes);
    this.allowances = new Allowances(() => access.node.status(), this.#time);
  }

  /**
   * Wraps requests in a call with this server's limits. The call of a client with the read-only token is marked
   * `isGuest`.
   */
  callOf(requests: Call["requests"], client?: Pick<Client, "rights">): Call {
    const call = this.#callLimits === undefined ? { requests } : { requests, limits: this.#callLimits };
    return client?.rights === "read" ? { ...call, isGuest: true } : call;
  }

  /**
   * Whether a request may be proposed as the typed `command`. If not, it must become a call, whose growth is measured.
   */
  mayTranslate(command: SingleCommand): boolean {
    return this.machine.lacksCollections || !this.allowances.mustMeasure(command);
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

  /**
   * The action for a call that writes. Until the store is known to keep collections, it runs alone, and `run` decides.
   */
  callAction(call: Call): Write | RunAlone {
    return this.machine.keepsCollections ? this.#runAction(call) : runAlone(() => this.run(call));
  }

  /** Executes a call. `expected` holds the watched keys of a store without collections. */
  async run(call: Call, expected: readonly Expectation[] = []): Promise<RespReply> {
    const refusal = await this.machine.probeStore();
    if (refusal !== undefined) return refusal;
    return this.machine.keepsCollections
      ? await this.write(this.#runAction(call))
      : await this.#fallback.run(call, expected);
  }

  async write({ command, reply }: Omit<Write, "type">): Promise<RespReply> {
    this.machine.refreshLimitsIfDue();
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
      const rights = calls[0].isGuest ? "read" : "write";
      await this.#proposeFollowUps(followUps, { rights }, stale ? STALE_FOLLOW_UP_MS : undefined);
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

  /**
   * Proposes the follow-ups of a read: the writes that it needs but cannot make, such as storing a `SCAN` cursor or a
   * script. Failures are ignored, because the client then only gets `NOSCRIPT` or an unknown cursor later.
   */
  async #proposeFollowUps(
    requests: Call["requests"],
    client: Pick<Client, "rights">,
    timeoutMs?: number,
  ): Promise<void> {
    await this.machine.probeStore();
    if (!this.machine.keepsCollections) return;
    const calls = requests.map((request) => this.callOf([request], client));
    await Promise.all(calls.map((call) => this.#access.node.propose(this.#runAction(call).command, { timeoutMs })));
  }

  /** A typed append carries no length limit, so this checks the value's length first. A stale read is close enough. */
  async #checkAppend(append: AppendValue): Promise<ErrorReply | undefined> {
    const { node } = this.#access;
    // The probe lets later appends become calls, which need no such check. This append does not depend on its result.
    await this.machine.probeStore();
    const found = await node.read({ type: "GetLengths", cf, keys: [append.key] }, STALE);
    const length = E.isRight(found) && found.right.type === "Lengths" ? found.right.lengths[0] : O.none;
    return isTooLong(append, length, this.#limits) ? FAILURES.TooLong : undefined;
  }
}
