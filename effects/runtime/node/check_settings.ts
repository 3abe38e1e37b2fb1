/**
 * Validates the options of `startNode`.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { isNodeId } from "./members/member_change.ts";
import type { CompleteSettings } from "./settings.ts";
import { MIN_MEMORY_BYTES } from "./memory_budget.ts";

/** The largest command that fits into a peer message, leaving room for headers. */
const MAX_COMMAND_BYTES = 60 * 1024 * 1024;

/** Returns a message about the first invalid setting, if any. */
export function checkSettings<Command, Reply, Query, Answer>(
  settings: CompleteSettings<Command, Reply, Query, Answer>,
): Either<string, void> {
  const wrong = findNodeError(settings) ?? findTimingError(settings) ?? findLimitError(settings);
  return wrong === null ? E.right(undefined) : E.left(`Cannot start: ${wrong}`);
}

type Checked = CompleteSettings<never, never, never, never>;

function findNodeError(
  { cluster, id, integrityCheckMs, leaderPriority, memoryBytes }: Pick<
    Checked,
    "cluster" | "id" | "integrityCheckMs" | "leaderPriority" | "memoryBytes"
  >,
): string | null {
  if (!isNodeId(id)) return `\`id\` must be a positive integer, got ${formatValue(id)}.`;
  if (!Number.isSafeInteger(leaderPriority) || leaderPriority < 0) {
    return `\`leaderPriority\` must be a non-negative integer, got ${formatValue(leaderPriority)}.`;
  }
  if (!Number.isSafeInteger(integrityCheckMs) || integrityCheckMs < 0) {
    return `\`integrityCheckMs\` must be a non-negative integer, got ${formatValue(integrityCheckMs)}.`;
  }
  if (!(memoryBytes >= MIN_MEMORY_BYTES)) {
    return `\`memoryBytes\` must be at least ${MIN_MEMORY_BYTES} (256 MiB), got ${formatValue(memoryBytes)}.`;
  }
  for (const [member, address] of cluster) {
    if (!isNodeId(member)) {
      return `\`cluster\` must have positive integer ids as keys, as in { 1: "127.0.0.1:7001" }, got ${
        formatValue(member)
      }.`;
    }
    if (typeof address !== "string" || address === "") {
      return `\`cluster\` must give an address for node ${member}, got ${formatValue(address)}.`;
    }
  }
  return null;
}

function findTimingError(
  { electionMs, electionTick, heartbeatMs, requestTimeoutMs }: Pick<
    Checked,
    "electionMs" | "electionTick" | "heartbeatMs" | "requestTimeoutMs"
  >,
): string | null {
  for (const [name, ms] of Object.entries({ electionMs, heartbeatMs, requestTimeoutMs })) {
    if (typeof ms !== "number" || !(ms > 0)) {
      return `\`${name}\` must be a positive number of milliseconds, got ${formatValue(ms)}.`;
    }
  }
  if (electionTick >= 2 && electionTick < Infinity) return null;
  return `\`heartbeatMs\` must be at most half of \`electionMs\` (${electionMs}), got ${heartbeatMs}. A tenth is typical.`;
}

function findLimitError({ compaction, mostCommandBytes, mostWaiting, sessions, skipEntries }: Pick<
  Checked,
  "compaction" | "mostCommandBytes" | "mostWaiting" | "sessions" | "skipEntries"
>): string | null {
  const { bytes, entries, keep } = compaction;
  const limits: readonly (readonly [string, unknown])[] = [
    ...Object.entries({ mostCommandBytes, mostWaiting }),
    ...Object.entries({ bytes, entries, keep }).map(([name, limit]) => [`compaction.${name}`, limit] as const),
    ...Object.entries(sessions ?? {}).map(([name, limit]) => [`sessions.${name}`, limit] as const),
  ];
  for (const [name, limit] of limits) {
    if (limit === undefined) continue;
    if (typeof limit !== "number" || !(limit >= 0)) {
      return `\`${name}\` must be a non-negative number, got ${formatValue(limit)}.`;
    }
  }
  const skipped: unknown = skipEntries ?? [];
  const wrong = Array.isArray(skipped) ? skipped.find((index) => !Number.isSafeInteger(index)) : skipped;
  if (wrong !== undefined) {
    return `\`skipEntries\` must be an array of log indexes, as in [17], got ${formatValue(wrong)}.`;
  }
  if (mostCommandBytes <= MAX_COMMAND_BYTES) return null;
  return `\`mostCommandBytes\` must be at most ${MAX_COMMAND_BYTES} to fit into a peer message, got ${mostCommandBytes}.`;
}

function formatValue(value: unknown): string {
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}
