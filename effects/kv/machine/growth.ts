// Decides which commands a cluster rejects while a disk is nearly full.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { DATA_COMMANDS } from "../commands/mod.ts";
import { isWord } from "../engine/words.ts";
import type { KvCommand, TransactionStep } from "./command.ts";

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
      return command.calls.some(({ requests }) => requests.some(mayAddData));
    default:
      return true;
  }
}

/** What a script writes is known only once it runs, when it can no longer be rejected. */
function mayAddData(request: readonly Bytes[]): boolean {
  if (isWord(request[0], "eval") || isWord(request[0], "evalsha")) return true;
  return O.toNullable(DATA_COMMANDS.commandOf(request))?.spec.flags.includes("denyoom") ?? false;
}
