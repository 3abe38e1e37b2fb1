// Loads the modules given on the command line.
import { pathToFileURL } from "node:url";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Reducer } from "../../recording/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";

export type ModuleExports = Readonly<Record<string, unknown>>;

/** Whether an argument is a URL or package name. A one-letter scheme is a Windows drive. */
export function isModuleSpecifier(text: string): boolean {
  return /^[a-z]{2,}:|^@/.test(text);
}

/** Imports a module by its path from the working directory, or by its specifier. */
export function loadModule(specifier: string): TaskEither<Problem, ModuleExports> {
  const url = isModuleSpecifier(specifier) ? specifier : pathToFileURL(specifier).href;
  return TE.tryCatch(
    (): Promise<ModuleExports> => import(url),
    (error) => new BadInput(`${specifier}: this module cannot be loaded (${reasonOf(error)}).`),
  );
}

/** Imports the `step` function of another reducer version. */
export function loadReducer(specifier: string): TaskEither<Problem, Reducer> {
  return pipe(
    loadModule(specifier),
    TE.map(({ step }) => step),
    TE.filterOrElse(
      isReducer,
      () => new BadInput(`${specifier}: this module does not export a function named "step".`),
    ),
  );
}

function isReducer(value: unknown): value is Reducer {
  return typeof value === "function";
}
