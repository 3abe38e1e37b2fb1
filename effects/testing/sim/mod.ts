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
import type { MachineContext } from "./app.ts";
import type { RunOutcome } from "./observe/outcome.ts";
import type { ObservedAnswer, OperationInfo, ReceivedReply, WriteMode } from "../history/client_operation.ts";

export type { App, MachineContext } from "./app.ts";
export { type Judgement, JUDGEMENTS } from "./checks/guarantees.ts";
export { kvHistory, withoutCounters } from "./clients/kv_history.ts";
export type {
  ClientOperation,
  ObservedAnswer,
  OperationInfo,
  Read,
  ReceivedReply,
  Write,
  WriteMode,
} from "../history/client_operation.ts";
export { toPorcupine } from "./clients/porcupine.ts";
export { type ClientWorkload, clientWorkload } from "./clients/workload.ts";
export { missingPairs, unexpectedPairs, whyRare, whyUnreachable } from "./observe/coverage.ts";
export { CALM, type ClusterFault, type ClusterFaults, type FaultName, type Faults } from "../trials/faults.ts";
export { FuzzFailure } from "../fuzz/failure.ts";
export { fuzzRaft } from "../fuzz/fuzz_raft.ts";
export type { RaftHost } from "../fuzz/host.ts";
export { type KvApp, kvApp, type KvAppOptions } from "./kv_app.ts";
export { makePlan, type PlanOptions } from "./plan/make_plan.ts";
export type { Failure, Pair, RunOutcome, Tally } from "./observe/outcome.ts";
export type { PlannedEvent, Target } from "../trials/events.ts";
export type { Plan } from "./plan/plan.ts";
export { PROFILE_NAMES, type ProfileName, PROFILES } from "./plan/profiles.ts";
export { rerun } from "../rerun/rerun.ts";
export type { GiveInput, StartHost, Surroundings } from "../rerun/surroundings.ts";
export { runPlan } from "./run_plan.ts";
export type { SeedRange, Seeds } from "./plan/seeds.ts";
export { type Fails, type ShrinkBudget, shrinkPlan, type Shrunk } from "./plan/shrink.ts";
export { simulate, type SimulateOptions, SimulationFailure } from "./simulate.ts";
export {
  type JobRelease,
  type ReleaseOptions,
  type ReleaseTally,
  simulateReleases,
  type StoreRelease,
  type TimedReleaseOptions,
} from "./simulate_releases.ts";
export { smallestPlan } from "./investigate_failure.ts";
export { describePlan, type FailedRun, type Smallest, tellFailure } from "./observe/describe.ts";
export { addTallies, emptyTally } from "./observe/tally.ts";
export type { RunHooks, SimHost, SimWorld, Workload, WorkloadMaker } from "./workload.ts";

/** @deprecated Use {@linkcode MachineContext}. */
export interface Machinery extends MachineContext {}
/** @deprecated Use {@linkcode RunOutcome}. */
export interface Outcome extends RunOutcome {}
/** @deprecated Use {@linkcode OperationInfo}. */
export interface Asked extends OperationInfo {}
/** @deprecated Use {@linkcode WriteMode}. */
export type Manner = WriteMode;
/** @deprecated Use {@linkcode ObservedAnswer}. */
export interface Seen<Answer> extends ObservedAnswer<Answer> {}
/** @deprecated Use {@linkcode ReceivedReply}. */
export interface Told<Reply> extends ReceivedReply<Reply> {}
