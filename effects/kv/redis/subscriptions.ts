// Redis pub/sub for the clients of this node. `PUBLISH` goes through the log, so a node delivers messages by following
// the log while it has subscribers. It derives keyspace notifications from the same entries.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { AppliedCommand, RaftNode } from "../../runtime/node/contract/raft_node.ts";
import { literalPrefix, matchesGlob } from "../engine/glob.ts";
import { bulk, type RespReply, text } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import type { KvCommand, KvReply, Publish } from "../machine/command.ts";
import type { AllDeleted, KeyChange } from "../machine/events.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import type { Client, TopicKind } from "./client_state.ts";

const ASCII = new TextEncoder();
const PREFIX = "__key";
const KEYSPACE = ASCII.encode("__keyspace@0__:");

type WatchedNode = Pick<RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>, "watch">;

/** A channel or pattern and its subscribers. */
interface Topic {
  readonly name: Bytes;
  readonly clients: Set<Client>;
}

export class Subscriptions {
  readonly #node: WatchedNode;
  readonly #logger: Logger;
  readonly #topics: Readonly<Record<TopicKind, Map<string, Topic>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
  };
  /** Key events are derived only while this set is not empty. */
  readonly #keyEventTopics = new Set<Topic>();
  /** Aborts the log watch. Null while there are no subscriptions. */
  #watch: AbortController | null = null;

  constructor(node: WatchedNode, logger: Logger) {
    this.#node = node;
    this.#logger = logger;
  }

  subscribe(client: Client, kind: TopicKind, name: Bytes): void {
    const key = asLatin1(name);
    const topic = this.#topics[kind].get(key) ?? { name: name.slice(), clients: new Set() };
    this.#topics[kind].set(key, topic);
    if (matchesKeyEvents(kind, name)) this.#keyEventTopics.add(topic);
    topic.clients.add(client);
    client.topics[kind].set(key, topic.name);
    if (this.#watch === null) {
      this.#watch = new AbortController();
      void this.#follow(this.#watch);
    }
  }

  unsubscribe(client: Client, kind: TopicKind, name: Bytes): void {
    const key = asLatin1(name);
    const topic = this.#topics[kind].get(key);
    client.topics[kind].delete(key);
    if (topic === undefined || !topic.clients.delete(client) || topic.clients.size > 0) return;
    this.#topics[kind].delete(key);
    this.#keyEventTopics.delete(topic);
    if (Object.values(this.#topics).some(({ size }) => size > 0)) return;
    this.#watch?.abort();
    this.#watch = null;
  }

  /** Removes all subscriptions of a client. */
  release(client: Client): void {
    for (const kind of ["channel", "pattern", "shard"] as const) {
      for (const name of client.topics[kind].values()) this.unsubscribe(client, kind, name);
    }
  }

  /** The channels or patterns that have subscribers. */
  names(kind: TopicKind): readonly Bytes[] {
    return Array.from(this.#topics[kind].values(), ({ name }) => name);
  }

  /** The number of subscribers to exactly this name. */
  countOf(kind: TopicKind, name: Bytes): number {
    return this.#topics[kind].get(asLatin1(name))?.clients.size ?? 0;
  }

  /** The number of deliveries on this node for a message to `channel`. */
  receiversOf(channel: Bytes): number {
    const matching = this.#matching(channel).reduce((sum, { clients }) => sum + clients.size, 0);
    return this.countOf("channel", channel) + this.countOf("shard", channel) + matching;
  }

  async #follow({ signal }: AbortController): Promise<void> {
    try {
      for await (const event of this.#node.watch({ snapshot: false, failOnStall: true, signal })) {
        if (event.type === "Missed") break;
        if (signal.aborted) return;
        if ("expired" in event) this.#deliverExpired(event.expired);
        if (event.type === "Applied") this.#deliverEvents(event);
      }
    } catch (cause) {
      this.#logger.log("error", "Cannot follow the log for subscribers", { cause: String(cause) });
    }
    if (signal.aborted) return;
    // As in Redis, a disconnect is how subscribers learn that they have missed messages.
    const clients = new Set(
      Object.values(this.#topics).flatMap((topics) => [...topics.values()].flatMap((topic) => [...topic.clients])),
    );
    this.#logger.log("warn", "Disconnecting subscribers that missed messages", { clients: clients.size });
    for (const client of clients) {
      this.release(client);
      client.disconnect();
    }
  }

  #deliverExpired(expired: KvReply | undefined): void {
    if (expired?.type !== "Ran" || this.#keyEventTopics.size === 0) return;
    for (const change of expired.changes ?? []) {
      if (!("key" in change)) continue;
      for (const { channel, message } of keyEvent(change.key, "expired")) this.#deliver(channel, message);
    }
  }

  #deliverEvents(event: AppliedCommand<KvCommand, KvReply>): void {
    if (this.#keyEventTopics.size === 0 && !["Publish", "Transaction", "Run"].includes(event.command.type)) return;
    for (const change of eventsOf(event)) {
      const messages = change.type === "Publish" ? [change] : this.#keyEventTopics.size > 0 ? keyEvents(change) : [];
      for (const { channel, message } of messages) this.#deliver(channel, message);
    }
  }

  #deliver(channel: Bytes, message: Bytes): void {
    const key = asLatin1(channel);
    const content = [bulk(channel), bulk(message)];
    push(this.#topics.channel.get(key), [text("message"), ...content]);
    push(this.#topics.shard.get(key), [text("smessage"), ...content]);
    for (const topic of this.#matching(channel)) push(topic, [text("pmessage"), bulk(topic.name), ...content]);
  }

  #matching(channel: Bytes): readonly Topic[] {
    return [...this.#topics.pattern.values()].filter(({ name }) => matchesGlob(name, channel));
  }
}

function push(topic: Topic | undefined, items: readonly RespReply[]): void {
  for (const client of topic?.clients ?? []) client.push({ type: "Push", items });
}

/** Whether a subscription can match a keyspace notification. */
function matchesKeyEvents(kind: TopicKind, name: Bytes): boolean {
  const prefix = asLatin1(kind === "pattern" ? literalPrefix(name) : name, PREFIX.length);
  return kind === "pattern" ? PREFIX.startsWith(prefix) : prefix === PREFIX;
}

type Message = Pick<Publish, "channel" | "message">;

/** The notifications for a change. As in Redis, `FLUSHDB` produces none. */
function keyEvents(change: KeyChange | AllDeleted): readonly Message[] {
  if (change.type === "AllDeleted") return [];
  return change.cf === "default" ? namesOf(change).flatMap((event) => keyEvent(change.key, event)) : [];
}

/** `__keyspace@0__:KEY` receives the event name, and `__keyevent@0__:EVENT` receives the key. */
function keyEvent(key: Bytes, event: string): readonly Message[] {
  return [
    { channel: concatBytes([KEYSPACE, key]), message: ASCII.encode(event) },
    { channel: ASCII.encode(`__keyevent@0__:${event}`), message: key },
  ];
}

function namesOf(change: KeyChange): readonly string[] {
  switch (change.type) {
    case "Set":
      return (change.deadline ?? Infinity) < Infinity ? ["set", "expire"] : ["set"];
    case "Expires":
      return [change.deadline < Infinity ? "expire" : "persist"];
    case "Changed":
      return [change.event];
    case "Deleted":
      return ["del"];
  }
}
