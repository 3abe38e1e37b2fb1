// Advises the operator on the problems that are still ongoing. `troubleIn` sorts the affected nodes by their kind of
// problem, and each rule in `RULES` returns a sentence if its problem is present.
import type { NodeId } from "../../../core/entry.ts";
import { newestExpect } from "../../../core/forming/wanted_voters.ts";
import { nodesInWords } from "../../base/words.ts";
import { nodesOf } from "./affected_nodes.ts";
import { replicaAdvice, RESULTS_ADVICE } from "./difference_advice.ts";
import type { AlertCode, Cause, Finding } from "./finding.ts";

/** What the advice depends on besides the findings. */
export interface Situation {
  readonly voters: readonly NodeId[];
  /** Whether a voter knows a leader. */
  readonly hasLeader: boolean;
  /** The `expect` of each ephemeral member. Absent if it is unknown which members are ephemeral. */
  readonly ephemeral?: ReadonlyMap<NodeId, number>;
  /** Whether nodes of another cluster answered. */
  readonly hasRival?: boolean;
  /** The names of the nodes' client addresses, which show how the operator can change the membership. */
  readonly protocols?: readonly string[];
}

/** A pod without a volume loses its directory when it is deleted, but not when its image changes. */
const KEEP_DATA = "Keep the data directories, which may hold the only copy: to replace a broken release in " +
  "Kubernetes, change the image of the existing pods.";

/** The nodes with each kind of ongoing problem. A node is listed under the most specific one. */
interface Trouble extends Situation {
  readonly findings: readonly Finding[];
  readonly protocols: readonly string[];
  /** Empty or rolled back. */
  readonly lost: Nodes;
  /** In a second cluster with a quorum of its own, so that neither a removal nor a recovery is the next step. */
  readonly rivals: Nodes;
  /** Stopped by an error. */
  readonly failed: Nodes;
  readonly stopped: Nodes;
  /** Stopped, or silent for so long that an alarm was raised. */
  readonly missing: Nodes;
  /** The missing nodes that the leader removes, so that an operator need not. */
  readonly replaceable: Nodes;
}

type Nodes = readonly NodeId[];
type Steps = readonly string[];

/** The most urgent first. */
const RULES: readonly ((trouble: Trouble) => Steps)[] = [
  saveDeletedData,
  keepOneCluster,
  resolveDifference,
  restoreDeadVoters,
  replaceEphemeralMembers,
  replaceLostData,
  renewCertificates,
  runCompatibleRelease,
  fixMigration,
  raiseHeapLimit,
  repairArchive,
  closeOutsideConnections,
  makeRoomToApply,
  freeSpace,
  restartFailedNodes,
  freeSpaceBeforeStart,
  startStoppedNodes,
  askWaitingProcesses,
  checkSilentNodes,
  checkNetwork,
  stopRemovedNodes,
];

/** Returns the next steps, the most urgent first. */
export function nextSteps(findings: readonly Finding[], situation: Situation): Steps {
  const trouble = troubleIn(findings, situation);
  return RULES.flatMap((rule) => rule(trouble));
}

function troubleIn(findings: readonly Finding[], situation: Situation): Trouble {
  const { ephemeral, hasLeader, protocols = [] } = situation;
  const rivals = nodesWith(findings, (cause) => cause.type === "Empty" && cause.isInSecondCluster === true);
  const lost = without(nodesWith(findings, ({ type }) => type === "Empty" || type === "LostData"), rivals);
  const failed = without(nodesWith(findings, (cause) => cause.type === "Refused" && cause.stopped), lost);
  const stopped = without(nodesWith(findings, ({ type }) => type === "Down"), lost, rivals, failed);
  const missing = ascending([...nodesWithAlert(findings, "DeadVoter"), ...stopped]);
  const replaceable = missing.filter((id) => hasLeader && ephemeral?.has(id));
  return { ...situation, findings, protocols, lost, rivals, failed, stopped, missing, replaceable };
}

function saveDeletedData({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "DirectoryDeleted"),
    (nodes) =>
      `Keep ${nodes} running, and pause the writes, which would soon cause a stop. Save the data with ` +
      "`raftfold backup FILE --http ADDRESS` (in a program, `node.backup()`). Then, if a majority of the voters still " +
      "has its directories, replace the others as after a lost disk. Otherwise stop all nodes and restore the backup. " +
      "If only the `sqlite` directory of a machine is gone, a restart gets it from a peer that still has one.",
  );
}

function keepOneCluster({ findings, hasRival, rivals }: Trouble): Steps {
  if (!hasRival && rivals.length + nodesWithAlert(findings, "OtherCluster").length === 0) return [];
  return [
    "If both clusters were meant to be one, keep the one with the right data. Stop the nodes of the other, move " +
    "their data directories aside, and add them as new nodes. Otherwise give each cluster its own addresses, " +
    "also in its list of peers.",
  ];
}

function resolveDifference({ findings, protocols }: Trouble): Steps {
  if (nodesWithAlert(findings, "ResultsDiffer").length > 0) return [RESULTS_ADVICE];
  return nodesWithAlert(findings, "ReplicasDiffer").length > 0 ? [replicaAdvice(protocols)] : [];
}

function restoreDeadVoters({ ephemeral, findings, protocols, replaceable }: Trouble): Steps {
  const dead = without(nodesWithAlert(findings, "DeadVoter"), replaceable);
  return stepFor(
    dead,
    (nodes) =>
      `Before you stop or replace another node, bring ${nodes} back or, if gone for good, ` +
      `${removalAdvice(dead, protocols)}.` +
      (ephemeral ? "" : " An ephemeral member needs no removal, only a process in its place."),
  );
}

/** Dead ephemeral voters are removed down to `expect`, as in `core/forming/wanted_voters.ts`. */
function replaceEphemeralMembers({ ephemeral, replaceable, voters }: Trouble): Steps {
  const expectOf = (ids: Nodes): number =>
    newestExpect(ids.map((id) => ({ id, ephemeralExpect: ephemeral?.get(id) ?? 0 })));
  const remaining = without(voters, replaceable);
  const isSurplus = remaining.length >= Math.min(voters.length, expectOf(voters), expectOf(remaining));
  return stepFor(
    replaceable,
    (nodes) =>
      isSurplus
        ? `Before you stop another node, wait until the cluster has removed the ephemeral ${nodes} by itself.`
        : `Before you stop another node, bring the ephemeral ${nodes} back or start a new process. The cluster ` +
          "removes a silent ephemeral voter by itself once a new process replaces it.",
  );
}

function replaceLostData(trouble: Trouble): Steps {
  const { lost, protocols, voters } = trouble;
  const survivors = without(voters, lost);
  return stepFor(
    lost,
    (nodes) =>
      needsRecovery(trouble, survivors)
        ? `No quorum can form without the data of ${nodes}. Attach the original volumes if they exist. If they are ` +
          `gone for good, ${recoveryAdvice(survivors)}. Empty nodes that use discovery then join by themselves.`
        : `If the current data of ${nodes} is gone for good, ${removalAdvice(lost, protocols)}, and add an empty ` +
          "node under a new id; with discovery it joins by itself. Otherwise start the node with its own volume.",
  );
}

function renewCertificates({ findings }: Trouble): Steps {
  const expiring = nodesWithAlert(findings, "CertificateExpiry");
  return stepFor(
    expiring,
    (nodes) => `Replace the certificate files of ${nodes}. A node reloads them without a restart.`,
  );
}

function runCompatibleRelease({ findings }: Trouble): Steps {
  const unreadable = nodesWithAlert(findings, "UnreadableState");
  return stepFor(unreadable, (nodes) => `Run a release that can read the state on ${nodes}. ${KEEP_DATA}`);
}

function raiseHeapLimit({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "HeapFull"),
    (nodes) => `Restart ${nodes} with a larger heap, with --max-old-space-size, one node at a time. Or delete data.`,
  );
}

function repairArchive({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "ArchiveFailed"),
    (nodes) =>
      `Mount or repair the volume of the archive on ${nodes}, or free space on it. Archiving resumes by itself.`,
  );
}

function fixMigration({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "MigrationFailed"),
    (nodes) =>
      `Roll the release back on ${nodes}, or deploy a fix with the same version. The old version serves meanwhile.`,
  );
}

function closeOutsideConnections({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "DatabaseInUse"),
    (nodes) =>
      `Close the program that has the database of ${nodes} open, such as \`sqlite3\` or a backup tool. The node then ` +
      "continues by itself. Never delete the WAL.",
  );
}

function makeRoomToApply({ findings }: Trouble): Steps {
  return stepFor(
    nodesWithAlert(findings, "NoRoomToApply"),
    (nodes) =>
      `Enlarge the volume of ${nodes}, or move other files off it. The node then continues by itself. Until then, ` +
      "deleting keys frees no space there.",
  );
}

function freeSpace({ findings, stopped }: Trouble): Steps {
  const full = without(nodesWith(findings, isFullDisk), stopped, nodesWithAlert(findings, "NoRoomToApply"));
  return stepFor(full, (nodes) => `Free some space on ${nodes}: delete data or enlarge the volume.`);
}

function restartFailedNodes({ failed }: Trouble): Steps {
  return stepFor(failed, (nodes) => `Remove the cause named in the message of ${nodes}, then restart the process.`);
}

function freeSpaceBeforeStart({ findings, stopped }: Trouble): Steps {
  const full = stopped.filter((id) => wasFullWhenStopped(id, findings));
  return stepFor(full, (nodes) => `Free some space on ${nodes} first: a node cannot start on a full disk.`);
}

function startStoppedNodes(trouble: Trouble): Steps {
  const { ephemeral, hasLeader, lost, protocols, replaceable, stopped, voters } = trouble;
  const down = without(stopped, replaceable);
  const survivors = without(voters, lost);
  const running = without(survivors, down);
  const caution = !hasLeader && down.some((id) => ephemeral?.has(id)) ? `${KEEP_DATA} ` : "";
  const lastResort = needsRecovery(trouble, running) && !needsRecovery(trouble, survivors)
    ? `Only if a majority of the volumes is gone for good, ${recoveryAdvice(running)}.`
    : `If a node is gone for good, ${removalAdvice(down.length === 1 ? down : ["ID"], protocols)}.`;
  return stepFor(down, (nodes) => `Start ${nodes}. ${caution}${lastResort} If a node stops again, its log says why.`);
}

/** A recording also ends if the next process waits before it starts its node. */
function askWaitingProcesses({ findings, replaceable, stopped }: Trouble): Steps {
  const unrecorded = nodesWith(findings, (cause) => cause.type === "Down" && cause.recordingEnd !== undefined);
  return stepFor(
    without(stopped, replaceable).filter((id) => unrecorded.includes(id)),
    (nodes) => `If the process of ${nodes} is running already, \`raftfold doctor\` says what it waits for.`,
  );
}

function checkSilentNodes({ failed, findings, lost, missing, rivals }: Trouble): Steps {
  const silent = without(nodesWith(findings, ({ type }) => type === "Unheard"), lost, rivals, failed, missing);
  return stepFor(silent, (nodes) => `Check the process and the network of ${nodes}, and ask there too if you can.`);
}

function checkNetwork({ findings }: Trouble): Steps {
  return stepFor(nodesWith(findings, ({ type }) => type === "Cut"), (nodes) => `Check the network between ${nodes}.`);
}

function stopRemovedNodes({ findings }: Trouble): Steps {
  const removed = nodesWith(findings, ({ type }) => type === "Removed");
  return stepFor(
    removed,
    (nodes) =>
      `Stop ${nodes}, and ask a current member about the cluster. A removed node can rejoin only with an empty data ` +
      "directory.",
  );
}

/**
 * `recoveryAdvice` can lose writes, so it is named only if a majority of the voters is known to be empty or stopped. A voter
 * that is merely silent may be part of a quorum elsewhere, and so counts as `remaining`.
 */
function needsRecovery({ hasLeader, rivals, voters }: Trouble, remaining: Nodes): boolean {
  return !hasLeader && rivals.length === 0 && voters.length > 0 && 2 * remaining.length <= voters.length;
}

function recoveryAdvice(candidates: Nodes): string {
  if (candidates.length === 0) return "restore a backup";
  const which = candidates.length === 1 ? "it" : "the one with the longest log";
  return `stop ${nodesInWords(candidates)}, run \`raftfold recover --force-new-cluster\` on ${which}, ` +
    "and start it again";
}

/** One step about the given nodes, or none if there are no nodes. */
function stepFor(ids: Nodes, text: (nodes: string) => string): Steps {
  return ids.length === 0 ? [] : [text(nodesInWords(ids))];
}

/** The nodes of the ongoing findings that match. */
function nodesWith(findings: readonly Finding[], isMatch: (cause: Cause) => boolean): Nodes {
  const ongoing = findings.filter(({ cause, to }) => to === null && isMatch(cause));
  return ascending(ongoing.flatMap(({ cause }) => "node" in cause ? cause.node : nodesOf(cause)));
}

function nodesWithAlert(findings: readonly Finding[], code: AlertCode): Nodes {
  return nodesWith(findings, (cause) => "code" in cause && cause.code === code);
}

function without(ids: Nodes, ...excluded: readonly Nodes[]): Nodes {
  return ids.filter((id) => !excluded.some((others) => others.includes(id)));
}

function ascending(ids: Nodes): Nodes {
  return [...new Set(ids)].sort((a, b) => a - b);
}

function removalAdvice(ids: readonly (NodeId | "ID")[], protocols: readonly string[]): string {
  const each = (prefix: string): string => ids.map((id) => `\`${prefix}${id}\``).join(" and ");
  const command = each("RAFT MEMBER REMOVE ");
  const call = `changeMembers({ remove: [${ids.join(", ")}] })`;
  if (protocols.includes("resp")) return `run ${command}`;
  if (protocols.includes("monitor")) return `call \`node.${call}\` in a running process`;
  if (protocols.includes("http")) return `send ${each("DELETE /members/")}`;
  return `run ${command} (in a program, \`${call}\`)`;
}

/** The alert about a node's disk ends soon after the node stops, although the disk is still full. */
function wasFullWhenStopped(node: NodeId, findings: readonly Finding[]): boolean {
  const aboutNode = findings.filter(({ cause }) => "node" in cause && cause.node === node);
  const stoppedAt = aboutNode.find(({ cause, to }) => cause.type === "Down" && to === null)?.from ?? Infinity;
  return aboutNode.some(({ cause, to }) => isFullDisk(cause) && (to ?? Infinity) >= stoppedAt);
}

/** Older releases and recordings have only the sentence. */
function isFullDisk(cause: Cause): boolean {
  if (!("what" in cause)) return false;
  return cause.code === undefined
    ? /disk is (nearly )?full|no space left/i.test(cause.what)
    : cause.code === "DiskFull";
}
