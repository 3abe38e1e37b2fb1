// How a leader switches the version of the machine. The members have rehearsed `migrate` on earlier states, so the leader
// tries it once more on the very state that all nodes will migrate: it holds commands back, and applies its log.
//
// Commands wait during that final trial. So that they need not wait again while the followers migrate, the leader announces the
// trial, and the followers run it at the same time. Every node keeps its result for the entry of the switch.
//
// The leader also compares a hash of those results. A rehearsal cannot show that `migrate` uses a value that differs between
// processes, such as the time at which its module was loaded, and after the switch the marks would stop every node.
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../entry.ts";
import { O } from "../fp_ts.ts";
import { isSameState } from "../marks/mark.ts";
import { deployedSwitch, dueSwitch, type Rollout, type Switch } from "./rollout.ts";

export type Switching =
  | { readonly type: "Idle" }
  /** No command has been appended since this phase began in `term`. */
  | { readonly type: "Draining"; readonly term: number }
  /** `trial` numbers the trials, so that the result of an abandoned one is ignored. */
  | { readonly type: "Trying"; readonly term: number; readonly trial: number }
  | { readonly type: "Passed"; readonly term: number };

export const IDLE: Switching = { type: "Idle" };

/** For how many election timeouts a leader's first command waits for the members' rehearsals. */
const OPENING_TIMEOUTS = 2;

/** The leader's final trial migrates the state at `index` to the version `to`, and gives `migrate` the log time `time`. */
export interface FinalTrial {
  readonly index: number;
  readonly to: number;
  readonly time: number;
}

/** A follower's outcome of a final trial. It has no `hash` if the trial has failed, or its result cannot be compared. */
export interface TrialResult extends FinalTrial {
  readonly hash?: string;
}

/** What decides whether a leader's first command waits for the members' rehearsals. */
export interface Opening {
  /** Whether the cluster has never had a command. */
  readonly isNewCluster: boolean;
  /** Whether this process has appended a command. */
  readonly hasServed: boolean;
  /** Whether some member's rehearsal has failed. */
  readonly hasFailure: boolean;
  /** The time since every member has had the release, in election timeouts. */
  readonly waitedTimeouts: number;
  readonly hasOwnPass: boolean;
}

/** The switch that is due, and whether commands must wait although none is. */
export interface LeaderPlan {
  readonly due: Option<Switch>;
  readonly awaitsRehearsals: boolean;
}

/**
 * Rehearsals normally pause no write. But after a start with the release on all members, a program expects its first command
 * to get the new rules, so that one waits briefly. A new cluster may have no old rules, so it switches without a founder that
 * has crashed.
 */
export function leaderPlan(rollout: Rollout, opening: Opening): LeaderPlan {
  const { hasFailure, hasOwnPass, hasServed, isNewCluster, waitedTimeouts } = opening;
  const isOverdue = waitedTimeouts >= OPENING_TIMEOUTS;
  const deployed = hasFailure ? O.none : deployedSwitch(rollout);
  const due = isNewCluster && isOverdue && hasOwnPass ? deployed : dueSwitch(rollout);
  return { due, awaitsRehearsals: O.isSome(deployed) && (isNewCluster || (!hasServed && !isOverdue)) };
}

export interface LeaderView {
  /** None unless this node leads, and a switch is due. */
  readonly due: Option<Switch>;
  readonly term: number;
  /** Whether the node has applied its whole log, and may append a configuration change. */
  readonly isDrained: boolean;
  /** The number for the next trial. */
  readonly trial: number;
}

export type SwitchAction = { readonly type: "Try" | "Propose"; readonly due: Switch };

/** Call at each tick, and when a trial has ended. The proposal is repeated until the switch is no longer due. */
export function advance(switching: Switching, view: LeaderView): readonly [Switching, Option<SwitchAction>] {
  const { due, isDrained, term, trial } = view;
  if (O.isNone(due)) return [IDLE, O.none];
  // A command that was submitted just before may not be in the log yet, so the next call decides whether it is drained.
  if (switching.type === "Idle" || switching.term !== term) {
    return [{ type: "Draining", term }, O.none];
  }
  if (switching.type === "Trying" || !isDrained) return [switching, O.none];
  return switching.type === "Passed"
    ? [switching, O.some({ type: "Propose", due: due.value })]
    : [{ type: "Trying", term, trial }, O.some({ type: "Try", due: due.value })];
}

/** A failed trial needs no phase: it counts as a failed rehearsal of the leader, so the switch is no longer due. */
export function afterPassedTrial(switching: Switching, trial: number): Switching {
  return isTrying(switching, trial) ? { type: "Passed", term: switching.term } : switching;
}

/** Whether this trial still counts, because no command has been appended since it began. */
export function isTrying(switching: Switching, trial: number): switching is Extract<Switching, { type: "Trying" }> {
  return switching.type === "Trying" && switching.trial === trial;
}

/** What decides whether a follower runs the final trial that its leader has announced. */
export interface FollowerView {
  readonly applied: number;
  /** The newest version of this node's release. */
  readonly newest: number;
  /** The last announced trial that this node has run. */
  readonly last: Option<FinalTrial>;
}

/** A follower runs each announced trial once, as soon as it has applied the leader's state. */
export function shouldJoinTrial(trial: FinalTrial, { applied, last, newest }: FollowerView): boolean {
  return trial.to === newest && applied >= trial.index && (O.isNone(last) || !isSameTrial(last.value, trial));
}

export interface TrialComparison {
  /** The followers that have migrated to another state than the leader. */
  readonly differing: readonly NodeId[];
  /** Whether every follower has reported its result. */
  readonly isComplete: boolean;
}

/** `results` has what each follower has last declared, which may be of an earlier trial. */
export function compareResults(
  own: Required<TrialResult>,
  results: ReadonlyMap<NodeId, TrialResult | undefined>,
): TrialComparison {
  const current = [...results].filter(([, result]) => result !== undefined && isSameTrial(result, own));
  const differing = current.filter(([, result]) => !isSameState(result?.hash ?? own.hash, own.hash));
  return { differing: differing.map(([id]) => id), isComplete: current.length === results.size };
}

function isSameTrial(a: FinalTrial, b: FinalTrial): boolean {
  return a.index === b.index && a.to === b.to && a.time === b.time;
}

/**
 * Whether the leader must append no command now, and the phase that follows. It does not wait for a tick, because the first
 * command of a new cluster must not reach the oldest version. A command that passes makes an earlier trial worthless.
 */
export function holdsCommands(
  switching: Switching,
  { awaitsRehearsals, due }: LeaderPlan,
): readonly [Switching, boolean] {
  return O.isNone(due) ? [IDLE, awaitsRehearsals] : [switching, true];
}

export const NO_PLAN: LeaderPlan = { due: O.none, awaitsRehearsals: false };
