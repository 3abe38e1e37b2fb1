// Options that mean the same in every command that runs a cluster of processes.
import { type Parameter, withDefault } from "../parameter.ts";
import { integer } from "../option_parsers.ts";

/** The `--nodes` option, with `min` as its minimum. */
export function nodes(min: number): Parameter<number> {
  return withDefault("<n>", "number of nodes", integer({ min, max: 9 }), "3");
}

export const electionMs: Parameter<number> = withDefault(
  "<ms>",
  "the election timeout of the nodes",
  integer({ min: 100, max: 60_000 }),
  "1000",
);
