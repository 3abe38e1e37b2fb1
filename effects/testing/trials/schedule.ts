// Generates a schedule of fault events from a seed. Each kind of fault arrives as a Poisson process with its own rate.
import type { Random } from "../../base/random/random.ts";
import { randomStream } from "./random_stream.ts";
import { FAULT_NAMES, type FaultName } from "./faults.ts";
import type { EventName, PlannedEvent } from "./events.ts";
import { type Choices, SCHEDULED_FAULTS } from "./scheduled_faults.ts";

export interface ScheduleOptions {
  /** The length of the schedule in milliseconds. */
  readonly ms: number;
  /** The mean number of events of each kind per minute. */
  readonly rates: Readonly<Partial<Record<EventName, number>>>;
  readonly nodes: number;
  /** The election timeout, which scales all durations. */
  readonly electionMs: number;
}

/** No fault begins in the last tenth of a run, which leaves time for earlier faults to take effect. */
const ACTIVE_FRACTION = 0.9;

const MS_PER_MINUTE = 60_000;
export const EVENTS: readonly EventName[] = FAULT_NAMES.filter(isEvent);

/** Generates the events for `seed`, in time order. */
export function generateEvents(seed: number, options: ScheduleOptions): readonly PlannedEvent[] {
  // Each kind has its own random stream, so changing one rate does not move the other events.
  const all = EVENTS.flatMap((name) => {
    const random = randomStream(seed, name);
    return poissonTimes(random, options.rates[name] ?? 0, options.ms).map((at) =>
      randomEvent(name, at, random, options)
    );
  });
  return all.sort((a, b) => a.at - b.at);
}

/** The arrival times of a Poisson process with `rate` events per minute. */
function poissonTimes(random: Random, rate: number, ms: number): readonly number[] {
  const times: number[] = [];
  if (rate <= 0) return times;
  let at = 0;
  while (true) {
    at += -Math.log(1 - random.next()) * MS_PER_MINUTE / rate;
    if (at >= ms * ACTIVE_FRACTION) return times;
    times.push(Math.round(at));
  }
}

function randomEvent(
  type: EventName,
  at: number,
  random: Random,
  { electionMs, nodes }: ScheduleOptions,
): PlannedEvent {
  const anyNode = (): number => 1 + Math.floor(random.next() * nodes);
  const choices: Choices = {
    random,
    nodes,
    anyNode,
    target: (leaderProbability) => random.next() < leaderProbability ? "leader" : anyNode(),
    ms: (min, max) => Math.round(electionMs * (min + random.next() * (max - min))),
    pick: (...values) => values[Math.floor(random.next() * values.length)],
  };
  return { type, at, ...SCHEDULED_FAULTS[type].draw(choices) } as PlannedEvent;
}

/** The other faults are continuous, or a side effect of another fault. */
function isEvent(name: FaultName): name is EventName {
  return Object.hasOwn(SCHEDULED_FAULTS, name);
}
