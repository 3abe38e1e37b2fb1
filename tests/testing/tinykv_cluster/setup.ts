// The numbers of TinyKV's cluster tests, and clusters that have them.
//
// TinyKV ticks every 50 ms, with a heartbeat every 2 ticks and an election timeout of 10 to 19. The shell has a heartbeat
// every tick, so a tick is 100 ms here: the same election timeout (500 ms and up to as much again) and the same heartbeats,
// but timeouts are drawn from 5 values and not from 10, so that elections collide more often.
import { assert } from "@std/assert";
import type { RunOutcome } from "../../../effects/testing/sim/observe/outcome.ts";
import { CALM } from "../../../effects/testing/trials/faults.ts";
import type { Plan } from "../../../effects/testing/sim/plan/plan.ts";
import { runScript, type SimulatedCluster } from "../sim/simulated_cluster.ts";
import { budget } from "../../core/properties/run.ts";

/** The minimum election timeout in milliseconds. */
export const ELECTION_MS = 500;
/** The heartbeat interval in milliseconds. */
export const HEARTBEAT_MS = 100;
/** The range of network and fsync latency in milliseconds. */
export const DELAYS = { delayMs: [5, 35], syncMs: [5, 30] } as const;

export interface Setup {
  readonly nodes: number;
  readonly seed: number;
  /** Whether stores survive a crash. Otherwise they recover from the latest snapshot and the log. */
  readonly durable?: boolean;
  readonly compaction?: Plan["compaction"];
  readonly leaseReads?: boolean;
}

/** Runs a script on a simulated RaftKV cluster and asserts that no check fails. */
export async function withCluster(
  { durable, nodes, seed, compaction = { entries: 128_000, keep: 1_000 }, leaseReads = false }: Setup,
  script: (cluster: SimulatedCluster) => Promise<void>,
): Promise<RunOutcome> {
  const plan: Plan = {
    ...{ seed, nodes, compaction, leaseReads, electionMs: ELECTION_MS, heartbeatMs: HEARTBEAT_MS, ms: 0, events: [] },
    clients: 100, // sizes the bound on requests in flight
    faults: { ...CALM, ...DELAYS },
  };
  const outcome = await runScript(plan, script, { durable });
  assertGood(outcome);
  return outcome;
}

/** Fails if a run violated any check. */
export function assertGood({ failure, plan: { seed } }: RunOutcome): void {
  const { check, sentence, at, story } = failure ?? { check: "", sentence: "", at: 0, story: [] };
  assert(failure === null, `seed ${seed} at ${at} ms: ${check}: ${sentence}\n${story.slice(-20).join("\n")}`);
}

/** A test's seeds. `RAFTFOLD_RUNS` multiplies their number and `RAFTFOLD_SEED` sets the first. */
export function seeds(count: number): readonly number[] {
  const { seed, runs } = budget(1);
  return Array.from({ length: count * runs }, (_, i) => seed + i);
}
