// The options of `failover`.
import { json, type ValuesOf, withDefault } from "../parameter.ts";
import { integer } from "../option_parsers.ts";
import { electionMs, nodes } from "./cluster_options.ts";

export const failoverOptions = {
  times: withDefault("<n>", "number of times to kill the leader", integer({ min: 1, max: 1_000 }), "10"),
  nodes: nodes(3),
  electionMs,
  json,
};

export type FailoverCommandOptions = ValuesOf<typeof failoverOptions>;
