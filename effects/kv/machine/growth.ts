// Classifies what a command needs from the disk, so that a node can decide whether to propose it while a disk is nearly
// full. `DISK_USES` orders the classes, from needing nothing to adding data.
//
// A typed command's class follows from its definition. What a Redis request does is known only once it runs, so its
// call also carries an allowance, which every replica enforces (`growth_meter.ts`).
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { DISK_USES, type DiskUse, MAX_SMALL_DELETE_BYTES } from "../../../core/disk/writes.ts";
import { DATA_COMMANDS } from "../commands/mod.ts";
import { type Call, DEFAULT_CALL_LIMITS, type DiskAllowance } from "../engine/call.ts";
import { addsData } from "../engine/command_table.ts";
import { CommandError } from "../engine/errors.ts";
import { isWord } from "../engine/words.ts";
import type { KvCommand, TransactionStep } from "./command.ts";

/** The calls that put popped elements back, which a full disk must not reject. Only the proposing node knows them. */
export const RESTORING_CALLS: WeakSet<Call["requests"]> = new WeakSet();

/** The allowances whose calls must not share a log entry. Only the proposing node knows them. */
export const UNSHARED_ALLOWANCES: WeakSet<DiskAllowance> = new WeakSet();

/** Whether `command` is rejected as soon as a disk is at its reserve. As in Redis, expiry and renames are not. */
export function mayGrow(command: KvCommand | TransactionStep): boolean {
  return diskUseOf(command) === "data";
}

export function diskUseOf(command: KvCommand | TransactionStep): DiskUse {
  switch (command.type) {
    case "Delete":
      return command.keys.reduce((sum, { length }) => sum + length, 0) > MAX_SMALL_DELETE_BYTES ? "keys" : "nothing";
    case "Take":
    case "Clear":
    case "Get":
    case "GetLengths":
    case "GetDeadlines":
      return "nothing";
    case "Publish":
      return "log";
    case "Expire":
      return "metadata";
    case "Copy":
      return command.remove ? "metadata" : "data";
    case "Transaction":
      return greatest(command.steps.map(diskUseOf));
    case "Run":
      return greatest(command.calls.map(diskUseOfCall));
    default:
      return "data";
  }
}

export function isScript([name]: readonly Bytes[]): boolean {
  return isWord(name, "eval") || isWord(name, "evalsha");
}

export function diskUseOfCall(call: Call): DiskUse {
  if (RESTORING_CALLS.has(call.requests)) return "nothing";
  return greatest(call.requests.map((request) => diskUseOfRequest(request, call)));
}

function diskUseOfRequest(request: readonly Bytes[], { allowance, isDiskFull }: Call): DiskUse {
  const spec = O.toUndefined(DATA_COMMANDS.commandOf(request))?.spec;
  // With `isDiskFull`, the engine itself keeps a script from adding data.
  const mayAddData = isScript(request) ? !isDiskFull : spec !== undefined && addsData(spec);
  if (mayAddData) return "data";
  if (allowance !== undefined) return "log";
  // Without an allowance, as when a program proposes the command itself, only a guess remains.
  if (isScript(request)) return "metadata";
  try {
    const typed = spec?.translate?.(request.slice(1), DEFAULT_CALL_LIMITS).command;
    return typed !== undefined && diskUseOf(typed) === "metadata" ? "metadata" : "log";
  } catch (cause) {
    if (cause instanceof CommandError) return "log";
    throw cause;
  }
}

function greatest(uses: readonly DiskUse[]): DiskUse {
  return DISK_USES.findLast((use) => uses.includes(use)) ?? "nothing";
}
