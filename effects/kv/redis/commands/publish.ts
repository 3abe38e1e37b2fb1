// Subscription commands and PUBSUB. There are no shards, so `SPUBLISH` and `PUBLISH` reach the same clients.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Bytes } from "../../../../core/entry.ts";
import type { Argument } from "../../engine/command_table.ts";
import { bulk, error, integer, list, NIL, NOTHING, type RespReply, text } from "../../engine/reply.ts";
import { asLatin1 } from "../../engine/words.ts";
import { runAlone } from "../action.ts";
import type { Client, TopicKind } from "../client_state.ts";
import type { CommandContext, CommandSpec } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";
import { container } from "./container.ts";

const CHANNEL: Argument = { name: "channel", type: "string" };
const PATTERN: Argument = { name: "pattern", type: "pattern" };

export const SUBSCRIBE: CommandSpec = subscribeCommand("subscribe", "channel");
export const PSUBSCRIBE: CommandSpec = subscribeCommand("psubscribe", "pattern");
export const SSUBSCRIBE: CommandSpec = subscribeCommand("ssubscribe", "shard");
export const UNSUBSCRIBE: CommandSpec = unsubscribeCommand("unsubscribe", "channel");
export const PUNSUBSCRIBE: CommandSpec = unsubscribeCommand("punsubscribe", "pattern");
export const SUNSUBSCRIBE: CommandSpec = unsubscribeCommand("sunsubscribe", "shard");

export const PUBSUB: CommandSpec = container(
  { name: "pubsub", summary: "Inspects the subscriptions of all nodes", since: "2.8.0", group: "pubsub" },
  [
    subcommand("channels", "Returns the channels that have subscribers", [PATTERN], channelsOf("channel")),
    subcommand("numsub", "Returns how many subscribers channels have", [CHANNEL], countsOf("channel")),
    subcommand("numpat", "Returns how many patterns have subscribers", [], countPatterns),
    subcommand("shardchannels", "Returns the shard channels that have subscribers", [PATTERN], channelsOf("shard")),
    subcommand("shardnumsub", "Returns how many subscribers shard channels have", [CHANNEL], countsOf("shard")),
  ],
);

/** The bytes charged per subscription in addition to its name. */
const SUBSCRIPTION_OVERHEAD = 64;

function subscribeCommand(name: string, kind: TopicKind): CommandSpec {
  return subscriptionCommand(name, kind, "Subscribes to channels or patterns", (names, { client, server }) => {
    const { maxSubscriptionBytes: max } = server.limits;
    const all = [...Object.values(client.topics).flatMap((topics) => [...topics.values()]), ...names];
    if (all.reduce((sum, { length }) => sum + length + SUBSCRIPTION_OVERHEAD, 0) > max) {
      return error(`ERR the subscriptions of a connection must total at most ${max} bytes`);
    }
    for (const topic of names) {
      server.subscriptions.subscribe(client, kind, topic);
      confirm(client, name, kind, bulk(topic));
    }
    return NOTHING;
  });
}

function unsubscribeCommand(name: string, kind: TopicKind): CommandSpec {
  return subscriptionCommand(name, kind, "Ends the given subscriptions, or all", (names, { client, server }) => {
    const topics = names.length > 0 ? names : [...client.topics[kind].values()];
    for (const topic of topics) {
      server.subscriptions.unsubscribe(client, kind, topic);
      confirm(client, name, kind, bulk(topic));
    }
    if (topics.length === 0) confirm(client, name, kind, NIL);
    return NOTHING;
  });
}

/** Confirmations are pushed like messages, so that no message can overtake the confirmation of its channel. */
function confirm({ push, topics }: Client, name: string, kind: TopicKind, topic: RespReply): void {
  const count = kind === "shard" ? topics.shard.size : topics.channel.size + topics.pattern.size;
  push({ type: "Push", items: [text(name), topic, integer(count)] });
}

function subscriptionCommand(
  name: string,
  kind: TopicKind,
  summary: string,
  run: (names: readonly Bytes[], context: CommandContext) => RespReply,
): CommandSpec {
  const isOptional = name.includes("unsubscribe");
  const topic = kind === "pattern" ? PATTERN : CHANNEL;
  const argument = { ...topic, multiple: true };
  return {
    name,
    arity: isOptional ? -1 : -2,
    flags: ["pubsub", "noscript", "loading", "stale"],
    summary,
    since: kind === "shard" ? "7.0.0" : "2.0.0",
    group: "pubsub",
    complexity: "O(N)",
    arguments: [isOptional ? { ...argument, optional: true } : argument],
    interpret: ([, ...names], context) => ({ type: "RunAlone", run: () => Promise.resolve(run(names, context)) }),
  };
}

type Reply = (request: RespRequest, context: CommandContext) => Promise<Either<RespReply, RespReply>>;

function channelsOf(kind: TopicKind): Reply {
  return async ([, , ...patterns], { server }) =>
    pipe(
      await server.subscriberCounts.count(kind, "matching", patterns.slice(0, 1)),
      E.map((counts) => list([...counts.values()].map(({ name }) => bulk(name)))),
    );
}

/** A Redis Cluster client adds up the `NUMSUB` of all nodes. The master's reply has the total, so a replica's must add nothing. */
function countsOf(kind: TopicKind): Reply {
  return async ([, , ...names], { client, server }) => {
    const replyWith = (countOf: (name: Bytes) => number): RespReply =>
      list(names.flatMap((name) => [bulk(name), integer(countOf(name))]));
    if (kind === "channel" && client.expectsReplica && server.node.status().role !== "leader") {
      return E.right(replyWith(() => 0));
    }
    return pipe(
      await server.subscriberCounts.count(kind, "named", names),
      E.map((counts) => replyWith((name) => counts.get(asLatin1(name))?.count ?? 0)),
    );
  };
}

async function countPatterns(_: RespRequest, { server }: CommandContext): ReturnType<Reply> {
  return pipe(await server.subscriberCounts.count("pattern", "matching", []), E.map(({ size }) => integer(size)));
}

function subcommand(name: string, summary: string, args: readonly Argument[], reply: Reply): CommandSpec {
  const isList = args.includes(CHANNEL);
  return {
    name,
    arity: args.length === 0 ? 2 : -2,
    flags: ["pubsub", "loading", "stale"],
    summary,
    since: name.startsWith("shard") ? "7.0.0" : "2.8.0",
    group: "pubsub",
    complexity: "O(N)",
    arguments: args.map((argument) => ({ ...argument, optional: true, multiple: isList })),
    interpret: (request, context) => runAlone(() => reply(request, context).then(E.toUnion)),
  };
}
