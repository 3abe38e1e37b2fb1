// Words a call of `step` with an invalid argument. The recorder has found the wrong field (`recorder/malformed.ts`).
import { closestName } from "../../../core/arguments/closest_name.ts";
import type { NodeId } from "../../../core/entry.ts";
import type { Effect } from "../../../core/outbox.ts";
import { RecordingError } from "../../base/input/recording_error.ts";
import { EXPECTATIONS, type Malformed } from "../../recorder/mod.ts";
import { TYPE_NAMES } from "../../wire/message_table.ts";

export const EFFECT_TYPES: Readonly<Record<Effect["type"], true>> = {
  Persist: true,
  Send: true,
  Apply: true,
  RestoreSnapshot: true,
  SnapshotWanted: true,
  ReadReady: true,
  ForwardedReadReady: true,
  Appended: true,
  Rejected: true,
  RoleChanged: true,
  Refused: true,
  Fault: true,
};

export function describeMalformed(
  { argument, expected, field, got, node, type }: Malformed & { readonly node: NodeId },
): string {
  const requirement = `must be ${EXPECTATIONS[expected]}, got ${got}`;
  if (argument === "state") return `node ${node} is stepped in an invalid state: ${field || "it"} ${requirement}`;
  if (expected === "receiver") return `node ${node} gets ${withArticle(type)} that is addressed to node ${got}`;
  if (field === "") return `node ${node} gets ${got} in place of a message`;
  if (field !== "type") return `node ${node} gets a malformed ${type}: ${field} ${requirement}`;
  if (Object.hasOwn(EFFECT_TYPES, type)) return `node ${node} gets the effect ${type} in place of a message`;
  const closest = closestName(type, TYPE_NAMES);
  return `node ${node} gets a message whose type is ${got}${closest === undefined ? "" : `, instead of "${closest}"`}`;
}

/** For the functions that return the steps of a log, which cannot represent this one. */
export function malformedError(
  node: NodeId,
  malformed: Malformed,
  { file, line }: { readonly file: string; readonly line: number },
): RecordingError {
  const reason = describeMalformed({ node, ...malformed });
  return new RecordingError({ file, at: line, unit: "line" }, `${reason}. checkLog has the remedy`);
}

function withArticle(type: string): string {
  return `${/^[AEIOU]/.test(type) ? "an" : "a"} ${type}`;
}
