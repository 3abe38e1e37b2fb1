// The log entries that switch the version of a machine. Each is a configuration change that updates the cluster record.
import * as E from "fp-ts/lib/Either.js";
import { decodeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type Entry, isConfChange } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import { type MachineSwitch, type RecordUpdate, recordUpdateIn } from "./cluster_record.ts";

export function switchIn(entry: Entry): MachineSwitch | undefined {
  return updateIn(entry).machineSwitch;
}

/** The update of the cluster record that an entry carries. It is empty for a command. */
export function updateIn(entry: Entry): RecordUpdate {
  const change = isConfChange(entry) ? decodeConfChange(entry) : null;
  return change !== null && E.isRight(change) ? recordUpdateIn(change.right.context) : {};
}

/** The switches among the entries from `first` to `last` that the log has. */
export function switchesIn(log: Log, first: number, last: number): readonly MachineSwitch[] {
  const switches: MachineSwitch[] = [];
  for (let index = Math.max(first, log.first); index <= Math.min(last, log.last.index); index++) {
    const found = switchIn(log.at(index));
    if (found !== undefined) switches.push(found);
  }
  return switches;
}
