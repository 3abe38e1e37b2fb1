// Applies RaftKV's commands and answers its queries. Typed commands go to `execute.ts`, typed queries to
// `answer_query.ts`, and Redis requests to the engine. The methods that may take long are generators (`Steps`), which
// yield where other tasks may run.
import type { Bytes } from "../../../core/entry.ts";
import type { Batch, QueriedAt } from "../../machine/state_machine.ts";
import { CommandEngine } from "../engine/engine.ts";
import { awaited, isSteps, type Steps, type Work } from "../engine/steps.ts";
import { answerQuery } from "./answer_query.ts";
import type { KvCommand, KvReply } from "./command.ts";
import { execute } from "./execute.ts";
import { executeLimited, transact } from "./transact.ts";
import { withoutDetails } from "./watched_replies.ts";
import type { KeySpace } from "./key_space.ts";
import type { KvAnswer, KvQuery } from "./query.ts";
import { ExpiredKeys } from "./expired_keys.ts";
import type { KeyDeleted } from "./events.ts";
import type { Pages } from "./pages.ts";
import type { KvStore } from "../store/store.ts";

/** How often an idle leader appends a timestamp while deleted collections are being reclaimed. */
const GARBAGE_INTERVAL_MS = 50;

const AMPLIFYING: ReadonlySet<string> = new Set(["Run", "Transaction", "Copy", "AppendValue", "SetRange", "SetBit"]);

/** Whether a command's writes or reply can be much larger than the command itself. */
export function mayAmplify(command: KvCommand): boolean {
  return "returnOld" in command ? command.returnOld : command.type === "Take" || AMPLIFYING.has(command.type);
}

/** Executes batches and queries on a key space. Its generators must run one at a time. */
export class KvExecutor {
  readonly #store: KvStore;
  readonly #space: KeySpace;
  readonly #engine: CommandEngine;
  /** The pages of collections and of registries, which are flushed after each batch. */
  readonly #allPages: readonly Pages[];
  readonly #recentlyExpired = new ExpiredKeys();
  /** The log time of the last batch. */
  #appliedTime = 0;
  /** Whether the pages of deleted collections wait to be freed. */
  #hasGarbage = false;
  /** The keys that expired at the start of the last batch. */
  #sweptKeys: readonly Bytes[] = [];
  /** Maps the last batch's replies to their forms with the details that watchers need, where the two differ. */
  readonly #detailedReplies = new Map<KvReply, KvReply>();

  constructor(store: KvStore, space: KeySpace) {
    this.#store = store;
    this.#space = space;
    this.#engine = new CommandEngine(space);
    this.#allPages = [space.elements, space.registries.pages];
  }

  /** The result is a promise if the store commits asynchronously. The scheduler need not wait for that. */
  *apply(batch: Batch<KvCommand, KvReply>): Steps<readonly KvReply[] | Promise<readonly KvReply[]>> {
    const { commands, index, time = this.#appliedTime, stamped = time !== this.#appliedTime } = batch;
    this.#space.time = time;
    this.#appliedTime = time;
    // Batch boundaries differ between replicas, but a timestamp starts a batch on all of them.
    this.#sweptKeys = stamped ? yield* this.#space.sweep() : [];
    for (const key of this.#sweptKeys) this.#recentlyExpired.add(key);

    const replies: KvReply[] = [];
    if (this.#detailedReplies.size > 0) this.#detailedReplies.clear();
    for (const command of commands) {
      const work = this.#start(command);
      replies.push(this.#setDetailsAside(isSteps(work) ? yield* work : work));
      if (replies.length < commands.length) yield;
    }

    for (const pages of this.#allPages) if (pages.isDirty) yield* pages.flush();
    this.#hasGarbage = this.#allPages.some((pages) => pages.hasGarbage);
    const store = this.#store;
    const records = batch.records(replies);
    const committing = store.commit(index, store.durability === undefined ? [] : records);
    return committing?.then(() => replies) ?? replies;
  }

  *answer(query: KvQuery, at: QueriedAt | undefined): Steps<KvAnswer> {
    this.#space.time = at?.time ?? this.#appliedTime;
    if (query.type === "GetExpired") return this.#recentlyExpired.after(query.after);
    return yield* query.type === "Read" ? this.#engine.read(query) : answerQuery(this.#space, query);
  }

  /** Lets `replace` change the store's content, and then drops everything that was cached from it. */
  *replaceState(replace: () => Promise<void>): Steps<void> {
    yield* awaited(replace());
    this.#space.reset();
  }

  /** The log time at which a key expires or more garbage should be freed, or null if there is no such work. */
  nextDue(): number | null {
    const garbageAt = this.#hasGarbage ? this.#appliedTime + GARBAGE_INTERVAL_MS : Infinity;
    const next = Math.min(this.#space.nextDeadline, garbageAt);
    return next < Infinity ? next : null;
  }

  /** A reply of the last batch, with the details that watchers need. */
  withDetails(reply: KvReply): KvReply {
    return this.#detailedReplies.get(reply) ?? reply;
  }

  /** The keys that expired at the start of the last batch, as a reply for watchers. Undefined if there were none. */
  expiryOfLastBatch(): KvReply | undefined {
    if (this.#sweptKeys.length === 0) return undefined;
    const changes = this.#sweptKeys.map((key): KeyDeleted => ({ type: "Deleted", cf: "default", key }));
    return { type: "Ran", replies: [], changes };
  }

  #start(command: KvCommand): Work<KvReply> {
    if (command.type === "Run") return this.#engine.apply(command);
    if (command.type === "Transaction") return transact(this.#space, command);
    return mayAmplify(command) ? executeLimited(this.#space, command) : execute(this.#space, command);
  }

  /** Returns the reply for the proposer, and remembers the detailed one for `withDetails`. */
  #setDetailsAside(detailed: KvReply): KvReply {
    const reply = withoutDetails(detailed);
    if (reply !== detailed) this.#detailedReplies.set(reply, detailed);
    return reply;
  }
}
