// Decides whether a request may run: its command must exist and have the right number of arguments, the client needs
// the rights for it, and the state of the connection must allow it.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { allows, lackOf, type Rights } from "../../runtime/http/token.ts";
import { type CommandTable, findSubcommand, fitsArity, type FoundCommand } from "../engine/command_table.ts";
import { unknownCommand, unknownSubcommand, wrongArity } from "../engine/errors.ts";
import { error, type ErrorReply, type RespReply } from "../engine/reply.ts";
import { isWord } from "../engine/words.ts";
import { type Action, respond } from "./action.ts";
import { type Client, isSubscribed, tooManyWords } from "./client_state.ts";
import type { CommandContext, CommandSpec } from "./context.ts";
import { NO_AUTH } from "./error_replies.ts";
import type { RespRequest } from "./request_parser.ts";

/** Finds a request's command, or else the action that rejects the request. The checks are in the same order as in Redis. */
export function checkRequest(
  request: RespRequest,
  commands: CommandTable<CommandSpec>,
  { client, server }: CommandContext,
): Either<Action, FoundCommand<CommandSpec>> {
  // The parser returns a request with too many words as an empty one.
  if (request.length === 0) return E.left(respond(tooManyWords(server.backend.machine.maxWords)));
  const found = findCommand(request, commands);
  if (E.isLeft(found)) return found;
  const { spec, fullName } = found.right;
  if (!fitsArity(spec, request.length)) return E.left(respond(wrongArity(fullName)));
  const denial = checkRights(found.right, client.rights);
  if (denial !== undefined) return E.left(respond(denial));
  const refused = refusalOf(spec, client, server.clock.now);
  return O.isSome(refused) ? E.left(refused.value) : found;
}

function findCommand(
  request: RespRequest,
  commands: CommandTable<CommandSpec>,
): Either<Action, FoundCommand<CommandSpec>> {
  const found = commands.find(request[0]);
  if (O.isNone(found)) return E.left(isFromBrowser(request[0]) ? HANG_UP : respond(unknownCommand(request)));
  if (found.value.spec.subcommands === undefined || request.length === 1) return E.right(found.value);
  const subcommand = findSubcommand(found.value, request[1]);
  if (O.isNone(subcommand)) return E.left(respond(unknownSubcommand(found.value.fullName, request[1])));
  return E.right(subcommand.value);
}

/** The error for a client whose `rights` do not allow the command. */
function checkRights(command: FoundCommand<CommandSpec>, rights: Rights): RespReply | undefined {
  if (rights === "admin") return undefined;
  const needed = rightsFor(command);
  if (rights === "none" && needed !== "none") return NO_AUTH;
  return allows(rights, needed) ? undefined : error(`NOPERM '${command.fullName}' ${lackOf(needed)}`);
}

/** Commands that Redis flags as administration, but that only show something. */
const READ_ONLY_ADMIN_COMMANDS: ReadonlySet<string> = new Set(["raft|status", "config|get"]);

function rightsFor({ fullName, spec: { data, flags } }: FoundCommand<CommandSpec>): Rights {
  if (flags.includes("no_auth")) return "none";
  if (flags.includes("admin") && !READ_ONLY_ADMIN_COMMANDS.has(fullName)) return "admin";
  return data?.isWrite || fullName === "client|unblock" ? "write" : "read";
}

const HANG_UP: Action = { type: "Close", reply: O.none };

/** A web page can make a browser send HTTP to this port, with commands in the body. Redis closes such connections too. */
function isFromBrowser(name: Bytes): boolean {
  return isWord(name, "post") || isWord(name, "host:");
}

/**
 * A pool may pass a connection with a rejected `SELECT` to another user. After this long it is closed, so that the pool
 * replaces it.
 */
const CLOSE_AFTER_MS = 10_000;

const WRONG_DATABASE = error(
  "ERR DB index is out of range: an earlier SELECT was rejected and only database 0 exists; send SELECT 0 to continue",
);

/** In RESP2, the replies to other commands would be indistinguishable from messages. */
const WHILE_SUBSCRIBED: ReadonlySet<string> = new Set([
  "subscribe",
  "psubscribe",
  "ssubscribe",
  "unsubscribe",
  "punsubscribe",
  "sunsubscribe",
  "ping",
  "quit",
  "reset",
]);

function notWhileSubscribed({ name }: CommandSpec): ErrorReply {
  return error(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );
}

/**
 * The action that rejects this command, if the connection's state forbids it. Many clients ignore the reply to `SELECT`,
 * so after a rejected `SELECT`, data commands are rejected too. Otherwise they would write to the wrong database.
 */
function refusalOf(spec: CommandSpec, client: Client, now: () => number): Option<Action> {
  if (client.protocol === 2 && isSubscribed(client) && !WHILE_SUBSCRIBED.has(spec.name)) {
    return O.some(respond(notWhileSubscribed(spec)));
  }
  const { databaseRefusedAt } = client;
  if (O.isNone(databaseRefusedAt) || !usesKeys(spec)) return O.none;
  const isOver = now() - databaseRefusedAt.value > CLOSE_AFTER_MS;
  return O.some(isOver ? { type: "Close", reply: O.some(WRONG_DATABASE) } : respond(WRONG_DATABASE));
}

function usesKeys({ data, group }: CommandSpec): boolean {
  return data !== undefined && group !== "pubsub";
}
