// Merges concurrently proposed commands into one log entry, and splits that entry's reply into one reply per command.
// This saves the cost per entry under load.
import * as O from "fp-ts/lib/Option.js";
import type { CommandMerging } from "../../machine/state_machine.ts";
import { isInstance } from "../../base/realm.ts";
import { type Call, sizeOfCall } from "../engine/call.ts";
import { fromLatin1, isWord } from "../engine/words.ts";
import type { Pair } from "../store/pair.ts";
import type { KvCommand, KvReply } from "./command.ts";
import { UNSHARED_ALLOWANCES } from "./growth.ts";

const WRITTEN: KvReply = { type: "Written", written: true, old: O.none };
/** The commands that copy whole collections. */
const BULK_COMMANDS = [
  "copy",
  "sort",
  "bitop",
  "sunionstore",
  "sinterstore",
  "sdiffstore",
  "zrangestore",
  "zunionstore",
  "zinterstore",
  "zdiffstore",
];
const SET = fromLatin1("set");
/** The bytes that the lengths of a short key and a short value take. */
const LENGTH_PREFIXES = 2;

/** Plain writes merge into a `SetMany`, which every version can apply. With a `Run` among them, they join the `Run`. */
export const kvMerging: CommandMerging<KvCommand, KvReply> = { sizeOf, merge, split };

/** The approximate encoded size, or null if the command must not be merged. */
function sizeOf(command: KvCommand): number | null {
  if (command.type === "Run") {
    return command.calls.some(needsOwnEntry) ? null : command.calls.reduce((sum, call) => sum + sizeOfCall(call), 0);
  }
  let size = 0;
  for (const { key, value } of pairsOf(command)) {
    // An invalid command must fail alone, when it is encoded.
    if (!(isInstance(key, Uint8Array) && isInstance(value, Uint8Array))) return null;
    size += key.length + value.length + LENGTH_PREFIXES;
  }
  return size > 0 ? size : null;
}

function merge(commands: readonly KvCommand[]): KvCommand {
  if (commands.some(({ type }) => type === "Run")) {
    return { type: "Run", cf: "default", calls: commands.flatMap(callsOf) };
  }
  const pairs: Pair[] = [];
  for (const command of commands) {
    for (const pair of pairsOf(command)) pairs.push(pair);
  }
  return { type: "SetMany", cf: "default", pairs };
}

/** A merged `Run` has one reply per call and per pair, in order. Only its first command gets the scripts' log lines. */
function split(reply: KvReply, commands: readonly KvCommand[]): KvReply[] {
  const firstRun = commands.find(({ type }) => type === "Run");
  const replies: KvReply[] = [];
  let start = 0;
  for (const command of commands) {
    const count = command.type === "Run" ? command.calls.length : pairsOf(command).length;
    if (command.type === "Run" && reply.type === "Ran") {
      const logs = command === firstRun ? reply.logs : undefined;
      replies.push({ type: "Ran", replies: reply.replies.slice(start, start + count), logs });
    } else {
      replies.push(command.type === "Set" ? WRITTEN : { type: "Count", count });
    }
    start += count;
  }
  return replies;
}

/** The pairs of an unconditional write to the `default` family; empty for any other command. */
function pairsOf(command: KvCommand): readonly Pair[] {
  if (command.cf !== "default") return [];
  if (command.type === "SetMany") return command.pairs;
  return command.type === "Set" && command.condition === "always" && !command.returnOld ? [command] : [];
}

/**
 * The calls of one entry share a memory limit, and the room to flush their rows. A call that copies whole collections, or
 * that may need all of that room, gets its own entry.
 */
function needsOwnEntry({ allowance, requests: [request] }: Call): boolean {
  if (allowance !== undefined && UNSHARED_ALLOWANCES.has(allowance)) return true;
  const name = request?.[0];
  return isInstance(name, Uint8Array) && BULK_COMMANDS.some((bulk) => isWord(name, bulk));
}

function callsOf(command: KvCommand): readonly Call[] {
  return command.type === "Run"
    ? command.calls
    : pairsOf(command).map(({ key, value }) => ({ requests: [[SET, key, value]] }));
}
