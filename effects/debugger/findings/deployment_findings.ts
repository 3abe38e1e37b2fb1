// Refines the findings of a cluster that runs one of raftfold's shells, `startNode` or `startHost`.
//
// A shell drives the reducer correctly, so a gap in its steps points at the deployment: the network drops large messages,
// the storage never completes a write, the state machine blocks, or two processes share an id. A "symptom" is a general
// finding, such as slow writes, that one of these causes may explain.
import { type Shell, shellOf } from "../../json/shell_tags.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import {
  describeDiagnosis,
  describeDuplicateId,
  describeUndelivered,
  describeWork,
  diagnoseUndelivered,
  diagnoseWork,
  type Diagnosis,
  DUPLICATE_ID_DIAGNOSIS,
  type DuplicateId,
  type Undelivered,
  UndeliveredData,
  type Work,
} from "../../checks/mod.ts";
import { stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";
import { longestApply, workThatStops } from "./stuck_work.ts";

export function findingOfDuplicateId(found: DuplicateId): Finding {
  const { from, node, to } = found;
  const what = `${withCauses(describeDuplicateId(found), DUPLICATE_ID_DIAGNOSIS)}. ` +
    "No other incident can be dated until you leave out the log of one of them";
  return { cause: { type: "Alert", node, what, code: "DuplicateId" }, from, to, effects: [] };
}

/** Puts the causes that only a shell's steps show before `findings`, and in place of the symptoms that they explain. */
export function withDeploymentFindings(findings: readonly Finding[], cluster: RecordedCluster): readonly Finding[] {
  const { timeline } = cluster;
  const shell = timeline.runs.map(({ state }) => shellOf(state)).find((name) => name !== undefined);
  if (shell === undefined) return findings;
  const stuckWork = shell === "startHost" ? [workThatStops(cluster), longestApply(timeline)] : [];
  const result = stuckWork.filter((work) => work !== null).map((work) => findingOfWork(work, timeline));

  // Each peer that is behind, and the writes that wait for them, are symptoms of one stall, which is reported once.
  const stallStarts = new Set<number>();
  for (const finding of findings) {
    const stall = asUndelivered(finding, shell, cluster);
    if (stall === null) result.push(finding);
    else if (!stallStarts.has(stall.from)) {
      stallStarts.add(stall.from);
      result.push(stall);
    }
  }
  return result;
}

/**
 * Returns the finding that the leader's data is not delivered, if that explains `symptom`. Only the time of the symptom is
 * replayed, which keeps this cheap.
 */
function asUndelivered(symptom: Finding, shell: Shell, { timeline, timeoutMs }: RecordedCluster): Finding | null {
  const { cause, from, to } = symptom;
  if (cause.type !== "WritesWaited" && cause.type !== "Behind") return null;
  if ((to ?? Infinity) - from < timeoutMs) return null;
  const found = findUndelivered(timeline, shell, from - 2 * timeoutMs, to);
  if (found === null || (cause.type === "Behind" && !found.peers.includes(cause.node))) return null;
  // If the first message has arrived after all, it was only slow.
  const [peer] = found.peers;
  const toPeer = timeline.step(found.sentAt).deliveries.filter(({ to }) => to === peer);
  if (toPeer.every(({ received }) => received !== null)) return null;
  const what = withCauses(describeUndelivered(found, "its"), diagnoseUndelivered(found));
  const ms = cause.type === "WritesWaited" ? cause.slowestMs : undefined;
  return {
    cause: { type: "Alert", node: found.leader, what, code: "NotDelivered" },
    from: timeAt(timeline, found.sentAt),
    to,
    effects: ms === undefined ? [] : [{ type: "WritesWaited", ms }],
  };
}

/** If the symptom has ended, a stall at any tick counts. If `to` is null, the leader must still be stalled at the last tick. */
function findUndelivered(timeline: Timeline, shell: Shell, from: number, to: number | null): Undelivered | null {
  const data = new UndeliveredData(shell);
  let found: Undelivered | null = null;
  for (const number of stepsWhere(timeline, stepsDuring(timeline, { from, to: to ?? Infinity }))) {
    const { message, outbox } = timeline.step(number);
    data.stepped(message, timeline.after(number), outbox, number);
    if (message.type !== "Tick") continue;
    const current = data.finish();
    if (current !== null || to === null) found = current;
  }
  return found;
}

function findingOfWork(work: Work, timeline: Timeline): Finding {
  const { ms, nodes: [node], steps, type: code } = work;
  const at = Math.min(...steps.map((step) => timeAt(timeline, step)));
  const what = withCauses(describeWork(work), diagnoseWork(work));
  return { cause: { type: "Alert", node, what, code }, from: at - (ms ?? 0), to: at, effects: [] };
}

/** The text of an alert has no final period. */
function withCauses(observed: string, diagnosis: Diagnosis): string {
  return `${observed}. ${describeDiagnosis(diagnosis).replace(/\.$/, "")}`;
}
