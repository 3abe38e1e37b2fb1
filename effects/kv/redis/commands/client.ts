// The `CLIENT` command, which inspects, names and closes the connections of this node.
import type { Bytes } from "../../../../core/entry.ts";
import type { Argument } from "../../engine/command_table.ts";
import { NOT_AN_INTEGER, SYNTAX_ERROR } from "../../engine/errors.ts";
import { asLatin1, isWord, parseSafe } from "../../engine/words.ts";
import { error, integer, NIL, NO_LIST, OK, oneIf, type RespReply, text, verbatim } from "../../engine/reply.ts";
import { type Action, respond } from "../action.ts";
import type { CommandContext, CommandSpec } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";
import { container, optional, token } from "./container.ts";
import { describeClient, kill, listClients } from "./client_list.ts";

/** Such characters would break the output of `CLIENT LIST`. */
export const WRONG_NAME: RespReply = error("ERR Client names cannot contain spaces, newlines or special characters.");

const NO_TRACKING = error("ERR RaftKV does not track keys: CLIENT TRACKING accepts only ON OPTIN and OFF");
const NO_CACHING = error("ERR RaftKV does not track keys: read without CLIENT CACHING");
const CACHING_WITHOUT_TRACKING = error(
  "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
);

/** The modes of `CLIENT REPLY`, and how many replies each suppresses. */
const REPLIES: readonly (readonly [word: string, reply: RespReply])[] = [
  ["on", { type: "Switch", reply: OK, suppressed: 0 }],
  ["off", { type: "Switch", reply: OK, suppressed: Infinity }],
  ["skip", { type: "Switch", reply: OK, suppressed: 2 }], // This reply and the next one.
];

const ON_OR_OFF: Argument = { name: "enabled", type: "oneof", arguments: [token("ON"), token("OFF")] };

const FILTER: Argument = {
  name: "filter",
  type: "oneof",
  multiple: true,
  arguments: ["ID", "ADDR", "TYPE", "USER", "SKIPME"].map((token) => ({ name: "value", type: "string", token })),
};

export const CLIENT: CommandSpec = container(
  { name: "client", summary: "Inspects and configures connections", since: "2.4.0", group: "connection" },
  [
    subcommand("id", 2, "Returns the id of this connection", [], (_, { client }) => integer(client.id)),
    subcommand(
      "getname",
      2,
      "Returns the name of this connection",
      [],
      (_, { client }) => client.name === "" ? NIL : text(client.name),
    ),
    subcommand("setname", 3, "Names this connection", [{ name: "connection-name", type: "string" }], setName),
    subcommand("setinfo", 4, "Records the client's library", [
      {
        name: "attr",
        type: "oneof",
        arguments: [
          { name: "libname", type: "string", token: "LIB-NAME" },
          { name: "libver", type: "string", token: "LIB-VER" },
        ],
      },
    ], setInfo),
    subcommand(
      "info",
      2,
      "Describes this connection",
      [],
      (_, { server, client }) => verbatim(describeClient(client, server.clock.now())),
    ),
    subcommand("list", -2, "Describes this node's connections", [optional(FILTER)], listClients),
    {
      ...subcommand("kill", -3, "Closes matching connections of this node", [FILTER], () => OK),
      flags: ["admin", "noscript", "loading", "stale"],
      interpret: kill,
    },
    subcommand("unblock", -3, "Ends the blocking command of a client on this node", [
      { name: "client-id", type: "integer" },
      { name: "reason", type: "oneof", optional: true, arguments: [token("TIMEOUT"), token("ERROR")] },
    ], unblock),
    subcommand("no-evict", 3, "Has no effect", [ON_OR_OFF], onOrOff),
    subcommand("no-touch", 3, "Has no effect", [ON_OR_OFF], onOrOff),
    subcommand("reply", 3, "Enables or suppresses replies", [
      { name: "action", type: "oneof", arguments: [token("ON"), token("OFF"), token("SKIP")] },
    ], (request) => REPLIES.find(([word]) => isWord(request[2], word))?.[1] ?? SYNTAX_ERROR),
    subcommand(
      "tracking",
      -3,
      "Accepts opt-in tracking, without tracking keys",
      [ON_OR_OFF, optional(token("OPTIN"))],
      track,
    ),
    subcommand(
      "caching",
      3,
      "Is not supported",
      [{ name: "mode", type: "oneof", arguments: [token("YES"), token("NO")] }],
      cache,
    ),
  ],
);

/** A name must be printable ASCII without spaces. */
export function isClientName(name: Bytes): boolean {
  return name.every((byte) => byte > 0x20 && byte < 0x7f);
}

function setName(request: RespRequest, { client }: CommandContext): RespReply {
  if (!isClientName(request[2])) return WRONG_NAME;
  client.name = asLatin1(request[2]);
  return OK;
}

function setInfo(request: RespRequest, { client }: CommandContext): RespReply {
  const attribute = request[2];
  if (!isClientName(request[3])) {
    return error(`ERR ${asLatin1(attribute)} cannot contain spaces, newlines or special characters.`);
  }
  if (isWord(attribute, "lib-name")) client.library = asLatin1(request[3]);
  else if (isWord(attribute, "lib-ver")) client.libraryVersion = asLatin1(request[3]);
  else return error(`ERR Unrecognized option '${asLatin1(attribute)}'`);
  return OK;
}

function unblock([, , word, reason, extra]: RespRequest, { server }: CommandContext): RespReply {
  const id = parseSafe(word, 0, word.length);
  const isError = reason !== undefined && isWord(reason, "error");
  if (extra !== undefined) return SYNTAX_ERROR;
  if (reason !== undefined && !isError && !isWord(reason, "timeout")) {
    return error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  if (Number.isNaN(id)) return NOT_AN_INTEGER;
  const end = server.clients.get(id)?.unblock;
  end?.(isError ? error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : NO_LIST);
  return oneIf(end !== undefined);
}

function onOrOff(request: RespRequest): RespReply {
  return isWord(request[2], "on") || isWord(request[2], "off") ? OK : SYNTAX_ERROR;
}

/**
 * RaftKV sends no invalidations. rueidis enables `OPTIN` tracking when it connects, which is safe to accept: it only
 * tracks reads after `CLIENT CACHING YES`, and that command is rejected.
 */
function track(request: RespRequest, { client }: CommandContext): RespReply {
  const isOn = isWord(request[2], "on");
  if (!isOn && !isWord(request[2], "off")) return SYNTAX_ERROR;
  if (isOn && !(request.length === 4 && isWord(request[3], "optin"))) return NO_TRACKING;
  client.tracking = isOn;
  return OK;
}

function cache(_: RespRequest, { client }: CommandContext): RespReply {
  return client.tracking ? NO_CACHING : CACHING_WITHOUT_TRACKING;
}

function subcommand(
  name: string,
  arity: number,
  summary: string,
  args: readonly Argument[],
  reply: (request: RespRequest, context: CommandContext) => RespReply,
): CommandSpec {
  return {
    name,
    arity,
    flags: ["noscript", "loading", "stale"],
    summary,
    since: "2.4.0",
    group: "connection",
    complexity: "O(1)",
    arguments: args,
    interpret: (request, context): Action => respond(reply(request, context)),
  };
}
