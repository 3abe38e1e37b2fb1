// Imports the user's modules that options such as `--with`, `--check` and `--data` name. A module that cannot be used is
// reported as bad input.
import { pathToFileURL } from "node:url";
import type { Reducer } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { reasonOf } from "../../base/problem.ts";

export type ModuleExports = Readonly<Record<string, unknown>>;

/** Whether an argument is a URL or package name. A one-letter scheme is a Windows drive. */
export function isModuleSpecifier(text: string): boolean {
  return /^[a-z]{2,}:|^@/.test(text);
}

/** Imports a module by its path from the working directory, or by its specifier. */
export async function loadModule(specifier: string): Promise<ModuleExports> {
  const url = isModuleSpecifier(specifier) ? specifier : pathToFileURL(specifier).href;
  try {
    return await import(url);
  } catch (error) {
    throw new BadInput(`${specifier}: this module cannot be loaded (${reasonOf(error)}).`);
  }
}

/** Imports the `step` function of another reducer version. */
export async function loadReducer(specifier: string): Promise<Reducer> {
  const { step } = await loadModule(specifier);
  if (isReducer(step)) return step;
  throw new BadInput(`${specifier}: this module does not export a function named "step".`);
}

function isReducer(value: unknown): value is Reducer {
  return typeof value === "function";
}
