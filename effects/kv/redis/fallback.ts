// Runs scripts and transactions for a custom store that lacks `keepsCollections`. The usual command definitions run here
// on a copy of the keys, one call at a time. Their writes are then proposed as a transaction that expects every key read
// to be unchanged. Only strings are available.
import * as E from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Call } from "../engine/call.ts";
import { localRegistries } from "../engine/engine.ts";
import { runCall } from "../engine/run_call.ts";
import { FAILURES, replyOfError } from "../engine/errors.ts";
import { failure, NO_LIST, type RespReply } from "../engine/reply.ts";
import { awaited, Scheduler, type Steps } from "../engine/steps.ts";
import type { Expectation } from "../machine/command.ts";
import type { ScriptLog } from "../machine/events.ts";
import type { SingleCommand } from "../machine/execute.ts";
import type { Registries } from "../machine/registries.ts";
import { INTERNAL_WRITE_ERROR } from "./error_replies.ts";
import { errorOf, type NodeAccess, writeLogs } from "./node_access.ts";
import { LocalCopy } from "./local_copy.ts";

/** How long a call is retried while other clients keep changing its keys. */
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
    while (this.#access.clock.now() <= deadline) {
      const reply = yield* this.#attempt(call, watched);
      if (reply !== null) return reply;
    }
    return CONTENDED;
  }

  /** Runs the call on a fresh copy and proposes its writes. Returns null if a key that it read has changed meanwhile. */
  *#attempt(call: Call, watched: readonly Expectation[]): Steps<RespReply | null> {
    const access = this.#access;
    const copy = new LocalCopy(access);
    const { logs, reply, writes } = yield* this.#runOn(copy, call);
    if (copy.failure !== undefined) return copy.failure;

    // A call that wrote nothing is proposed too, because its reads may be stale.
    const expected = [...watched, ...copy.expected];
    const result = yield* awaited(
      access.node.propose({ type: "Transaction", cf: "default", expected, steps: writes, allOrNothing: true }),
    );
    if (E.isLeft(result)) return errorOf(result.left, access, writes.length > 0 ? "write" : "read");
    if (result.right.type !== "Executed") return INTERNAL_WRITE_ERROR;

    const { executed, replies, unexpected } = result.right;
    const hasReadStaleKey = unexpected !== undefined && unexpected >= watched.length;
    if (hasReadStaleKey) return null;
    writeLogs(access, logs);
    if (executed) return reply;
    const last = replies.at(-1);
    return last?.type === "Failed" ? FAILURES[last.reason] : NO_LIST;
  }

  *#runOn(copy: LocalCopy, call: Call): Steps<{ reply: RespReply; writes: SingleCommand[]; logs: ScriptLog[] }> {
    const { space } = copy;
    const writes: SingleCommand[] = [];
    const logs: ScriptLog[] = [];
    const prefetch = (keys: readonly Bytes[]): Promise<void> => copy.fetch(keys);
    const registries = [this.registries];
    const reply = yield* runCall({ space, now: space.time, registries, changes: [], logs, prefetch, writes }, call);
    yield* this.registries.pages.flush();
    return { reply, writes, logs };
  }
}
