// The options of `torture`.
import * as E from "fp-ts/lib/Either.js";
import { STORES } from "../../kv/serve/settings.ts";
import { MAX_SEED } from "../../testing/sim/plan/seeds.ts";
import { CLUSTER_FAULTS, type ClusterFault } from "../../testing/trials/faults.ts";
import { flag, json, optional, type ValuesOf, withDefault } from "../parameter.ts";
import { decimalNumber, integer, oneOf, type Parser, text } from "../option_parsers.ts";
import { electionMs, nodes } from "./cluster_options.ts";

export const tortureOptions = {
  nodes: nodes(1),
  minutes: withDefault(
    "<n>",
    "duration of the fault injection, in minutes",
    decimalNumber({ min: 0.01, max: 100_000 }),
    "1",
  ),
  seed: optional(
    "<n>",
    "seed for faults and requests (default: random)",
    integer({ min: 0, max: MAX_SEED }),
  ),
  clients: withDefault("<n>", "number of clients", integer({ min: 1, max: 1_000 }), "8"),
  faults: optional("<list>", `faults to inject: ${CLUSTER_FAULTS.join(", ")}, all, none`, faultList),
  electionMs,
  recoveryMs: optional(
    "<ms>",
    "timeout of each recovery step after the faults end",
    integer({ min: 100, max: 600_000 }),
  ),
  leaseReads: flag("enable lease reads"),
  store: optional("<kind>", `storage engine: ${STORES.join(", ")}`, oneOf(STORES)),
  data: optional("<folder>", "keep the nodes' data and logs in this directory", text),
  history: optional("<file>", "write the client history as JSON Lines", text),
  json,
};

export type TortureOptions = ValuesOf<typeof tortureOptions>;

/** Legacy fault names, which `--faults` still accepts. */
export const LEGACY_FAULT_NAMES: Readonly<Record<string, ClusterFault>> = {
  kill: "crashes",
  "kill-all": "blackouts",
  pause: "freezes",
  cut: "partitions",
  "one-way": "oneWayCuts",
  slow: "slowLinks",
};

function faultList(given: string): ReturnType<Parser<readonly ClusterFault[]>> {
  if (given === "all") return E.right(CLUSTER_FAULTS);
  if (given === "none") return E.right([]);
  return E.traverseArray((name: string) => {
    const known = Object.hasOwn(LEGACY_FAULT_NAMES, name)
      ? LEGACY_FAULT_NAMES[name]
      : CLUSTER_FAULTS.find((fault) => fault === name);
    return known === undefined
      ? E.left(`expected one of ${CLUSTER_FAULTS.join(", ")}, all, none; got "${name}"`)
      : E.right(known);
  })(given.split(","));
}
