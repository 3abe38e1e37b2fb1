// How a leader switches the version of the machine. A `migrate` that throws or is not deterministic would stop every node,
// so the leader first tries it on the very state that all nodes will migrate: it holds commands back, and applies its log.
import type { Option } from "fp-ts/lib/Option.js";
import { O } from "../fp_ts.ts";
import { checkPeriodMs } from "../marks/schedule.ts";
import type { Switch } from "./rollout.ts";

/** Commands may repair the data on which `migrate` has failed. A slow trial is repeated less often, because writes wait. */
const RETRY_MS = 10_000;

export type Switching =
  | { readonly type: "Idle" }
  /** No command has been appended since this phase began in `term`. */
  | { readonly type: "Draining"; readonly term: number }
  /** `trial` numbers the trials, so that the result of an abandoned one is ignored. */
  | { readonly type: "Trying"; readonly term: number; readonly trial: number }
  | { readonly type: "Passed"; readonly term: number }
  | { readonly type: "Failed"; readonly retryAt: number };

export const IDLE: Switching = { type: "Idle" };

export interface LeaderView {
  /** None unless this node leads, and a switch is due. */
  readonly due: Option<Switch>;
  readonly term: number;
  /** Whether the node has applied its whole log, and may append a configuration change. */
  readonly isDrained: boolean;
  /** The number for the next trial. */
  readonly trial: number;
  readonly now: number;
}

export type SwitchAction = { readonly type: "Try" | "Propose"; readonly due: Switch };

/** Call at each tick, and when a trial has ended. The proposal is repeated until the switch is no longer due. */
export function advance(switching: Switching, view: LeaderView): readonly [Switching, Option<SwitchAction>] {
  const { due, isDrained, now, term, trial } = view;
  if (O.isNone(due)) return [IDLE, O.none];
  if (switching.type === "Failed" && now < switching.retryAt) return [switching, O.none];
  // A command that was submitted just before may not be in the log yet, so the next call decides whether it is drained.
  if (switching.type === "Idle" || switching.type === "Failed" || switching.term !== term) {
    return [{ type: "Draining", term }, O.none];
  }
  if (switching.type === "Trying" || !isDrained) return [switching, O.none];
  return switching.type === "Passed"
    ? [switching, O.some({ type: "Propose", due: due.value })]
    : [{ type: "Trying", term, trial }, O.some({ type: "Try", due: due.value })];
}

export interface TrialResult {
  readonly trial: number;
  readonly hasPassed: boolean;
  readonly durationMs: number;
  readonly now: number;
}

export function afterTrial(switching: Switching, { durationMs, hasPassed, now, trial }: TrialResult): Switching {
  if (switching.type !== "Trying" || switching.trial !== trial) return switching;
  return hasPassed
    ? { type: "Passed", term: switching.term }
    : { type: "Failed", retryAt: now + checkPeriodMs(RETRY_MS, durationMs) };
}

/**
 * Whether the leader must append no command now, and the phase that follows. It does not wait for a tick, because the first
 * command of a new cluster must not reach the oldest version. A command that passes makes an earlier trial worthless.
 */
export function holdsCommands(switching: Switching, due: Option<Switch>): readonly [Switching, boolean] {
  return O.isNone(due) ? [IDLE, false] : [switching, switching.type !== "Failed"];
}
