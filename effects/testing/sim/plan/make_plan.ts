// Derives a run's size, settings and fault schedule from its seed. Every setting is drawn even if an option overrides it,
// so that an option does not change the seed's other choices. Repeating a value in `pick` makes it more likely.
import { randomStream } from "../../trials/random_stream.ts";
import { generateEvents } from "../../trials/schedule.ts";
import type { Plan } from "./plan.ts";
import type { PlanOptions } from "./plan_options.ts";

export type { PlanOptions } from "./plan_options.ts";

/** The maximum clock drift with lease reads, which assume that two clocks' rates differ by at most a tenth. */
export const MAX_LEASE_DRIFT = 0.05;

const DEFAULT_SECONDS = 60;
/** The plan of the run with this seed. */
export function makePlan(seed: number, options: PlanOptions): Plan {
  const random = randomStream(seed, "plan");
  const pick = <A>(...values: readonly A[]): A => values[Math.floor(random.next() * values.length)];
  const nodes = pick(3, 4, 5, 5, 5);
  const clients = pick(2, 3, 4, 5, 8);
  // The lasting phase takes ten seconds or more, so a short timeout only makes it more expensive.
  const electionMs = options.lasting === true ? pick(500, 1_000, 1_000, 1_000) : pick(500, 500, 1_000);
  const leaseReads = pick(true, false);
  const [entries, keep] = pick([20, 5], [50, 20], [200, 50], [1_000, 100], [100_000, 1_000]);
  const sizes = { nodes, clients, electionMs, leaseReads, ...explicitOptions(options) };
  const { faults } = options;
  const clockDrift = sizes.leaseReads
    ? Math.min(faults.clockDrift, MAX_LEASE_DRIFT)
    : faults.clockDrift * pick(1, 1, 4);
  const ms = (options.seconds ?? DEFAULT_SECONDS) * 1_000;
  return {
    seed,
    ...sizes,
    ms,
    heartbeatMs: sizes.electionMs / pick(5, 10),
    compaction: { entries, keep },
    faults: { ...faults, clockDrift },
    events: generateEvents(seed, { ms, rates: faults, nodes: sizes.nodes, electionMs: sizes.electionMs }),
    ...options.lasting === true && { lasting: true },
  };
}

function explicitOptions({ nodes, clients, electionMs, leaseReads }: PlanOptions): Partial<Plan> {
  return {
    ...nodes === undefined ? {} : { nodes },
    ...clients === undefined ? {} : { clients },
    ...electionMs === undefined ? {} : { electionMs },
    ...leaseReads === undefined ? {} : { leaseReads },
  };
}
