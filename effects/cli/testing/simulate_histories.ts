// Writes the client histories of `simulate --export`, for external linearizability checkers.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { refused } from "../../base/input/bad_input.ts";
import type { Problem } from "../../base/problem.ts";
import type { SeedResult } from "../../testing/sim/batch/job.ts";
import { countSeeds } from "../../testing/sim/plan/seeds.ts";
import type { Output } from "../terminal/output.ts";
import type { SimulateCommandOptions } from "./options.ts";

export type HistoryDestination =
  | { readonly type: "Nowhere" }
  | { readonly type: "Lines" }
  | { readonly type: "File"; readonly path: string }
  | { readonly type: "Folder"; readonly path: string };

/** Determines the destination from `--export` and `--history`. */
export function historyDestinationOf(
  { seeds, minutes, export: form, history, json }: SimulateCommandOptions,
): Either<Problem, HistoryDestination> {
  const isSingleRun = countSeeds(seeds) === 1 && minutes === undefined;
  if (form === undefined) {
    if (history === undefined) return E.right({ type: "Nowhere" });
    return refused("--history requires a format: add --export porcupine.");
  }
  if (history !== undefined) return E.right({ type: isSingleRun ? "File" : "Folder", path: history });
  if (!isSingleRun) {
    return refused("Exporting several runs requires a directory: pass one with --history.");
  }
  if (json) return refused("Cannot write a history and --json to the same output: specify a file with --history.");
  return E.right({ type: "Lines" });
}

export async function writeHistory(
  histories: HistoryDestination,
  { seed, history }: SeedResult,
  output: Output,
): Promise<void> {
  switch (histories.type) {
    case "Nowhere":
      return;
    case "Lines":
      return output.out(history.trimEnd());
    case "File":
      return await Deno.writeTextFile(histories.path, history);
    case "Folder":
      await Deno.mkdir(histories.path, { recursive: true });
      return await Deno.writeTextFile(`${histories.path}/seed-${seed}.jsonl`, history);
  }
}
