// The options of `simulate`.
import * as E from "fp-ts/lib/Either.js";
import { PLAN_LIMITS } from "../../testing/sim/plan/plan_options.ts";
import { PROFILE_NAMES } from "../../testing/sim/plan/profiles.ts";
import { flag, json, optional, type ValuesOf, withDefault } from "../parameter.ts";
import { decimalNumber, integer, oneOf, type Parser, text } from "../option_parsers.ts";
import { seedList } from "./seed_list.ts";

const porcupine: Parser<"porcupine"> = (form) =>
  form === "porcupine" ? E.right(form) : E.left(`expected porcupine, got "${form}"`);

export const simulateOptions = {
  seeds: withDefault("<list>", "comma-separated seeds and ranges", seedList, "1..100"),
  minutes: optional(
    "<n>",
    "run for this long, continuing past the listed seeds",
    decimalNumber({ min: 0.001, max: 100_000 }),
  ),
  profile: withDefault("<name>", `fault profile: ${PROFILE_NAMES.join(", ")}`, oneOf(PROFILE_NAMES), "chaos"),
  nodes: optional("<n>", "number of nodes (default: chosen by the seed)", integer(PLAN_LIMITS.nodes)),
  clients: optional("<n>", "number of clients (default: chosen by the seed)", integer(PLAN_LIMITS.clients)),
  seconds: optional(
    "<n>",
    "simulated seconds per run (default: 60)",
    decimalNumber(PLAN_LIMITS.seconds),
  ),
  leaseReads: flag("enable lease reads (default: chosen by the seed)"),
  deployments: flag("simulate discovery instead: stale DNS, reused addresses, rollouts and lost volumes"),
  workers: optional(
    "<n>",
    "number of parallel runs (default: one per core)",
    integer({ min: 1, max: 256 }),
  ),
  shrink: flag("minimize the fault schedule of a failed run"),
  record: optional(
    "<folder>",
    "directory for the recordings of failed runs (default: a temporary directory)",
    text,
  ),
  export: optional("<form>", "export client histories for an external checker: porcupine", porcupine),
  history: optional(
    "<path>",
    "output file for --export, or a directory for several seeds (default: stdout)",
    text,
  ),
  json,
};

export type SimulateCommandOptions = ValuesOf<typeof simulateOptions>;
