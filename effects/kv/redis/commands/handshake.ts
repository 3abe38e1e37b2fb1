// The replies to `AUTH` and `HELLO`, with which a client authenticates and chooses the protocol version.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../../core/entry.ts";
import { rightsOf } from "../../../runtime/http/token.ts";
import { SYNTAX_ERROR } from "../../engine/errors.ts";
import { asLatin1, isWord, parseSafe } from "../../engine/words.ts";
import { error, integer, list, mapOf, OK, type Protocol, type RespReply, text } from "../../engine/reply.ts";
import { REDIS_VERSION } from "../../engine/version.ts";
import type { CommandContext } from "../context.ts";
import { isPassword } from "../password.ts";
import type { RespRequest } from "../request_parser.ts";
import { isClientName, WRONG_NAME } from "./client.ts";

const WRONG_PASSWORD = error("WRONGPASS invalid username-password pair or user is disabled.");

const NO_PASSWORD = error(
  "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?",
);

const NO_PROTOCOL = error("NOPROTO unsupported protocol version");

const NOT_A_PROTOCOL = error("ERR Protocol version is not an integer or out of range");

const HELLO_NEEDS_AUTH = error(
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> " +
    "option can be used to authenticate the client and select the RESP protocol version at the same time",
);

/** `AUTH [username] password`. */
export function auth(request: RespRequest, context: CommandContext): RespReply {
  if (request.length > 3) return SYNTAX_ERROR;
  const hasPassword = Object.values(context.server.passwords).some((read) => O.isSome(read?.() ?? O.none));
  if (request.length === 3) return authenticate(O.some(request[1]), request[2], context);
  return hasPassword ? authenticate(O.none, request[1], context) : NO_PASSWORD;
}

export function hello(request: RespRequest, context: CommandContext): RespReply {
  const { server, client } = context;
  const parsed = parseHello(request);
  if ("type" in parsed) return parsed;
  const { protocol = client.protocol, credentials, name } = parsed;

  const reply = credentials === undefined
    ? OK
    : authenticate(O.some(credentials.username), credentials.password, context);
  if (reply !== OK) return reply;
  if (client.rights === "none") return HELLO_NEEDS_AUTH;
  if (name !== undefined) client.name = asLatin1(name);
  client.protocol = protocol;
  const facts = mapOf({
    server: text("redis"),
    version: text(REDIS_VERSION),
    proto: integer(protocol),
    id: integer(client.id),
    mode: text("standalone"),
    role: text(server.node.status().role === "leader" ? "master" : "replica"),
    modules: list([]),
  });
  return { type: "Switch", reply: facts, protocol };
}

interface HelloArguments {
  readonly protocol?: Protocol;
  readonly credentials?: { readonly username: Bytes; readonly password: Bytes };
  readonly name?: Bytes;
}

/** Parses `HELLO [version [AUTH username password] [SETNAME name]]`, or returns the error reply. */
function parseHello(request: RespRequest): HelloArguments | RespReply {
  if (request.length === 1) return {};
  const protocol = parseSafe(request[1], 0, request[1].length);
  if (Number.isNaN(protocol)) return NOT_A_PROTOCOL;
  if (protocol !== 2 && protocol !== 3) return NO_PROTOCOL;

  let name: Bytes | undefined;
  let credentials: HelloArguments["credentials"];
  let at = 2;
  while (at < request.length) {
    if (isWord(request[at], "auth") && at + 2 < request.length) {
      credentials = { username: request[at + 1], password: request[at + 2] };
      at += 3;
    } else if (isWord(request[at], "setname") && at + 1 < request.length) {
      name = request[at + 1];
      if (!isClientName(name)) return WRONG_NAME;
      at += 2;
    } else {
      return error(`ERR Syntax error in HELLO option '${asLatin1(request[at])}'`);
    }
  }
  return { protocol, credentials, name };
}

/** As in Redis, any password is accepted for the default user if none is configured. */
function authenticate(username: O.Option<Bytes>, given: Bytes, { server, client }: CommandContext): RespReply {
  // The client keeps the password that matched, so that its rights end when that password is withdrawn.
  let matched: string | undefined;
  const rights = rightsOf(server.passwords, (password) => {
    if (isPassword(given, password)) matched = password;
    return matched === password;
  });
  const isUser = O.isNone(username) || asLatin1(username.value) === "default";
  if (isUser && rights !== "none") {
    client.rights = rights;
    client.password = matched;
    return OK;
  }
  server.counters.authenticationFailures++;
  server.logger.log("warn", "Authentication failed: wrong password", { client: client.address });
  return WRONG_PASSWORD;
}
