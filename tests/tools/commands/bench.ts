// `bench`: measures the reducer on one workload, or the memory that a write allocates in running nodes.
import process from "node:process";
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../../../effects/base/input/bad_input.ts";
import { attempt, type Problem } from "../../../effects/base/problem.ts";
import { bundledWorkloads, touchYoungHeap, TUNED_V8_FLAGS } from "../bench/bundled.ts";
import { measure, type Stopwatch, WORKLOADS } from "../bench/workloads.ts";
import { toolCommand } from "../tool_command.ts";
import type { ExitCode } from "../../../effects/cli/exit_code.ts";
import type { Output } from "../../../effects/cli/terminal/output.ts";
import type { BenchOptions } from "./options.ts";

const NODE_WORKLOAD = "W9";

/** Runs a workload and writes one JSON object. */
export function bench({ bundled, operations, workload }: BenchOptions, output: Output): TaskEither<Problem, ExitCode> {
  const names = [...Object.keys(WORKLOADS), NODE_WORKLOAD];
  if (!names.includes(workload)) {
    const why = `Cannot run ${workload}: there is no such workload. Choose one of ${names.join(", ")}.`;
    return TE.fromEither(E.left(new BadInput(why)));
  }
  if (workload === NODE_WORKLOAD) {
    return attempt(async (): Promise<ExitCode> => {
      if (bundled) throw new BadInput(`--bundled applies only to the reducer's workloads, not to ${workload}.`);
      const { measureAllocation } = await import("../bench/node_workload.ts");
      output.out(JSON.stringify({ workload, ...await measureAllocation(operations) }));
      return 0;
    });
  }
  if (bundled) return attempt(() => spawnTuned(workload, operations, output));
  return TE.fromIO(() => {
    output.out(JSON.stringify(measure(workload, operations, clock)));
    return 0;
  });
}

/** The child process of `bench --bundled`. Runs unbundled if the bundler is unavailable, for example offline. */
export async function benchTuned(workload: string, operations: number, output: Output): Promise<void> {
  const workloads = await bundledWorkloads();
  if (E.isLeft(workloads)) output.err(workloads.left.message);
  const run = E.isRight(workloads) ? workloads.right.measure : measure;
  output.out(JSON.stringify(run(workload, operations, clock, undefined, touchYoungHeap)));
}

// V8 reads its flags only at startup.
async function spawnTuned(workload: string, operations: number, output: Output): Promise<ExitCode> {
  const [program, ...args] = toolCommand(`--v8-flags=${TUNED_V8_FLAGS.join()}`);
  const child = await new Deno.Command(program, { args: [...args, "bench-tuned", workload, `${operations}`] }).output();
  const [stdout, stderr] = [child.stdout, child.stderr].map((bytes) => new TextDecoder().decode(bytes).trimEnd());
  if (stderr !== "") output.err(stderr);
  if (stdout !== "") output.out(stdout);
  return child.success ? 0 : 1;
}

const clock: Stopwatch = {
  cpu: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  },
  wall: () => performance.now() / 1000,
};
