// Whether this follower would serve far better than its leader.
//
// Raft replaces only a silent leader. One with slow links, a slow process or a slow disk keeps sending heartbeats, and
// so does one that a single follower cannot reach. No absolute limit tells such a leader from a slow cluster, so each
// follower compares the leader with itself.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { isLateWithoutBlock, LATE_DIVISOR, type LinkReport } from "./links.ts";
import { MEMORY_MS } from "./memory.ts";
import { currentReportOf, isCalm, isQuorum, linkBetween, linkTo, reportOf } from "./reach.ts";
import type { Defect } from "./reasons.ts";
import type { Decided, LeadershipView, SpeedTest } from "./view.ts";
import { isInterruptedAlone } from "./work.ts";

/** How many times quicker than the leader's a round trip must be. Equal links never differ by this much. */
const ADVANTAGE = 4;

/** Without a lease that could lapse, a round trip may take this many times longer. A leader on any continent then stays. */
const TOLERANCE_WITHOUT_LEASE = 2;

/** The largest probe of a speed test. The time for more bytes is extrapolated. */
const MAX_TEST_BYTES = 4 << 20;

/** By default, a transport queues no more than this for one peer. */
const MAX_BACKLOG_BYTES = 16 << 20;

export interface Verdict {
  readonly defect: Defect;
  /** The other followers that are known to do better too. */
  readonly allies: readonly NodeId[];
}

/** What this follower has achieved itself. */
export interface TrackRecord {
  /** The index that it had applied long enough ago for the leader to have applied it too. */
  readonly appliedEarlier: number;
  /** Whether it has leader work that is not failing. */
  readonly canWork: boolean;
  /** When it last had trouble that could have interrupted such work. */
  readonly troubledAt: number;
}

/** A third member, the leader's link to it, and this node's slowest round trip to it. */
interface Route {
  readonly id: NodeId;
  readonly link: LinkReport;
  readonly ownMs: number;
}

/** What the rules compare. */
interface Comparison {
  readonly routes: readonly Route[];
  /** A round trip above this is late for this leader. */
  readonly lateMs: number;
}

/** Returns how the leader is worse than this node, if it is. */
export function compare(view: LeadershipView, leader: NodeId, own: TrackRecord): Decided<Option<Verdict>> {
  if (view.condition.isMigrating === true) return [O.none, []];
  const report = currentReportOf(view, leader);
  // A successor would have to make the same pause, so a pause says nothing about the leader's speed.
  const lags = report !== undefined && report.applied < own.appliedEarlier && report.isPaused !== true;
  if (!lags && isCalm(view)) return [O.none, []];
  const comparison = comparisonWith(view, leader);
  if (own.canWork && isInterruptedAlone(view, leader, own.troubledAt)) {
    const [verdict, tests] = workInterrupted(view, comparison);
    if (O.isSome(verdict) || tests.length > 0) return [verdict, tests];
  }
  const isLateHere = linkBetween(view, leader, view.id).medianMs > comparison.lateMs;
  return isLateHere ? slowToMajority(view, comparison) : missesMemberOrLags(view, comparison, lags);
}

function comparisonWith(view: LeadershipView, leader: NodeId): Comparison {
  const others = view.configuration.members.filter((id) => id !== view.id && id !== leader);
  const { peers, timing } = view;
  const lateMs = isLateWithoutBlock(peers.get(leader)?.trips ?? [], timing)
    ? timing.promiseMs / LATE_DIVISOR
    : timing.lateMs;
  return {
    routes: others.map((id) => ({ id, link: linkBetween(view, leader, id), ownMs: linkTo(view, id).slowestMs })),
    lateMs: lateMs * (reportOf(view, leader)?.hasLeaderWork ? 1 : TOLERANCE_WITHOUT_LEASE),
  };
}

/** The leader's probes may miss its fault, so it is enough that this node carries the same bytes in time. */
function workInterrupted(view: LeadershipView, { lateMs, routes }: Comparison): Decided<Option<Verdict>> {
  const asLate = (link: LinkReport): LinkReport => ({ ...link, medianMs: Math.max(link.medianMs, ADVANTAGE * lateMs) });
  return withMajority(view, "WorkInterrupted", routes.map((route) => ({ ...route, link: asLate(route.link) })));
}

function slowToMajority(view: LeadershipView, { lateMs, routes }: Comparison): Decided<Option<Verdict>> {
  return withMajority(view, "SlowToMajority", routes.filter(({ link }) => link.medianMs > lateMs));
}

/** The cluster works, and the fault may lie with the member that is cut off. This needs stronger evidence. */
function missesMemberOrLags(
  view: LeadershipView,
  { lateMs, routes }: Comparison,
  lags: boolean,
): Decided<Option<Verdict>> {
  const isLate = (ms: number): boolean => ms > lateMs;
  const missed = routes.filter(({ link, ownMs }) => isLate(link.quickestMs) && !isLate(ownMs));
  const [gained, tests] = quickerOn(view, missed);
  const lost = routes.filter(({ link, ownMs }) => !isLate(link.medianMs) && isLate(ownMs));
  if (gained.length > lost.length) return [O.some({ defect: "MissesMember", allies: [] }), tests];
  return [lags && lost.length === 0 ? O.some({ defect: "AppliesLate", allies: [] }) : O.none, tests];
}

/** Finds `defect` if this node is quicker on enough of `routes` to form a quorum without the leader. */
function withMajority(view: LeadershipView, defect: Defect, routes: readonly Route[]): Decided<Option<Verdict>> {
  const [allies, tests] = quickerOn(view, routes);
  return [isQuorum(view, (id) => id === view.id || allies.includes(id)) ? O.some({ defect, allies }) : O.none, tests];
}

/** The members that this node is known to reach much more quickly than the leader does. */
function quickerOn(view: LeadershipView, routes: readonly Route[]): Decided<readonly NodeId[]> {
  const proofs = routes.map((route) => isQuicker(view, route));
  return [routes.filter((_, i) => proofs[i][0]).map(({ id }) => id), proofs.flatMap(([, tests]) => tests)];
}

/** A follower's links are idle, so it proves its advantage with as many bytes as are queued on the leader's link. */
function isQuicker(view: LeadershipView, { id: peer, link, ownMs }: Route): Decided<boolean> {
  const bytes = Math.min(link.backlogBytes, MAX_BACKLOG_BYTES);
  const limitMs = link.medianMs / ADVANTAGE;
  if (ownMs > limitMs) return [false, []];
  if (bytes === 0) return [true, []];
  const test = currentTest(view, peer);
  if (test.bytes * ADVANTAGE > bytes || test.bytes >= MAX_TEST_BYTES) {
    return [test.ms * Math.max(1, bytes / test.bytes) <= limitMs, []];
  }
  if (test.isRunning) return [false, []];
  return [false, [{ type: "TestSpeed", peer, test, bytes: Math.min(bytes, MAX_TEST_BYTES), limitMs }]];
}

/** A speed test loads the link, so its result is reused. */
function currentTest({ now, speedTests }: LeadershipView, peer: NodeId): SpeedTest {
  const test = speedTests.get(peer);
  return test === undefined || now - test.at > MEMORY_MS ? { bytes: 0, ms: 0, at: now, isRunning: false } : test;
}
