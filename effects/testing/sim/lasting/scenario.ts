// Draws the scenario of a plan's lasting phase (`phase.ts`) from its seed: which faults stay, and what clients and the
// operator do meanwhile. Sizes are drawn on a logarithmic scale from harmless to hopeless, so that some seed falls into
// any gap between two of a node's limits. Repeating a value in `draw.pick` makes it more likely.
import type { Random } from "../../../base/random/random.ts";
import { randomStream } from "../../trials/random_stream.ts";
import type { Plan } from "../plan/plan.ts";

/** The links of a node that a fault affects. */
export interface LinkChoice {
  readonly direction: "in" | "out" | "both";
  /** The number of peers that are affected. Default: all. */
  readonly peers?: number;
}

/** A slow part of a node. `ms` is the duration of an fsync, of applying one command, and so on. */
export type Slowness =
  | { readonly type: "slowDisk" | "slowApply" | "slowSnapshots" | "slowProcess"; readonly ms: number }
  | { readonly type: "latency"; readonly ms: number } & LinkChoice
  | { readonly type: "bandwidth"; readonly bytesPerMs: number } & LinkChoice;

/** A fault that takes a node or some of its links out of service. */
export type Outage = { readonly type: "down" | "paused" } | { readonly type: "cut" } & LinkChoice;

export type LastingFault =
  | Slowness
  | Outage
  /** Another program fills the node's volume, and leaves this share of the node's reserve free. */
  | { readonly type: "fullDisk"; readonly reserveShare: number }
  | { readonly type: "loss"; readonly probability: number } & LinkChoice
  | { readonly type: "flapping"; readonly outage: Outage; readonly downMs: number; readonly upMs: number };

/** What the operator does. In a `join`, one stage of the new member's snapshot takes `ms`. */
export type Operation =
  | { readonly type: "none" | "removeFaulty" | "replaceFaulty" | "shrinkToOne" }
  | { readonly type: "join"; readonly stage: "making" | "sending" | "loading"; readonly ms: number };

export interface Scenario {
  /** One fault for each faulty node. Faults beyond a minority of the voters are left out. */
  readonly faults: readonly LastingFault[];
  /** Whether the first faulty node is the leader. */
  readonly hitsLeader: boolean;
  /** A slowness that every node has. Such a scenario has no faulty nodes. */
  readonly everywhere?: Slowness;
  /** For how long a healthy follower is down just before the faults begin, so that it has to catch up. */
  readonly laggingMs: number;
  /** Idle clients send nothing until service is due. */
  readonly clients: "steady" | "idle";
  /** The size of the large commands that one client sends, or 0. */
  readonly largeBytes: number;
  readonly operation: Operation;
}

/** A plan whose scenario a test has written. */
export interface ScriptedPlan extends Plan {
  readonly scenario: Scenario;
}

/** The default `maxCommandBytes`, less some room for the application's own command. */
const MAX_LARGE_BYTES = 8 * 1024 * 1024 - 64 * 1024;
const MIN_LARGE_BYTES = 32 * 1024;

/** The scenario of a plan's lasting phase, or null if it has no such phase. */
export function scenarioOf(plan: Plan | ScriptedPlan): Scenario | null {
  if (plan.lasting !== true) return null;
  if ("scenario" in plan) return plan.scenario;
  const draw = new Draw(plan, "scenario");
  const quiet = { faults: [], hitsLeader: false, laggingMs: 0, largeBytes: 0, operation: { type: "none" } } as const;
  const largeBytes = draw.chance(0.2) ? Math.round(draw.between(MIN_LARGE_BYTES, MAX_LARGE_BYTES)) : 0;
  if (draw.chance(largeBytes > 0 ? 0.4 : 0.1)) {
    return { ...quiet, clients: "steady", largeBytes, everywhere: drawSharedSlowness(draw, largeBytes) };
  }
  const operation = largeBytes > 0 ? quiet.operation : drawOperation(draw);
  const first = drawFault(new Draw(plan, "first fault"), largeBytes, { mayChooseLinks: true });
  // With chosen links of two nodes, several majorities could be healthy, and no leader might reach all of their nodes.
  const others = [2, 3, 4].map((n) => drawFault(new Draw(plan, `fault ${n}`), largeBytes, { mayChooseLinks: false }));
  return {
    faults: [first, ...others].slice(0, draw.pick(0, 1, 1, 1, 4, 4, 4, 4, 4, 4)),
    hitsLeader: draw.chance(0.7),
    laggingMs: draw.chance(0.25) ? draw.timeouts(0.3, 5) : 0,
    clients: largeBytes === 0 && operation.type !== "join" && draw.chance(0.25) ? "idle" : "steady",
    largeBytes,
    operation,
  };
}

function drawFault(
  draw: Draw,
  largeBytes: number,
  { mayChooseLinks }: { readonly mayChooseLinks: boolean },
): LastingFault {
  const direction = draw.pick<LinkChoice["direction"]>("in", "out", "both");
  const links = mayChooseLinks && draw.chance(0.35) ? { direction, peers: draw.pick(1, 1, 2) } : { direction };
  const outage = (choice: LinkChoice): Outage =>
    draw.pick<Outage>({ type: "down" }, { type: "paused" }, { type: "cut", ...choice }, { type: "cut", ...choice });
  // The size of a message that takes one election timeout lies around the size of the clients' commands.
  const bandwidth = (): LastingFault => {
    const bytes = largeBytes > 0 ? largeBytes * draw.between(0.003, 30) : draw.between(100, 100_000);
    return { type: "bandwidth", bytesPerMs: bytes / draw.electionMs, ...links };
  };
  if (largeBytes > 0 && draw.chance(0.5)) return bandwidth();
  return draw.pick<() => LastingFault>(
    () => outage(links),
    () => outage(links),
    () => ({
      type: "flapping",
      outage: outage({ direction }),
      downMs: draw.timeouts(0.05, 8),
      upMs: draw.timeouts(0.1, 8),
    }),
    () => ({ type: "loss", probability: draw.between(0.005, 0.9), direction }),
    // With less than a log segment free, votes and metadata alone can stop a node.
    () => ({ type: "fullDisk", reserveShare: draw.between(0.2, 2) }),
    () => ({ type: "slowDisk", ms: draw.timeouts(0.03, 30) }),
    () => ({ type: "slowApply", ms: draw.timeouts(0.003, 30) }),
    () => ({ type: "slowSnapshots", ms: draw.timeouts(0.1, 100) }),
    () => ({ type: "slowProcess", ms: draw.timeouts(0.01, 5) }),
    () => ({ type: "latency", ms: draw.timeouts(0.02, 5), ...links }),
    bandwidth,
  )();
}

/** Raft needs round trips well below the election timeout, and the nodes must be faster than the writes. */
function drawSharedSlowness(draw: Draw, largeBytes: number): Slowness {
  if (largeBytes > 0) return { type: "bandwidth", bytesPerMs: largeBytes / draw.timeouts(0.1, 8), direction: "both" };
  return draw.pick<Slowness>(
    { type: "slowDisk", ms: draw.timeouts(0.03, 5) },
    { type: "slowApply", ms: draw.timeouts(0.003, 0.03) },
    { type: "slowSnapshots", ms: draw.timeouts(0.1, 30) },
    { type: "slowProcess", ms: draw.timeouts(0.01, 0.1) },
    { type: "latency", ms: draw.timeouts(0.02, 0.2), direction: "both" },
  );
}

function drawOperation(draw: Draw): Operation {
  if (draw.chance(0.55)) return { type: "none" };
  if (draw.chance(0.6)) return { type: draw.pick("removeFaulty", "replaceFaulty", "shrinkToOne", "shrinkToOne") };
  return { type: "join", stage: draw.pick("making", "sending", "loading"), ms: draw.timeouts(1, 18) };
}

/** A named stream of random choices, derived from a plan's seed. */
export class Draw {
  readonly electionMs: number;
  readonly #random: Random;

  constructor({ electionMs, seed }: Plan, name: string) {
    this.electionMs = electionMs;
    this.#random = randomStream(seed, `lasting ${name}`);
  }

  chance(probability: number): boolean {
    return this.#random.next() < probability;
  }

  pick<A>(...values: readonly A[]): A {
    return values[Math.floor(this.#random.next() * values.length)];
  }

  /** A number whose logarithm is uniformly distributed. */
  between(min: number, max: number): number {
    return min * (max / min) ** this.#random.next();
  }

  /** A duration in milliseconds, between two numbers of election timeouts. */
  timeouts(min: number, max: number): number {
    return Math.max(1, Math.round(this.between(min, max) * this.electionMs));
  }
}
