// Finds the keys that a RaftKV command writes, including those in transactions and in raw Redis requests.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { CommandTable, fitsArity, keysIn } from "../../kv/engine/command_table.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { isQuery } from "../../kv/machine/transaction_codec.ts";
import { COMMANDS_WITHOUT_SCRIPTS } from "../../kv/commands/without_scripts.ts";

const COMMANDS = new CommandTable(COMMANDS_WITHOUT_SCRIPTS);

/** Returns the part of `command` that may change a key accepted by `isWanted`, or null. */
export function partAffectingKey(command: KvCommand, isWanted: (key: Bytes) => boolean): KvCommand | null {
  switch (command.type) {
    case "SetMany":
    case "SetNew": {
      const pairs = command.pairs.filter(({ key }) => isWanted(key));
      return pairs.length === 0 ? null : { ...command, pairs };
    }
    case "Delete": {
      const keys = command.keys.filter(isWanted);
      return keys.length === 0 ? null : { ...command, keys };
    }
    case "Transaction":
      return stepsAffectingKey(command, isWanted);
    case "Run": {
      const calls = command.calls
        .map((call) => ({ ...call, requests: call.requests.filter((request) => mayWrite(request, isWanted)) }))
        .filter(({ requests }) => requests.length > 0);
      return calls.length === 0 ? null : { ...command, calls };
    }
    case "Copy":
      return isWanted(command.to) || (command.remove && isWanted(command.key)) ? command : null;
    case "Publish":
      return null;
    case "Clear":
      return command;
    default:
      return isWanted(command.key) ? command : null;
  }
}

function stepsAffectingKey(
  transaction: Extract<KvCommand, { type: "Transaction" }>,
  isWanted: (key: Bytes) => boolean,
): KvCommand | null {
  const steps = transaction.steps
    .map((step) => isQuery(step) ? null : partAffectingKey(step, isWanted))
    .filter((part) => part !== null)
    // This only narrows the type: a part has the type of its step, and transactions do not nest.
    .filter((part) => part.type !== "Transaction" && part.type !== "Run");
  return steps.length === 0 ? null : { ...transaction, steps };
}

/** The keys that `command` may change. */
export function keysChangedBy(command: KvCommand): readonly Bytes[] {
  const keys: Bytes[] = [];
  // No key is accepted, so the search visits every key.
  partAffectingKey(command, (key) => {
    keys.push(key);
    return false;
  });
  return keys;
}

/** For a script, only the keys that it declares are known. */
function mayWrite(request: readonly Bytes[], isWanted: (key: Bytes) => boolean): boolean {
  if (request.length > 2 && /^eval(sha)?$/i.test(asLatin1(request[0]))) {
    const [_name, _script, keyCount, ...rest] = request;
    return rest.slice(0, Math.max(0, Number(asLatin1(keyCount)) || 0)).some((key) => isWanted(key));
  }
  const spec = request.length === 0 ? undefined : O.toUndefined(COMMANDS.commandOf(request))?.spec;
  if (!spec?.isWrite || spec.name === "watch" || !fitsArity(spec, request.length)) return false;
  return /^flush(db|all)$/.test(spec.name) || keysIn(spec, request).some((key) => isWanted(key));
}
