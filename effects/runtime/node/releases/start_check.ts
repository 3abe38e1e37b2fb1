// Refuses to start a program whose machine lacks a version that the node's data needs.
import * as O from "fp-ts/lib/Option.js";
import { newestOf } from "../../../../core/releases/rollout.ts";
import { managedOf } from "../../../machine/abilities.ts";
import { missingVersion } from "../../../machine/versions/chain.ts";
import type { Found } from "../../storage/storage.ts";
import { commandIn } from "../requests/change_history.ts";
import type { ClusterRecord, RecordUpdate } from "../state/cluster_record.ts";
import { switchIn, updateIn } from "../state/switch_entries.ts";

export interface RecoveredData {
  readonly found: Found;
  /** The index and the record of the snapshot that the machine has restored. */
  readonly applied: number;
  readonly record: ClusterRecord;
  /** The cluster's `appVersion` when the node stopped. */
  readonly appVersion: number;
}

/** Returns null if the machine can replay the log. An uncommitted switch may yet be overwritten, so it does not count. */
export function whyVersionsAreRefused(
  machine: object,
  { applied, appVersion, found, record }: RecoveredData,
): Error | null {
  const managed = managedOf(machine);
  if (managed === null) return null;
  const versions = managed.versions?.all ?? [0];
  const { hardState, log } = found;
  const commit = Math.min(O.toNullable(hardState)?.commit ?? 0, log.last.index);
  let inForce = record.machineVersion ?? 0;
  const needed = new Set<number>();
  const first = Math.max(applied + 1, log.first);
  for (let index = first; index <= commit; index++) {
    const entry = log.at(index);
    const change = switchIn(entry);
    if (change !== undefined) {
      needed.add(change.from).add(change.to);
      inForce = change.to;
    } else if (!needed.has(inForce) && entry.type === "normal" && commandIn(entry.data) !== null) {
      needed.add(inForce);
    }
  }
  const missing = [...needed].find((version) => !versions.includes(version));
  if (missing !== undefined) return missingVersion(missing, versions);
  const newest = newestOf({ versions });
  if (managed.versions === null || inForce === newest || appVersion < newest) return null;
  // The node may have applied entries whose commit it has not stored. If corruption has taken the entry that raised
  // `appVersion`, nothing shows that it was not a switch, and the node must start in order to repair its log.
  let raise: RecordUpdate = record;
  for (let index = first; index <= log.last.index && (raise.appVersion ?? 0) < newest; index++) {
    raise = updateIn(log.at(index));
  }
  if ((raise.appVersion ?? 0) < newest || raise.machineSwitch !== undefined) return null;
  return new Error(`The cluster has already run \`appVersion\` ${appVersion}. Give the machine a higher \`version\`.`);
}
