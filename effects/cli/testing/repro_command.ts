// Builds the command line that reproduces a run.
import { kebabCase } from "../parameter.ts";

/** Formats a `deno task` command from camelCase options, omitting those that are undefined or false. */
export function commandLine(
  task: string,
  given: Readonly<Record<string, string | number | boolean | undefined>>,
): string {
  const words = Object.entries(given).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? [`--${kebabCase(name)}`] : [`--${kebabCase(name)}`, String(value)];
  });
  return ["deno task", task, ...words].join(" ");
}

/** Returns `value`, or undefined if it equals the default. */
export function unlessDefault<A>(usual: A, value: A): A | undefined {
  return value === usual ? undefined : value;
}
