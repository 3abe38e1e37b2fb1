// Runs scripts and transactions for a custom store that lacks `keepsCollections`. The usual command definitions run here
// on a copy of the keys, one call at a time. Their writes are then proposed as a transaction that expects every key read
// to be unchanged. Only strings are available.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import type { ReadOptions } from "../../runtime/node/contract/raft_node.ts";
import type { Call } from "../engine/call.ts";
import { localRegistries } from "../engine/engine.ts";
import { runCall } from "../engine/run_call.ts";
import { fail, FAILURES, replyOfError } from "../engine/errors.ts";
import { type ErrorReply, failure, NO_LIST, type RespReply } from "../engine/reply.ts";
import { awaited, Scheduler, type Steps } from "../engine/steps.ts";
import { asLatin1 } from "../engine/words.ts";
import { PLAIN_STRING } from "../machine/attributes.ts";
import type { Expectation } from "../machine/command.ts";
import type { ScriptLog } from "../machine/events.ts";
import type { SingleCommand } from "../machine/execute.ts";
import { KeySpace } from "../machine/key_space.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import type { Registries } from "../machine/registries.ts";
import type { Pairs, StoredFamily } from "../store/pair.ts";
import { PairsInMemory } from "../store/memory_store.ts";
import { INTERNAL_READ_ERROR, INTERNAL_WRITE_ERROR } from "./error_replies.ts";
import { clusterTime, errorOf, type NodeAccess, writeLogs } from "./node_access.ts";

const cf = "default";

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
      if (E.isLeft(result)) return errorOf(result.left, access, writes.length > 0 ? "write" : "read");
      if (result.right.type !== "Executed") return INTERNAL_WRITE_ERROR;
      const { executed, replies, unexpected } = result.right;
      const hasReadStaleKey = unexpected !== undefined && unexpected >= watched.length;
      if (hasReadStaleKey) continue;
      writeLogs(access, logs);
      const last = replies.at(-1);
      if (executed) return reply;
      return last?.type === "Failed" ? FAILURES[last.reason] : NO_LIST;
    }
    return CONTENDED;
  }
}

/** Reads the values and deadlines of keys atomically, or fails the command. */
export async function observeKeys(
  access: NodeAccess,
  keys: readonly Bytes[],
  options?: ReadOptions,
): Promise<Required<Omit<Expectation, "exists">>[]> {
  const found = await readOrFail(access, {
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

async function readOrFail(access: NodeAccess, query: KvQuery, options?: ReadOptions): Promise<KvAnswer> {
  const result = await access.node.read(query, options);
  return E.isRight(result) ? result.right : fail(errorOf(result.left, access, "read"));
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
  /** The number of fetched keys that exist in the real store. */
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
    const unknown = keys.filter((key) => this.#markFetched(key));
    if (unknown.length === 0 || this.#isCleared) return;
    for (
      const seen of await this.#recordingFailure(observeKeys(this.#access, unknown, { consistency: "stale" })) ?? []
    ) {
      this.expected.push(seen);
      if (O.isNone(seen.value)) continue;
      this.#existing++;
      // The key is validated as existing, so it must not look expired by this node's clock.
      const deadline = Math.max(O.toUndefined(seen.deadline) ?? Infinity, this.space.time + 1);
      this.space.put(cf, seen.key, seen.value.value, { ...PLAIN_STRING, deadline });
    }
  }

  /** Returns false if the key was fetched before. */
  #markFetched(key: Bytes): boolean {
    const name = asLatin1(key);
    if (this.#fetched.has(name)) return false;
    this.#fetched.add(name);
    return true;
  }

  /** Merges a page of the real store with the local writes. Keys that others add or delete meanwhile are not validated. */
  async #scan(start: Bytes, limit: number): Promise<Pairs> {
    const remote = await this.#recordingFailure(readOrFail(this.#access, { type: "Scan", cf, start, limit }));
    const local = this.#pairs.scan(cf, start, limit);
    if (remote?.type !== "Pairs") return local;
    // The merged page ends where the shorter of the two pages ends.
    const [end] = [remote.next, local.next].filter(O.isSome).map(({ value }) => value).sort((a, b) =>
      compareBytes(a, b)
    );
    const pairs = [...remote.pairs.filter(({ key }) => !this.#fetched.has(asLatin1(key))), ...local.pairs]
      .filter(({ key }) => end === undefined || compareBytes(key, end) < 0)
      .sort((a, b) => compareBytes(a.key, b.key));
    return { type: "Pairs", pairs, next: O.fromNullable(end) };
  }

  async #count(): Promise<number> {
    const remote = await this.#recordingFailure(readOrFail(this.#access, { type: "CountKeys", cf }));
    return (remote?.type === "Size" ? remote.count : 0) - this.#existing + this.#pairs.count(cf);
  }

  #recordingFailure<A>(read: Promise<A>): Promise<A | undefined> {
    return read.catch((cause) => {
      this.failure = replyOfError(cause);
      return undefined;
    });
  }
}
