// The parameters of `fuzz`. They load without the command, for `--help`.
import { DIRECTED_SEEDS } from "../../testing/fuzz/directed/moves.ts";
import { SCRIPTED_SEEDS } from "../../testing/fuzz/directed/scripts.ts";
import { FUZZ_FAULTS } from "../../testing/fuzz/schedule.ts";
import { integer, listOf, milliseconds, oneOf, text } from "../option_parsers.ts";
import { argumentList, flag, json, optional, withDefault } from "../parameter.ts";
import { parseSeeds } from "./options.ts";

export const fuzzOptions = {
  program: argumentList("<program...>", "the program and its arguments, after --"),
  seeds: optional(
    "<list>",
    `comma-separated seeds and ranges; directed schedules begin at ${DIRECTED_SEEDS.from}, and scripted ones at ${SCRIPTED_SEEDS.from} (default: 1..200, then 29 directed and 22 scripted ones)`,
    (text) => parseSeeds(text, [DIRECTED_SEEDS, SCRIPTED_SEEDS]),
  ),
  nodes: optional(
    "<n>",
    "number of nodes (default: 3 or 5, by the seed, and 4 in scripted schedules)",
    integer({ min: 3, max: 9 }),
  ),
  without: optional("<faults>", `faults to omit, of ${FUZZ_FAULTS.join(",")}`, listOf(oneOf(FUZZ_FAULTS))),
  electionsOnly: flag("propose nothing, and require only a leader after the faults"),
  electionMs: optional("<ms>", "usual simulated duration of an election (default: measured)", milliseconds),
  tickMs: withDefault("<ms>", "simulated time between two ticks", milliseconds, "10"),
  timeoutMs: withDefault("<ms>", "real time for an answer; the first may take six times as long", milliseconds, "5000"),
  out: optional("<file>", "where to save the log of a failure (default: a temporary file)", text),
  json,
};
