// Parses a command line with commander, and runs the command that it names. All text goes to an `Output` and the exit code
// is returned, so that tests can run the program in their own process.
import { Command, CommanderError } from "commander";
import { VERSION } from "../base/version.ts";
import type { AnyCommand } from "./command.ts";
import { type ExitCode, parserExitCode } from "./exit_code.ts";
import { type Output, withEscapedControls } from "./terminal/output.ts";

export interface Program {
  readonly name: string;
  readonly description: string;
  /** The commands under each heading of the help. */
  readonly groups: Readonly<Record<string, readonly AnyCommand[]>>;
}

const HELP_WIDTH = 100;
export async function runProgram(
  { description, groups, name }: Program,
  args: readonly string[],
  output: Output,
): Promise<ExitCode> {
  const escaped = withEscapedControls(output);
  let code: ExitCode = 0;
  const done = (result: ExitCode): void => {
    code = result;
  };
  const program = new Command(name)
    .description(description)
    .version(VERSION)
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
      getOutHelpWidth: () => HELP_WIDTH,
      getErrHelpWidth: () => HELP_WIDTH,
    });
  for (const [heading, commands] of Object.entries(groups)) {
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
