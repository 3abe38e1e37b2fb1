// The options of a plan, and their limits.
import { CALM, type Faults } from "../../trials/faults.ts";
import { isOptionsObject, type OptionTable } from "../../../../core/arguments/option_check.ts";
import { BOOLEAN, type OptionType } from "../../../base/options/types.ts";
import { integerIn, numberIn } from "../../options.ts";
import { PROFILE_NAMES, PROFILES } from "./profiles.ts";

/** The options of a plan. The seed chooses any that are omitted. */
export interface PlanOptions {
  /** The faults to inject. */
  readonly faults: Faults;
  /** The duration of the fault phase in simulated seconds. Default: 60. */
  readonly seconds?: number;
  /** The number of nodes. Default: 3 to 5. */
  readonly nodes?: number;
  /** The number of clients. Default: 2 to 8. */
  readonly clients?: number;
  /** The election timeout in milliseconds. Default: 500 or 1,000. */
  readonly electionMs?: number;
  /** Whether lease reads are enabled. Default: in half of all seeds. */
  readonly leaseReads?: boolean;
  /**
   * Adds a phase in which a minority of the nodes keep their faults, and the healthy majority must serve meanwhile.
   * Default: false.
   */
  readonly lasting?: boolean;
}

/** The allowed ranges of the plan options. */
export const PLAN_LIMITS = {
  nodes: { min: 1, max: 9 },
  clients: { min: 1, max: 100 },
  seconds: { min: 0.1, max: 86_400 },
  electionMs: { min: 10, max: 600_000 },
} as const;

const PROBABILITY: OptionType = numberIn({ min: 0, max: 1 });
const EVENTS_PER_MINUTE: OptionType = numberIn({ min: 0, max: 1_000 });
const DELAY: OptionType = numberIn({ min: 0, max: 600_000 });

const DELAY_RANGE: OptionType = {
  name: "two numbers from 0 to 600000, the smaller one first",
  is: (value) => Array.isArray(value) && value.length === 2 && value.every(DELAY.is) && value[0] <= value[1],
};

const FAULTS: OptionTable = {
  ...Object.fromEntries(Object.keys(CALM).map((name) => [name, EVENTS_PER_MINUTE])),
  loss: PROBABILITY,
  duplication: PROBABILITY,
  reordering: PROBABILITY,
  clientRetries: PROBABILITY,
  // Plans may quadruple the drift, and every clock's rate must stay positive.
  clockDrift: numberIn({ min: 0, max: 0.2 }),
  delayMs: DELAY_RANGE,
  syncMs: DELAY_RANGE,
};

export const PLAN_OPTIONS: OptionTable<PlanOptions> = {
  faults: {
    name: `an object or one of ${PROFILE_NAMES.join(", ")}`,
    is: (value) => isOptionsObject(value) || (typeof value === "string" && Object.hasOwn(PROFILES, value)),
    fields: FAULTS,
  },
  seconds: numberIn(PLAN_LIMITS.seconds),
  nodes: integerIn(PLAN_LIMITS.nodes),
  clients: integerIn(PLAN_LIMITS.clients),
  electionMs: numberIn(PLAN_LIMITS.electionMs),
  leaseReads: BOOLEAN,
  lasting: BOOLEAN,
};
