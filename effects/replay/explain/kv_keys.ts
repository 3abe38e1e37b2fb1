/**
 * Finds the keys that a RaftKV command writes.
 *
 * @module
 */
import type { Bytes } from "../../../core/entry.ts";
import type { KvCommand } from "../../kv/machine/command.ts";
import { isQuery } from "../../kv/machine/transaction_codec.ts";

/** Returns the part of `command` that may change a key accepted by `meant`, or null. */
export function partAbout(command: KvCommand, meant: (key: Bytes) => boolean): KvCommand | null {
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
        const part = isQuery(step) ? null : partAbout(step, meant);
        return part === null || part.type === "Transaction" ? [] : [part];
      });
      return steps.length === 0 ? null : { ...command, steps };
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
  partAbout(command, (key) => keys.push(key) === 0);
  return keys;
}
