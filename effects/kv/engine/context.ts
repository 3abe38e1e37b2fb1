// The `Context` that a Redis command's handler receives, and the `Collection` through which it reads and writes a hash,
// list, set, sorted set or stream. Everything that a write can observe here is the same on every replica.
//
// A call executes in one of three environments: in the log, as a query, or in the fallback. The fallback serves a
// cluster that cannot apply `Run` commands yet: it executes the call on fetched keys, and collects the writes as typed
// commands.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../core/entry.ts";
import { type Random, seededRandom } from "../../base/random/random.ts";
import type { Attributes, KeyType } from "../machine/attributes.ts";
import type { KeySpace } from "../machine/key_space.ts";
import type { KvReply } from "../machine/command.ts";
import type { KvEvent, ScriptLog } from "../machine/events.ts";
import { execute, type SingleCommand, type SingleReply } from "../machine/execute.ts";
import { eventsOf } from "../machine/key_changes.ts";
import { sizeOfEvent, toWatchers } from "../machine/watched_replies.ts";
import type { Registries } from "../machine/registries.ts";
import { ITEM_BYTES, Tree } from "../machine/tree.ts";
import { type Call, type CallLimits, DEFAULT_CALL_LIMITS } from "./call.ts";
import { type CommandInfo, type CommandTable, keysIn } from "./command_table.ts";
import { fail, replyOfError, WRONG_TYPE } from "./errors.ts";
import { NO_LIST, type RespReply } from "./reply.ts";
import { awaited, complete, isSteps, type Steps, type Work } from "./steps.ts";
import { hash48, withUint48 } from "./words.ts";

/** The arguments of a request, without the command name. */
export type Args = readonly Bytes[];

export type Handler = (context: Context, args: Args) => Work<RespReply>;

/** A request expressed as a typed command, and how to turn that command's reply into the client's. */
export interface Translation {
  readonly command: SingleCommand;
  readonly reply: (reply: KvReply) => RespReply;
}

export interface DataCommand extends CommandInfo {
  readonly subcommands?: readonly DataCommand[];
  /** Whether it must go through the log. */
  readonly isWrite: boolean;
  readonly run: Handler;
  /** If present, a plain request is proposed as a typed command, which is smaller and which older nodes can apply. */
  readonly translate?: (args: Args, limits: CallLimits) => Translation;
}

/** The state that a call executes against, and the lists that receive its output. */
export interface Environment {
  readonly space: KeySpace;
  /** The time that `TTL` and `TIME` use, in Unix milliseconds. */
  readonly now: number;
  /** The registries to look in. Only the first may be written. */
  readonly registries: readonly Registries[];
  /** Receives key changes and published messages. */
  readonly changes: KvEvent[];
  /** Receives the output of `redis.log`. */
  readonly logs: ScriptLog[];
  /** Outside the log: receives requests that replicate what was written to the local registries. */
  readonly followUps?: (readonly Bytes[])[];
  /** In the fallback: fetches keys before a command uses them. */
  readonly prefetch?: (keys: readonly Bytes[]) => Promise<void>;
  /** In the fallback: receives the writes. */
  readonly writes?: SingleCommand[];
}

/** The roots of a missing collection. These reserved pages are never written. */
const NO_ROOT = 1;

/** The view of the key space for one call: a request, a transaction or a script. */
export class Context {
  readonly space: KeySpace;
  readonly limits: CallLimits;
  isInScript = false;
  /** The deadline of the key that a pop has chosen. */
  poppedDeadline = Infinity;
  #random: Random | undefined;

  constructor(readonly environment: Environment, readonly commands: CommandTable<DataCommand>, readonly call: Call) {
    this.space = environment.space;
    this.limits = call.limits ?? DEFAULT_CALL_LIMITS;
  }

  /** Runs a command whose arity has been checked. */
  run(command: DataCommand, request: readonly Bytes[]): Work<RespReply> {
    const { prefetch } = this.environment;
    return prefetch === undefined
      ? this.#start(command, request)
      : this.#startAfter(prefetch(keysIn(command, request)), command, request);
  }

  *#startAfter(prefetched: Promise<void>, command: DataCommand, request: readonly Bytes[]): Steps<RespReply> {
    yield* awaited(prefetched);
    return yield* complete(this.#start(command, request));
  }

  #start(command: DataCommand, request: readonly Bytes[]): Work<RespReply> {
    try {
      const work = command.run(this, request.slice(1));
      return isSteps(work) ? withErrorReply(work) : work;
    } catch (cause) {
      return replyOfError(cause);
    }
  }

  /** The value of a string key. */
  string(key: Bytes): Bytes | undefined {
    return O.toUndefined(this.space.getString("default", key));
  }

  /** Executes a typed command. */
  *apply(command: SingleCommand): Steps<SingleReply> {
    const work = execute(this.space, command);
    const reply = isSteps(work) ? yield* work : work;
    const publicReply = toWatchers(command, reply);
    if (publicReply !== null) {
      for (const event of eventsOf({ command, reply: publicReply, time: this.space.time })) this.emit(event);
    }
    if (reply.type !== "Failed") this.environment.writes?.push(command);
    return reply;
  }

  /** Reports a change to watchers. */
  emit(event: KvEvent): void {
    this.space.journal.keep(sizeOfEvent(event));
    this.environment.changes.push(event);
  }

  /** The collection at `key`, for reading or removing. A missing key is an empty collection. */
  find(key: Bytes, type: KeyType): Collection {
    const attributes = this.space.describe(key);
    if (attributes !== undefined && attributes.type !== type) fail(WRONG_TYPE);
    return new Collection(
      this,
      key,
      attributes ?? { type, deadline: Infinity, root: NO_ROOT },
      attributes !== undefined,
    );
  }

  /** Like `find`, but elements can be added. */
  findOrCreate(key: Bytes, type: KeyType): Collection {
    const found = this.find(key, type);
    return found.exists ? found : this.create(key, type);
  }

  /** An empty collection, which replaces the key when `changed` is called. */
  create(key: Bytes, type: KeyType): Collection {
    if (this.environment.writes !== undefined) {
      fail(`the ${type} type needs a store with keepsCollections`);
    }
    const root = this.space.elements.allocate();
    this.space.elements.allocate(); // The secondary tree's root.
    return new Collection(this, key, { type, deadline: Infinity, root }, false);
  }

  /** The first non-empty collection among `keys`, for a pop. */
  *firstOf(keys: readonly Bytes[], type: KeyType): Steps<Collection | undefined> {
    for (const key of keys) {
      yield;
      const attributes = this.space.describe(key);
      if (attributes === undefined) continue;
      // A client that is already blocked keeps waiting if one of its keys gets another type.
      if (this.call.isRetry && attributes.type !== type) continue;
      this.poppedDeadline = attributes.deadline;
      return this.find(key, type);
    }
    return undefined;
  }

  /** The reply of a blocking command that found nothing. Scripts and transactions never wait. */
  block(timeoutMs: number, otherwise: RespReply = NO_LIST, retry: readonly Bytes[] = []): RespReply {
    return this.isInScript || this.call.multi ? otherwise : { type: "Blocked", timeoutMs, retry };
  }

  /** A number in [0, 1), seeded by the time and a replicated counter. */
  random(): number {
    const { now, registries } = this.environment;
    if (this.#random === undefined) {
      const counter = registries[0].pages.nextNumber();
      const hash = hash48(withUint48(counter, withUint48(now)));
      this.#random = seededRandom(Math.floor(hash / 0x1_0000)); // the upper 32 bits
    }
    return this.#random.next();
  }

  /** Looks a name up in one kind of registry. */
  lookUp(kind: Exclude<keyof Registries, "pages">, name: Bytes): Bytes | undefined {
    for (const registries of this.environment.registries) {
      const value = registries[kind].get(name);
      if (value !== undefined) return value;
    }
    return undefined;
  }
}

function* withErrorReply(steps: Steps<RespReply>): Steps<RespReply> {
  try {
    return yield* steps;
  } catch (cause) {
    return replyOfError(cause);
  }
}

/** A hash, list, set, sorted set or stream. */
export class Collection {
  /** One item per element. */
  readonly tree: Tree;
  /** A sorted set's order by score, or a stream's metadata. */
  readonly secondary: Tree;
  readonly #context: Context;
  readonly #attributes: Attributes;

  constructor(context: Context, readonly key: Bytes, attributes: Attributes, public exists: boolean) {
    const { elements, journal } = context.space;
    this.tree = new Tree(elements, attributes.root, journal);
    this.secondary = new Tree(elements, attributes.root + 1, journal);
    this.#context = context;
    this.#attributes = attributes;
  }

  get size(): number {
    return this.tree.size;
  }

  /** Whether bulk writes go by pages. The page layout is replicated state, so it changes only with the stored limits. */
  get fillsPages(): boolean {
    return this.#context.space.journal.limits !== undefined;
  }

  /** Counts the objects that a command creates for `count` elements towards the request's memory limit. */
  chargeElements(count: number): void {
    this.#context.space.journal.borrow(ITEM_BYTES * count);
  }

  /** Counts an element that was looked up alone. It costs more, because a view of it keeps its whole page in memory. */
  chargeLookup(): void {
    this.chargeElements(4);
  }

  /** Completes a write: creates the key or deletes it if it is empty, aborts its watchers and emits `event`. */
  changed(event: string): void {
    const context = this.#context;
    const { space } = context;
    const cf = "default";
    const { key } = this;
    const isEmpty = this.size === 0 && this.#attributes.type !== "stream";
    if (this.exists || !isEmpty) context.emit({ type: "Changed", cf, key, event });
    if (isEmpty) {
      if (!this.exists && !space.has(cf, key)) return;
      space.remove(cf, key);
      context.emit({ type: "Deleted", cf, key });
    } else if (this.exists) space.touch(key);
    else space.put(cf, key, NO_BYTES, this.#attributes);
    this.exists = !isEmpty;
  }
}
