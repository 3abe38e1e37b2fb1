// The functions with which `../commands/` defines Redis commands. A command's arity, key positions and `COMMAND DOCS`
// are derived from its syntax line, so that they cannot disagree.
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
  const [name, ...tokens] = syntax.match(SYNTAX_TOKEN) ?? [""];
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

/**
 * Defines a write that translates into exactly one of the state machine's typed commands, such as `Set` or `Delete`.
 */
export function typedCommand(
  syntax: string,
  traits: string,
  summary: string,
  translate: NonNullable<DataCommand["translate"]>,
): DataCommand {
  function* run(context: Context, args: Args): Steps<RespReply> {
    const { command, reply } = translate(args, context.limits);
    if (command.type === "AppendValue") {
      const length = context.space.lengthOf("default", command.key);
      if (isTooLong(command, length, context.limits)) return FAILURES.TooLong;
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
export function parentCommand(name: string, summary: string, subcommands: readonly DataCommand[]): DataCommand {
  return { ...command(name, `${subcommands[0].since} O(1)`, summary, () => wrongArity(name)), arity: -2, subcommands };
}

export function inGroup(group: CommandInfo["group"], commands: readonly DataCommand[]): readonly DataCommand[] {
  return commands.map((spec) => ({
    ...spec,
    group,
    subcommands: spec.subcommands && inGroup(group, spec.subcommands),
  }));
}

/** A name, an ellipsis, or a single character such as a bracket. */
const SYNTAX_TOKEN = /[\w|-]{2,}|\.\.\.|\S/g;
const SEQUENCE_ENDS = ["]", ">", "|", "..."];
const KEY_NAME = /^(key\d?|newkey|destkey|source|destination)$/;
const INTEGER_NAME = /^(count|numkeys|offset|index|cursor|limit|rank|length|.*seconds)$/;

/** Consumes arguments from the front of `tokens`, up to the end of the enclosing group or alternative. */
function parseSequence(tokens: string[]): Argument[] {
  const args: Argument[] = [];
  while (tokens.length > 0 && !SEQUENCE_ENDS.includes(tokens[0])) {
    const token = tokens.shift() ?? "";
    if (token === "[" || token === "<") parseGroup(token, tokens, args);
    else args.push(simpleArgument(token));
  }
  return args;
}

function simpleArgument(name: string): Argument {
  const isKeyword = !/[a-z]/.test(name);
  if (isKeyword) return { name: name.toLowerCase(), type: "pure-token", token: name };
  if (KEY_NAME.test(name)) return { name, type: "key" };
  return { name, type: INTEGER_NAME.test(name) ? "integer" : "string" };
}

/** Consumes the rest of a group that began with `opener`, and adds the group to `args`. */
function parseGroup(opener: "[" | "<", tokens: string[], args: Argument[]): void {
  const choices = [parseSequence(tokens)];
  let end = tokens.shift();
  while (end === "|") {
    choices.push(parseSequence(tokens));
    end = tokens.shift();
  }
  const group = combine("oneof", choices.map((parts) => combine("block", parts)));
  if (end !== "...") {
    args.push(opener === "[" ? { ...group, optional: true } : group);
    return;
  }

  tokens.shift(); // the closing bracket
  // In `a b [a b ...]`, the group repeats the arguments before it, and replaces them.
  const repeatsPrevious = args.at(-1)?.name === choices[0].at(-1)?.name;
  if (repeatsPrevious) args.length -= choices[0].length;
  args.push({ ...group, multiple: true, optional: !repeatsPrevious });
}

function combine(type: "oneof" | "block", parts: readonly Argument[]): Argument {
  return parts.length === 1 ? parts[0] : { name: parts.map(({ name }) => name).join("_"), type, arguments: parts };
}

function countRequired(args: readonly Argument[]): number {
  return args.filter(({ optional }) => !optional)
    .reduce((sum, argument) => sum + (argument.type === "block" ? countRequired(argument.arguments ?? []) : 1), 0);
}

/** Covers the keys at fixed positions: those before `numkeys` and before any optional argument. */
function keyPositions(args: readonly Argument[], offset: number): CommandInfo["keys"] {
  let keys: CommandInfo["keys"];
  for (const [i, argument] of args.entries()) {
    if (argument.optional || argument.name === "numkeys") break;
    if ((argument.arguments?.[0] ?? argument).type !== "key") continue;
    const first = keys?.[0] ?? offset + i;
    const last = argument.multiple ? i - args.length : offset + i; // negative if it counts from the end
    const step = argument.arguments?.length ?? 1;
    keys = [first, last, step];
  }
  return keys;
}
