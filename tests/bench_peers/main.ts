// Compares raftfold as a library with hashicorp/raft and dragonboat. See `deno task bench:peers --help`.
import { Argument, Command } from "commander";
import { killAllNodes, NodeFailure } from "./cluster.ts";
import { PARTS } from "./parts.ts";
import { formatRows, summarize, type SystemSample } from "./report.ts";
import { buildSystems, MissingRequirement, type System } from "./systems.ts";

interface Options {
  readonly parts: readonly string[];
  readonly rounds: number;
  readonly seconds: number;
  readonly json: boolean;
}

const HELP = `
Parts:
  writes    committed writes per second from callers inside the nodes' processes, and memory
  idle      the CPU time of a cluster without requests
  failover  the time until a write commits after the start, a killed leader and a paused leader

The row "raftfold" is startNode. The rows "startHost" use its file storage and the WebSockets of the example.

Each system runs as three processes on loopback, and acknowledges a write only after a majority has called fsync. The
data is stored in the temporary directory, so set TMPDIR if that is not on a real disk. tests/bench_peers/go has the
other libraries' versions and settings, and docs/reference/speed.md explains the results.

It needs Linux, Go 1.26 and an idle machine, and takes about 22 minutes with the defaults.
Exit codes: 0 success, 1 a node or a write failed, 2 invalid usage or a missing requirement.

Examples:
  deno task bench:peers
  deno task bench:peers writes --rounds 5 --json`;

function parseOptions(): Options {
  const command = new Command("deno task bench:peers")
    .description("Compares raftfold with hashicorp/raft and dragonboat in alternating rounds, and prints ratios.")
    .addArgument(new Argument("[parts...]", "what to measure (default: all parts)").choices(Object.keys(PARTS)))
    .option("--rounds <n>", "the number of rounds", "3")
    .option("--seconds <n>", "the measured duration of each load", "3")
    .option("--json", "print JSON instead of a table")
    .addHelpText("after", HELP)
    .exitOverride(({ exitCode }) => Deno.exit(exitCode === 0 ? 0 : 2))
    .parse(Deno.args, { from: "user" });
  const given = command.opts();
  const positiveInteger = (name: "rounds" | "seconds"): number => {
    if (!/^[1-9]\d{0,2}$/.test(given[name])) command.error(`--${name} must be 1 to 999, got ${given[name]}`);
    return Number(given[name]);
  };
  return {
    parts: command.args.length > 0 ? [...new Set(command.args)] : Object.keys(PARTS),
    rounds: positiveInteger("rounds"),
    seconds: positiveInteger("seconds"),
    json: given.json === true,
  };
}

/** The systems take turns, and each round begins with another one, so that drift on the machine affects all alike. */
async function measure(systems: readonly System[], directory: string, options: Options): Promise<SystemSample[]> {
  const { parts, rounds, seconds } = options;
  const samples: SystemSample[] = [];
  for (const part of parts) {
    for (let round = 0; round < rounds; round++) {
      for (let turn = 0; turn < systems.length; turn++) {
        const system = systems[(round + turn) % systems.length];
        console.error(`${part}, round ${round + 1} of ${rounds}: ${system.name}`);
        for await (const sample of PARTS[part]({ system, directory, seconds })) {
          samples.push({ ...sample, system: system.name });
        }
      }
    }
  }
  return samples;
}

async function compare(options: Options): Promise<void> {
  if (Deno.build.os !== "linux") throw new MissingRequirement("The benchmark needs Linux, because it reads /proc.");
  const directory = await Deno.makeTempDir({ prefix: "raftfold-bench-" });
  // A signal would end this process without running `finally`, and would not end a paused node.
  for (const [signal, code] of [["SIGINT", 130], ["SIGTERM", 143]] as const) {
    Deno.addSignalListener(signal, async () => {
      await killAllNodes();
      Deno.removeSync(directory, { recursive: true });
      Deno.exit(code);
    });
  }
  try {
    console.error("Building the Go programs. The first build downloads their packages.");
    const systems = await buildSystems(directory);
    const rows = summarize(await measure(systems, directory, options), systems.map(({ name }) => name));
    console.log(options.json ? JSON.stringify(rows) : formatRows(rows));
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

try {
  await compare(parseOptions());
} catch (error) {
  if (!(error instanceof NodeFailure || error instanceof MissingRequirement)) throw error;
  console.error(error.message);
  Deno.exit(error instanceof NodeFailure ? 1 : 2);
}
