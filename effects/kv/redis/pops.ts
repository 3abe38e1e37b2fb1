// Proposes the pops of blocked clients so that no element is lost while this node runs.
//
// All pops that are due share one log entry. It goes through a session, which learns the reply even across a change of
// leader or a snapshot. If a client has disconnected by then, its elements are put back.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { ProposeError, Session } from "../../runtime/node/contract/raft_node.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import type { DataCommand } from "../engine/context.ts";
import type { RespReply } from "../engine/reply.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { RESTORING_CALLS } from "../machine/growth.ts";
import type { Backend } from "./backend.ts";
import { INTERNAL_WRITE_ERROR, isLeftOver } from "./error_replies.ts";
import { errorOf, type NodeAccess } from "./node_access.ts";
import { inverseOf } from "./inverse_pop.ts";

const cf = "default";
/** The limits of one log entry of pops. */
const MAX_CALLS = 1_024;
const MAX_BYTES = 1 << 20;
/** Giving up would lose the elements. Clients are disconnected much earlier if the cluster is unreachable. */
const TIMEOUT_MS = 600_000;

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

  /** Proposes the queued calls, one log entry at a time. */
  async #proposeAll(): Promise<void> {
    if (this.#isProposing) return;
    this.#isProposing = true;
    while (this.#queue.length > 0) {
      // The calls that an exception fails. Until a group has been taken, these are all queued calls.
      let group = this.#queue;
      try {
        const refusal = await this.#prepare();
        group = this.#takeGroup();
        if (refusal !== undefined) group = refusePops(group, refusal);
        this.#settle(group, await this.#propose(group));
      } catch (cause) {
        this.#access.logger?.log("error", "A request failed with an internal error", { cause: String(cause) });
        for (const { resolve } of group.splice(0)) resolve(INTERNAL_WRITE_ERROR);
      }
    }
    this.#isProposing = false;
  }

  /** The calls of a log entry share its memory limit. Those that did not fit are queued again, for another entry. */
  #settle(group: readonly QueuedCall[], replies: readonly RespReply[]): void {
    this.#queue.unshift(...group.filter((_, i) => isLeftOver(replies[i])));
    for (const [i, { resolve }] of group.entries()) if (!isLeftOver(replies[i])) resolve(replies[i]);
  }

  /** Returns an error if pops cannot be proposed now. Without a leader, that takes the usual timeout. */
  async #prepare(): Promise<RespReply | undefined> {
    const { node } = this.#access;
    const refusal = await this.#backend.machine.probeStore();
    if (refusal !== undefined || !this.#backend.machine.keepsCollections) return refusal;
    if (O.isNone(node.status().lead)) {
      // An empty linearizable read waits for a leader.
      const reached = await node.read({ type: "Read", cf, calls: [] });
      if (E.isLeft(reached)) return errorOf(reached.left, this.#access, "read");
    }
    if (this.#session !== undefined || node.openSession === undefined) return undefined;
    const opened = await node.openSession({ timeoutMs: TIMEOUT_MS });
    if (E.isRight(opened)) {
      this.#session = opened.right;
      return undefined;
    }
    // If the cluster has no room for another session, pops are proposed without one.
    const isFull = opened.left.type === "Rejected" && opened.left.reason === "TooManyKeys";
    return isFull ? undefined : errorOf(opened.left, this.#access, "read");
  }

  /** Removes the calls for one log entry from the queue, and answers those that were withdrawn. */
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

/** Answers the pops with `refusal`, and returns the calls that put elements back. Refusing those would lose elements. */
function refusePops(group: readonly QueuedCall[], refusal: RespReply): QueuedCall[] {
  const isRestoring = ({ call }: QueuedCall): boolean => RESTORING_CALLS.has(call.requests);
  for (const item of group) if (!isRestoring(item)) item.resolve(refusal);
  return group.filter(isRestoring);
}
