// `deno task simulate:own`: the `simulate` command with the stricter checks of membership changes.
import { Command } from "commander";
import { command } from "../../../../effects/cli/command.ts";
import { processOutput } from "../../../../effects/cli/terminal/output.ts";
import { simulateOptions } from "../../../../effects/cli/testing/options.ts";
import { simulate } from "../../../../effects/cli/testing/simulate.ts";

const subject = import.meta.resolve("./strict_subject.ts");
const program = new Command().configureOutput({ getOutHasColors: () => false, getErrHasColors: () => false });
command<typeof simulateOptions>({
  name: "simulate",
  summary: "run simulations with stricter checks",
  description:
    "Runs simulate with the stricter checks of membership changes. Use this task to repeat a failed seed too.",
  examples: ["deno task simulate:own --seeds 1..100"],
  parameters: simulateOptions,
  load: () => Promise.resolve((options, output) => simulate(options, output, options.deployments ? {} : { subject })),
}).addTo(program, processOutput(), Deno.exit);
await program.parseAsync(["simulate", ...Deno.args], { from: "user" });
