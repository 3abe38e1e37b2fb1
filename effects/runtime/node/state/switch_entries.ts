// Finds updates of the cluster record in a log, such as those that switch the version of a machine.
import * as E from "fp-ts/lib/Either.js";
import { decodeConfChange } from "../../../../core/conf_change_bytes.ts";
import { type Entry, isConfChange } from "../../../../core/entry.ts";
import type { Log } from "../../../../core/log.ts";
import type { TableLimits } from "../../session/limits.ts";
import type { MachineSwitch, RecordUpdate } from "./cluster_record.ts";
import { recordUpdateIn } from "./record_codec.ts";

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

/**
 * The first session limits that the log has recorded. An upgraded cluster has applied its earlier entries with these, so a
 * replay must do so too, even if the node's option has changed since.
 */
export function firstSessionLimitsIn(log: Log): TableLimits | undefined {
  for (let index = log.first; index <= log.last.index; index++) {
    const entry = log.at(index);
    const limits = isConfChange(entry) ? updateIn(entry).sessionLimits : undefined;
    if (limits !== undefined) return limits;
  }
  return undefined;
}
