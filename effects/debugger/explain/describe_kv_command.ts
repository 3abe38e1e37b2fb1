// Describes a RaftKV command in a few words, such as `put "a" = "1" if the key exists`.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand, Lifetime, Set, TransactionStep } from "../../kv/machine/command.ts";
import type { Pair } from "../../kv/store/pair.ts";
import { quoted } from "../../describe/quoted.ts";

/** The maximum number of keys shown per command. */
const MAX_SHOWN_KEYS = 3;

/** The maximum number of words shown per Redis request, including the command's name. */
const MAX_SHOWN_WORDS = 5;

/** A short description of a RaftKV command. */
export function describeKvCommand(command: KvCommand): string {
  return `${describeCommand(command)}${command.cf === "default" ? "" : ` in column family ${command.cf}`}`;
}

function describeCommand(command: KvCommand): string {
  switch (command.type) {
    case "Set":
      return `put ${formatPair(command)}${describeCondition(command)}`;
    case "SetMany":
      return `put ${formatTruncatedList(command.pairs.map(formatPair))}`;
    case "Delete":
      return `delete ${formatTruncatedList(command.keys.map(quoted))}`;
    case "AppendValue":
      return `append ${quoted(command.value)} to ${quoted(command.key)}`;
    case "Increment":
      return `add ${command.by} to ${quoted(command.key)}`;
    case "CompareAndSet": {
      const expected = O.isSome(command.expected)
        ? `its value is ${quoted(command.expected.value)}`
        : "the key does not exist";
      return `put ${formatPair(command)} if ${expected}`;
    }
    case "Take":
      return `get and delete ${quoted(command.key)}`;
    case "SetNew":
      return `put ${formatTruncatedList(command.pairs.map(formatPair))} if none of the keys exists`;
    case "SetRange":
      return `put ${quoted(command.value)} into ${quoted(command.key)} from byte ${command.offset} on`;
    case "SetBit":
      return `${command.on ? "set" : "clear"} bit ${command.offset} of ${quoted(command.key)}`;
    case "AddDecimal":
      return `add ${new TextDecoder().decode(command.by)} to ${quoted(command.key)}`;
    case "Copy": {
      const what = `${command.remove ? "move" : "copy"} ${quoted(command.key)} to ${quoted(command.to)}`;
      return command.replace ? what : `${what} if the target does not exist`;
    }
    case "SetLiving":
      return `put ${formatPair(command)}${describeCondition(command)}${describeTtl(command.lifetime)}`;
    case "Expire":
      return `update ${quoted(command.key)}${describeTtl(command.lifetime)}`;
    case "Transaction":
      return `transaction: ${formatTruncatedList(command.steps.map(describeStep))}`;
    case "Run":
      return `run ${formatTruncatedList(command.calls.flatMap(({ requests }) => requests.map(describeRequest)))}`;
    case "Clear":
      return "delete every key";
    case "Publish":
      return `publish ${quoted(command.message)} on ${quoted(command.channel)}`;
  }
}

function describeRequest(words: readonly Bytes[]): string {
  const shown = words.slice(0, MAX_SHOWN_WORDS).map((word, i) =>
    i === 0 ? quoted(word).replaceAll('"', "").toUpperCase() : quoted(word)
  );
  return `${shown.join(" ")}${words.length > shown.length ? " …" : ""}`;
}

function describeStep(step: TransactionStep): string {
  switch (step.type) {
    case "Get":
    case "GetLengths":
    case "GetDeadlines":
      return `read ${formatTruncatedList(step.keys.map(quoted))}`;
    default:
      return describeCommand(step);
  }
}

function describeTtl(lifetime: Lifetime): string {
  switch (lifetime.type) {
    case "Kept":
      return " with its current TTL";
    case "Forever":
      return " with no TTL";
    case "For":
      return ` with a TTL of ${lifetime.ms} ms`;
    case "Until":
      return ` to expire at ${new Date(lifetime.time).toISOString()}`;
  }
}

function describeCondition({ condition }: Pick<Set, "condition">): string {
  if (condition === "always") return "";
  return condition === "ifAbsent" ? " if the key does not exist" : " if the key exists";
}

function formatPair({ key, value }: Pair): string {
  return `${quoted(key)} = ${quoted(value)}`;
}

function formatTruncatedList(list: readonly string[]): string {
  const rest = list.length - MAX_SHOWN_KEYS;
  return `${list.slice(0, MAX_SHOWN_KEYS).join(", ")}${rest > 0 ? ` and ${rest} more` : ""}`;
}
