// What a follower does about a leader that is worse than itself (`comparison.ts`). Once that is confirmed, it asks for
// leadership as an operator would. A leader that is slow towards a majority may be unable to complete the transfer. That
// majority then stops listening to it, and holds an election.
//
// Each tick compares the leader with this node. A *verdict* says that it is worse, and names its *defect* and the *allies*:
// the other followers that do better too. The leader is then a *suspect*. Once it has been worse for `CONFIRM_MS`, this
// node complains, and asks to lead. Two things protect the leader: a higher priority, and a load that has slowed its
// predecessors too.
import type { Option } from "fp-ts/lib/Option.js";
import { isVoter } from "../configuration.ts";
import type { NodeId } from "../entry.ts";
import { O, pipe } from "../fp_ts.ts";
import { compare, type TrackRecord, type Verdict } from "./comparison.ts";
import { MEMORY_MS } from "./memory.ts";
import { isQuorum, linkTo, reportOf } from "./reach.ts";
import type { Defect } from "./reasons.ts";
import type { Decided, LeadershipView } from "./view.ts";
import { cannotRunWork } from "./work.ts";

/** For how long a comparison must hold. After more than a probe interval, every report has been renewed. */
const CONFIRM_MS: Readonly<Record<Defect, number>> = {
  SlowToMajority: 1_200,
  MissesMember: 3_200, // three probes, because the member may just be restarting
  AppliesLate: 1_200,
  WorkInterrupted: 0, // the leader has confirmed it
};

/** A leader that applies entries this much later than its follower lags. Up to a second of it is the report's age. */
const LAG_MS = 2_000;

/** A leader stays a suspect for this long after it was last worse, because a lossy link passes some of the probes. */
const SUSPICION_MS = 3_000;

/** If a new leader is not slow within this time, the load did not follow it, so its predecessors are forgotten. */
const SUCCESSOR_WATCH_MS = 10_000;

/** For how many election timeouts followers ignore a leader, or wait before they ask again. Two elections fit in. */
const WAIT_TIMEOUTS = 4;

/** How far a challenge has come. It begins with a suspect, and can end in `Challenge.ignored`. */
type Phase =
  /** The evidence does not suffice yet, or no follower may replace the leader. */
  | { readonly type: "Watching" }
  /** Followers ask for a transfer. */
  | { readonly type: "Asking" }
  /** They also ignore the leader from `ignoreAt` on, when a transfer has had its chance. */
  | { readonly type: "Deposing"; readonly ignoreAt: number };

/** The leader of `term` has recently been worse than this node, or is this node and has been slow. */
interface Suspect {
  readonly term: number;
  /** For how long it has been worse in all, and when it last was. */
  readonly worseMs: number;
  readonly worseAt: number;
  /** The earliest time for the next request to lead. */
  readonly askAt: number;
  readonly phase: Phase;
}

export interface Ignored {
  readonly leader: NodeId;
  readonly term: number;
  readonly until: number;
  readonly reason: string;
}

export interface Challenge {
  readonly suspect: Option<Suspect>;
  /** The number of slow leaders in a row that were replaced, and when it returns to zero. */
  readonly replaced: number;
  readonly forgetAt: number;
  /** The last leader that this node has stopped listening to. */
  readonly ignored: Option<Ignored>;
  /** This node's applied index `LAG_MS` ago, and its values since then. */
  readonly appliedEarlier: number;
  readonly appliedSince: readonly { readonly index: number; readonly at: number }[];
}

export const NO_CHALLENGE: Challenge = {
  suspect: O.none,
  replaced: 0,
  forgetAt: 0,
  ignored: O.none,
  appliedEarlier: 0,
  appliedSince: [],
};

/** What this node could offer as the leader. */
export interface Contender extends Omit<TrackRecord, "appliedEarlier"> {
  readonly priority: number;
  readonly isEligible: boolean;
}

/** Compares the leader with this node for one tick. */
export function tickChallenge(before: Challenge, view: LeadershipView, self: Contender): Decided<Challenge> {
  const challenge = afterTick(before, view);
  const { configuration, following, id, now } = view;
  const suspect = pipe(challenge.suspect, O.filter(({ worseAt }) => now - worseAt <= SUSPICION_MS));
  // A slow leader counts its own replacement too. Otherwise it would take over from a successor that has the same load.
  if (O.isSome(view.leading)) return [{ ...challenge, suspect: isSlow(view) ? O.some(newSuspect(view)) : suspect }, []];
  if (O.isNone(following) || !isVoter(configuration, id)) return [challenge, []];
  const [verdict, linkTests] = compare(view, following.value, { ...self, appliedEarlier: challenge.appliedEarlier });
  if (O.isNone(verdict)) return [{ ...challenge, suspect }, linkTests];
  const [after, actions] = confirm(challenge, view, self, { ...verdict.value, leader: following.value });
  return [after, [...linkTests, ...actions]];
}

/** Stops listening to the current leader, once in a term. */
export function ignoreLeader(
  challenge: Challenge,
  view: LeadershipView,
  reason: string,
  allies: readonly NodeId[],
): Decided<Challenge> {
  const { following, now, term, timing } = view;
  if (O.isNone(following) || O.toUndefined(challenge.ignored)?.term === term) return [challenge, []];
  const ignored = O.some({ leader: following.value, term, until: now + WAIT_TIMEOUTS * timing.electionMs, reason });
  return [{ ...challenge, ignored }, [{ type: "Ignore", leader: following.value, reason, allies }]];
}

/** Whether the mere passing of time could lead to a verdict, or clear a suspect. */
export function isPending({ suspect }: Challenge, view: LeadershipView): boolean {
  const isBehind = (leader: NodeId): boolean => (reportOf(view, leader)?.applied ?? 0) < view.condition.applied;
  return O.isSome(suspect) || O.exists(isBehind)(view.following);
}

/** Notes the applied index, counts a suspect whose term is over as replaced, and forgets what is too old. */
function afterTick(challenge: Challenge, { condition, now, term }: LeadershipView): Challenge {
  const isOld = ({ at }: { readonly at: number }): boolean => at <= now - LAG_MS;
  const aged = {
    ...challenge,
    appliedEarlier: challenge.appliedSince.findLast(isOld)?.index ?? challenge.appliedEarlier,
    appliedSince: [...challenge.appliedSince.filter((one) => !isOld(one)), { index: condition.applied, at: now }],
  };
  if (O.isSome(challenge.suspect) && challenge.suspect.value.term !== term) {
    return { ...aged, suspect: O.none, replaced: challenge.replaced + 1, forgetAt: now + SUCCESSOR_WATCH_MS };
  }
  return now > challenge.forgetAt ? { ...aged, replaced: 0 } : aged;
}

/** Whether this leader lacks a majority of prompt links. */
function isSlow(view: LeadershipView): boolean {
  return !isQuorum(view, (id) => id === view.id || linkTo(view, id).medianMs <= view.timing.lateMs);
}

function newSuspect({ now, term }: LeadershipView): Suspect {
  return { term, worseMs: 0, worseAt: now, askAt: now, phase: { type: "Watching" } };
}

interface LeaderVerdict extends Verdict {
  readonly leader: NodeId;
}

/** Adds a tick of evidence, and acts on it once it suffices. */
function confirm(
  challenge: Challenge,
  view: LeadershipView,
  self: Contender,
  verdict: LeaderVerdict,
): Decided<Challenge> {
  const { now, timing } = view;
  const suspect = pipe(
    challenge.suspect,
    O.map((known: Suspect): Suspect => ({ ...known, worseMs: known.worseMs + timing.tickMs, worseAt: now })),
    O.getOrElse(() => newSuspect(view)),
  );
  const watching = { ...challenge, suspect: O.some(suspect) };
  if (!isConfirmed(suspect, view, verdict)) return [watching, []];
  const confirmed = { ...watching, forgetAt: now + MEMORY_MS };
  const mayReplace = !isCausedByLoad(challenge, view) && !isProtectedByPriority(view, self, verdict);
  return mayReplace ? replace(confirmed, escalate(suspect, view, verdict), view, self, verdict) : [confirmed, []];
}

function isConfirmed({ worseMs }: Suspect, view: LeadershipView, { defect, leader }: LeaderVerdict): boolean {
  // Medians and the leader's reports outlast a short spell of slowness.
  const isOver = defect === "SlowToMajority" && linkTo(view, leader).hasRecovered;
  return worseMs >= confirmMs(defect, view) && !isOver;
}

/** A blocked leader connects to a member that has just started only after its block, and reports that after the next. */
function confirmMs(defect: Defect, { timing }: LeadershipView): number {
  return CONFIRM_MS[defect] + (defect === "MissesMember" ? 2 * timing.waits.toleratedMs : 0);
}

/** Only a minority can be faulty. If more leaders in a row are slow, the cause is the load, which follows them. */
function isCausedByLoad({ replaced }: Challenge, { configuration }: LeadershipView): boolean {
  return replaced >= Math.floor((configuration.voters.length - 1) / 2);
}

function isProtectedByPriority(view: LeadershipView, self: Rank, { allies, leader }: LeaderVerdict): boolean {
  return ![self, ...allies.map((id) => rankOf(view, id))].some((rank) => maySucceed(rank, view, leader));
}

/** A leader with a higher priority would only take leadership back, unless its successor runs work that it cannot. */
function maySucceed({ canWork, priority }: Rank, view: LeadershipView, leader: NodeId): boolean {
  return priority >= rankOf(view, leader).priority || (canWork && cannotRunWork(view, leader));
}

/** Moves a confirmed suspect to the phase that its defect allows. */
function escalate(suspect: Suspect, { now, timing }: LeadershipView, verdict: Verdict): Suspect {
  if (suspect.phase.type === "Deposing") return suspect;
  const deposing: Phase = { type: "Deposing", ignoreAt: now + timing.electionMs };
  return { ...suspect, phase: isSeenByMajority(verdict) ? deposing : { type: "Asking" } };
}

/** The majority must act together. A follower that ignores the leader alone only cuts itself off. */
function isSeenByMajority({ defect }: Verdict): boolean {
  return defect === "SlowToMajority" || defect === "WorkInterrupted";
}

/** Complains about the leader, asks to lead, and ignores the leader once a transfer has had its chance. */
function replace(
  challenge: Challenge,
  suspect: Suspect,
  view: LeadershipView,
  self: Contender,
  verdict: LeaderVerdict,
): Decided<Challenge> {
  const { allies, defect: reason, leader } = verdict;
  const [asking, requests] = askToLead(suspect, view, self, verdict);
  const asked = { ...challenge, suspect: O.some(asking) };
  const isDue = suspect.phase.type === "Deposing" && view.now >= suspect.phase.ignoreAt && isSeenByMajority(verdict);
  const [after, ignoring] = isDue ? ignoreLeader(asked, view, reason, allies) : [asked, []];
  return [after, [{ type: "Complain", leader, reason }, ...requests, ...ignoring]];
}

function askToLead(suspect: Suspect, view: LeadershipView, self: Contender, verdict: LeaderVerdict): Decided<Suspect> {
  const { defect: reason, leader } = verdict;
  if (!self.isEligible || !maySucceed(self, view, leader) || !isTimeToAsk(suspect, view, verdict)) return [suspect, []];
  // A transfer that fails blocks writes for an election timeout, so the pauses between requests grow.
  const askAt = view.now + Math.max(WAIT_TIMEOUTS * view.timing.electionMs, suspect.worseMs);
  return [{ ...suspect, askAt }, [{ type: "AskToLead", leader, reason }]];
}

type Rank = Pick<Contender, "canWork" | "priority">;

function rankOf(view: LeadershipView, id: NodeId): Rank {
  const { priority = 0, work } = reportOf(view, id) ?? {};
  return { priority, canWork: work?.isFailing === false };
}

function isTimeToAsk({ askAt, worseMs }: Suspect, view: LeadershipView, { defect, leader }: LeaderVerdict): boolean {
  const { condition, configuration: { voters }, id, now, peers, timing } = view;
  // Followers take turns, because a second request would replace the first transfer.
  const turnMs = voters.indexOf(id) / voters.length * timing.electionMs;
  // A follower that lacks what the leader had applied a moment ago would be no improvement.
  const keepsUp = condition.applied >= (peers.get(leader)?.previouslyApplied ?? 0);
  return now >= askAt && worseMs >= confirmMs(defect, view) + turnMs && keepsUp;
}
