/**
 * Defines a CLI command: its parameters, help and handler.
 *
 * ```ts ignore
 * export const countCommand = command({
 *   name: "count",
 *   summary: "count the lines of a file",
 *   description: "Counts the lines of a file that is compressed or not.",
 *   examples: ["deno run -A effects/cli.ts count run.jsonl --max 10"],
 *   parameters: {
 *     file: argument("<file>", "the file", text),
 *     max: withDefault("<n>", "stop here", positive, "1000"), // --max <n>
 *     json,
 *   },
 *   load: async () => (await import("./count.ts")).count,
 * });
 * ```
 *
 * `count.ts`, which is loaded when the command is called, exports
 * `count({ file, max, json }, output): TaskEither<Problem, ExitCode>`. A test runs it as the program does, with
 * `countCommand.run({ file: "run.jsonl" }, output)`.
 *
 * @module
 */
import type { Command as Program } from "commander";
import { pipe } from "fp-ts/lib/function.js";
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { BadInput } from "../base/input/bad_input.ts";
import { attempt, type Problem } from "../base/problem.ts";
import { type ExitCode, exitCode } from "./exit_code.ts";
import { kebabCase, type Parameters, parseAll, type RawValuesOf, type ValuesOf, withEnvironment } from "./parameter.ts";
import type { Output } from "./terminal/output.ts";
import { suggestedCommand } from "../base/platform/suggested_command.ts";

/** Executes a command with its parsed parameters. */
export type Handler<A> = (given: A, output: Output) => TaskEither<Problem, ExitCode>;

/** The handler for a function that throws its problems. */
export function handlerOf<A>(run: (given: A, output: Output) => Promise<ExitCode>): Handler<A> {
  return (given, output) => attempt(() => run(given, output));
}

export interface CommandSettings<P extends Parameters> {
  readonly name: string;
  /** A few words for the command list in `--help`. */
  readonly summary: string;
  readonly description: string;
  /** Example command lines for `--help`, as they are typed in a clone. */
  readonly examples: readonly string[];
  /** The options and arguments. */
  readonly parameters: P;
  /**
   * Whether the first line on stdout signals readiness. Errors then go to stderr only, even with `--json`, so that a
   * waiting program cannot mistake one for that signal.
   */
  readonly printsReadyLine?: boolean;
  /** Reads an environment variable. If set, omitted options fall back to `RAFTFOLD_*` variables. */
  readonly environment?: (variable: string) => string | undefined;
  /** Imports the handler lazily, which keeps the other commands' startup fast. */
  readonly load: () => Promise<Handler<ValuesOf<P>>>;
}

/** A command that can be added to the program. */
export interface AnyCommand {
  readonly name: string;
  /** Registers the command. `done` receives its exit code. */
  readonly addTo: (program: Program, output: Output, done: (code: ExitCode) => void) => void;
}

/** A command that tests can also parse and run directly. */
export interface CliCommand<P extends Parameters> extends AnyCommand {
  readonly parse: (given: RawValuesOf<P>) => Either<Problem, ValuesOf<P>>;
  readonly run: (given: RawValuesOf<P>, output: Output) => Promise<ExitCode>;
}

/** Creates a command from its definition. */
export function command<P extends Parameters>(settings: CommandSettings<P>): CliCommand<P> {
  const { environment, load, printsReadyLine = false, parameters } = settings;
  const parse = (given: RawValuesOf<P>): Either<Problem, ValuesOf<P>> =>
    pipe(
      environment ? withEnvironment(parameters, given, environment) : E.right(given),
      E.flatMap((given) => parseAll(parameters, given)),
      E.mapLeft((why) => new BadInput(why)),
    );
  const run = (given: RawValuesOf<P>, output: Output): Promise<ExitCode> =>
    exitCode(output, { json: given.json === true && !printsReadyLine })(async () => {
      const values = parse(given);
      return E.isLeft(values) ? values : await (await load())(values.right, output)();
    });
  return {
    name: settings.name,
    parse,
    run,
    addTo: (program, output, done) => register(settings, program, async (given) => done(await run(given, output))),
  };
}

/** Declares a command to commander, which parses the command line and prints the help. */
function register<P extends Parameters>(
  { name, summary, description, environment, examples, parameters }: CommandSettings<P>,
  program: Program,
  run: (given: RawValuesOf<P>) => Promise<void>,
): void {
  const subcommand = program.command(name).summary(summary).description(description);
  const names = Object.keys(parameters);
  for (const key of names) {
    const { default: defaultText, help, type, usage } = parameters[key];
    switch (type) {
      case "argument":
        subcommand.argument(usage(key), help);
        break;
      case "requiredOption":
        // Commander does not know that an environment variable can supply it.
        if (environment) subcommand.option(usage(kebabCase(key)), help);
        else subcommand.requiredOption(usage(kebabCase(key)), help);
        break;
      case "repeatedOption":
        subcommand.option(
          usage(kebabCase(key)),
          help,
          (value: string, earlier: readonly string[] = []) => [...earlier, value],
        );
        break;
      case "option":
        subcommand.option(usage(kebabCase(key)), help, defaultText);
    }
  }
  const title = examples.length === 1 ? "Example" : "Examples";
  subcommand.addHelpText("after", `\n${title}:\n${examples.map((line) => `  ${suggestedCommand(line)}`).join("\n")}`);
  const positionals = names.filter((key) => parameters[key].type === "argument");
  subcommand.action(async () => {
    const given = Object.fromEntries(positionals.map((key, i) => [key, subcommand.processedArgs[i]]));
    // Commander's defaults are dropped because they would mask environment variables. The parsers apply the same ones.
    const omitted = names.filter((key) => subcommand.getOptionValueSource(key) === "default");
    const defaults = omitted.map((key) => [key, undefined]);
    await run({ ...subcommand.opts(), ...Object.fromEntries(defaults), ...given });
  });
}
