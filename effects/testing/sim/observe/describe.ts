// Formats the report of a failed simulation: the violated check, how to repeat the run, and its smallest failing plan.
import { describeEvent, formatSeconds } from "../../trials/scheduled_faults.ts";
import { scenarioOf } from "../lasting/scenario.ts";
import { describeScenario } from "../lasting/describe_scenario.ts";
import type { Failure } from "./outcome.ts";
import type { Plan } from "../plan/plan.ts";
import { suggestedCommand } from "../../../base/platform/suggested_command.ts";

/** The result of shrinking a failed plan. */
export interface Smallest {
  /** The smallest failing plan found. */
  readonly plan: Plan;
  /** The failure of that plan. */
  readonly failure: Failure;
  /** The number of runs spent shrinking. */
  readonly runs: number;
}

/** A run that failed. */
export interface FailedRun {
  /** The run's seed. */
  readonly seed: number;
  /** The violated check. */
  readonly failure: Failure;
  /** The command or code that reproduces the run. */
  readonly repeat: string;
  /** The directory of the recordings, if any. */
  readonly recording?: string | null;
  /** The error message, if writing the recordings failed. */
  readonly unrecorded?: string | null;
  /** The shrunk plan, or null if shrinking was skipped. */
  readonly smallest: Smallest | null;
  /** True if rerunning the plan produced a different run. */
  readonly unrepeatable?: boolean;
}

const TRACE_LINES_SHOWN = 25;

const NOT_REPRODUCIBLE =
  "The run is not reproducible: the same plan gave a different trace. The application (its state machine, `command`, " +
  "`query` or `judge`) uses a clock or random source other than the injected ones, or keeps state between runs.";

/**
 * Formats a failed run: the violation, how to reproduce it, its recordings, the shrunk plan and the end of the trace.
 */
export function tellFailure(
  { seed, failure, repeat, recording, unrecorded, smallest, unrepeatable }: FailedRun,
): readonly string[] {
  const lines = [
    `Seed ${seed}: ${describeFailure(failure)}`,
    unrepeatable ? NOT_REPRODUCIBLE : `To repeat it: ${repeat}`,
  ];
  if (typeof recording === "string") {
    lines.push(`The recording: ${suggestedCommand("deno task replay")} ${recording} --unfinished`);
  }
  if (typeof unrecorded === "string") lines.push(`There is no recording: ${unrecorded}`);
  if (smallest !== null) {
    lines.push(`The smallest failing schedule found in ${smallest.runs} runs:`, ...indent(describePlan(smallest.plan)));
    if (smallest.failure.sentence !== failure.sentence) {
      lines.push(`How it fails: ${describeFailure(smallest.failure)}`);
    }
  }
  const { story } = smallest?.failure ?? failure;
  if (story.length > 0) {
    lines.push(smallest === null ? "The last events:" : "The last events of that schedule:");
    lines.push(...indent(story.slice(-TRACE_LINES_SHOWN)));
  }
  return lines;
}

function indent(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}

function describeFailure({ check, sentence, at }: Failure): string {
  return `At ${formatSeconds(at)} "${check}" was violated: ${/[.!?]$/.test(sentence) ? sentence : `${sentence}.`}`;
}

/** Formats a plan: its size, its continuous faults and one line per event. */
export function describePlan(plan: Plan): readonly string[] {
  const { nodes, clients, ms, leaseReads } = plan;
  const scenario = scenarioOf(plan);
  const reads = leaseReads ? ", lease reads" : "";
  return [
    `${pluralize(nodes, "node")}, ${pluralize(clients, "client")}, ${formatSeconds(ms)}${reads}`,
    ...describeContinuousFaults(plan),
    ...plan.events.map((event) => `at ${formatSeconds(event.at)} ${describeEvent(event, nodes)}`),
    ...scenario === null ? [] : describeScenario(scenario).map((line) => `in the lasting phase, ${line}`),
  ];
}

function describeContinuousFaults({ faults, seed }: Plan): readonly string[] {
  const { loss, duplication, reordering, clientRetries, clockDrift, delayMs, syncMs } = faults;
  const shares: readonly (readonly [number, string])[] = [
    [loss, "of all messages are lost"],
    [duplication, "of all messages arrive twice"],
    [reordering, "of all messages are reordered"],
    [clientRetries, "of all requests are sent a second time"],
    [clockDrift, "maximum clock drift"],
  ];
  return [
    ...shares.filter(([share]) => share > 0).map(([share, what]) => `${Number((100 * share).toFixed(2))} % ${what}`),
    `network latency ${formatRange(delayMs)}, fsync latency ${formatRange(syncMs)}, seed ${seed}`,
  ];
}

function formatRange([min, max]: readonly [number, number]): string {
  return min === max ? `${min} ms` : `${min} to ${max} ms`;
}

function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
