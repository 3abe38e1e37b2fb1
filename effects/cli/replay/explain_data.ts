// How `explain` describes the commands in a log, which are only bytes to Raft. It knows RaftKV's commands, and the user can
// pass a module with `--data` for others. `wordsFor…` return the options that the debugger's explanations take.
import { shellOf } from "../../json/shell_tags.ts";
import { describeCommand, type KeyOptions, nodeCommandWords, type Timeline } from "../../debugger/mod.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { reasonOf } from "../../base/problem.ts";
import { loadModule } from "./load_module.ts";

/** The default export of that module. Its errors name the module. */
export type DataModule = (data: Uint8Array) => unknown;

export async function loadDataModule(specifier: string): Promise<DataModule> {
  const { default: describe } = await loadModule(specifier);
  if (typeof describe !== "function") throw new BadInput(`${specifier}: the default export must be a function.`);
  return (data) => {
    try {
      return describe(data);
    } catch (error) {
      throw new BadInput(`${specifier}: the default export threw on a command (${reasonOf(error)}).`);
    }
  };
}

/** For a message log, whose entries the module gets as they are. It is tried before the RaftKV describer. */
export function wordsForLog(module: DataModule | undefined): KeyOptions {
  if (module === undefined) return {};
  return {
    describe(data): string | null {
      const description = module(data);
      return typeof description === "string" ? description : describeCommand(data);
    },
  };
}

/** For a recording. `startNode` wraps each command in an envelope, which is removed before the module sees it. */
export function wordsForRecording({ runs }: Timeline, module: DataModule | undefined): KeyOptions {
  return runs.some(({ state }) => shellOf(state) === "startNode") ? nodeCommandWords(module) : wordsForLog(module);
}
