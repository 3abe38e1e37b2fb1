// Turns an entry of a node's journal into a line in its log, with the same wording and next steps as `doctor`.
import type { NodeId } from "../../../core/entry.ts";
import { describeFault } from "../findings/describe_finding.ts";
import type { Cause } from "../findings/finding.ts";
import { nextSteps } from "../findings/next_steps.ts";
import type { LogFields, Logger } from "../../base/logging/logger.ts";
import { localCause, type Observation } from "./observation.ts";

/**
 * The codes of the alerts that their own components log, with more details. `undefined` stands for an alert without a
 * code.
 */
const LOGGED_AT_SOURCE: readonly (string | undefined)[] = [
  "MigrationFailed",
  undefined,
  "DiskFull",
  "ReplicasDiffer",
  "SlowLeader",
];

/** Logs an observation about the node itself. The field `finding` holds its machine-readable kind. */
export function logObservation(node: NodeId, observation: Observation, logger: Logger): void {
  const cause = localCause(node, observation);
  if (cause === null || (cause.type === "Alert" && LOGGED_AT_SOURCE.includes(cause.code))) return;
  const { from, to } = observation;
  const steps = nextSteps([{ cause, from, to, effects: [] }], { voters: [], hasLeader: true });
  // Requests also fail in a healthy restart, and their callers get each failure.
  const level = steps.length > 0 ? "error" : cause.type === "FailedRequests" ? "info" : "warn";
  logger.log(level, [describeFault({ cause, from, to }), ...steps].join(" "), fieldsOf(cause, observation));
}

function fieldsOf(cause: Cause, { from, to }: Observation): LogFields {
  const fields: Record<string, LogFields[string]> = { finding: cause.type, since: new Date(from).toISOString() };
  if (to !== null) fields.ms = to - from;
  if ("slowestMs" in cause && typeof cause.slowestMs === "number") fields.slowestMs = Math.round(cause.slowestMs);
  if ("refused" in cause) fields.refused = cause.refused;
  if (cause.type === "FailedRequests") {
    fields.undecided = cause.undecided;
    if (cause.index !== null) fields.index = cause.index;
  }
  if (cause.type === "Alert") fields.code = cause.code ?? null;
  return fields;
}
