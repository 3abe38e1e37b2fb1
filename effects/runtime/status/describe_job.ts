// The wording of the job's status, shared by `status`, `doctor` and the page.
import type { NodeId } from "../../../core/entry.ts";
import {
  CONNECTIONS_CLOSED,
  type JobStatus,
  MIN_REPEATS,
  PROCESS_LOST,
  RECENT_MINUTES,
} from "../node/contract/job_status.ts";
import { nodesInWords } from "../../base/words.ts";
import type { ClusterStatus } from "./cluster_status.ts";

/** The sentence that a headline begins with, or undefined unless the job is in trouble. */
export function jobAlarm({ job, leader }: Pick<ClusterStatus, "job" | "leader">): string | undefined {
  switch (job?.state) {
    case "failing":
      return "The job is failing.";
    case "restarting":
      return "The job keeps restarting.";
    case "absent":
      // The nodes that cannot be reached may have a leader among them.
      return leader === null ? "The job is not running on any reachable node." : "The job is not running.";
    default:
      return undefined;
  }
}

/** Where the job runs, and its recent setbacks. */
export function describeJob(job: JobStatus | undefined): readonly string[] {
  if (job === undefined) return [];
  const { aborts, failures, lastAbort, lastFailure, local, reason, run, stuck } = job;
  const subject = local === undefined ? "job" : `local job "${local.name}"`;
  const inProcess = local ? ` in process ${local.pid}` : "";
  const whereItRuns = run === undefined
    ? `No run of the ${subject}${inProcess} is known: ${reason}.`
    : `The ${subject} has been running ${placeOf(job, [run.node])} since ${dateInWords(run.since)}.`;
  const lines = [
    whereItRuns,
    ...describeSetbacks(job, "failed", failures, lastFailure),
    ...describeSetbacks(job, "was aborted", aborts, lastAbort),
  ];
  if (stuck !== undefined) lines.push(`An aborted run has not returned ${placeOf(job, stuck)}.`);
  return lines;
}

/** What the operator can do about the job's trouble. */
export function adviseOnJob(job: JobStatus | undefined): readonly string[] {
  if (job === undefined) return [];
  const steps: string[] = [];
  if (job.state === "failing") steps.push(adviseOnFailure(job));
  if (job.state === "restarting") steps.push(adviseOnRestarts(job));
  if (job.stuck !== undefined) {
    steps.push(
      `Restart ${hostOf(job, job.stuck)}, and pass \`signal\` or a timeout to everything that the job awaits.`,
    );
  }
  return steps;
}

/** A local job's user knows its workers as processes, and has never seen a node id. */
function hostOf({ local }: JobStatus, nodes: readonly NodeId[]): string {
  return local === undefined ? nodesInWords(nodes) : `process ${local.pid}`;
}

function placeOf(job: JobStatus, nodes: readonly NodeId[]): string {
  return `${job.local === undefined ? "on" : "in"} ${hostOf(job, nodes)}`;
}

function adviseOnFailure(job: JobStatus): string {
  const { failures, lastAbort, lastFailure, local } = job;
  const death = lastAbort?.reason === PROCESS_LOST ? lastAbort : undefined;
  if (failures >= MIN_REPEATS && lastFailure !== undefined && lastFailure.at >= (death?.at ?? -Infinity)) {
    return `Read the job's stack trace in the log of ${hostOf(job, [lastFailure.node])}.`;
  }
  const victim = death === undefined || local ? "one that has died" : `the previous process of node ${death.node}`;
  return `Processes keep dying while they run the job. Unless you killed them, read the last output of ${victim}, ` +
    "and look for an unhandled rejection, an exit or a lack of memory.";
}

function adviseOnRestarts({ lastAbort }: JobStatus): string {
  return lastAbort?.reason === CONNECTIONS_CLOSED
    ? "Find what closes the connections between the voters, such as a proxy or a firewall. If that cannot be " +
      "avoided, turn off `leaseEndsOnDisconnect`."
    : "Look for blocking work in the program, and for pauses and network delays on every voter: `raftfold doctor` " +
      "lists them. If they cannot be avoided, increase `electionMs`.";
}

function describeSetbacks(
  { local }: JobStatus,
  verb: string,
  count: number,
  last: JobStatus["lastFailure"],
): readonly string[] {
  if (last === undefined) return [];
  const repeats = count > 1 ? ` ${count} times in the last ${RECENT_MINUTES} minutes, most recently` : "";
  // A death is dated when it is noticed, which may be only at the restart.
  const preposition = last.reason === PROCESS_LOST ? "before" : "at";
  const place = local === undefined ? ` on node ${last.node}` : ""; // it may have been an earlier process
  return [`The job ${verb}${repeats}${place} ${preposition} ${dateInWords(last.at)}: ${last.reason}.`];
}

/** A run can last for months, so the time of day is not enough. */
function dateInWords(at: number): string {
  const text: string | null = new Date(at).toJSON();
  return text === null ? "an unknown time" : `${text.slice(0, 19).replace("T", " ")} UTC`;
}
