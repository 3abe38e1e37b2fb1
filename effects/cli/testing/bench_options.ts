// The arguments and options of `bench`.
import { argument, flag, type ValuesOf } from "../parameter.ts";
import { integer, text } from "../option_parsers.ts";

export const benchOptions = {
  workload: argument(
    "<workload>",
    "W1 replicate-3, W2 replicate-5, W3 pipeline-3, W4 batch-3, W5 elections-3, W6 heartbeat-5, W7 tick-idle, " +
      "W8 long-log-3, W9 nodes-3",
    text,
  ),
  operations: argument("<operations>", "number of operations", integer({ min: 64, max: 100_000_000 })),
  bundled: flag("measure the best case: bundled, with tuned V8 flags and a pre-touched heap"),
};

export type BenchOptions = ValuesOf<typeof benchOptions>;
