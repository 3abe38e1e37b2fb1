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
import { Command, CommanderError } from "commander";
import project from "../deno.json" with { type: "json" };
import { clusterCommands } from "./cli/cluster/cluster_commands.ts";
import type { AnyCommand } from "./cli/command.ts";
import { replayCommands } from "./cli/replay/replay_commands.ts";
import { type ExitCode, parserExitCode } from "./cli/exit_code.ts";
import { bypassProxyForLoopback } from "./cli/proxy.ts";
import { fuzzCommand, testingCommands } from "./cli/testing/testing_commands.ts";
import { type Output, processOutput, withEscapedControls } from "./cli/terminal/output.ts";

export type { Bar, BarValues, Drawing } from "./cli/terminal/drawing.ts";
export type { ExitCode, Output };

const MAINTAINER_COMMANDS = new Set(["conform", "torture", "failover", "incidents", "bench", "bench-cluster"]);
const isForUsers = ({ name }: AnyCommand): boolean => !MAINTAINER_COMMANDS.has(name);

const COMMAND_GROUPS: Readonly<Record<string, readonly AnyCommand[]>> = {
  "Replay and debug Raft:": [...replayCommands.filter(isForUsers), fuzzCommand],
  "Run and operate a cluster:": clusterCommands,
  "Test a state machine:": testingCommands.filter(isForUsers),
  "For maintainers:": [...replayCommands, ...testingCommands].filter((command) => !isForUsers(command)),
};

/** Runs the command line and returns its exit code: 0 success, 1 a problem was found, 2 invalid usage or input. */
export async function main(args: readonly string[], output: Output = processOutput()): Promise<ExitCode> {
  const escaped = withEscapedControls(output);
  let code: ExitCode = 0;
  const done = (result: ExitCode): void => void (code = result);
  const program = new Command("raftfold")
    .description("Raft as one pure function, and a key-value store on it.")
    .version(project.version)
    .addHelpText("after", "\nExit codes: 0 success, 1 a problem was found, 2 invalid usage or input.")
    .exitOverride()
    .configureOutput({
      writeOut: (text) => escaped.out(text.trimEnd()),
      writeErr: (text) => escaped.err(text.trimEnd()),
      // The value may be a secret, as in `--token=…`.
      outputError: (text, write) => write(text.replace(/(unknown option '[^=']*)=.*'/s, "$1'")),
      // Fixed values keep commander from reading the environment, which most tasks have no permission for.
      getOutHasColors: () => false,
      getErrHasColors: () => false,
      getOutHelpWidth: () => 100,
      getErrHelpWidth: () => 100,
    });
  for (const [heading, commands] of Object.entries(COMMAND_GROUPS)) {
    program.commandsGroup(heading);
    for (const command of commands) command.addTo(program, escaped, done);
  }
  try {
    await program.parseAsync(args, { from: "user" });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    return parserExitCode(error);
  }
  return code;
}

if (import.meta.main) {
  bypassProxyForLoopback();
  Deno.exit(await main(Deno.args));
}
