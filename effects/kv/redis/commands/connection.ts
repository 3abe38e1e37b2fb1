// The Redis commands that manage a connection, such as `AUTH`, `HELLO` and `SELECT`. This node answers them itself.
// Every export of this file is added to the command table.
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../../core/entry.ts";
import { rightsOf } from "../../../runtime/http/token.ts";
import { pong } from "../../commands/server.ts";
import type { Argument } from "../../engine/command_table.ts";
import { NO_SUCH_DATABASE, NOT_AN_INTEGER, wrongArity } from "../../engine/errors.ts";
import { parseSafe } from "../../engine/words.ts";
import { bulk, line, list, OK, text } from "../../engine/reply.ts";
import { respond } from "../action.ts";
import { isSubscribed } from "../client_state.ts";
import type { CommandSpec } from "../context.ts";
import { auth, hello } from "./handshake.ts";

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
  interpret: (request, context) => respond(auth(request, context)),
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
    // A client may ignore the error and believe that it has switched, so its later data commands are refused. That is
    // not so for an index that Redis rejects too: clients expect to keep their database then.
    const existsInRedis = index > 0 && index < REDIS_DATABASES;
    if (existsInRedis) client.databaseRefusedAt = O.some(server.clock.now());
    if (index === 0) client.databaseRefusedAt = O.none;
    return respond(index === 0 ? OK : NO_SUCH_DATABASE);
  },
});

export const READONLY: CommandSpec = connectionCommand("readonly", 1, "Allows stale reads on this connection", {
  since: "3.0.0",
  flags: ["loading", "stale", "fast"],
  interpret(_, { client }) {
    client.readOnly = true;
    client.expectsReplica = true;
    return respond(OK);
  },
});

export const READWRITE: CommandSpec = connectionCommand("readwrite", 1, "Makes reads linearizable on this connection", {
  since: "3.0.0",
  flags: ["loading", "stale", "fast"],
  interpret(_, { client }) {
    client.readOnly = false;
    client.expectsReplica = false;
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
    client.expectsReplica = false;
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

function connectionCommand(
  name: string,
  arity: number,
  summary: string,
  rest: Pick<CommandSpec, "since" | "flags" | "arguments" | "interpret">,
): CommandSpec {
  return { name, arity, summary, group: "connection", complexity: "O(1)", ...rest };
}
