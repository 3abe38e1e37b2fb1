// Combines the members' own views into one overview of the cluster. `overview_facts.ts` picks the *observer*, the node
// whose view counts, and works out each member's state. The rules in `overview_rules.ts` turn those facts into
// sentences.
import { adviseCollected, type CollectedReports } from "../diagnosis/fetch_reports.ts";
import { describeFinding } from "../findings/describe_finding.ts";
import { failureTolerance, whyUnavailable } from "./availability.ts";
import type { ClusterStatus, MemberOverview } from "./cluster_status.ts";
import { adviseOnJob, jobAlarm } from "./describe_job.ts";
import { describeRelease, machineVersionIn } from "./describe_release.ts";
import { isNodeView, memberIn } from "./node_view.ts";
import { type Facts, factsOf, isEmpty, isJoining, overviewOf, relativeToMedianClock } from "./overview_facts.ts";
import { FOOTNOTES, PROBLEMS, recentEvents, risks, type Sentences, WARNINGS } from "./overview_rules.ts";

/** The overview, unless no report has a status. */
export function summarizeIfPossible(answers: CollectedReports): ClusterStatus | undefined {
  const id = answers.reports.find((report) => isNodeView(Object(report).status))?.id;
  return id === undefined ? undefined : summarize(id, answers);
}

/** Builds the overview. `answers` must include the report of the node `askedId`, with its status. */
export function summarize(askedId: number, answers: CollectedReports): ClusterStatus {
  const facts = factsOf(askedId, answers);
  const { findings, observer } = facts;
  const warnings = WARNINGS.flatMap((rule) => rule(facts));
  const common = {
    ...warnings.length > 0 && { warnings },
    nextSteps: adviseCollected(findings, answers),
    cluster: observer.clusterId ?? observer.cluster,
    term: observer.term,
    commit: observer.commit,
    observer: observer.id,
  };
  const ownRole = outsiderRole(facts);
  return ownRole === null ? clusterOverview(facts, common) : outsiderOverview(facts, common, ownRole);
}

type Common = Pick<ClusterStatus, "cluster" | "commit" | "observer" | "term" | "warnings"> & {
  readonly nextSteps: Sentences;
};

function clusterOverview(facts: Facts, common: Common): ClusterStatus {
  const { leader, members, observer } = facts;
  const problems = PROBLEMS.flatMap((rule) => rule(facts));
  const { job } = observer;
  const alarm = jobAlarm({ job, leader });
  const release = describeRelease(facts);
  const machineVersion = machineVersionIn(facts);
  return {
    ...common,
    ...job && { job },
    ...release.length > 0 && { release },
    ...machineVersion !== undefined && { machineVersion },
    nextSteps: [...common.nextSteps, ...adviseOnJob(job)],
    health: healthOf(facts, problems),
    problems,
    notes: [...alarm ? [alarm] : [], ...common.warnings ?? [], ...release, ...FOOTNOTES.flatMap((rule) => rule(facts))],
    recent: recentEvents(facts),
    failureTolerance: failureTolerance(facts),
    leader,
    members: relativeToMedianClock(members),
  };
}

function healthOf(facts: Facts, problems: Sentences): string {
  if (whyUnavailable(facts) !== null) return "unavailable";
  return problems.length > 0 ? "degraded" : "healthy";
}

/**
 * The role and state of an observer that is not a working member, or null if it is one. The members ignore such an
 * outsider, or it does not know them, so their silence means nothing.
 */
function outsiderRole({ answers, observer, ongoing, removed }: Facts): Partial<MemberOverview> | null {
  if (removed.includes(observer.id)) return { role: "removed" };
  if (isJoining(observer, answers)) return { role: "learner" };
  return isEmpty(observer.id, ongoing) && observer.applied === 0 ? { role: "none", state: "empty" } : null;
}

function outsiderOverview(facts: Facts, common: Common, ownRole: Partial<MemberOverview>): ClusterStatus {
  const { answers, observer, ongoing } = facts;
  const self = { id: observer.id, address: null, part: "voter", match: null, connected: true };
  const ownView = overviewOf(memberIn(observer, observer.id) ?? self, observer, observer, 0);
  return {
    ...common,
    health: "unavailable",
    failureTolerance: null,
    leader: null,
    problems: [
      ...isJoining(observer, answers) ? [`Node ${observer.id} has not received the cluster's state yet.`] : [],
      ...ongoing.map(describeFinding),
      ...risks(facts),
    ],
    notes: [...common.warnings ?? [], "This node knows nothing about the health of the cluster. Ask a member."],
    members: [{ ...ownView, lag: null, ...ownRole }],
  };
}
