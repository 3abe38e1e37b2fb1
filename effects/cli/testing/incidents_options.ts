// The options of `incidents`.
import { INCIDENTS } from "../../testing/incidents/incidents.ts";
import { MAX_SEED } from "../../testing/sim/plan/seeds.ts";
import { integer, listOf, oneOf, text } from "../option_parsers.ts";
import { json, optional, type ValuesOf } from "../parameter.ts";

const names = INCIDENTS.map(({ name }) => name);

export const incidentsOptions = {
  only: optional("<list>", `incidents to run: ${names.join(", ")}`, listOf(oneOf(names))),
  seed: optional(
    "<n>",
    "seed for fault durations and target nodes (default: random)",
    integer({ min: 0, max: MAX_SEED }),
  ),
  out: optional("<folder>", "keep each incident's recordings, logs and injected faults in this directory", text),
  json,
};

export type IncidentsOptions = ValuesOf<typeof incidentsOptions>;
