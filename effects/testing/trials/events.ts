// Generates a schedule of fault events from a seed.
import type { Random } from "../../runtime/random/random.ts";
import { randomStream } from "./random_stream.ts";
import { FAULT_NAMES, type FaultName } from "./faults.ts";

/** A node ID, or the node that is the leader when the event fires. */
export type Target = number | "leader";

/** A scheduled fault. `forMs` is its duration in milliseconds. */
export type PlannedEvent =
  & {
    /** The event's start time, in milliseconds after the start of the run. */
    readonly at: number;
  }
  & (
    | { readonly type: "slowLinks"; readonly node: Target; readonly delayMs: number; readonly forMs: number }
    /** Nodes whose bit is set are one group; those whose bit is not are the other. */
    | { readonly type: "partitions"; readonly mask: number; readonly forMs: number }
    | { readonly type: "oneWayCuts"; readonly from: Target; readonly to: Target; readonly forMs: number }
    | { readonly type: "partialCuts"; readonly pairs: readonly (readonly [number, number])[]; readonly forMs: number }
    | { readonly type: "bridges"; readonly bridge: Target; readonly mask: number; readonly forMs: number }
    | { readonly type: "freezes"; readonly node: Target; readonly forMs: number }
    | { readonly type: "slowNodes"; readonly node: Target; readonly delayMs: number; readonly forMs: number }
    | { readonly type: "crashes"; readonly node: Target; readonly forMs: number }
    | { readonly type: "blackouts"; readonly forMs: number }
    | { readonly type: "failedSyncs"; readonly node: Target; readonly forMs: number }
    | { readonly type: "fullDisks"; readonly node: Target; readonly forMs: number }
    | { readonly type: "flippedBits"; readonly node: Target; readonly where: number; readonly forMs: number }
    | { readonly type: "wipedDisks"; readonly node: Target; readonly forMs: number }
    | { readonly type: "memberChanges"; readonly node: Target; readonly change: "remove" | "demote" | "add" | "swap" }
    | { readonly type: "transfers"; readonly to: Target }
    | { readonly type: "snapshots"; readonly node: Target }
    | { readonly type: "failedTransfers"; readonly node: Target; readonly forMs: number }
    | { readonly type: "hungDisks"; readonly node: Target; readonly forMs: number }
    | { readonly type: "hungMachines"; readonly node: Target; readonly forMs: number }
    | { readonly type: "wrongClocks"; readonly node: Target; readonly offsetMs: number; readonly forMs: number }
    /** `timeScale` multiplies the plan's election timeout, heartbeat interval and request timeout. `priority` is `leaderPriority`. */
    | { readonly type: "settingChanges"; readonly node: Target; readonly timeScale: number; readonly priority: number }
    | { readonly type: "unsafeRemovals"; readonly node: Target }
    | { readonly type: "scaleIns"; readonly node: Target; readonly forMs: number }
    | { readonly type: "corruptStates"; readonly node: Target }
    | { readonly type: "lowDisks"; readonly node: Target; readonly forMs: number }
    | { readonly type: "corruptLogs" }
    | { readonly type: "divergedStates"; readonly node: Target }
    | { readonly type: "staleDisks"; readonly node: Target }
    | { readonly type: "recoveries"; readonly forMs: number }
  );

/** The events of the given kinds. */
export type EventOf<Name extends EventName> = Extract<PlannedEvent, { readonly type: Name }>;

/** The name of a scheduled fault, as opposed to a continuous one such as message loss. */
export type EventName = PlannedEvent["type"];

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

/** Five minutes, a day and a year. */
const CLOCK_ERRORS_MS = [300_000, 86_400_000, 31_536_000_000];

/** Faults that are continuous or a side effect of another fault. */
const UNSCHEDULED_FAULTS: ReadonlySet<FaultName> = new Set<Exclude<FaultName, EventName>>([
  "loss",
  "duplication",
  "reordering",
  "clientRetries",
  "clockDrift",
  "lostWrites",
]);

export const EVENTS: readonly EventName[] = FAULT_NAMES.filter(isEvent);

/** Generates the events for `seed`, in time order. */
export function generateEvents(seed: number, frame: ScheduleOptions): readonly PlannedEvent[] {
  // Each kind has its own random stream, so changing one rate does not move the other events.
  const all = EVENTS.flatMap((name) => {
    const random = randomStream(seed, name);
    return poissonTimes(random, frame.rates[name] ?? 0, frame.ms).map((at) => randomEvent(name, at, random, frame));
  });
  return all.sort((a, b) => a.at - b.at);
}

/** The arrival times of a Poisson process with `rate` events per minute. */
function poissonTimes(random: Random, rate: number, ms: number): readonly number[] {
  const found: number[] = [];
  if (rate <= 0) return found;
  for (let at = 0;;) {
    at += -Math.log(1 - random.next()) * 60_000 / rate;
    if (at >= ms * ACTIVE_FRACTION) return found;
    found.push(Math.round(at));
  }
}

function randomEvent(
  type: EventName,
  at: number,
  random: Random,
  { electionMs, nodes }: ScheduleOptions,
): PlannedEvent {
  const any = (): number => 1 + Math.floor(random.next() * nodes);
  const target = (leaders: number): Target => random.next() < leaders ? "leader" : any();
  const ms = (min: number, max: number): number => Math.round(electionMs * (min + random.next() * (max - min)));
  const pick = (...values: readonly number[]): number => values[Math.floor(random.next() * values.length)];
  switch (type) {
    case "slowLinks":
      return { type, at, node: target(0.5), delayMs: ms(0.05, 1.5), forMs: ms(2, 10) };
    case "partitions":
      return { type, at, mask: randomPartitionMask(random, nodes), forMs: ms(1, 10) };
    case "oneWayCuts": {
      const from = any();
      const other = 1 + from % nodes;
      return random.next() < 0.5
        ? { type, at, from: "leader", to: any(), forMs: ms(1, 10) }
        : { type, at, from, to: random.next() < 0.5 ? "leader" : other, forMs: ms(1, 10) };
    }
    case "partialCuts":
      return { type, at, pairs: randomPairs(random, nodes), forMs: ms(1, 10) };
    case "bridges":
      return { type, at, bridge: target(0.3), mask: randomPartitionMask(random, nodes), forMs: ms(1, 10) };
    case "freezes":
      return { type, at, node: target(0.7), forMs: ms(0.3, 5) };
    case "slowNodes":
      return { type, at, node: target(0.5), delayMs: ms(0.02, 0.3), forMs: ms(1, 6) };
    case "crashes":
      return { type, at, node: target(0.4), forMs: ms(0.1, 6) };
    case "blackouts":
      return { type, at, forMs: ms(0.1, 3) };
    case "failedSyncs":
      return { type, at, node: target(0.3), forMs: ms(0.5, 6) };
    case "corruptLogs":
      return { type, at };
    case "divergedStates":
      return { type, at, node: target(0.8) };
    case "lowDisks":
    case "fullDisks":
      return { type, at, node: target(0.3), forMs: ms(5, 40) };
    case "flippedBits":
      return { type, at, node: target(0.2), where: random.next(), forMs: ms(0.1, 4) };
    case "wipedDisks":
      return { type, at, node: target(0.2), forMs: ms(0.1, 4) };
    case "memberChanges":
      return { type, at, node: target(0.3), change: randomChange(random) };
    case "transfers":
      return { type, at, to: any() };
    case "corruptStates":
    case "snapshots":
      return { type, at, node: target(0.4) };
    case "failedTransfers":
      return { type, at, node: any(), forMs: ms(0.3, 3) };
    case "hungDisks":
    case "hungMachines":
      return { type, at, node: target(0.6), forMs: random.next() < 0.6 ? ms(0.2, 4) : ms(4, 40) };
    case "wrongClocks":
      return { type, at, node: target(0.6), offsetMs: pick(1, -1) * pick(...CLOCK_ERRORS_MS), forMs: ms(1, 12) };
    case "settingChanges":
      return { type, at, node: target(0.3), timeScale: pick(0.4, 1, 2), priority: pick(0, 0, 1, 2) };
    case "recoveries":
      return { type, at, forMs: ms(4, 10) };
    case "staleDisks":
    case "unsafeRemovals":
      return { type, at, node: any() };
    case "scaleIns":
      return { type, at, node: target(0.5), forMs: ms(4, 10) };
  }
}

/** A random partition with two non-empty groups, given at least two nodes. */
function randomPartitionMask(random: Random, nodes: number): number {
  if (nodes < 2) return 0;
  return 1 + Math.floor(random.next() * (2 ** Math.min(nodes, 30) - 2));
}

function randomPairs(random: Random, nodes: number): readonly (readonly [number, number])[] {
  const pairs: (readonly [number, number])[] = [];
  for (let a = 1; a <= nodes; a++) {
    for (let b = a + 1; b <= nodes; b++) if (random.next() < 0.3) pairs.push([a, b]);
  }
  return pairs.length > 0 || nodes < 2 ? pairs : [[1, 2]];
}

function randomChange(random: Random): "remove" | "demote" | "add" | "swap" {
  const which = random.next();
  return which < 0.2 ? "remove" : which < 0.4 ? "demote" : which < 0.8 ? "add" : "swap";
}

function isEvent(name: FaultName): name is EventName {
  return !UNSCHEDULED_FAULTS.has(name);
}
