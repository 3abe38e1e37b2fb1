// A temporary copy of some keys, on which `fallback.ts` runs a script or a transaction for a store that cannot run them
// itself. A key is fetched from the real store just before a command uses it, and writes change only the copy. The copy
// remembers what it fetched, so that the writes can be proposed on the condition that those keys are unchanged.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { compareBytes } from "../../base/bytes.ts";
import type { ReadOptions } from "../../runtime/node/contract/raft_node.ts";
import { fail, replyOfError } from "../engine/errors.ts";
import type { ErrorReply } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import { PLAIN_STRING } from "../machine/attributes.ts";
import type { Expectation } from "../machine/command.ts";
import { KeySpace } from "../machine/key_space.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import type { Pairs, StoredFamily } from "../store/pair.ts";
import { PairsInMemory } from "../store/memory_store.ts";
import { INTERNAL_READ_ERROR } from "./error_replies.ts";
import { clusterTime, errorOf, type NodeAccess } from "./node_access.ts";

const cf = "default";

/** The keys that one attempt has read, with its writes applied. */
export class LocalCopy {
  readonly space: KeySpace;
  /** The value and deadline that each fetched key had in the real store. */
  readonly expected: Expectation[] = [];
  /** Set if a read failed. A script could catch the error, so the attempt is discarded afterwards. */
  failure: ErrorReply | undefined;
  readonly #access: NodeAccess;
  readonly #pairs = new PairsInMemory();
  readonly #fetched = new Set<string>();
  /** The number of fetched keys that exist in the real store. */
  #existing = 0;
  /** Whether the call has deleted all keys, after which the real store no longer matters. */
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

  /** Copies the keys from the real store, unless they were fetched before. */
  async fetch(keys: readonly Bytes[]): Promise<void> {
    const unknown = keys.filter((key) => this.#markFetched(key));
    if (unknown.length === 0 || this.#isCleared) return;
    const observed = await this.#recordingFailure(observeKeys(this.#access, unknown, { consistency: "stale" }));
    for (const seen of observed ?? []) {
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
    const ends = [remote.next, local.next].filter(O.isSome).map(({ value }) => value);
    const end = ends.sort((a, b) => compareBytes(a, b)).at(0);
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
