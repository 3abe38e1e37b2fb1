// The end of a run, in which some nodes are up and connected. A missing message was then never sent.
import type { Transit } from "../../../replay/checks/causes/history.ts";
import type { ObservedRun } from "../observed_run.ts";

/** A pattern counts once it has repeated this often. */
export const MIN_REPEATS = 3;

export interface HealthyPeriod {
  readonly run: ObservedRun;
  readonly nodes: readonly number[];
  readonly startMs: number;
  readonly endMs: number;
  /** What these nodes send each other in it. */
  readonly requests: readonly Transit[];
  readonly responses: readonly Transit[];
}

export function periodOf(run: ObservedRun, nodes: readonly number[], startMs: number, endMs: number): HealthyPeriod {
  const isIn = ({ at, from, sentMs, to }: Transit): boolean =>
    sentMs >= startMs && at < Infinity && nodes.includes(from) && nodes.includes(to);
  return { run, nodes, startMs, endMs, requests: run.requests.filter(isIn), responses: run.responses.filter(isIn) };
}

/** One election timeout: the time until the first campaign, unless the nodes campaign as soon as they start. */
export function firstTimeoutOf({ cluster: { settings }, requests }: ObservedRun): number {
  const ms = requests.at(0)?.sentMs ?? 0;
  return ms > settings.tickMs ? ms : settings.electionMs;
}
