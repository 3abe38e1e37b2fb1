// How `explain` describes commands, with or without the module of `--data`.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { shellOf } from "../../json/shell_marks.ts";
import { describeCommand, type KeyOptions, nodeCommandWords, type Timeline } from "../../debugger/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";
import { loadModule } from "./load_module.ts";

/** The default export of that module. Its errors name the module. */
export type DataModule = (data: Uint8Array) => unknown;

export function loadDataModule(specifier: string | undefined): TaskEither<Problem, DataModule | undefined> {
  if (specifier === undefined) return TE.right(undefined);
  return pipe(
    loadModule(specifier),
    TE.map((module) => module.default),
    TE.filterOrElse(isFunction, () => new BadInput(`${specifier}: the default export must be a function.`)),
    TE.map((describe): DataModule => (data) => {
      try {
        return describe(data);
      } catch (error) {
        throw new BadInput(`${specifier}: the default export threw on a command (${reasonOf(error)}).`);
      }
    }),
  );
}

function isFunction(value: unknown): value is DataModule {
  return typeof value === "function";
}

/** For a message log, whose entries the module gets as they are. It is tried before the RaftKV describer. */
export function wordsForLog(module: DataModule | undefined): KeyOptions {
  if (module === undefined) return {};
  return {
    describe(data): string | null {
      const said = module(data);
      return typeof said === "string" ? said : describeCommand(data);
    },
  };
}

export function wordsForRecording({ runs }: Timeline, module: DataModule | undefined): KeyOptions {
  return runs.some(({ state }) => shellOf(state) === "startNode") ? nodeCommandWords(module) : wordsForLog(module);
}
