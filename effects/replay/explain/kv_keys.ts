/**
 * Finds the keys that a RaftKV command writes.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import * as O from "fp-ts/lib/Option.js";
import { COMMANDS_WITHOUT_SCRIPTS } from "../../kv/commands/without_scripts.ts";
import { CommandTable, fitsArity, keysIn } from "../../kv/engine/command_table.ts";
import { asLatin1 } from "../../kv/engine/words.ts";
import { isQuery } from "../../kv/machine/transaction_codec.ts";

const COMMANDS = new CommandTable(COMMANDS_WITHOUT_SCRIPTS);

/** Returns the part of `command` that may change a key accepted by `meant`, or null. */
export function partAffectingKey(command: KvCommand, meant: (key: Bytes) => boolean): KvCommand | null {
  switch (command.type) {
    case "SetMany":
    case "SetNew": {
      const pairs = command.pairs.filter(({ key }) => meant(key));
      return pairs.length === 0 ? null : { ...command, pairs };
    }
    case "Delete": {
      const keys = command.keys.filter(meant);
      return keys.length === 0 ? null : { ...command, keys };
    }
    case "Transaction": {
      const steps = command.steps.flatMap((step) => {
        const part = isQuery(step) ? null : partAffectingKey(step, meant);
        return part === null || part.type === "Transaction" || part.type === "Run" ? [] : [part];
      });
      return steps.length === 0 ? null : { ...command, steps };
    }
    case "Run": {
      const calls = command.calls
        .map((call) => ({ ...call, requests: call.requests.filter((request) => mayWrite(request, meant)) }))
        .filter(({ requests }) => requests.length > 0);
      return calls.length === 0 ? null : { ...command, calls };
    }
    case "Copy":
      return meant(command.to) || (command.remove && meant(command.key)) ? command : null;
    case "Publish":
      return null;
    case "Clear":
      return command;
    default:
      return meant(command.key) ? command : null;
  }
}

/** The keys that `command` may change. */
export function keysChangedBy(command: KvCommand): readonly Bytes[] {
  const keys: Bytes[] = [];
  partAffectingKey(command, (key) => keys.push(key) === 0);
  return keys;
}

/** For a script, only the keys that it declares are known. */
function mayWrite(request: readonly Bytes[], meant: (key: Bytes) => boolean): boolean {
  if (request.length > 2 && /^eval(sha)?$/i.test(asLatin1(request[0]))) {
    return request.slice(3, 3 + Math.max(0, Number(asLatin1(request[2])) || 0)).some((key) => meant(key));
  }
  const spec = request.length === 0 ? undefined : O.toUndefined(COMMANDS.commandOf(request))?.spec;
  if (!spec?.isWrite || spec.name === "watch" || !fitsArity(spec, request.length)) return false;
  return /^flush(db|all)$/.test(spec.name) || keysIn(spec, request).some((key) => meant(key));
}
