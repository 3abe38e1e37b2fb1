// The commands for simulation, model checking and fuzzing.
import { command } from "../command.ts";
import { simulateOptions } from "./options.ts";
import { exploreOptions } from "./explore_options.ts";
import { fuzzOptions } from "./fuzz_options.ts";

export const simulateCommand = command({
  name: "simulate",
  summary: "run deterministic simulations with fault injection",
  description:
    "Runs RaftKV nodes on simulated clocks, disks and networks, one run for each seed, on all cores. While clients work, " +
    "messages are lost, nodes crash and disks fail; Raft's invariants are checked at every step. A seed always " +
    "reproduces its run. Exit code 1 on a violation, or if 100 chaos runs miss a required (message, role) pair.",
  examples: [
    "deno task simulate",
    "deno task simulate --seeds 1..1000",
    "deno task simulate --minutes 10 --profile disk",
    "deno task simulate --lasting --profile calm --seconds 2",
    "deno task simulate --seeds 17 --shrink --record data/failures",
    "deno task simulate --seeds 17 --export porcupine --history history.jsonl",
  ],
  parameters: simulateOptions,
  load: async () => (await import("./simulate.ts")).simulate,
});

export const exploreCommand = command({
  name: "explore",
  summary: "model-check every reachable state of a small cluster",
  description:
    "Explores the reducer breadth first: messages arrive in any order or never, and timeouts fire at any time. The options " +
    "bound each kind of event. Prints a summary or the shortest counterexample. Raising any " +
    "bound multiplies the number of states. Progress is shown only on a " +
    "terminal; --changes 1 alone takes about two minutes.",
  examples: [
    "deno task explore",
    "deno task explore --nodes 3 --terms 2 --proposals 1 --crashes 1",
    "deno task explore --preset ci",
    "deno task explore --proposals 2 --in-flight 1 --delayed-writes --max-states 1000000",
  ],
  parameters: exploreOptions,
  load: async () => (await import("./explore.ts")).explore,
});

/** The help lists it beside `replay`, which opens its logs. */
export const fuzzCommand = command({
  name: "fuzz",
  summary: "run your own Raft, in any language, under seeded faults",
  description: "Runs a program that hosts your nodes under loss, duplication, delay, partitions and restarts. The " +
    "program answers each JSON line on its standard input with one on its standard output; docs/guides/fuzz.md has " +
    "an adapter for Python, and leads to those for TinyKV and MIT 6.5840, and to snapshots. " +
    "A bug that only delays progress gets a warning, and exit code 0. " +
    "Exit code 1 if a node breaks a safety rule, crashes, hangs or does not recover, and 2 if the " +
    "program does not start or prints something else.",
  examples: [
    "deno task fuzz -- python3 adapter.py",
    "deno task fuzz --seeds 1..1000 --without restarts -- ./adapter",
    "deno task fuzz --seeds 5000000001..5000000200 -- ./adapter",
    "deno task fuzz --elections-only -- ./raft.test -test.run TestFuzz",
    "deno task fuzz --seeds 17 --out failure.log -- ./adapter",
  ],
  parameters: fuzzOptions,
  load: async () => (await import("./fuzz.ts")).fuzz,
});
