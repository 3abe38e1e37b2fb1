// How commands are defined. The arity, key positions and `COMMAND DOCS` of a command are derived from its syntax line.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { AppendValue } from "../machine/command.ts";
import type { CallLimits } from "./call.ts";
import type { Argument, CommandInfo } from "./command_table.ts";
import type { Args, Context, DataCommand, Handler } from "./context.ts";
import { FAILURES, wrongArity } from "./errors.ts";
import type { RespReply } from "./reply.ts";
import type { Steps } from "./steps.ts";

/**
 * Defines a command.
 *
 * @param syntax As in the Redis documentation: `[optional]`, `<a | b>`, `[repeated ...]` and uppercase keywords.
 * @param traits The Redis version that introduced it, its complexity and its flags, separated by spaces. The flags `write` and
 * `may_replicate` send it through the log.
 */
export function command(syntax: string, traits: string, summary: string, run: Handler): DataCommand {
  const [since, complexity, ...flags] = traits.split(" ");
  const [name, ...tokens] = syntax.match(/[\w|-]{2,}|\.\.\.|\S/g) ?? [""];
  const args = parseSequence(tokens);
  const names = name.toLowerCase().split("|");
  const words = names.length + countRequired(args);
  return {
    name: names[names.length - 1],
    since,
    complexity,
    flags,
    summary,
    run,
    group: "generic",
    arguments: args,
    arity: syntax.includes("[") ? -words : words,
    keys: keyPositions(args, names.length),
    isWrite: flags.includes("write") || flags.includes("may_replicate"),
  };
}

/** Defines a write that is exactly one typed command. */
export function typed(
  syntax: string,
  traits: string,
  summary: string,
  translate: NonNullable<DataCommand["translate"]>,
): DataCommand {
  function* run(context: Context, args: Args): Steps<RespReply> {
    const { command, reply } = translate(args, context.limits);
    if (
      command.type === "AppendValue" &&
      isTooLong(command, context.space.lengthOf("default", command.key), context.limits)
    ) {
      return FAILURES.TooLong;
    }
    return reply(yield* context.apply(command));
  }
  return { ...command(syntax, traits, summary, run), translate };
}

/** Whether appending to a value of this length would exceed the limit. Every append copies the whole value. */
export function isTooLong({ value }: AppendValue, length: Option<number>, limits: CallLimits): boolean {
  return O.isSome(length) && length.value + value.length > limits.maxAppendedBytes;
}

/** Defines a command that only has subcommands. Their syntax starts with `NAME|SUBCOMMAND`. */
export function parent(name: string, summary: string, subcommands: readonly DataCommand[]): DataCommand {
  return { ...command(name, `${subcommands[0].since} O(1)`, summary, () => wrongArity(name)), arity: -2, subcommands };
}

export function inGroup(group: CommandInfo["group"], commands: readonly DataCommand[]): readonly DataCommand[] {
  return commands.map((one) => ({ ...one, group, subcommands: one.subcommands && inGroup(group, one.subcommands) }));
}

const KEY_NAME = /^(key\d?|newkey|destkey|source|destination)$/;
const INTEGER_NAME = /^(count|numkeys|offset|index|cursor|limit|rank|length|.*seconds)$/;

function parseSequence(tokens: string[]): Argument[] {
  const args: Argument[] = [];
  while (tokens.length > 0 && !["]", ">", "|", "..."].includes(tokens[0])) {
    const name = tokens.shift() ?? "";
    if (name !== "[" && name !== "<") {
      const type = KEY_NAME.test(name) ? "key" : INTEGER_NAME.test(name) ? "integer" : "string";
      args.push(/[a-z]/.test(name) ? { name, type } : { name: name.toLowerCase(), type: "pure-token", token: name });
      continue;
    }
    const choices = [parseSequence(tokens)];
    let end = tokens.shift();
    for (; end === "|"; end = tokens.shift()) choices.push(parseSequence(tokens));
    const group = combine("oneof", choices.map((parts) => combine("block", parts)));
    if (end === "...") {
      tokens.shift();
      // `a b [a b ...]` repeats the arguments before it.
      const repeats = args.at(-1)?.name === choices[0].at(-1)?.name;
      if (repeats) args.length -= choices[0].length;
      args.push({ ...group, multiple: true, optional: !repeats });
    } else args.push(name === "[" ? { ...group, optional: true } : group);
  }
  return args;
}

function combine(type: "oneof" | "block", parts: readonly Argument[]): Argument {
  return parts.length === 1 ? parts[0] : { name: parts.map(({ name }) => name).join("_"), type, arguments: parts };
}

function countRequired(args: readonly Argument[]): number {
  return args.filter(({ optional }) => !optional)
    .reduce((sum, one) => sum + (one.type === "block" ? countRequired(one.arguments ?? []) : 1), 0);
}

/** Covers the keys at fixed positions: those before `numkeys` and before any optional argument. */
function keyPositions(args: readonly Argument[], offset: number): CommandInfo["keys"] {
  let keys: CommandInfo["keys"];
  for (const [i, one] of args.entries()) {
    if (one.optional || one.name === "numkeys") break;
    if ((one.arguments?.[0] ?? one).type !== "key") continue;
    keys = [keys?.[0] ?? offset + i, one.multiple ? i - args.length : offset + i, one.arguments?.length ?? 1];
  }
  return keys;
}
