/**
 * Writes the client histories of `simulate` for external linearizability checkers.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { BadInput } from "../../runtime/input/bad_input.ts";
import type { Problem } from "../../runtime/problem.ts";
import type { SeedResult } from "../../testing/sim/batch/job.ts";
import { countSeeds } from "../../testing/sim/plan/seeds.ts";
import type { Output } from "../terminal/output.ts";
import type { SimulateCommandOptions } from "./simulate_options.ts";

export type HistoryDestination =
  | { readonly type: "Nowhere" }
  | { readonly type: "Lines" }
  | { readonly type: "File"; readonly path: string }
  | { readonly type: "Folder"; readonly path: string };

/** Determines the destination from `--export` and `--history`. */
export function historyDestinationOf(
  { seeds, minutes, export: form, history, json }: SimulateCommandOptions,
): Either<Problem, HistoryDestination> {
  const isOne = countSeeds(seeds) === 1 && minutes === undefined;
  if (form === undefined) {
    if (history === undefined) return E.right({ type: "Nowhere" });
    return usageError("--history requires a format: add --export porcupine.");
  }
  if (history !== undefined) return E.right({ type: isOne ? "File" : "Folder", path: history });
  if (!isOne) {
    return usageError("Exporting several runs requires a directory: pass one with --history.");
  }
  if (json) return usageError("Cannot write a history and --json to the same output: specify a file with --history.");
  return E.right({ type: "Lines" });
}

function usageError(why: string): Either<Problem, never> {
  return E.left(new BadInput(why));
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
