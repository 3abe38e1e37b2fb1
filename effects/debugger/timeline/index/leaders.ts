// Finds the leaders of a timeline from its role changes.
//
// A leader whose own recording shows that it led has a `Leadership`. If that recording is missing, the leader is inferred
// from the nodes that followed it. Both kinds derive from "sightings": the moments at which a node learns who leads.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { Leader } from "../../../../core/node.ts";
import type { Election } from "../../../runtime/diagnosis/evidence.ts";
import { groupBy } from "../../../base/group_by.ts";
import type { Timeline, TimelineRun } from "../timeline.ts";
import { hasStopped, runAt, unrecordedMembers } from "./runs.ts";
import { unrecordedPeriodsOf } from "./unrecorded.ts";
import { oncePerTimeline, type StepRange, stepsWhere, termAfter, timeAt } from "./steps.ts";
import { nextRoleChange, type RoleChange, roleChangesOf, takeoverRequestAt } from "./role_changes.ts";

/** A time in which a recorded node led. A gap in its recording starts a second leadership of the same term. */
export interface Leadership {
  readonly node: NodeId;
  readonly term: number;
  readonly run: TimelineRun;
  /** The step in which the node was elected; null if it already led when the recordings begin. */
  readonly from: number | null;
  /** When and why the node stopped leading, with no reason if its run ended. Null if it still leads at the end. */
  readonly until: Pick<RoleChange, "reason" | "step"> | null;
}

/** A leader whose election is not recorded, known from the states of its followers. */
export interface InferredLeader {
  readonly node: NodeId;
  readonly term: number;
  readonly follower: NodeId;
  /** The step in which the follower learned of the leader; null if that precedes its recording. */
  readonly step: number | null;
  /** The steps during which any node followed it. */
  readonly followed: StepRange;
}

/** A change of leader, at the first time that any node knew of it. */
export interface LeaderChange extends Election {
  /** The step that received `TimeoutNow`, unless that was a nomination or the node campaigned by itself. */
  readonly transferStep: number | null;
}

export interface Leaders {
  /** The leaderships, in election order. */
  readonly leaderships: readonly Leadership[];
  readonly inferred: readonly InferredLeader[];
  /** The recorded and inferred leaders in ascending terms. A leader that was outdated when first known is left out. */
  readonly changes: readonly LeaderChange[];
  /** Whether every member has a recording of each time in which it may have led, so that a term without a known leader had none. */
  readonly isComplete: boolean;
}

/** A node's knowledge of a leader, which may be itself, from the start of a run or from a role change on. */
interface Sighting {
  readonly leader: NodeId;
  readonly term: number;
  readonly run: TimelineRun;
  /** Null at the start of the run. */
  readonly step: number | null;
}

export const leadersOf: (timeline: Timeline) => Leaders = oncePerTimeline((timeline) => {
  const sightings: Sighting[] = [];
  for (const run of timeline.runs) {
    const { lead, term } = run.state;
    if (O.isSome(lead)) sightings.push({ leader: lead.value, term, run, step: null });
  }
  for (const { lead, step, term } of roleChangesOf(timeline)) {
    if (O.isSome(lead)) sightings.push({ leader: lead.value, term, run: runAt(timeline, step), step });
  }

  const ofItself = sightings.filter(({ leader, run }) => leader === run.node && run.first > 0);
  const recordedTerms = new Set(ofItself.map(({ term }) => term));
  const others = groupBy(sightings.filter(({ term }) => !recordedTerms.has(term)), ({ term }) => term);
  return {
    leaderships: ofItself.map((sighting) => leadershipOf(timeline, sighting, ofItself)),
    inferred: Array.from(others.values(), (ofTerm) => inferLeader(timeline, ofTerm)),
    changes: leaderChanges(timeline, sightings),
    isComplete: unrecordedMembers(timeline).length === 0 &&
      !unrecordedPeriodsOf(timeline).some(({ before, mayHaveLed }) => mayHaveLed && before > 1),
  };
});

function leadershipOf(timeline: Timeline, { run, step, term }: Sighting, all: readonly Sighting[]): Leadership {
  const isOver = (): boolean =>
    hasStopped(timeline, run) || all.some((other) => other.term > term && (other.step ?? 0) > run.last);
  const until = nextRoleChange(timeline, run, step ?? run.first - 1) ??
    (isOver() ? { step: run.last, reason: null } : null);
  return { node: run.node, term, run, from: step, until };
}

function inferLeader(timeline: Timeline, sightings: readonly Sighting[]): InferredLeader {
  const [{ leader, run, step, term }] = sightings;
  const lastStepOf = ({ run, step }: Sighting): number =>
    nextRoleChange(timeline, run, step ?? run.first - 1)?.step ?? run.last;
  const followed = { first: Math.min(...sightings.map(firstStepOf)), last: Math.max(...sightings.map(lastStepOf)) };
  return { node: leader, term, follower: run.node, step, followed };
}

function firstStepOf({ run, step }: Sighting): number {
  return step ?? run.first;
}

function leaderChanges(timeline: Timeline, sightings: readonly Sighting[]): readonly LeaderChange[] {
  const requested = roleChangesOf(timeline).filter(({ reason }) => reason?.type === "TransferRequested");
  const changes: LeaderChange[] = [];
  const reasons = moveReasonsByTerm(timeline);
  for (const sighting of sightings.toSorted((a, b) => firstStepOf(a) - firstStepOf(b))) {
    const { leader, run, term } = sighting;
    const previous = changes.at(-1);
    const hasSteps = run.first > 0;
    if (!hasSteps || term <= (previous?.term ?? 0)) continue;
    const campaign = requested.find((change) => change.node === leader && change.term === term);
    const request = campaign === undefined ? null : takeoverRequestAt(timeline, campaign.step);
    const change: LeaderChange = {
      node: leader,
      term,
      at: timeAt(timeline, firstStepOf(sighting)),
      before: previous?.node ?? null,
      transferStep: request === null || request.purpose === "nomination" ? null : request.step,
    };
    changes.push(reasons.has(term) ? { ...change, moveReason: reasons.get(term) } : change);
  }
  return changes;
}

/** The recorded reasons for which the leaders of these terms replaced their predecessors. */
function moveReasonsByTerm(timeline: Timeline): ReadonlyMap<number, string> {
  const reasons = new Map<number, string>();
  for (const step of stepsWhere(timeline, { types: ["OwnStatus"] })) {
    const term = termAfter(timeline, step);
    if (reasons.has(term)) continue;
    const { message } = timeline.step(step);
    if (message.type === "OwnStatus" && message.moveReason !== undefined) reasons.set(term, message.moveReason);
  }
  return reasons;
}

/** The recorded leaders, then the inferred ones. */
export function knownLeaders(timeline: Timeline): readonly Pick<Leadership, "node" | "term">[] {
  const { inferred, leaderships } = leadersOf(timeline);
  return [...leaderships, ...inferred];
}

/** The last node that became leader before a time. */
export function leaderAt(timeline: Timeline, time: number): NodeId | null {
  return leadersOf(timeline).changes.findLast(({ at }) => at < time)?.node ?? null;
}

/** The nodes that still lead when the recordings end, highest term first. Includes stale leaders. */
export function finalLeaders(timeline: Timeline): readonly Leader[] {
  const states = timeline.state(timeline.length);
  return leadersOf(timeline).leaderships.filter(({ until }) => until === null).map(({ node }) => states.get(node))
    .filter((state) => state?.role === "leader").sort((a, b) => b.term - a.term);
}
