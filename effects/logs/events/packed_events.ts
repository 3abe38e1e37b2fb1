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
  /** The first event of this template. Null if the row's detail is the whole `happened`. */
  readonly like: Happened | null;
  readonly hasTime: boolean;
  readonly hasCause: boolean;
  /** Whether the fields of the message are in the store. */
  readonly isStored: boolean;
}

/** The values of the fields that have no column. Events with equal keys share a template. */
type TemplateKey = readonly unknown[];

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

  push(event: LogEvent): void {
    const { at, causeLine, happened, line, node, resembles, writer } = event;
    const row = this.#length;
    const columnKey = this.#write(happened);
    const key = columnKey ?? this.#writeToStore(happened);
    if (key === null) this.#detail.set(row, this.#keep(happened));
    const hasTime = at !== null;
    const hasCause = causeLine !== undefined;
    const branch = this.#branchOf(event, key ?? []);
    if (branch.template === undefined) {
      branch.template = this.#templates.length;
      const like = key === null ? null : happened;
      this.#templates.push({ node, writer, resembles, like, hasTime, hasCause, isStored: key !== columnKey });
    }
    this.#template.set(row, branch.template);
    this.#lineOffset.set(row, line - row);
    if (hasTime) this.#time.set(row, at);
    if (hasCause) this.#causeLine.set(row, causeLine);
    if (happened.kind === "rpc" && happened.rpc.id !== undefined) this.#ids[row] = detached(happened.rpc.id);
    this.#length++;
  }

  /** The place of the event's template in the tree. */
  #branchOf({ at, causeLine, node, resembles, writer }: LogEvent, key: TemplateKey): Branch {
    // One number for the node and two flags saves two levels of the tree.
    const nodeAndFlags = 4 * node + 2 * Number(at !== null) + Number(causeLine !== undefined);
    let branch = entryOf(this.#tree.next, nodeAndFlags, newBranch);
    if (resembles !== undefined || writer !== undefined) {
      branch = entryOf(branch.next, `${writer} ${resembles?.join()}`, newBranch);
    }
    for (const value of key) branch = entryOf(branch.next, value, newBranch);
    return branch;
  }

  /** Fills the row's columns, and returns the key of its template. Returns null for an event that has no columns. */
  #write(happened: Happened): TemplateKey | null {
    switch (happened.kind) {
      case "message":
        return this.#writeDelivery(happened.message, happened.reply);
      case "sent": {
        const key = this.#writeMessage(happened.sent);
        key?.push("sent", happened.isDropped);
        return key;
      }
      case "rpc":
        return this.#writeRpc(happened.rpc);
      default:
        return null;
    }
  }

  #writeDelivery(message: Message, reply: Reply | undefined): TemplateKey | null {
    const key = this.#writeMessage(message);
    if (reply === undefined) return key;
    const { isOnSameLine, isPositive, match, term } = reply;
    this.#answerTerm.set(this.#length, term);
    this.#answerIndex.set(this.#length, match ?? 0);
    key?.push("reply", isPositive, isOnSameLine, match === null);
    return key;
  }

  #writeToStore(happened: Happened): TemplateKey | null {
    if (happened.kind !== "message" || happened.reply !== undefined) return null;
    const { message } = happened;
    const address = this.#store?.add(message) ?? null;
    if (address === null) return null;
    this.#address.set(this.#length, address);
    const key = withOptionalFields(["stored", message.type], message);
    if (!("from" in message)) return key;
    this.#term.set(this.#length, message.term);
    key.push(message.from, message.to);
    return key;
  }

  #writeRpc(rpc: LoggedRpc): TemplateKey | null {
    const { request, response } = rpc;
    const key = request === null ? [] : this.#writeMessage(request);
    this.#answerTerm.set(this.#length, response?.term ?? 0);
    this.#answerIndex.set(this.#length, response?.index?.value ?? 0);
    key?.push("rpc", response?.verdict, response?.answers, response?.index?.isMatch, response?.mayVoteIn);
    key?.push(rpc.form, rpc.stage, rpc.isSequential, rpc.lacksResponse, rpc.isChunk, rpc.noEntries, rpc.omitsPrev);
    key?.push(rpc.omitsTerm, rpc.hasNegativeTerm, rpc.isIncomplete, rpc.gap, rpc.from, rpc.to, rpc.entryKinds?.join());
    return key;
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
          // A response has no commit index, so that column is free for the hint.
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

  /** Adds a value to the objects, and returns its position. */
  #keep(value: unknown): number {
    return this.#objects.push(value) - 1;
  }

  /** Like `#keep`, but reuses recent equal entries and lists. */
  #keepEntries(entries: readonly Entry[]): number {
    const shared = entries.map((entry) => {
      const known = this.#recentEntries.get(entry.index % RECENT_ENTRIES);
      if (known !== undefined && isCopy(known, entry)) return known;
      this.#recentEntries.set(entry.index % RECENT_ENTRIES, entry);
      return entry;
    });
    const slot = entries[0].index % RECENT_ENTRIES;
    const recent = this.#recentLists.get(slot);
    if (recent !== undefined && isSameList(this.#objects[recent] as readonly Entry[], shared)) return recent;
    const reference = this.#keep(shared);
    this.#recentLists.set(slot, reference);
    return reference;
  }

  #read(row: number): LogEvent {
    const template = this.#templates[this.#template.get(row)];
    const { hasCause, hasTime, node, resembles, writer } = template;
    const happened = this.#readHappened(template, row);
    const at = hasTime ? this.#time.get(row) : null;
    const causeLine = hasCause ? this.#causeLine.get(row) : undefined;
    return { node, at, line: this.#lineOffset.get(row) + row, writer, causeLine, resembles, happened };
  }

  #readStored(like: Message, row: number): Message {
    const header = "from" in like ? { ...like, term: this.#term.get(row) } : like;
    return this.#store?.read(header, this.#address.get(row)) ?? like;
  }

  #readHappened({ isStored, like }: Template, row: number): Happened {
    if (like === null) return this.#objects[this.#detail.get(row)] as Happened;
    switch (like.kind) {
      case "message": {
        if (isStored) return { kind: "message", message: this.#readStored(like.message, row) };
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

/** Appends the values of the message's flags and of its extra to `key`. They have no columns and are not in the store. */
function withOptionalFields(key: unknown[], message: Message): unknown[] {
  for (const names of flagsOf(message.type)) for (const name of names) key.push(Reflect.get(message, name));
  const extra = extraOf(message.type);
  if (extra !== undefined) key.push(Reflect.get(message, extra));
  return key;
}

function isSameList(a: readonly Entry[], b: readonly Entry[]): boolean {
  return a.length === b.length && a.every((entry, i) => entry === b[i]);
}

/** A payload that was left out has only zeros, so its bytes do not identify it. */
function isCopy(a: Entry, b: Entry): boolean {
  const isLeftOut = a.data instanceof LeftOut || b.data instanceof LeftOut;
  return a.size === b.size && isSameEntry(a, b) && (a.data === b.data || !isLeftOut);
}
