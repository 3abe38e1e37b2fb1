// Formats the findings of a diagnosis as English sentences, for `doctor`, `status`, `explain` and a node's log.
import type { NodeId } from "../../../core/entry.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import type { Cause, Consequence, Finding, Ways } from "./finding.ts";
import { describeMove, quoteReason } from "./move_reasons.ts";

/** Larger times are Unix times; smaller ones count from the first step. */
const MIN_UNIX_TIME_MS = 1e11;

/** A node notices that a link is back on its next tick. */
const OUTAGE_PRECISION_MS = 100;

/**
 * Formats a finding, for example: `Writes waited up to 2.3 s. Leader 2 stalled from 00:46:16.1 to 00:46:20.2 (4.0 s).
 * Node 1 was elected at 00:46:18.4.`
 */
export function describeFinding(finding: Finding): string {
  const { cause, effects } = finding;
  const isElection = ({ type }: Consequence): boolean => type === "Elected" || type === "ElectedOften";
  const sentence = (parts: readonly Consequence[]): readonly string[] =>
    parts.length === 0 ? [] : [`${capital(parts.map(describeConsequence).join("; "))}.`];
  const symptoms = sentence(effects.filter((effect) => !isElection(effect)));
  const [election, ...others] = effects.filter(isElection);
  // A transfer, its election and its reason are one event.
  if (cause.type === "HandedOver" && election?.type === "Elected" && election.moveReason && others.length === 0) {
    const reason = `for the recorded reason ${quoteReason(election.moveReason)}.`;
    return [...symptoms, describeFault(finding).replace(/\.$/, ""), reason].join(" ");
  }
  const moves = [cause, ...effects].flatMap((part) =>
    "moveReason" in part && part.moveReason ? describeMove(part.node, part.moveReason) : []
  );
  const elections = sentence(effects.filter(isElection));
  return [...symptoms, describeFault(finding), ...causeOfSymptom(cause), ...elections, ...new Set(moves)].join(" ");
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
export function timeInWords(at: number): string {
  const tenths = Math.round(at / 100) * 100;
  return at > MIN_UNIX_TIME_MS ? new Date(tenths).toISOString().slice(11, 21) : `${(tenths / 1000).toFixed(1)} s`;
}

/** Formats a duration: `350 ms`, `4.0 s`, `12 min`. */
export function durationInWords(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  return `${(ms / 60_000).toFixed(ms < 600_000 ? 1 : 0)} min`;
}

function describeCause(cause: Cause): string {
  switch (cause.type) {
    case "StoodStill":
      return `${nodeOrLeader(cause)} stalled${repeatCountSuffix(cause)}`;
    case "SlowDisk":
      return `The disk of ${cause.leader ? "leader" : "node"} ${cause.node} was slow`;
    case "Cut":
      // Outages in quick succession look like one, and journals are bounded.
      if (cause.times !== undefined) {
        return `Connectivity ${describeLinks(cause)} was lost at least ${cause.times} times`;
      }
      return cause.bothWays
        ? `Connectivity ${describeLinks(cause)} was lost`
        : `No message from ${nodesInWords(cause.senders)} reached ${nodesInWords(cause.receivers)}`;
    case "LostMessages":
      return `${cause.lost} of ${cause.of} messages ${describeLinks(cause)} were lost`;
    case "SlowMessages":
      return `Messages ${describeLinks(cause)} were slow`;
    case "Unheard": {
      const silent = `${cause.leader ? "leader" : "node"} ${cause.node}`;
      return `${capital(nodesInWords(cause.by))} heard nothing from ${silent}${repeatCountSuffix(cause)}`;
    }
    case "LostData":
      return `Node ${cause.node} ran on old data`;
    case "Empty":
      return `An empty node ran in place of node ${cause.node}`;
    case "Removed":
      return `Node ${cause.node} ran as a removed member`;
    case "Crashed":
      if (cause.others !== undefined) {
        const nodes = nodesInWords([cause.node, ...cause.others].sort((a, b) => a - b));
        return `${capital(nodes)} crashed ${cause.times === 1 ? "and were down" : `up to ${cause.times} times each`}`;
      }
      return cause.times === 1
        ? `${nodeOrLeader(cause)} crashed and was down`
        : `Node ${cause.node} crashed ${cause.times} times`;
    case "Restarted": {
      const verb = cause.nodes.length === 1 ? "was" : "were";
      const upTo = cause.times !== undefined && cause.nodes.length > 1 ? " up to" : "";
      return `${capital(nodesInWords(cause.nodes))} ${verb} shut down gracefully and started again${upTo}` +
        repeatCountSuffix(cause);
    }
    case "Down":
      return `${nodeOrLeader(cause)} was ${cause.recordingEnd === undefined ? "down" : "absent"}`;
    case "HandedOver":
      if (cause.mayBeNomination) return `Leader ${cause.from} asked node ${cause.to} to take over`;
      return `Leader ${cause.from} transferred leadership to node ${cause.to}`;
    case "Overload":
      return `Node ${cause.node} was overloaded`;
    case "FailedRequests":
      return `Requests to node ${cause.node} failed`;
    case "WritesWaited":
      return `Writes through node ${cause.node} were slow`;
    case "NoLeader":
      return "The cluster had no leader";
    case "LeaderChanged":
      return `Node ${cause.node} became leader of term ${cause.term}`;
    case "LockedOut":
      return cause.senders.length < cause.receivers.length
        ? `${capital(nodesInWords(cause.receivers))} locked out ${nodesInWords(cause.senders)}`
        : `Connections ${describeLinks(cause)} were refused`;
    case "SlowApply":
      return `The state machine of node ${cause.node} was busy or hung`;
    case "Alert":
      return `Node ${cause.node} had a problem`;
    case "Behind":
      return `Node ${cause.node} was behind the leader`;
    case "ClockDiffers":
      return cause.from === undefined
        ? `The clock of node ${cause.node} was wrong`
        : `The clocks of nodes ${cause.from} and ${cause.node} differed`;
    case "Refused":
      return cause.stopped ? `Node ${cause.node} stopped` : `Node ${cause.node} refused an input`;
  }
}

const PRESENT_PERFECT: Readonly<Record<string, string>> = {
  "was": "has been",
  "were": "have been",
  "had": "has had",
  "ran": "has run",
  "stalled": "has stalled",
  "stopped": "has been stopped",
  "failed": "have failed",
  "reached": "has reached",
  "locked": "have locked",
};

/** "Since" needs the present perfect. */
function inPresentPerfect(statement: string): string {
  return statement.replace(
    new RegExp(`\\b(${Object.keys(PRESENT_PERFECT).join("|")})\\b`),
    (verb) => PRESENT_PERFECT[verb],
  );
}

function repeatCountSuffix({ times }: { readonly times?: number }): string {
  return times === undefined ? "" : ` ${times} times`;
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
    case "NoQuorum":
      return `no quorum: ${nodesInWords(effect.unavailable)} unavailable`;
    case "RequestsFailed":
      return `requests failed: ${describeFailures(effect)}`;
    case "WritesReplaced":
      return `${effect.count} writes were overwritten by a new leader`;
  }
}

function nodeOrLeader({ leader, node }: { readonly leader: boolean; readonly node: NodeId }): string {
  return `${leader ? "Leader" : "Node"} ${node}`;
}

/** Formats links: `between node 1 and nodes 2 and 3`, `from node 1 to node 2`. */
function describeLinks({ bothWays, receivers, senders }: Ways): string {
  if (receivers.length === 0) return `between ${nodesInWords(senders)}`;
  return bothWays
    ? `between ${nodesInWords(senders)} and ${nodesInWords(receivers)}`
    : `from ${nodesInWords(senders)} to ${nodesInWords(receivers)}`;
}
