// Combines the members' own views into one cluster overview. `factsOf` first picks the observer, whose view counts, and
// works out each member's state. Each rule then turns those facts into sentences, which are listed as problems,
// warnings or footnotes.
import { SYMPTOMS } from "../diagnosis/diagnose.ts";
import {
  adviseCollected,
  type CollectedReports,
  describeForeign,
  diagnoseCollected,
} from "../diagnosis/fetch_reports.ts";
import { removedIn } from "../diagnosis/node_report.ts";
import { describeFinding } from "../findings/describe_finding.ts";
import type { Finding } from "../findings/finding.ts";
import { THRESHOLDS } from "../findings/thresholds.ts";
import { nodesInWords } from "../../base/words.ts";
import { blockedVoters, type ClusterView, failureTolerance, isQuorumUp, whyUnavailable } from "./availability.ts";
import type { ClusterStatus, MemberOverview } from "./cluster_status.ts";
import { adviseOnJob, jobAlarm } from "./describe_job.ts";
import { isInContact, isNodeView, memberIn, type MemberView, type NodeView } from "./node_view.ts";
import { isHarmlessLoss, remarksIn } from "./remarks.ts";
import { describeMove } from "../findings/move_reasons.ts";

/** Members exchange reports once a second, so this is several missed ones. */
const MAX_SILENCE_MS = 3_000;

const MIN_CRASH_LOOP = 3;

/** `doctor` lists the older ones. */
const MAX_RECENT_EVENTS = 5;

/** What every rule of the overview is given. */
interface Facts extends ClusterView {
  readonly removed: readonly number[];
  readonly findings: readonly Finding[];
  /** The findings that affect the health now. */
  readonly ongoing: readonly Finding[];
}

type Sentences = readonly string[];
type Rule = (facts: Facts) => Sentences;

/** Any of these makes the cluster degraded. The most severe comes first. */
const PROBLEMS: readonly Rule[] = [
  otherClusters,
  outdatedVoters,
  outageAndFindings,
  unexplainedMembers,
  risks,
  missingProgram,
];

/** These affect neither the health nor an exit code. Screens show warnings near the top, and footnotes at the end. */
const WARNINGS: readonly Rule[] = [remarks, harmlessLosses, crashLoops];
const FOOTNOTES: readonly Rule[] = [pendingRollout, missingReports, lastMove];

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
  const standing = outsiderStanding(facts);
  return standing === null ? clusterOverview(facts, common) : outsiderOverview(facts, common, standing);
}

type Common = Pick<ClusterStatus, "cluster" | "commit" | "observer" | "term" | "warnings"> & {
  readonly nextSteps: Sentences;
};

function clusterOverview(facts: Facts, common: Common): ClusterStatus {
  const { leader, members, observer } = facts;
  const problems = PROBLEMS.flatMap((rule) => rule(facts));
  const { job } = observer;
  const alarm = jobAlarm({ job, leader });
  return {
    ...common,
    ...job && { job },
    nextSteps: [...common.nextSteps, ...adviseOnJob(job)],
    health: healthOf(facts, problems),
    problems,
    notes: [...alarm ? [alarm] : [], ...common.warnings ?? [], ...FOOTNOTES.flatMap((rule) => rule(facts))],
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
function outsiderStanding({ answers, observer, ongoing, removed }: Facts): Partial<MemberOverview> | null {
  if (removed.includes(observer.id)) return { role: "removed" };
  if (isJoining(observer, answers)) return { role: "learner" };
  return isEmpty(observer.id, ongoing) && observer.applied === 0 ? { role: "none", state: "empty" } : null;
}

function outsiderOverview(facts: Facts, common: Common, standing: Partial<MemberOverview>): ClusterStatus {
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
    members: [{ ...ownView, lag: null, ...standing }],
  };
}

// ---- Facts ----

function factsOf(askedId: number, answers: CollectedReports): Facts {
  const views = answers.reports.map((report): unknown => Object(report).status).filter(isNodeView);
  const removed = removedIn(answers.reports);
  const current = views.filter(({ id }) => !removed.includes(id));
  const [asked] = views.filter(({ id }) => id === askedId);
  const observer = chooseObserver(asked, current, removed, answers);

  const findings = diagnoseCollected(answers);
  const ongoing = findings.filter((finding) => finding.to === null && !isHarmlessLoss(finding));
  const maxSilenceMs = Math.max(MAX_SILENCE_MS, ...answers.reports.map(({ timing }) => timing?.electionMs ?? 0));

  const reportsOldestFirst = answers.reports.toSorted((a, b) => (a.applied ?? 0) - (b.applied ?? 0));
  const listed = reportsOldestFirst.flatMap(({ members }) => members);
  const members = observer.members.map((member): MemberOverview => {
    const http = listed.findLast(({ http, id }) => id === member.id && http !== undefined)?.http;
    const ownView = current.find(({ id }) => id === member.id);
    const overview = { ...overviewOf(member, ownView, observer, maxSilenceMs), ...http && { http } };
    if (removed.includes(member.id)) return { ...overview, role: "removed" };
    return isEmpty(member.id, ongoing) && overview.state !== "up" ? { ...overview, state: "empty" } : overview;
  });
  const leader = members.find(({ role }) => role === "leader")?.id ?? null;
  return { answers, current, observer, members, leader, maxSilenceMs, removed, findings, ongoing };
}

/** The leader, or else the asked node unless its list of members is outdated. */
function chooseObserver(
  asked: NodeView,
  current: readonly NodeView[],
  removed: readonly number[],
  answers: CollectedReports,
): NodeView {
  // A deposed leader may not know it yet, so the highest term wins.
  const leaders = current.filter(({ role, running }) => running && role === "leader").sort((a, b) => b.term - a.term);
  const isOutdated = !current.includes(asked) || isJoining(asked, answers) ||
    asked.members.some(({ id }) => removed.includes(id));
  const newest = current.toSorted((a, b) => b.applied - a.applied).at(0);
  return leaders.at(0) ?? (isOutdated ? newest ?? asked : asked);
}

function isJoining({ id, members }: NodeView, { reports }: CollectedReports): boolean {
  return members.length > 0 && reports.some((report) => report.id === id && report.members.length === 0);
}

function isEmpty(id: number, ongoing: readonly Finding[]): boolean {
  return ongoing.some(({ cause }) => cause.type === "Empty" && cause.node === id);
}

/** One row of the overview. `ownView` is the member's own report, if it has sent one. */
function overviewOf(
  member: MemberView,
  ownView: NodeView | undefined,
  observer: NodeView,
  maxSilenceMs: number,
): MemberOverview {
  const { address, appVersion, id, part } = member;
  const hasAppVersions = observer.members.some(({ appVersion = 0 }) => appVersion > 0);
  const isObserver = id === observer.id;
  const lastContactMs = isObserver ? 0 : member.lastContactMs ?? null;
  const isReachable = ownView?.running !== false && isInContact(observer, member, maxSilenceMs);
  const reachableRole = id === observer.lead ? "leader" : "follower";
  const voterRole = isReachable ? reachableRole : "voter";
  const reachableState = (ownView ?? member).stalled === undefined ? "up" : "stalled";
  return {
    id,
    role: part === "learner" ? "learner" : voterRole,
    state: isReachable ? reachableState : "unreachable",
    address,
    version: ownView?.release ?? null,
    lag: lagOf(member, ownView, observer),
    lastContactMs,
    clockOffsetMs: isObserver ? 0 : member.clockAheadMs ?? null,
    freeDiskBytes: ownView?.freeDiskBytes ?? member.diskFreeBytes ?? null,
    ...member.tieBreaker && { tieBreaker: true },
    ...hasAppVersions && appVersion !== undefined && { appVersion },
  };
}

/** The number of committed entries that the member has yet to receive or apply, or null if unknown. */
function lagOf({ match }: MemberView, ownView: NodeView | undefined, observer: NodeView): number | null {
  // Only a leader knows `match`, and a new leader has 0 for members that have not answered it.
  if (!match) return ownView === undefined ? null : Math.max(0, observer.commit - ownView.applied);
  // Each difference is taken on one node, so that writes between the two reports do not count as lag.
  const toReceive = Math.max(0, observer.commit - match);
  const toApply = ownView === undefined ? 0 : Math.max(0, ownView.commit - ownView.applied);
  return toReceive + toApply;
}

/** Without this, a wrong clock on the observer would show up on every other member. */
function relativeToMedianClock(members: readonly MemberOverview[]): readonly MemberOverview[] {
  const median = medianOf(members.flatMap(({ clockOffsetMs }) => clockOffsetMs ?? []));
  return members.map((member) =>
    member.clockOffsetMs === null ? member : { ...member, clockOffsetMs: member.clockOffsetMs - median }
  );
}

/** Of two middle values, takes the lower. */
function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1];
}

// ---- Problems ----

function otherClusters({ answers }: Facts): Sentences {
  return describeForeign(answers);
}

/** A member that leaves does not store that it has left, so after a restart it lists the voters of that time. */
function outdatedVoters({ answers, leader, observer }: Facts): Sentences {
  const isSettling = answers.reports.some(({ forming, id }) => id === observer.id && forming?.state === "Settling");
  if (leader !== null || !isSettling) return [];
  return [`These voters are the last that node ${observer.id} knew. It and others may have left since.`];
}

/** The findings that explain a lost quorum come first, and replace the general sentence about the outage. */
function outageAndFindings(facts: Facts): Sentences {
  const { ongoing } = facts;
  const causes = isQuorumUp(facts)
    ? []
    : ongoing.filter(({ effects }) => effects.some(({ type }) => type === "NoQuorum"));
  const described = [...causes, ...ongoing.filter((finding) => !causes.includes(finding))].map(describeFinding);
  const outage = whyUnavailable(facts);
  return causes.length > 0 || outage === null ? described : [outage, ...described];
}

/** The diagnosis waits for evidence, so it may not mention a member that has only just failed. */
function unexplainedMembers(facts: Facts): Sentences {
  const { members, ongoing, removed } = facts;
  const blocked = blockedVoters(facts);
  const isExplained = (id: number): boolean =>
    ongoing.some(({ cause }) => "node" in cause && cause.node === id && !SYMPTOMS.includes(cause.type));
  return members
    .filter(({ id, state }) => !removed.includes(id) && (state !== "up" || blocked.includes(id)) && !isExplained(id))
    .map(({ id, state }) => `Node ${id} is ${state === "up" ? "up, but is not storing new entries" : state}.`);
}

function risks({ answers }: Facts): Sentences {
  return remarksIn(answers.reports).risks;
}

function missingProgram(facts: Facts): Sentences {
  const hasProgram = facts.members.some(({ state, tieBreaker }) => state === "up" && !tieBreaker);
  if (hasProgram || whyUnavailable(facts) !== null) return [];
  return ["Only tie-breakers are up, so no process runs your program."];
}

// ---- History ----

/** A finding names the elections that it caused, and any other election is a finding of its own. */
function recentEvents(facts: Facts): Sentences {
  const shown = crashLoops(facts);
  const newestFirst = facts.findings.filter(({ to }) => to !== null).sort((a, b) => (b.to ?? 0) - (a.to ?? 0));
  return newestFirst.map(describeFinding).filter((text) => !shown.includes(text)).slice(0, MAX_RECENT_EVENTS);
}

// ---- Warnings and footnotes ----

function remarks({ answers }: Facts): Sentences {
  return remarksIn(answers.reports).warnings;
}

function harmlessLosses({ findings }: Facts): Sentences {
  return findings.filter((finding) => finding.to === null && isHarmlessLoss(finding)).map(describeFinding);
}

/** A member that keeps crashing is up most of the time, and has no chance to log anything. */
function crashLoops({ answers: { reports }, findings }: Facts): Sentences {
  const now = medianOf(reports.map(({ at }) => at));
  return findings.filter(({ cause, to }) =>
    cause.type === "Crashed" && cause.times >= MIN_CRASH_LOOP && to !== null && now - to < THRESHOLDS.restartGapMs
  ).map(describeFinding);
}

/** Quotes why the current leader has replaced its predecessor, if a node decided that. */
function lastMove({ answers: { reports }, observer: { term } }: Facts): Sentences {
  return reports.flatMap(({ observations }) => observations).flatMap((observation) =>
    observation.type === "Elected" && observation.term === term && observation.moveReason !== undefined
      ? describeMove(observation.leader, observation.moveReason)
      : []
  ).slice(0, 1);
}

/** Upgraded processes of `replicate` cannot write during a rollout, so a forgotten member must be easy to find. */
function pendingRollout({ observer: { machine, members } }: Facts): Sentences {
  const newest = Math.max(...members.map(({ appVersion = 0 }) => appVersion));
  const behind = members.filter(({ appVersion = newest }) => appVersion < newest).map(({ id }) => id);
  const sentences: string[] = [];
  if (machine !== undefined) {
    const { oldestNeeded, version } = machine;
    sentences.push(`Version ${version} of the machine is in force, and the oldest one needed is ${oldestNeeded}.`);
  }
  if (behind.length > 0) sentences.push(`The rollout of appVersion ${newest} is waiting for ${nodesInWords(behind)}.`);
  return sentences;
}

function missingReports({ answers: { reports, unanswered }, members }: Facts): Sentences {
  const missing = members.filter(({ id, state }) =>
    state !== "unreachable" && state !== "empty" && !reports.some((report) => report.id === id)
  );
  return missing.map(({ id }) => {
    const failure = unanswered.find((other) => other.id === id);
    const why = failure === undefined ? "it has no known HTTP address" : `${failure.address}: ${failure.why}`;
    return `Node ${id} sent no report (${why}), so problems that only it sees are not listed.`;
  });
}
