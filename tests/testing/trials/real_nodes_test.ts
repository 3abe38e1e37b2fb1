// Runs `torture` on real nodes for a few seconds. `deno task torture` runs it for longer.
import { assertEquals } from "@std/assert";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { tortureCommand } from "../../tools/commands/commands.ts";
import { releaseTest } from "../../support/tiers.ts";
import { inFolder } from "../../support/directory.ts";

const RUNS = {
  "three real nodes keep their promises under all faults": { seed: "1" },
  "three real nodes keep their promises with lease reads, while they are held and killed": {
    seed: "2",
    leaseReads: true,
  },
};

for (const [name, given] of Object.entries(RUNS)) {
  releaseTest(name, () =>
    inFolder(async (data) => {
      const output = new CapturedOutput();
      const usual = { minutes: "0.15", clients: "4", electionMs: "500", recoveryMs: "120000", data, json: true };
      await tortureCommand.run({ ...usual, ...given }, output);
      const { failures, verdict } = JSON.parse(output.lines[0]);
      // Throughput depends on the machine, so assert only correctness.
      const broken = failures.filter((failure: string) => !failure.startsWith("Only "));
      assertEquals([broken, verdict], [[], "Linearizable"]);
    }));
}
