/**
 * The `raftfold` command line.
 *
 * It replays and shrinks message logs, tests Raft implementations under faults, and runs and operates clusters.
 * `--help` lists the commands, and each command's help has examples.
 *
 * ```sh
 * deno run -R jsr:@raftfold/raftfold/cli replay messages.jsonl
 * ```
 *
 * The exit code is 0 for success, 1 if a problem was found, and 2 for invalid usage or input. To run a command from a
 * program, call {@linkcode main}.
 *
 * @module
 */
import { clusterCommands } from "./cli/cluster/cluster_commands.ts";
import { replayCommands } from "./cli/replay/replay_commands.ts";
import type { ExitCode } from "./cli/exit_code.ts";
import { type Program, runProgram } from "./cli/program.ts";
import { bypassProxyForLoopback } from "./cli/proxy.ts";
import { exploreCommand, fuzzCommand, simulateCommand } from "./cli/testing/testing_commands.ts";
import { type Output, processOutput } from "./cli/terminal/output.ts";

export type { Bar, BarValues, Drawing } from "./cli/terminal/drawing.ts";
export type { ExitCode, Output };

const RAFTFOLD: Program = {
  name: "raftfold",
  description: "Raft as one pure function, and a key-value store on it.",
  groups: {
    "Replay and debug Raft:": [...replayCommands, fuzzCommand],
    "Run and operate a cluster:": clusterCommands,
    "Test a state machine:": [simulateCommand, exploreCommand],
  },
};

/** Runs the command line and returns its exit code: 0 success, 1 a problem was found, 2 invalid usage or input. */
export async function main(args: readonly string[], output: Output = processOutput()): Promise<ExitCode> {
  return await runProgram(RAFTFOLD, args, output);
}

if (import.meta.main) {
  bypassProxyForLoopback();
  Deno.exit(await main(Deno.args));
}
