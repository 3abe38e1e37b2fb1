// A seeded scenario for the check of recovery: a cluster, a load that it easily carries, and one trouble.
//
// Times are multiples of the tick, so that a scenario with a short tick is the same one on faster hardware.
import { seededRandom } from "../../effects/base/random/random.ts";

export const ELECTION_TICKS = 10;
/** What a follower of `startHost` forwards in one round trip, by default. */
const BATCH_BYTES = 100_000;

export const TROUBLES = ["stalled disk", "slow link", "cut link", "large command", "restart", "snapshot"] as const;

export type Role = "leader" | "follower";

/** How a call ends if it gets no reply. `shutdown` is one signal that all such calls share, and that never aborts. */
export type Limit = { readonly timeoutMs: number } | { readonly signalMs: number } | "default" | "shutdown";

export interface Call {
  readonly atMs: number;
  /** The size of the command, or 0 for a read. */
  readonly bytes: number;
  readonly limit: Limit;
}

export interface Scenario {
  readonly seed: number;
  readonly tickMs: number;
  readonly roundTripMs: number;
  readonly bytesPerMs: number;
  /** Only `startHost` has this option. */
  readonly maxMessageBytes: number;
  /** Each call goes to a node that has this role at that time. */
  readonly caller: Role;
  readonly trouble: {
    readonly kind: typeof TROUBLES[number];
    readonly victim: Role;
    readonly atMs: number;
    readonly durationMs: number;
    /** The size of the large command, or of the state in the snapshot. */
    readonly bytes: number;
  };
  /** From this time on, the trouble must make no difference. */
  readonly recoveredAtMs: number;
  readonly calls: readonly Call[];
}

export function scenarioOf(seed: number): Scenario {
  const random = seededRandom(seed);
  const between = (min: number, max: number) => min + (max - min) * random.next();
  const pick = <A>(...values: A[]): A => values[Math.floor(between(0, values.length))];

  const tickMs = pick(20, 50, 100);
  const electionMs = ELECTION_TICKS * tickMs;
  const roundTripMs = pick(0.01, 0.04, 0.1, 0.2, 0.4, 0.5) * electionMs;
  const caller = pick<Role>("leader", "follower");
  // The guide asks for a limit of at most 100,000 on the slower link, which has 10 Mbit/s at the default tick.
  const maxMessageBytes = pick(Infinity, 1_000_000, 100_000, 100_000, 60_000);
  const bytesPerMs = (maxMessageBytes > 100_000 ? 12_500_000 : pick(1_250_000, 12_500_000)) / electionMs;

  // A forwarded batch takes one round trip, or three if it needs parts. The last bound only keeps the check quick.
  const batchMs = (maxMessageBytes > BATCH_BYTES ? 1 : 3) * roundTripMs + BATCH_BYTES / bytesPerMs;
  const capacity = Math.min(bytesPerMs / 2, caller === "follower" ? BATCH_BYTES / batchMs : Infinity, 2e6 / electionMs);
  const steadyLoad = pick(0.002, 0.02, 0.1, 0.15) * capacity;
  const burstLoad = pick(0, 0.1, 0.25, 0.25) * capacity;

  const kind = TROUBLES[seed % TROUBLES.length];
  const trouble = {
    kind,
    victim: pick<Role>("leader", "follower"),
    atMs: between(2, 4) * electionMs,
    durationMs: kind === "large command" ? 0 : pick(0.5, 2, 4, 7) * electionMs,
    bytes: kind === "large command" || kind === "snapshot" ? pick(300_000, 1_200_000, 3_000_000) : 0,
  };

  // The backlog is the trouble's own data, and the load until a leader is elected. Parts need a few round trips to speed
  // up, and a large command from a follower crosses two links. The spare capacity then removes that backlog.
  const load = steadyLoad + burstLoad;
  const outageMs = trouble.durationMs + 4 * electionMs + 16 * roundTripMs + 2 * trouble.bytes / bytesPerMs;
  const recoveredAtMs = trouble.atMs + outageMs + load * outageMs / (capacity - load);

  const endMs = recoveredAtMs + 8 * electionMs;
  const shortMs = 2 * electionMs + 8 * roundTripMs;
  const anyMs = () => pick(shortMs, shortMs + 3 * electionMs, 30 * electionMs);
  const anyLimit = () =>
    pick<Limit>("default", "shutdown", { timeoutMs: anyMs() }, { timeoutMs: anyMs() }, { signalMs: anyMs() });
  const steadyLimits = [anyLimit(), anyLimit()];
  const burstLimit = pick(anyLimit(), { timeoutMs: shortMs });
  const readShare = pick(0, 0.2);
  const calls: Call[] = [];
  // Calls overlap on all but the shortest round trip, so that a follower always has a batch in flight.
  const gapMs = Math.min(Math.max(roundTripMs / 2, tickMs / 5), tickMs);
  for (let atMs = 0; atMs < endMs; atMs += between(0.5, 1.5) * gapMs) {
    calls.push({
      atMs,
      bytes: random.next() < readShare ? 0 : Math.ceil(steadyLoad * gapMs),
      limit: pick(...steadyLimits),
    });
  }
  const periodMs = pick(2, 4) * electionMs;
  for (let atMs = between(0, electionMs); burstLoad > 0 && atMs < endMs; atMs += periodMs) {
    for (let i = 0; i < 30; i++) calls.push({ atMs, bytes: Math.ceil(burstLoad * periodMs / 30), limit: burstLimit });
  }
  return { seed, tickMs, roundTripMs, bytesPerMs, maxMessageBytes, caller, trouble, recoveredAtMs, calls };
}
