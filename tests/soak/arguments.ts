// The command lines of the soak tests.
import { parseArgs, type ParseArgsOptionsConfig } from "node:util";

type Arguments<Options extends ParseArgsOptionsConfig> = ReturnType<
  typeof parseArgs<{ options: Options; allowPositionals: true }>
>;

export function exitWithUsage(problem: string, help: string): never {
  console.error(`${problem}\n\n${help}`);
  Deno.exit(2);
}

/** Exits after `--help`, and on an unknown option. */
export function readArguments<Options extends ParseArgsOptionsConfig>(
  options: Options,
  help: string,
): Arguments<Options> {
  if (Deno.args.includes("--help")) {
    console.log(help);
    Deno.exit(0);
  }
  try {
    return parseArgs({ args: Deno.args, options, allowPositionals: true });
  } catch (error) {
    return exitWithUsage(Object(error).message, help);
  }
}
