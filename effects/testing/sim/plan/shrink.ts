// Shrinks a plan that fails: looks for a shorter run with fewer events, nodes, clients and faults that still fails. The
// function that runs a plan is passed in.
import { partsOf } from "../../../base/collections/minimize.ts";
import type { Faults } from "../../trials/faults.ts";
import type { PlannedEvent } from "../../trials/events.ts";
import type { Plan } from "./plan.ts";

/** Whether a candidate plan fails in the same way as the original plan. */
export type Fails = (plan: Plan) => Promise<boolean>;

/** The limits of shrinking. */
export interface ShrinkBudget {
  /** The maximum number of plans to run. */
  readonly runs: number;
  /** When the original plan failed, in simulated milliseconds. Shrinking first tries to end the run there. */
  readonly failedAt?: number;
}

/** The result of shrinking. */
export interface Shrunk {
  /** The smallest plan that was found. */
  readonly plan: Plan;
  /** The number of plans that were run. */
  readonly runs: number;
  /** Whether shrinking reached a local minimum within the budget. */
  readonly minimal: boolean;
}

/** Run lengths are rounded to this many milliseconds, which is also the shortest event duration. */
const GRANULARITY_MS = 50;

/**
 * The number of extra seeds tried per candidate. Any change to a plan shifts later random choices, so a candidate can
 * pass by luck.
 */
const EXTRA_SEEDS = 3;

/** Shrinks a failing plan to the smallest one found for which `fails` is still true. */
export async function shrinkPlan(plan: Plan, fails: Fails, budget: ShrinkBudget): Promise<Shrunk> {
  const shrinker = new PlanShrinker(plan, fails, budget.runs);
  if (budget.failedAt !== undefined && budget.failedAt < plan.ms) {
    await shrinker.tryCandidate(truncatePlan(plan, Math.ceil((budget.failedAt + 1) / GRANULARITY_MS) * GRANULARITY_MS));
  }
  // Repeat all simplifications until a round changes nothing.
  let before: Plan | null = null;
  while (before !== shrinker.plan && !shrinker.isOutOfRuns) {
    const isFirstRound = before === null;
    before = shrinker.plan;
    // This comes first, while the remaining events make a failure likely.
    await shrinker.repeat(withoutContinuousFaults, EXTRA_SEEDS);
    await dropEvents(shrinker, isFirstRound ? 0 : EXTRA_SEEDS);
    await shorten(shrinker);
    for (const simplify of SIMPLIFICATIONS) await shrinker.repeat(simplify, EXTRA_SEEDS);
    for (let i = 0; i < shrinker.plan.events.length; i++) {
      await shrinker.repeat((plan) => clampDuration(plan, i));
      await shrinker.repeat((plan) => halveDuration(plan, i));
    }
  }
  return { plan: shrinker.plan, runs: shrinker.runs, minimal: !shrinker.isOutOfRuns };
}

class PlanShrinker {
  plan: Plan;
  runs = 0;
  /** Whether the budget ran out before all candidates were tried. */
  isOutOfRuns = false;
  readonly #fails: Fails;
  readonly #maxRuns: number;
  /** Serialized plans that passed, which later rounds need not rerun. */
  readonly #passed = new Set<string>();

  constructor(plan: Plan, fails: Fails, maxRuns: number) {
    this.plan = plan;
    this.#fails = fails;
    this.#maxRuns = maxRuns;
  }

  /** Adopts `candidate` if it fails with its own seed or one of `extraSeeds` others. Returns whether it was adopted. */
  async tryCandidate(candidate: Plan, extraSeeds = 0): Promise<boolean> {
    for (let offset = 0; offset <= extraSeeds; offset++) {
      if (await this.#runAndAdopt({ ...candidate, seed: (candidate.seed + offset) >>> 0 })) return true;
    }
    return false;
  }

  /** Applies one simplification for as long as the plan still fails. */
  async repeat(simplify: Simplification, extraSeeds = 0): Promise<void> {
    while (true) {
      const candidate = simplify(this.plan);
      if (candidate === null || !await this.tryCandidate(candidate, extraSeeds)) return;
    }
  }

  async #runAndAdopt(candidate: Plan): Promise<boolean> {
    const text = JSON.stringify(candidate);
    if (this.#passed.has(text)) return false;
    this.isOutOfRuns ||= this.runs >= this.#maxRuns;
    if (this.isOutOfRuns) return false;
    this.runs++;
    const failed = await this.#fails(candidate);
    if (failed) this.plan = candidate;
    else this.#passed.add(text);
    return failed;
  }
}

/** Removes events until every remaining one is needed. */
async function dropEvents(shrinker: PlanShrinker, extraSeeds: number): Promise<void> {
  const parts = partsOf(shrinker.plan.events);
  let next = parts.next();
  while (!next.done) {
    const events = next.value;
    const stillFails = await shrinker.tryCandidate({ ...shrinker.plan, events }, extraSeeds);
    next = parts.next(stillFails ? events : null);
  }
}

/** Shortens the run in halving steps. */
async function shorten(shrinker: PlanShrinker): Promise<void> {
  for (let ms = shrinker.plan.ms / 2; ms >= GRANULARITY_MS; ms /= 2) {
    const end = Math.floor((shrinker.plan.ms - ms) / GRANULARITY_MS) * GRANULARITY_MS;
    if (end > 0) await shrinker.tryCandidate(truncatePlan(shrinker.plan, end));
  }
}

/** Returns a simpler plan, or null if the simplification does not apply. */
type Simplification = (plan: Plan) => Plan | null;

const CONTINUOUS_FAULTS = ["loss", "duplication", "reordering", "clientRetries", "clockDrift"] as const;
const NO_CONTINUOUS_FAULTS = { loss: 0, duplication: 0, reordering: 0, clientRetries: 0, clockDrift: 0 };

/** Further simplifications, the most effective first. */
const SIMPLIFICATIONS: readonly Simplification[] = [
  (plan) => plan.clients > 1 ? { ...plan, clients: 1 } : null,
  (plan) => plan.clients > 1 ? { ...plan, clients: Math.ceil(plan.clients / 2) } : null,
  (plan) => plan.nodes > 3 ? withNodes(plan, Math.ceil(plan.nodes / 2)) : null,
  (plan) => plan.nodes > 1 ? withNodes(plan, plan.nodes - 1) : null,
  (plan) => plan.leaseReads ? { ...plan, leaseReads: false } : null,
  ...CONTINUOUS_FAULTS.map(disableFault),
  useConstantLatency("delayMs"),
  useConstantLatency("syncMs"),
];

function withoutContinuousFaults(plan: Plan): Plan | null {
  return CONTINUOUS_FAULTS.some((name) => plan.faults[name] > 0) ? withFaults(plan, NO_CONTINUOUS_FAULTS) : null;
}

function disableFault(name: (typeof CONTINUOUS_FAULTS)[number]): Simplification {
  return (plan) => plan.faults[name] > 0 ? withFaults(plan, { [name]: 0 }) : null;
}

function useConstantLatency(name: "delayMs" | "syncMs"): Simplification {
  return (plan) => {
    const [min, max] = plan.faults[name];
    return min < max ? withFaults(plan, { [name]: [min, min] }) : null;
  };
}

function withFaults(plan: Plan, faults: Partial<Faults>): Plan {
  return { ...plan, faults: { ...plan.faults, ...faults } };
}

function truncatePlan(plan: Plan, ms: number): Plan {
  return { ...plan, ms, events: plan.events.filter(({ at }) => at < ms) };
}

function withNodes(plan: Plan, nodes: number): Plan {
  return {
    ...plan,
    nodes,
    events: plan.events.filter((event) => referencedNodes(event).every((node) => node <= nodes)),
  };
}

/** The node IDs that an event refers to. Masks are valid for any cluster size. */
function referencedNodes(event: PlannedEvent): readonly number[] {
  switch (event.type) {
    case "oneWayCuts":
      return numericTargets(event.from, event.to);
    case "partialCuts":
      return event.pairs.flat();
    case "bridges":
      return numericTargets(event.bridge);
    case "transfers":
      return numericTargets(event.to);
    case "partitions":
    case "corruptLogs":
    case "blackouts":
    case "recoveries":
      return [];
    default:
      return numericTargets(event.node);
  }
}

function numericTargets(...targets: readonly (number | "leader")[]): readonly number[] {
  return targets.filter((target) => target !== "leader");
}

/** Clamps an event's duration to the end of the fault phase. */
function clampDuration(plan: Plan, index: number): Plan | null {
  const event = plan.events[index];
  const left = plan.ms - event.at;
  return "forMs" in event && event.forMs > left ? withEvent(plan, index, { ...event, forMs: left }) : null;
}

function halveDuration(plan: Plan, index: number): Plan | null {
  const event = plan.events[index];
  if (!("forMs" in event) || event.forMs < 2 * GRANULARITY_MS) return null;
  return withEvent(plan, index, { ...event, forMs: Math.floor(event.forMs / 2) });
}

function withEvent(plan: Plan, index: number, event: PlannedEvent): Plan {
  return { ...plan, events: plan.events.with(index, event) };
}
