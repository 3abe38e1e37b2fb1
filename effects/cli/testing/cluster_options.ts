/**
 * Options that mean the same in every command that runs a cluster of processes.
 *
 * @module
 */
import { type Parameter, withDefault } from "../parameter.ts";
import { wholeNumber } from "../option_parsers.ts";

/** The `--nodes` option, with `least` as its minimum. */
export function nodes(least: number): Parameter<number> {
  return withDefault("<n>", "number of nodes", wholeNumber({ least, most: 9 }), "3");
}

export const electionMs: Parameter<number> = withDefault(
  "<ms>",
  "the election timeout of the nodes",
  wholeNumber({ least: 100, most: 60_000 }),
  "1000",
);
