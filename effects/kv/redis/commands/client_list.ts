// `CLIENT LIST` and `CLIENT KILL`, which select this node's connections by filters such as `ID 7` or `TYPE pubsub`.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import { SYNTAX_ERROR } from "../../engine/errors.ts";
import { asLatin1, fromLatin1, isWord, parseSafe } from "../../engine/words.ts";
import { error, type ErrorReply, integer, OK, type RespReply, verbatim } from "../../engine/reply.ts";
import { type Action, respond } from "../action.ts";
import { type Client, isSubscribed } from "../client_state.ts";
import type { CommandContext } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";

export function listClients(request: RespRequest, context: CommandContext): RespReply {
  const [first, ...ids] = request.slice(2).map((word) => asLatin1(word));
  const isByIds = first?.toLowerCase() === "id" && ids.length > 0;
  const found = isByIds
    ? ids.flatMap((id) => context.server.clients.get(Number(id)) ?? [])
    : filterClients(request.slice(2), context, { skipsSelf: false });
  if ("type" in found) return found;
  const now = context.server.clock.now();
  return verbatim(found.map((client) => describeClient(client, now)).join(""));
}

/** The old form takes one address and replies with OK. A client that kills itself still gets the reply. */
export function kill(request: RespRequest, context: CommandContext): Action {
  const isOldForm = request.length === 3;
  const filters = isOldForm ? [fromLatin1("addr"), request[2]] : request.slice(2);
  const found = filterClients(filters, context, { skipsSelf: !isOldForm });
  if ("type" in found) return respond(found);
  for (const other of found) if (other !== context.client) other.disconnect();
  const oldReply = found.length > 0 ? OK : error("ERR No such client");
  const reply = isOldForm ? oldReply : integer(found.length);
  const closesSelf = found.includes(context.client) && !context.isInTransaction;
  return closesSelf ? { type: "Close", reply: O.some(reply) } : respond(reply);
}

/** The clients that pass every pair of a filter name and a value. */
function filterClients(
  words: RespRequest,
  { client, server }: CommandContext,
  defaults: { skipsSelf: boolean },
): Client[] | ErrorReply {
  let { skipsSelf } = defaults;
  let found = [...server.clients.values()];
  if (words.length % 2 !== 0) return SYNTAX_ERROR;
  for (let i = 0; i < words.length; i += 2) {
    const value = words[i + 1];
    if (isWord(words[i], "skipme")) {
      if (!isWord(value, "yes") && !isWord(value, "no")) return SYNTAX_ERROR;
      skipsSelf = isWord(value, "yes");
      continue;
    }
    const filter = parseFilter(words[i], value);
    if (typeof filter !== "function") return filter;
    found = found.filter(filter);
  }
  return skipsSelf ? found.filter((other) => other !== client) : found;
}

/** Returns the test that a client must pass, or the error for an invalid filter. */
function parseFilter(name: Bytes, word: Bytes): ((client: Client) => boolean) | ErrorReply {
  const value = asLatin1(word, 128);
  switch (asLatin1(name, 8).toLowerCase()) {
    case "id": {
      const id = parseSafe(word, 0, value.length);
      return id > 0 ? (client) => client.id === id : error("ERR client-id should be greater than 0");
    }
    case "type": {
      const type = value.toLowerCase();
      if (!/^(normal|pubsub|master|replica|slave)$/.test(type)) return error(`ERR Unknown client type '${value}'`);
      return (client) => (isSubscribed(client) ? "pubsub" : "normal") === type;
    }
    case "user":
      return value === "default" ? () => true : error(`ERR No such user '${value}'`);
    case "addr":
      return ({ address }) => address === value;
    default:
      return SYNTAX_ERROR;
  }
}

/** One line of `CLIENT LIST`, with the field names and flag letters of Redis. */
export function describeClient(client: Client, now: number): string {
  const { id, address: addr, name, since, lastInputAt, topics, lastCommand: cmd, protocol: resp } = client;
  const [age, idle] = [since, lastInputAt].map((time) => Math.max(0, Math.floor((now - time) / 1_000)));
  const states = { P: isSubscribed(client), x: O.isSome(client.transaction), b: client.unblock, r: client.readOnly };
  const flags = Object.entries(states).flatMap(([flag, isSet]) => isSet ? [flag] : []).join("") || "N";
  const fields = {
    id,
    addr,
    name,
    age,
    idle,
    flags,
    db: 0,
    sub: topics.channel.size,
    psub: topics.pattern.size,
    cmd,
    user: "default",
    "lib-name": client.library,
    "lib-ver": client.libraryVersion,
    resp,
  };
  return `${Object.entries(fields).map((field) => field.join("=")).join(" ")}\n`;
}
