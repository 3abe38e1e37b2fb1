// The facts behind the overview of a cluster, from the reports of its nodes. The members may disagree, so one of them
// is chosen as the *observer*, whose list of members and commit index count. A member's own report adds what only it
// knows.
import { type CollectedReports, diagnoseCollected } from "../diagnosis/fetch_reports.ts";
import { removedIn } from "../diagnosis/node_report.ts";
import type { Finding } from "../findings/finding.ts";
import type { ClusterView } from "./availability.ts";
import type { MemberOverview } from "./cluster_status.ts";
import { isInContact, isNodeView, type MemberView, type NodeView } from "./node_view.ts";
import { isHarmlessLoss } from "./remarks.ts";

/** Members exchange reports once a second, so this is several missed ones. */
const MAX_SILENCE_MS = 3_000;

/** What every rule of the overview is given. */
export interface Facts extends ClusterView {
  /** The ids of former members. */
  readonly removed: readonly number[];
  readonly findings: readonly Finding[];
  /** The findings that affect the health now. */
  readonly ongoing: readonly Finding[];
}

export function factsOf(askedId: number, answers: CollectedReports): Facts {
  const views = answers.reports.map((report): unknown => Object(report).status).filter(isNodeView);
  const removed = removedIn(answers.reports);
  const current = views.filter(({ id }) => !removed.includes(id));
  const [asked] = views.filter(({ id }) => id === askedId);
  const observer = chooseObserver(asked, current, removed, answers);

  const findings = diagnoseCollected(answers);
  const ongoing = findings.filter((finding) => finding.to === null && !isHarmlessLoss(finding));
  const maxSilenceMs = Math.max(MAX_SILENCE_MS, ...answers.reports.map(({ timing }) => timing?.electionMs ?? 0));

  // The most advanced report has the current HTTP address of a member.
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

/** Whether the node has been admitted, but has not received the cluster's state. Its report then lists no members. */
export function isJoining({ id, members }: NodeView, { reports }: CollectedReports): boolean {
  return members.length > 0 && reports.some((report) => report.id === id && report.members.length === 0);
}

/** Whether a process without data runs in ownRole of the member `id`. */
export function isEmpty(id: number, ongoing: readonly Finding[]): boolean {
  return ongoing.some(({ cause }) => cause.type === "Empty" && cause.node === id);
}

/** One row of the overview. `ownView` is the member's own report, if it has sent one. */
export function overviewOf(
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
export function relativeToMedianClock(members: readonly MemberOverview[]): readonly MemberOverview[] {
  const median = medianOf(members.flatMap(({ clockOffsetMs }) => clockOffsetMs ?? []));
  return members.map((member) =>
    member.clockOffsetMs === null ? member : { ...member, clockOffsetMs: member.clockOffsetMs - median }
  );
}

/** Of two middle values, takes the lower. */
export function medianOf(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1];
}
