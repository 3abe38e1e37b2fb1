// Formats the findings of a diagnosis as English sentences, for `doctor`, `status`, `explain` and a node's log.
import { capital, nodesInWords } from "../../base/words.ts";
import type { Cause, Consequence, Finding } from "./finding.ts";
import { describeMove, quoteReason } from "./move_reasons.ts";
import { describeCause, inPresentPerfect } from "./describe_cause.ts";

/** Larger times are Unix times; smaller ones count from the first step. */
const MIN_UNIX_TIME_MS = 1e11;

/** A node notices that a link is back on its next tick. */
const OUTAGE_PRECISION_MS = 100;

/**
 * Formats a finding, for example: `Writes waited up to 2.3 s. Leader 2 stalled from 00:46:16.1 to 00:46:20.2 (4.0 s).
 * Node 1 was elected at 00:46:18.4.`
 */
export function describeFinding(finding: Finding): string {
  return describeWith(finding, describeFault(finding));
}

/** For a message log, which shows when a write is reported, but not whether its host has a disk. */
export function describeLoggedFinding(finding: Finding): string {
  const { cause } = finding;
  if (cause.type !== "SlowDisk") return describeFinding(finding);
  return describeWith(
    finding,
    `Node ${cause.node} waited for its writes ${describeExtent(finding)}: the messages in Persist.then came up to ` +
      `${durationInWords(cause.slowestMs)} after their Persist.`,
  );
}

function describeWith(finding: Finding, fault: string): string {
  const { cause, effects } = finding;
  const isElection = ({ type }: Consequence): boolean => type === "Elected" || type === "ElectedOften";
  const sentence = (parts: readonly Consequence[]): readonly string[] =>
    parts.length === 0 ? [] : [`${capital(parts.map(describeConsequence).join("; "))}.`];
  const symptoms = sentence(effects.filter((effect) => !isElection(effect)));
  const [election, ...others] = effects.filter(isElection);
  // A transfer, its election and its reason are one event.
  if (cause.type === "HandedOver" && election?.type === "Elected" && election.moveReason && others.length === 0) {
    const reason = `for the recorded reason ${quoteReason(election.moveReason)}.`;
    return [...symptoms, fault.replace(/\.$/, ""), reason].join(" ");
  }
  const moves = [cause, ...effects].flatMap((part) =>
    "moveReason" in part && part.moveReason ? describeMove(part.node, part.moveReason) : []
  );
  const elections = sentence(effects.filter(isElection));
  return [...symptoms, fault, ...causeOfSymptom(cause), ...elections, ...new Set(moves)].join(" ");
}

/** For a finding that is only a symptom, a sentence on its cause, which is usually unknown. */
function causeOfSymptom(cause: Cause): readonly string[] {
  if ("moveReason" in cause) return [];
  if (!SYMPTOM_TYPES.includes(cause.type) || "isExplained" in cause || "isRemoved" in cause) return [];
  if (cause.type !== "FailedRequests" || cause.why !== "DiskFull") return ["Cause unknown."];
  return ["A voter's disk had too little free space."];
}

/** These kinds become findings of their own only if no fault accounts for them. */
const SYMPTOM_TYPES: readonly Cause["type"][] = [
  "WritesWaited",
  "FailedRequests",
  "NoLeader",
  "LeaderChanged",
  "Behind",
  "Unheard",
];

/** One sentence that says what happened and when. */
export function describeFault(finding: Omit<Finding, "effects">): string {
  const { cause, to } = finding;
  const statement = to === null ? inPresentPerfect(describeCause(cause)) : describeCause(cause);
  return `${statement} ${describeExtent(finding)}${detailsOf(cause)}.`;
}

function describeExtent({ from, isEndUnknown, isStartUnknown, isTimeUnknown, to }: Omit<Finding, "effects">): string {
  if (to === null) return `since ${isStartUnknown ? "an unknown time before " : ""}${timeInWords(from)}`;
  if (isTimeUnknown) return describeInstant({ at: to, isTimeUnknown });
  if (isStartUnknown) return `for an unknown time, until ${timeInWords(to)}`;
  if (isEndUnknown) return `from ${timeInWords(from)} until at least ${timeInWords(to)}`;
  if (to === from) return describeInstant({ at: to });
  return `from ${timeInWords(from)} to ${timeInWords(to)} (${durationInWords(to - from)})`;
}

function describeInstant({ at, isTimeUnknown }: { readonly at: number; readonly isTimeUnknown?: boolean }): string {
  return `at ${isTimeUnknown ? "an unknown time before " : ""}${timeInWords(at)}`;
}

/** Formats a time of day (`00:46:16.1`) or the seconds since the first step (`12.3 s`). */
function timeInWords(at: number): string {
  const roundedMs = Math.round(at / 100) * 100;
  return at > MIN_UNIX_TIME_MS ? new Date(roundedMs).toISOString().slice(11, 21) : `${(roundedMs / 1000).toFixed(1)} s`;
}

/** Formats a duration: `350 ms`, `4.0 s`, `12 min`. */
export function durationInWords(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  return `${(ms / 60_000).toFixed(ms < 600_000 ? 1 : 0)} min`;
}

/** The details that follow the times. */
function detailsOf(cause: Cause): string {
  switch (cause.type) {
    case "SlowDisk":
      return `: an fsync took up to ${durationInWords(cause.slowestMs)}`;
    case "SlowMessages":
      return `: up to ${durationInWords(cause.slowestMs)}`;
    case "WritesWaited":
      return cause.slowestMs === undefined ? "" : `: writes took up to ${durationInWords(cause.slowestMs)}`;
    case "StoodStill":
      return cause.times === undefined ? "" : ": its process was busy, paused or short of CPU";
    case "Cut":
      return cause.longestMs === undefined
        ? ""
        : `: no outage lasted much longer than ${durationInWords(Math.max(cause.longestMs, OUTAGE_PRECISION_MS))}`;
    case "SlowApply":
      if (cause.migrating === undefined) return "";
      return `, which pauses ${cause.migrating.phase === "trial" ? "its requests" : "writes"}`;
    case "LockedOut":
      return `: ${cause.reason.replace(/\.$/, "")}`;
    case "Overload":
      return cause.refused === 0 ? "" : `: it refused ${cause.refused} requests`;
    case "FailedRequests":
      return `: ${describeFailures(cause)}`;
    case "Unheard":
      if (cause.isRemoved) return "; it has since left the cluster or been removed";
      return cause.isRecorded ? "" : `: its recording is missing`;
    case "Down":
      if (cause.recordingEnd === undefined) return "";
      return cause.recordingEnd === "closed"
        ? ": it shut down gracefully, and is still down or waits in discovery"
        : ": its recording ends abruptly, so it is down, frozen, or waits in discovery";
    case "Removed":
      return ": it is no longer part of the cluster, so it cannot commit writes or serve linearizable reads";
    case "Empty":
      return cause.isInSecondCluster ? ": it belongs to a second cluster, which has none of the earlier data" : "";
    case "LostData":
      if (cause.entries === 1) return ": 1 entry that it had stored was missing";
      return cause.entries === 0 ? "" : `: ${cause.entries} entries that it had stored were missing`;
    case "Behind":
      return cause.entries === 1 ? ": 1 entry was missing" : `: ${cause.entries} entries were missing`;
    case "ClockDiffers": {
      const clock = cause.from === undefined ? "it" : `that of node ${cause.node}`;
      return `: ${clock} is ${durationInWords(Math.abs(cause.byMs))} ${cause.byMs > 0 ? "ahead" : "behind"}`;
    }
    case "Alert":
    case "Refused":
      return `: ${cause.what}`;
    case "Crashed":
      return cause.times === 1 ? "" : `, and ${cause.others === undefined ? "was" : "were"} started again each time`;
    default:
      return "";
  }
}

interface FailureCounts {
  readonly refused: number;
  readonly undecided: number;
  readonly why?: string | null;
  readonly index?: number | null;
}

function describeFailures({ refused, undecided, why = null, index = null }: FailureCounts): string {
  const parts: string[] = [];
  if (refused !== 0) parts.push(`${refused} rejected${why === null ? "" : ` (${why})`}`);
  if (undecided !== 0) {
    parts.push(`${undecided} with unknown outcome${index === null ? "" : ` (last at index ${index})`}`);
  }
  return parts.join(", ");
}

function describeConsequence(effect: Consequence): string {
  switch (effect.type) {
    case "Elected":
      return `node ${effect.node} was elected ${describeInstant(effect)}`;
    case "ElectedOften":
      return `${effect.count} leaders were elected, the last one, node ${effect.node}, ${describeInstant(effect)}`;
    case "WritesWaited":
      return `writes waited up to ${durationInWords(effect.ms)}`;
    case "NoQuorum": {
      const unavailable = `${nodesInWords(effect.unavailable)} unavailable`;
      if (effect.until === undefined) return `no quorum: ${unavailable}`;
      return `the quorum was lost until ${timeInWords(effect.until)}, with ${unavailable}`;
    }
    case "RequestsFailed":
      return `requests failed: ${describeFailures(effect)}`;
    case "WritesReplaced":
      return `${effect.count} writes were overwritten by a new leader`;
  }
}
