/**
 * Deterministic simulation: production nodes run your state machine on simulated clocks, disks and networks with
 * injected faults. A seed always reproduces its run.
 *
 * ```ts
 * import { assert } from "@std/assert";
 * import * as t from "io-ts";
 * import { jsonCodec, type StateMachine } from "@raftfold/raftfold";
 * import { simulate } from "@raftfold/raftfold/sim";
 *
 * function counter(): StateMachine<number, number, null, number> {
 *   let sum = 0;
 *   return {
 *     codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
 *     apply: ({ commands }) => commands.map((by) => sum += by),
 *     query: () => sum,
 *     async *snapshot() {
 *       yield new TextEncoder().encode(`${sum}`);
 *     },
 *     async restore(chunks) {
 *       for await (const chunk of chunks) sum = Number(new TextDecoder().decode(chunk));
 *     },
 *   };
 * }
 *
 * const app = { machine: counter, command: () => 1, query: () => null };
 * const { requests } = await simulate(app, { seeds: [1], faults: { crashes: 10 }, seconds: 5 });
 * assert(requests.answered > 0);
 * ```
 *
 * @module
 */
export type { App, MachineContext } from "./app.ts";
export type {
  ClientOperation,
  ObservedAnswer,
  OperationInfo,
  Read,
  ReceivedReply,
  Write,
  WriteMode,
} from "../history/client_operation.ts";
export type { ClusterFaults, FaultName, Faults } from "../trials/faults.ts";
export { FuzzFailure } from "../fuzz/failure.ts";
export { fuzzRaft } from "../fuzz/fuzz_raft.ts";
export type { RaftHost } from "../fuzz/host.ts";
export type { PlanOptions } from "./plan/make_plan.ts";
export type { Failure, Pair, RunOutcome, Tally } from "./observe/outcome.ts";
export type { PlannedEvent, Target } from "../trials/events.ts";
export type { Plan } from "./plan/plan.ts";
export type { ProfileName } from "./plan/profiles.ts";
export { rerun } from "../rerun/rerun.ts";
export type { GiveInput, StartHost, Surroundings } from "../rerun/surroundings.ts";
export { runPlan } from "./run_plan.ts";
export type { SeedRange, Seeds } from "./plan/seeds.ts";
export { simulate, type SimulateOptions, SimulationFailure } from "./simulate.ts";
export { type ReleaseOptions, simulateReleases } from "./simulate_releases.ts";
export type { JobRelease, ReleaseTally, StoreRelease } from "./releases/release.ts";
export type { RunHooks, SimHost, SimWorld, Workload, WorkloadMaker } from "./workload.ts";
