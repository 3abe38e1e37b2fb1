// Says in one clause what a finding's cause is, such as "Leader 2 stalled". `describe_finding.ts` adds the times and
// the details.
import type { NodeId } from "../../../core/entry.ts";
import { capital, nodesInWords } from "../../base/words.ts";
import { nodesOf } from "./affected_nodes.ts";
import type { Cause, CauseOf, Migrating, Ways } from "./finding.ts";

/** What has happened, in the past tense and without times. */
export function describeCause(cause: Cause): string {
  switch (cause.type) {
    case "StoodStill":
      return `${nodeOrLeader(cause)} stalled${repeatCountSuffix(cause)}`;
    case "SlowDisk":
      return `The disk of ${cause.leader ? "leader" : "node"} ${cause.node} was slow`;
    case "Cut":
      return describeCut(cause);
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
      return describeCrash(cause);
    case "Restarted":
      return describeRestart(cause);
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
      if (cause.migrating !== undefined) return describeMigration(nodesOf(cause), cause.migrating);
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

function describeCut(cause: CauseOf<"Cut">): string {
  // Outages in quick succession look like one, and journals are bounded.
  if (cause.times !== undefined) {
    return `Connectivity ${describeLinks(cause)} was lost at least ${cause.times} times`;
  }
  return cause.bothWays
    ? `Connectivity ${describeLinks(cause)} was lost`
    : `No message from ${nodesInWords(cause.senders)} reached ${nodesInWords(cause.receivers)}`;
}

function describeCrash(cause: CauseOf<"Crashed">): string {
  if (cause.others !== undefined) {
    const nodes = nodesInWords([cause.node, ...cause.others].sort((a, b) => a - b));
    return `${capital(nodes)} crashed ${cause.times === 1 ? "and were down" : `up to ${cause.times} times each`}`;
  }
  return cause.times === 1
    ? `${nodeOrLeader(cause)} crashed and was down`
    : `Node ${cause.node} crashed ${cause.times} times`;
}

function describeRestart(cause: CauseOf<"Restarted">): string {
  const verb = cause.nodes.length === 1 ? "was" : "were";
  const upTo = cause.times !== undefined && cause.nodes.length > 1 ? " up to" : "";
  const nodes = nodesInWords(cause.nodes);
  const subject = cause.isRolling ? `In a rolling restart, ${nodes} ${verb} each` : `${capital(nodes)} ${verb}`;
  return `${subject} shut down gracefully and started again${upTo}${repeatCountSuffix(cause)}`;
}

function describeMigration(nodes: readonly NodeId[], { phase, version }: Migrating): string {
  const subject = `${capital(nodesInWords(nodes.toSorted((a, b) => a - b)))} ${nodes.length === 1 ? "was" : "were"}`;
  return `${subject} ${phase === "trial" ? "in a trial of" : "switching to"} version ${version} of the machine`;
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
export function inPresentPerfect(statement: string): string {
  return statement.replace(
    new RegExp(`\\b(${Object.keys(PRESENT_PERFECT).join("|")})\\b`),
    (verb) => PRESENT_PERFECT[verb],
  );
}

function repeatCountSuffix({ times }: { readonly times?: number }): string {
  return times === undefined ? "" : ` ${times} times`;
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
