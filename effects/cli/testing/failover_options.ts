/**
 * The options of `failover`.
 *
 * @module
 */
import { json, type ValuesOf, withDefault } from "../parameter.ts";
import { wholeNumber } from "../option_parsers.ts";
import { electionMs, nodes } from "./cluster_options.ts";

export const failoverOptions = {
  times: withDefault("<n>", "number of times to kill the leader", wholeNumber({ least: 1, most: 1_000 }), "10"),
  nodes: nodes(3),
  electionMs,
  json,
};

export type FailoverCommandOptions = ValuesOf<typeof failoverOptions>;
