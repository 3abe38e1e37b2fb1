// The Redis commands that manage a connection, such as `AUTH`, `HELLO` and `SELECT`. This node answers them itself.
// Every export of this file is added to the command table.
import * as O from "fp-ts/lib/Option.js";
import { type Bytes, NO_BYTES } from "../../../../core/entry.ts";
import { rightsOf } from "../../../runtime/http/token.ts";
import { pong } from "../../commands/server.ts";
import type { Argument } from "../../engine/command_table.ts";
import { NO_SUCH_DATABASE, NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from "../../engine/errors.ts";
import { asLatin1, isWord, parseSafe } from "../../engine/words.ts";
import { bulk, error, integer, line, list, mapOf, OK, type RespReply, text } from "../../engine/reply.ts";
import { REDIS_VERSION } from "../../engine/version.ts";
import { respond } from "../action.ts";
import { isSubscribed } from "../client_state.ts";
import type { CommandContext, CommandSpec } from "../context.ts";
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
const FLAGS = ["noscript", "loading", "stale", "fast"];
const BEFORE_AUTH = [...FLAGS, "no_auth"];
const USERNAME: Argument = { name: "username", type: "string" };
const PASSWORD: Argument = { name: "password", type: "string" };

export const PING: CommandSpec = connectionCommand("ping", -1, "Replies with PONG or the message", {
  since: "1.0.0",
  flags: ["fast"],
  arguments: [{ name: "message", type: "string", optional: true }],
  interpret(request, { client }) {
    if (request.length > 2) return respond(wrongArity("ping"));
    if (client.protocol === 2 && isSubscribed(client)) {
      return respond(list([text("pong"), bulk(request[1] ?? NO_BYTES)])); // RESP2 subscribers expect an array.
    }
    return respond(pong(request.slice(1)));
  },
});

export const ECHO: CommandSpec = connectionCommand("echo", 2, "Returns the message", {
  since: "1.0.0",
  flags: ["fast"],
  arguments: [{ name: "message", type: "string" }],
  interpret: (request) => respond(bulk(request[1])),
});

/** The only user is `default`. */
export const AUTH: CommandSpec = connectionCommand("auth", -2, "Authenticates the connection", {
  since: "1.0.0",
  flags: BEFORE_AUTH,
  arguments: [{ ...USERNAME, optional: true }, PASSWORD],
  interpret(request, context) {
    if (request.length > 3) return respond(SYNTAX_ERROR);
    const hasPassword = Object.values(context.server.passwords).some((read) => O.isSome(read?.() ?? O.none));
    if (request.length === 2 && !hasPassword) return respond(NO_PASSWORD);
    return respond(
      authenticate(request.length === 3 ? O.some(request[1]) : O.none, request[request.length - 1], context),
    );
  },
});

export const HELLO: CommandSpec = connectionCommand("hello", -1, "Negotiates the protocol version", {
  since: "6.0.0",
  flags: BEFORE_AUTH,
  arguments: [
    { name: "protover", type: "integer", optional: true },
    { name: "auth", type: "block", token: "AUTH", optional: true, arguments: [USERNAME, PASSWORD] },
    { name: "clientname", type: "string", token: "SETNAME", optional: true },
  ],
  interpret: (request, context) => respond(hello(request, context)),
});

/** The default number of databases in Redis. */
const REDIS_DATABASES = 16;

export const SELECT: CommandSpec = connectionCommand("select", 2, "Selects database 0, the only one", {
  since: "1.0.0",
  flags: ["loading", "stale", "fast"],
  arguments: [{ name: "index", type: "integer" }],
  interpret([, word], { server, client }) {
    const index = parseSafe(word, 0, word.length);
    if (Number.isNaN(index)) return respond(NOT_AN_INTEGER);
    // Redis also rejects higher indexes and keeps the current database, so clients expect that.
    const isElsewhere = index > 0 && index < REDIS_DATABASES;
    if (index === 0 || isElsewhere) client.databaseRefusedAt = isElsewhere ? O.some(server.clock.now()) : O.none;
    return respond(index === 0 ? OK : NO_SUCH_DATABASE);
  },
});

export const READONLY: CommandSpec = connectionCommand("readonly", 1, "Allows stale reads on this connection", {
  since: "3.0.0",
  flags: ["loading", "stale", "fast"],
  interpret(_, { client }) {
    client.readOnly = true;
    return respond(OK);
  },
});

export const READWRITE: CommandSpec = connectionCommand("readwrite", 1, "Makes reads linearizable on this connection", {
  since: "3.0.0",
  flags: ["loading", "stale", "fast"],
  interpret(_, { client }) {
    client.readOnly = false;
    return respond(OK);
  },
});

export const RESET: CommandSpec = connectionCommand("reset", 1, "Resets the connection state", {
  since: "6.2.0",
  flags: BEFORE_AUTH,
  interpret(_, { server, client }) {
    client.rights = rightsOf(server.passwords, () => false);
    client.password = undefined;
    client.readOnly = server.readOnlyDefault;
    client.databaseRefusedAt = O.none;
    client.transaction = O.none;
    client.watched = [];
    server.subscriptions.release(client);
    client.name = "";
    client.protocol = 2;
    client.tracking = false;
    return respond({ type: "Switch", reply: line("RESET"), protocol: 2, suppressed: 0 });
  },
});

export const QUIT: CommandSpec = connectionCommand("quit", -1, "Ends the connection", {
  since: "1.0.0",
  flags: BEFORE_AUTH,
  interpret: () => ({ type: "Close", reply: O.some(OK) }),
});

function hello(request: RespRequest, context: CommandContext): RespReply {
  const { server, client } = context;
  let { protocol } = client;
  if (request.length > 1) {
    const version = parseSafe(request[1], 0, request[1].length);
    if (Number.isNaN(version)) return NOT_A_PROTOCOL;
    if (version !== 2 && version !== 3) return NO_PROTOCOL;
    protocol = version;
  }

  let name: Bytes | undefined;
  let credentials: RespRequest | undefined;
  for (let i = 2; i < request.length; i++) {
    const left = request.length - 1 - i;
    if (isWord(request[i], "auth") && left >= 2) {
      credentials = request.slice(i + 1, i + 3);
      i += 2;
    } else if (isWord(request[i], "setname") && left >= 1) {
      name = request[++i];
      if (!isClientName(name)) return WRONG_NAME;
    } else return error(`ERR Syntax error in HELLO option '${asLatin1(request[i])}'`);
  }

  const reply = credentials === undefined ? OK : authenticate(O.some(credentials[0]), credentials[1], context);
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

/** As in Redis, any password is accepted for the default user if none is configured. */
function authenticate(username: O.Option<Bytes>, given: Bytes, { server, client }: CommandContext): RespReply {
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

function connectionCommand(
  name: string,
  arity: number,
  summary: string,
  rest: Pick<CommandSpec, "since" | "flags" | "arguments" | "interpret">,
): CommandSpec {
  return { name, arity, summary, group: "connection", complexity: "O(1)", ...rest };
}
