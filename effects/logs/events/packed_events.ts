// Stores events as rows of integers. The checker makes many passes over a log, and as objects a million RPCs take over
// a gigabyte. A line of `recordLog` takes about ten bytes here.
//
// Most events differ from an earlier one only in their line, time, terms, indexes and entries. A row holds those, and
// refers to the earlier event, its template, for all other fields. A new field of a message, a reply or an RPC must get
// a column, or be added to the values that select the template. For messages, the compiler enforces that.
import * as O from "fp-ts/lib/Option.js";
import type { Entry, EntryId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";
import { extraOf, type FlagName, flagsOf, type HasOnly, type HeaderName } from "../../wire/message_table.ts";
import { isSameEntry } from "../../checks/entries.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import { PackedNumbers } from "../../base/collections/packed_numbers.ts";
import { LeftOut } from "../../wire/left_out.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { detached, type Events, type Happened, type LogEvent, type Reply } from "./log_event.ts";
import type { LoggedRpc, RpcRequest } from "./logged_rpc.ts";
import type { MessageStore } from "./message_store.ts";

/** Each follower gets a copy of an entry, and retries make more. They are shared within this range of indexes. */
const RECENT_ENTRIES = 4_096;

interface Template extends Pick<LogEvent, "node" | "resembles" | "writer"> {
  /** Null if the row's detail is the whole `happened`. */
  readonly like: Happened | null;
  readonly hasTime: boolean;
  readonly hasCause: boolean;
  /** Whether the fields of the message are in the store. */
  readonly isStored: boolean;
}

/** A tree that finds a template by the values of its fields, one after the other. */
interface Branch {
  template: number | undefined;
  readonly next: Map<unknown, Branch>;
}

function newBranch(): Branch {
  return { template: undefined, next: new Map() };
}

/** A column that only some rows set. The others repeat the previous value, which takes no room. */
class Column extends PackedNumbers {
  #latest = 0;

  set(row: number, value: number): void {
    while (this.length < row) this.push(this.#latest);
    this.#latest = value;
    this.push(this.#latest);
  }
}

const NO_ENTRIES: readonly Entry[] = [];

export class EventPacker {
  #length = 0;
  readonly #store: MessageStore | null;
  readonly #templates: Template[] = [];
  readonly #tree: Branch = newBranch();
  /** The entries of appends, and whatever else is neither a number nor in the store. */
  readonly #objects: unknown[] = [];
  /** By row, where the log has them. */
  readonly #ids: string[] = [];
  /** By index modulo their number: the latest entries, and the latest lists that start there. */
  readonly #recentEntries = new Map<number, Entry>();
  readonly #recentLists = new Map<number, number>();

  readonly #template = new Column();
  /** The line minus the row, which rarely changes. */
  readonly #lineOffset = new Column();
  readonly #time = new Column();
  readonly #causeLine = new Column();
  readonly #term = new Column();
  readonly #index = new Column();
  readonly #logTerm = new Column();
  readonly #commit = new Column();
  readonly #answerTerm = new Column();
  readonly #answerIndex = new Column();
  /** A position in the objects, and an address in the store. */
  readonly #detail = new Column();
  readonly #address = new Column();

  /**
   * Entries and local inputs go into `store`. Without one they stay objects, which suits the formats that resend entries
   * often and need many passes.
   */
  constructor(store: MessageStore | null = null) {
    this.#store = store;
  }

  get length(): number {
    return this.#length;
  }

  /** The events so far. */
  get events(): Events {
    this.#store?.flush();
    return new LazyList(this.#length, (row) => this.#read(row));
  }

  push({ at, causeLine, happened, line, node, resembles, writer }: LogEvent): void {
    const row = this.#length;
    const packed = this.#write(happened);
    const kind = packed ?? this.#writeToStore(happened);
    if (kind === null) this.#detail.set(row, this.#keep(happened));
    const hasTime = at !== null;
    const hasCause = causeLine !== undefined;
    let branch = entryOf(this.#tree.next, 4 * node + 2 * Number(hasTime) + Number(hasCause), newBranch);
    if (resembles !== undefined || writer !== undefined) {
      branch = entryOf(branch.next, `${writer} ${resembles?.join()}`, newBranch);
    }
    for (const field of kind ?? []) branch = entryOf(branch.next, field, newBranch);
    const like = kind === null ? null : happened;
    branch.template ??=
      this.#templates.push({ node, writer, resembles, like, hasTime, hasCause, isStored: kind !== packed }) - 1;
    this.#template.set(row, branch.template);
    this.#lineOffset.set(row, line - row);
    if (hasTime) this.#time.set(row, at);
    if (hasCause) this.#causeLine.set(row, causeLine);
    if (happened.kind === "rpc" && happened.rpc.id !== undefined) this.#ids[row] = detached(happened.rpc.id);
    this.#length++;
  }

  /** Fills the row, and returns the values of the other fields. Returns null for a kind that has no columns. */
  #write(happened: Happened): readonly unknown[] | null {
    switch (happened.kind) {
      case "message":
        return this.#writeDelivery(happened.message, happened.reply);
      case "sent": {
        const kind = this.#writeMessage(happened.sent);
        kind?.push("sent", happened.isDropped);
        return kind;
      }
      case "rpc":
        return this.#writeRpc(happened.rpc);
      default:
        return null;
    }
  }

  #writeDelivery(message: Message, reply: Reply | undefined): readonly unknown[] | null {
    const kind = this.#writeMessage(message);
    if (reply === undefined) return kind;
    const { isOnSameLine, isPositive, match, term } = reply;
    this.#answerTerm.set(this.#length, term);
    this.#answerIndex.set(this.#length, match ?? 0);
    kind?.push("reply", isPositive, isOnSameLine, match === null);
    return kind;
  }

  #writeToStore(happened: Happened): readonly unknown[] | null {
    if (happened.kind !== "message" || happened.reply !== undefined) return null;
    const { message } = happened;
    const address = this.#store?.add(message) ?? null;
    if (address === null) return null;
    this.#address.set(this.#length, address);
    const kind = withOptionalFields(["stored", message.type], message);
    if (!("from" in message)) return kind;
    this.#term.set(this.#length, message.term);
    kind.push(message.from, message.to);
    return kind;
  }

  #writeRpc(rpc: LoggedRpc): readonly unknown[] | null {
    const { request, response } = rpc;
    const kind = request === null ? [] : this.#writeMessage(request);
    this.#answerTerm.set(this.#length, response?.term ?? 0);
    this.#answerIndex.set(this.#length, response?.index?.value ?? 0);
    kind?.push("rpc", response?.verdict, response?.answers, response?.index?.isMatch, response?.mayVoteIn);
    kind?.push(rpc.form, rpc.stage, rpc.isSequential, rpc.lacksResponse, rpc.isChunk, rpc.noEntries, rpc.omitsPrev);
    kind?.push(rpc.omitsTerm, rpc.hasNegativeTerm, rpc.isIncomplete, rpc.gap, rpc.from, rpc.to, rpc.entryKinds?.join());
    return kind;
  }

  #writeMessage(message: Message): unknown[] | null {
    const row = this.#length;
    switch (message.type) {
      case "Append": {
        message satisfies HasOnly<HeaderName | "prev" | "entries" | "commit">;
        const hasEntries = message.entries.length > 0;
        if (hasEntries && this.#store !== null) return null;
        this.#writePosition(message.term, message.prev);
        this.#commit.set(row, message.commit);
        if (hasEntries) this.#detail.set(row, this.#keepEntries(message.entries));
        return [message.type, message.from, message.to, hasEntries];
      }
      case "AppendResponse":
        message satisfies HasOnly<HeaderName | "index" | "hint">;
        this.#term.set(row, message.term);
        this.#index.set(row, message.index);
        if (O.isSome(message.hint)) {
          this.#commit.set(row, message.hint.value.index);
          this.#logTerm.set(row, message.hint.value.term);
        }
        return [message.type, message.from, message.to, O.isSome(message.hint)];
      case "RequestVote":
      case "RequestPreVote":
        message satisfies HasOnly<HeaderName | "last" | "transfer">;
        this.#writePosition(message.term, message.last);
        return [message.type, message.from, message.to, message.transfer];
      case "RequestVoteResponse":
      case "RequestPreVoteResponse":
        message satisfies HasOnly<HeaderName | "granted">;
        this.#term.set(row, message.term);
        return [message.type, message.from, message.to, message.granted];
      case "Heartbeat":
        message satisfies HasOnly<HeaderName | "commit" | "read" | FlagName<"Heartbeat">>;
        if (O.isSome(message.read)) return null;
        this.#term.set(row, message.term);
        this.#commit.set(row, message.commit);
        return withOptionalFields([message.type, message.from, message.to], message);
      case "HeartbeatResponse":
        message satisfies HasOnly<HeaderName | "read">;
        if (O.isSome(message.read)) return null;
        this.#term.set(row, message.term);
        return [message.type, message.from, message.to];
      case "Persisted":
        message satisfies HasOnly<"term" | "last" | "snapshot">;
        if (O.isSome(message.snapshot)) return null;
        this.#writePosition(message.term, message.last);
        return [message.type];
      case "Applied":
        message satisfies HasOnly<"index">;
        this.#index.set(row, message.index);
        return [message.type];
      default:
        return null;
    }
  }

  #writePosition(term: number, position: EntryId): void {
    this.#term.set(this.#length, term);
    this.#index.set(this.#length, position.index);
    this.#logTerm.set(this.#length, position.term);
  }

  #keep(value: unknown): number {
    return this.#objects.push(value) - 1;
  }

  #keepEntries(entries: readonly Entry[]): number {
    const shared = entries.map((entry) => {
      const known = this.#recentEntries.get(entry.index % RECENT_ENTRIES);
      if (known !== undefined && isCopy(known, entry)) return known;
      this.#recentEntries.set(entry.index % RECENT_ENTRIES, entry);
      return entry;
    });
    const slot = entries[0].index % RECENT_ENTRIES;
    let reference = this.#recentLists.get(slot) ?? -1;
    const known = this.#objects[reference] as readonly Entry[] | undefined;
    if (known?.length !== shared.length || shared.some((entry, i) => entry !== known[i])) {
      reference = this.#keep(shared);
      this.#recentLists.set(slot, reference);
    }
    return reference;
  }

  #read(row: number): LogEvent {
    const { hasCause, hasTime, isStored, like, node, resembles, writer } = this.#templates[this.#template.get(row)];
    const happened: Happened = like === null
      ? this.#objects[this.#detail.get(row)] as Happened
      : isStored && like.kind === "message"
      ? { kind: "message", message: this.#readStored(like.message, row) }
      : this.#readHappened(like, row);
    const at = hasTime ? this.#time.get(row) : null;
    const causeLine = hasCause ? this.#causeLine.get(row) : undefined;
    return { node, at, line: this.#lineOffset.get(row) + row, writer, causeLine, resembles, happened };
  }

  #readStored(like: Message, row: number): Message {
    const header = "from" in like ? { ...like, term: this.#term.get(row) } : like;
    return this.#store?.read(header, this.#address.get(row)) ?? like;
  }

  #readHappened(like: Happened, row: number): Happened {
    switch (like.kind) {
      case "message": {
        const message = this.#readMessage(like.message, row);
        if (like.reply === undefined) return { kind: "message", message };
        const { isOnSameLine, isPositive } = like.reply;
        const match = like.reply.match === null ? null : this.#answerIndex.get(row);
        const reply = { term: this.#answerTerm.get(row), isPositive, match, isOnSameLine };
        return { kind: "message", message, reply };
      }
      case "sent":
        return { ...like, sent: this.#readMessage(like.sent, row) as PeerMessage };
      case "rpc":
        return { kind: "rpc", rpc: this.#readRpc(like.rpc, row) };
      default:
        return like;
    }
  }

  #readRpc(like: LoggedRpc, row: number): LoggedRpc {
    const { request, response } = like;
    return {
      ...like,
      request: request && this.#readMessage(request, row) as RpcRequest,
      response: response && {
        ...response,
        term: this.#answerTerm.get(row),
        index: response.index && { ...response.index, value: this.#answerIndex.get(row) },
      },
      id: this.#ids[row],
    };
  }

  #readMessage(like: Message, row: number): Message {
    if (like.type === "Applied") return { type: "Applied", index: this.#index.get(row) };
    const term = this.#term.get(row);
    switch (like.type) {
      case "Append": {
        const entries = like.entries.length === 0 ? NO_ENTRIES : this.#objects[this.#detail.get(row)] as Entry[];
        return { ...like, term, prev: this.#readPosition(row), entries, commit: this.#commit.get(row) };
      }
      case "AppendResponse": {
        const hint = O.isNone(like.hint)
          ? O.none
          : O.some({ index: this.#commit.get(row), term: this.#logTerm.get(row) });
        return { ...like, term, index: this.#index.get(row), hint };
      }
      case "RequestVote":
      case "RequestPreVote":
        return { ...like, term, last: this.#readPosition(row) };
      case "Heartbeat":
        return { ...like, term, commit: this.#commit.get(row) };
      case "Persisted":
        return { type: "Persisted", term, last: this.#readPosition(row), snapshot: O.none };
      default:
        return "from" in like ? { ...like, term } : like;
    }
  }

  #readPosition(row: number): EntryId {
    return { index: this.#index.get(row), term: this.#logTerm.get(row) };
  }
}

/** Appends the values of the message's flags and of its extra to `kind`. They have no columns and are not in the store. */
function withOptionalFields(kind: unknown[], message: Message): unknown[] {
  for (const names of flagsOf(message.type)) for (const name of names) kind.push(Reflect.get(message, name));
  const extra = extraOf(message.type);
  if (extra !== undefined) kind.push(Reflect.get(message, extra));
  return kind;
}

/** A payload that was left out has only zeros, so its bytes do not identify it. */
function isCopy(a: Entry, b: Entry): boolean {
  const isLeftOut = a.data instanceof LeftOut || b.data instanceof LeftOut;
  return a.size === b.size && isSameEntry(a, b) && (a.data === b.data || !isLeftOut);
}
