// Finds the faults in the network, the storage, the state machine or the ids of a cluster that runs one of our shells.
import { type Shell, shellOf } from "../../json/shell_marks.ts";
import type { Finding } from "../../runtime/findings/finding.ts";
import { describeDuplicateId, DUPLICATE_ID_DIAGNOSIS, type DuplicateId } from "../checks/deployment/duplicate_ids.ts";
import {
  blockingApply,
  describeWork,
  diagnoseWork,
  MIN_BLOCKING_MS,
  type ProcessEnd,
  unfinishedWork,
  type Work,
} from "../checks/deployment/host_work.ts";
import { describeUndelivered, diagnoseUndelivered, UndeliveredData } from "../checks/deployment/undelivered.ts";
import { describeDiagnosis, type Diagnosis } from "../checks/diagnosis.ts";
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
  const shell = timeline.runs.map(({ state }) => shellOf(state)).find((one) => one !== undefined);
  if (shell === undefined) return findings;
  const work = shell === "startHost" ? [unfinishedWork(endsOf(cluster)), longestApply(timeline)] : [];
  const explained = findings.map((finding) => asUndelivered(finding, shell, cluster) ?? finding);
  // Each peer that is behind, and the writes that wait for them, are symptoms of one stall.
  const distinct = explained.filter((one, i) =>
    one === findings[i] || !explained.slice(0, i).some((other, k) => other !== findings[k] && other.to === one.to)
  );
  return [...work.flatMap((one) => one === null ? [] : findingOfWork(one, timeline)), ...distinct];
}

/** Only the time of an unexplained symptom is replayed, which keeps this cheap. */
function asUndelivered(symptom: Finding, shell: Shell, { timeline, timeoutMs }: RecordedCluster): Finding | null {
  const { cause, from } = symptom;
  if ((cause.type !== "WritesWaited" && cause.type !== "Behind") || symptom.to !== null) return null;
  const data = new UndeliveredData(shell);
  for (const number of stepsWhere(timeline, stepsDuring(timeline, { from: from - 2 * timeoutMs, to: Infinity }))) {
    const { message, outbox } = timeline.step(number);
    data.stepped(message, timeline.after(number), outbox, number);
  }
  const found = data.finish();
  if (found === null || (cause.type === "Behind" && !found.peers.includes(cause.node))) return null;
  const what = withCauses(describeUndelivered(found, "its"), diagnoseUndelivered(found));
  const ms = cause.type === "WritesWaited" ? cause.slowestMs : undefined;
  return {
    cause: { type: "Alert", node: found.leader, what, code: "NotDelivered" },
    from: timeAt(timeline, found.sentAt),
    to: null,
    effects: ms === undefined ? [] : [{ type: "WritesWaited", ms }],
  };
}

function endsOf({ timeline, timeoutMs, uptimes }: RecordedCluster): readonly ProcessEnd[] {
  const end = timeAt(timeline, timeline.length);
  return [...uptimes.values()].flatMap((runs) =>
    runs.flatMap(({ run, to }, i): readonly ProcessEnd[] => {
      const sequel = i < runs.length - 1 ? "restart" : end - to >= timeoutMs ? "othersContinue" : "none";
      return run.end === "gap" ? [] : [{ state: timeline.after(run.last), at: run.last, sequel }];
    })
  );
}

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
