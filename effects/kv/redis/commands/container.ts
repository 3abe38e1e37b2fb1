// Helpers for defining commands with subcommands.
import type { Argument } from "../../engine/command_table.ts";
import { wrongArity } from "../../engine/errors.ts";
import { line, list } from "../../engine/reply.ts";
import { respond } from "../action.ts";
import type { CommandSpec } from "../context.ts";

/** Defines a command with subcommands and adds a `HELP` subcommand. */
export function container(
  spec: Pick<CommandSpec, "name" | "summary" | "since" | "group"> & Partial<Pick<CommandSpec, "arity" | "interpret">>,
  subcommands: readonly CommandSpec[],
): CommandSpec {
  return {
    arity: -2,
    flags: [],
    complexity: "Depends on the subcommand.",
    interpret: () => respond(wrongArity(spec.name)),
    ...spec,
    subcommands: [...subcommands, help(spec.name, spec.group, subcommands)],
  };
}

function help(name: string, group: CommandSpec["group"], subcommands: readonly CommandSpec[]): CommandSpec {
  const heading = `${name.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`;
  const lines = subcommands.flatMap((sub) => [
    [sub.name.toUpperCase(), ...(sub.arguments ?? []).map(formatArgument)].join(" "),
    `    ${sub.summary}.`,
  ]);
  const reply = list([heading, ...lines, "HELP", "    Prints this help."].map(line));
  return {
    name: "help",
    arity: 2,
    flags: ["loading", "stale"],
    summary: "Lists the subcommands",
    since: "5.0.0",
    group,
    complexity: "O(1)",
    interpret: () => respond(reply),
  };
}

/** Formats an argument for `HELP`. */
function formatArgument({ name, type, token, optional, multiple, arguments: parts = [] }: Argument): string {
  const inner = type === "oneof" ? parts.map(formatArgument).join("|") : parts.map(formatArgument).join(" ");
  const plain = type === "pure-token" ? token ?? name : [token ?? "", inner || `<${name}>`].join(" ").trim();
  const repeated = multiple ? `${plain} [${plain} ...]` : plain;
  return optional ? `[${repeated}]` : repeated;
}

/** A literal keyword. */
export function token(name: string): Argument {
  return { name: name.toLowerCase(), type: "pure-token", token: name };
}

export function optional(argument: Argument): Argument {
  return { ...argument, optional: true };
}
