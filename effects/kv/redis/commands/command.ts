// The `COMMAND` command, which describes the other commands in Redis' format. Cluster clients use it to find the keys
// of a request, and `redis-cli` for its hints.
import * as O from "fp-ts/lib/Option.js";
import { type Argument, type CommandTable, fitsArity, type FoundCommand, keysIn } from "../../engine/command_table.ts";
import { bulk, error, integer, line, list, map, mapOf, NIL, type RespReply, set, text } from "../../engine/reply.ts";
import { asLatin1 } from "../../engine/words.ts";
import { respond } from "../action.ts";
import type { CommandSpec } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";
import { container } from "./container.ts";

const INVALID = error("ERR Invalid command specified");
const NO_KEYS = error("ERR The command has no key arguments");
const WRONG_COUNT = error("ERR Invalid number of arguments specified for command");
const NAMES: Argument = { name: "command-name", type: "string", optional: true, multiple: true };

/** `table` is a function because the table also contains this command. */
export function commandCommand(table: () => CommandTable<CommandSpec>): CommandSpec {
  const everyInfo = (): RespReply => list(table().all.map((spec) => info({ spec, fullName: spec.name })));
  return container(
    {
      name: "command",
      arity: -1,
      summary: "Describes commands",
      since: "2.8.13",
      group: "server",
      interpret: () => respond(everyInfo()),
    },
    [
      subcommand("count", 2, "Returns the number of commands", [], () => integer(table().all.length)),
      subcommand("list", 2, "Returns the names of commands", [], () => list(table().all.map(({ name }) => text(name)))),
      subcommand("info", -2, "Returns arities, flags and key positions", [NAMES], (request) => {
        if (request.length === 2) return everyInfo();
        return list(findNamed(table(), request).map((found) => O.isSome(found) ? info(found.value) : NIL));
      }),
      subcommand("docs", -2, "Returns summaries and arguments", [NAMES], (request) => {
        const all = table().all.map((spec): FoundCommand<CommandSpec> => ({ spec, fullName: spec.name }));
        const found = request.length === 2
          ? all
          : findNamed(table(), request).flatMap((found) => O.isSome(found) ? [found.value] : []);
        return map(found.flatMap(({ spec, fullName }) => [text(fullName), docs(spec, fullName)]));
      }),
      subcommand("getkeys", -4, "Returns the keys of a request", [
        { name: "command", type: "string" },
        { name: "arg", type: "string", optional: true, multiple: true },
      ], (request) => keysOf(table(), request.slice(2))),
    ],
  );
}

function findNamed(
  table: CommandTable<CommandSpec>,
  request: RespRequest,
): readonly O.Option<FoundCommand<CommandSpec>>[] {
  return request.slice(2).map((name) => table.findFull(asLatin1(name)));
}

function info({ spec, fullName }: FoundCommand<CommandSpec>): RespReply {
  const { arity, flags, keys = [0, 0, 0], subcommands = [] } = spec;
  return list([
    text(fullName),
    integer(arity),
    set(flags.map(line)),
    ...keys.map(integer),
    set(categories(spec).map(line)),
    set([]), // tips
    set([]), // key specifications
    set(subcommands.map((sub) => info({ spec: sub, fullName: `${fullName}|${sub.name}` }))),
  ]);
}

/** The groups that have an ACL category of the same name, without the hyphen. */
const CATEGORY_GROUPS = ["string", "bitmap", "hash", "list", "set", "sorted-set", "stream", "connection"];

/** The command's ACL categories, such as `@read`. */
function categories({ flags, group }: CommandSpec): readonly string[] {
  const names = ["readonly", "write", "admin", "fast"]
    .filter((flag) => flags.includes(flag))
    .map((flag) => flag === "readonly" ? "read" : flag);
  if (group === "generic") names.push("keyspace");
  if (CATEGORY_GROUPS.includes(group)) names.push(group.replace("-", ""));
  if (!flags.includes("fast")) names.push("slow");
  return names.map((name) => `@${name}`);
}

function docs(spec: CommandSpec, fullName: string): RespReply {
  const { summary, since, group, complexity, arguments: args = [], subcommands = [] } = spec;
  const subDocs = subcommands.flatMap((sub) => {
    const name = `${fullName}|${sub.name}`;
    return [text(name), docs(sub, name)];
  });
  return mapOf({
    summary: text(summary),
    since: text(since),
    group: text(group),
    complexity: text(complexity),
    arguments: args.length > 0 ? list(args.map(argumentDocs)) : undefined,
    subcommands: subDocs.length > 0 ? map(subDocs) : undefined,
  });
}

function argumentDocs({ name, type, token, optional, multiple, arguments: parts }: Argument): RespReply {
  const flags: string[] = [];
  if (optional) flags.push("optional");
  if (multiple) flags.push("multiple");
  return mapOf({
    name: text(name),
    type: text(type),
    key_spec_index: type === "key" ? integer(0) : undefined,
    token: token === undefined ? undefined : text(token),
    flags: flags.length > 0 ? set(flags.map(line)) : undefined,
    arguments: parts && list(parts.map(argumentDocs)),
  });
}

function keysOf(table: CommandTable<CommandSpec>, request: RespRequest): RespReply {
  const found = table.find(request[0]);
  if (O.isNone(found)) return INVALID;
  const { spec } = found.value;
  if (spec.keys === undefined && !spec.flags.includes("movablekeys")) return NO_KEYS;
  if (!fitsArity(spec, request.length)) return WRONG_COUNT;
  return list(keysIn(spec, request).map(bulk));
}

function subcommand(
  name: string,
  arity: number,
  summary: string,
  args: readonly Argument[],
  reply: (request: RespRequest) => RespReply,
): CommandSpec {
  return {
    name,
    arity,
    flags: ["loading", "stale"],
    summary,
    since: "2.8.13",
    group: "server",
    complexity: "O(N)",
    arguments: args,
    interpret: (request) => respond(reply(request)),
  };
}
