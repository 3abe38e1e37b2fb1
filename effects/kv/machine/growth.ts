// Decides which commands a cluster rejects while a disk is nearly full.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { DATA_COMMANDS } from "../commands/mod.ts";
import type { Call } from "../engine/call.ts";
import { addsData } from "../engine/command_table.ts";
import { isWord } from "../engine/words.ts";
import type { KvCommand, TransactionStep } from "./command.ts";

/** The calls that put popped elements back, which a full disk must not reject. Only the proposing node knows them. */
export const RESTORING_CALLS: WeakSet<Call["requests"]> = new WeakSet();

/** Whether `command` can add data. As in Redis, expiry and renames do not count. */
export function mayGrow(command: KvCommand | TransactionStep): boolean {
  switch (command.type) {
    case "Delete":
    case "Take":
    case "Clear":
    case "Expire":
    case "Publish":
    case "Get":
    case "GetLengths":
    case "GetDeadlines":
      return false;
    case "Copy":
      return !command.remove;
    case "Transaction":
      return command.steps.some(mayGrow);
    case "Run":
      return command.calls.some(mayAddData);
    default:
      return true;
  }
}

export function isScript([name]: readonly Bytes[]): boolean {
  return isWord(name, "eval") || isWord(name, "evalsha");
}

/** What a script writes is known only once it runs, so it passes only in a call that restricts it. */
function mayAddData({ isDiskFull, requests }: Call): boolean {
  const adds = (request: readonly Bytes[]): boolean => {
    const found = DATA_COMMANDS.commandOf(request);
    return isScript(request) ? !isDiskFull : O.isSome(found) && addsData(found.value.spec);
  };
  return !RESTORING_CALLS.has(requests) && requests.some(adds);
}
