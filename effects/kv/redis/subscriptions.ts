// Redis pub/sub for the clients of this node. `PUBLISH` goes through the log, so a node delivers messages by following
// the log while it has subscribers. It derives keyspace notifications from the same entries.
import type { Bytes } from "../../../core/entry.ts";
import type { Logger } from "../../base/logging/logger.ts";
import type { AppliedCommand, RaftNode } from "../../runtime/node/contract/raft_node.ts";
import { matchesGlob } from "../engine/glob.ts";
import { bulk, type RespReply, text } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import type { KvCommand, KvReply } from "../machine/command.ts";
import { eventsOf } from "../machine/key_changes.ts";
import type { KvAnswer, KvQuery } from "../machine/query.ts";
import type { Client, TopicKind } from "./client_state.ts";
import { keyEvent, keyEvents, matchesKeyEvents, type Message } from "./keyspace_events.ts";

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
  /** The topics that can match a keyspace notification. Without any, no notifications are derived. */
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
    if (topic === undefined) return;
    topic.clients.delete(client);
    if (topic.clients.size > 0) return;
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

  /** Delivers the messages in the log until the last subscription ends, or until this node has missed entries. */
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
    if (!signal.aborted) this.#disconnectAll();
  }

  /** As in Redis, a disconnect is how subscribers learn that they have missed messages. */
  #disconnectAll(): void {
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
      if ("key" in change) keyEvent(change.key, "expired").forEach((message) => this.#deliver(message));
    }
  }

  #deliverEvents(event: AppliedCommand<KvCommand, KvReply>): void {
    const mayPublish = ["Publish", "Transaction", "Run"].includes(event.command.type);
    if (!mayPublish && this.#keyEventTopics.size === 0) return;
    for (const change of eventsOf(event)) {
      if (change.type === "Publish") this.#deliver(change);
      else if (this.#keyEventTopics.size > 0) keyEvents(change).forEach((message) => this.#deliver(message));
    }
  }

  #deliver({ channel, message }: Message): void {
    const key = asLatin1(channel);
    const content = [bulk(channel), bulk(message)];
    push(this.#topics.channel.get(key), [text("message"), ...content]);
    push(this.#topics.shard.get(key), [text("smessage"), ...content]);
    for (const topic of this.#matching(channel)) push(topic, [text("pmessage"), bulk(topic.name), ...content]);
  }

  /** The patterns that match `channel`. */
  #matching(channel: Bytes): readonly Topic[] {
    return [...this.#topics.pattern.values()].filter(({ name }) => matchesGlob(name, channel));
  }
}

function push(topic: Topic | undefined, items: readonly RespReply[]): void {
  for (const client of topic?.clients ?? []) client.push({ type: "Push", items });
}
