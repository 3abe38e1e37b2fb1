// Refines the findings of a cluster that runs one of raftfold's shells, `startNode` or `startHost`.
//
// A shell drives the reducer correctly, so a gap in its steps points at the deployment: the network drops large messages,
// the storage never completes a write, the state machine blocks, or two processes share an id. A "symptom" is a general
// finding, such as slow writes, that one of these causes may explain.
import { type Shell, shellOf } from "../../json/shell_marks.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import {
  blockingApply,
  describeDiagnosis,
  describeDuplicateId,
  describeUndelivered,
  describeWork,
  diagnoseUndelivered,
  diagnoseWork,
  type Diagnosis,
  DUPLICATE_ID_DIAGNOSIS,
  type DuplicateId,
  MIN_BLOCKING_MS,
  type ProcessEnd,
  type Undelivered,
  UndeliveredData,
  unfinishedWork,
  type Work,
} from "../../checks/mod.ts";
import { findStep, stepsDuring, stepsWhere, timeAt } from "../timeline/index/steps.ts";
import type { Timeline } from "../timeline/timeline.ts";
import type { RecordedCluster } from "./recorded_cluster.ts";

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
  const span = { from: from - 2 * timeoutMs, to: to ?? Infinity };
  if (span.to - from < timeoutMs) return null;
  const data = new UndeliveredData(shell);
  let found: Undelivered | null = null;
  for (const number of stepsWhere(timeline, stepsDuring(timeline, span))) {
    const { message, outbox } = timeline.step(number);
    data.stepped(message, timeline.after(number), outbox, number);
    if (message.type !== "Tick") continue;
    // For a symptom that has ended, a stall at any tick counts. An ongoing one must still be stalled at the last tick.
    const isOngoing = to === null;
    found = data.finish() ?? (isOngoing ? null : found);
  }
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

/** A write or an apply that a process never finished. A write that is cut off by the final shutdown is no incident. */
function workThatStops(cluster: RecordedCluster): Work | null {
  const ends = endsOf(cluster);
  const work = unfinishedWork(ends);
  const isAtEnd = ends.every(({ at, sequel }) => sequel === "none" || !work?.steps.includes(at));
  return work?.type === "UnfinishedWrite" && isAtEnd ? null : work;
}

/** The last state of each process, and what happened after it. */
function endsOf({ timeline, timeoutMs, uptimes }: RecordedCluster): readonly ProcessEnd[] {
  const end = timeAt(timeline, timeline.length);
  return [...uptimes.values()].flatMap((runs) =>
    runs.flatMap(({ run, to }, i): readonly ProcessEnd[] => {
      if (run.end === "gap") return [];
      const ifFinal = end - to >= timeoutMs ? "othersContinue" : "none";
      const sequel = i < runs.length - 1 ? "restart" : ifFinal;
      return [{ state: timeline.after(run.last), at: run.last, sequel }];
    })
  );
}

/** The longest time for which a state machine has blocked its process, which shows as a gap before its `Applied`. */
function longestApply(timeline: Timeline): Work | null {
  let longest: Work | null = null;
  for (const run of timeline.runs) {
    for (const step of stepsWhere(timeline, { ...run, types: ["Applied"] })) {
      const previous = findStep(timeline, { node: run.node, first: run.first, last: step - 1, backwards: true });
      const ms = timeAt(timeline, step) - timeAt(timeline, previous ?? step);
      if (ms >= (longest?.ms ?? MIN_BLOCKING_MS)) {
        longest = blockingApply(timeline.before(step), timeline.after(step), step, ms);
      }
    }
  }
  return longest;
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
