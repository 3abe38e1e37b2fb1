// Measures failover time, from killing the leader to the first acknowledged write.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { type FailoverOptions, measureFailover, median } from "../../tools/trials/failover.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { failover } from "../../tools/commands/torture.ts";
import { failoverCommand } from "../../tools/commands/commands.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { right } from "../../support/either.ts";
import { FAKE_NODE, fakeCluster } from "../processes/fake.ts";
import { inFolder } from "../../support/directory.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";

Deno.test("median() returns the middle value", () => {
  assertEquals(median([3]), 3);
  assertEquals(median([10, 1, 2]), 2);
  assertEquals(median([10, 1, 2, 4]), 3);
});

landingTest(
  "after each kill a write is acknowledged, and the killed node rejoins",
  () =>
    withCluster([], async (options) => {
      const { waits, medianMs, median } = right(await measureFailover({ ...options, times: 3 }));
      assertEquals(waits.length, 3);
      for (const wait of waits) assertGreater(wait, 0);
      assertEquals([medianMs, median], [waits.toSorted((a, b) => a - b)[1], medianMs / options.electionMs]);
      assertEquals(options.cluster.running(), [1, 2, 3]);
    }),
);

landingTest("a cluster without a leader is an error, not a measurement", () =>
  withCluster([], async (options) => {
    options.cluster.pause(1, 2, 3);
    assertEquals(await measureFailover({ ...options, boundMs: 10 }), E.left("There was no leader within 10 ms."));
  }));

landingTest("a cluster that accepts no writes is an error", () =>
  withCluster(["--bug", "refuse"], async (options) => {
    assertEquals(
      await measureFailover({ ...options, boundMs: 100 }),
      E.left("No write succeeded before the failover."),
    );
  }));

releaseTest("failover prints the times and passes within the limit", async () => {
  const output = new CapturedOutput();
  assertEquals(await run({ times: "2" }, output), 0);
  assertMatch(output.lines[0], /^run +killed the leader of 3 nodes 2 times; election timeout 1000 ms$/);
  assertMatch(output.lines[2], /^median +\d+ ms: 0\.\d\d election timeouts \(limit: 2\)$/);
});

releaseTest("the command writes one object with --json", async () => {
  const output = new CapturedOutput();
  assertEquals(await run({ times: "1", json: true }, output), 0);
  const { good, leaseEndsOnDisconnect, waits } = JSON.parse(output.lines.join("\n"));
  assertEquals([good, waits.length], [true, 1]);
  for (const name of ["jobMs", "writeMs", "closeMs"]) assertGreater(leaseEndsOnDisconnect[name], 0);
});

releaseTest("failover fails if the cluster cannot be measured", async () => {
  for (const flags of [["--fails", "always"], ["--bug", "refuse"]]) {
    const output = new CapturedOutput();
    assertEquals(await run({ times: "1", electionMs: "100" }, output, flags), 1);
    assertMatch(output.errors.join("\n"), /^error: (Cannot start a node|No write succeeded before the failover)/);
  }
});

Deno.test("invalid options are a usage error", async () => {
  for (const flags of [{ times: "0" }, { nodes: "1" }, { electionMs: "x" }]) {
    const output = new CapturedOutput();
    assertEquals(await failoverCommand.run(flags, output), 2);
    assertMatch(output.errors.join("\n"), /^error: Cannot use --/);
  }
});

/** Runs the command on fake nodes. */
function run(
  given: Parameters<typeof failoverCommand.parse>[0],
  output: CapturedOutput,
  flags: readonly string[] = [],
): Promise<number> {
  const command = pipe(
    TE.fromEither(failoverCommand.parse(given)),
    TE.flatMap((options) =>
      failover(options, output, (settings) => new ProcessCluster({ ...settings, program: FAKE_NODE, flags }))
    ),
  );
  return exitCode(output)(command);
}

async function withCluster(
  flags: readonly string[],
  work: (options: FailoverOptions & { readonly cluster: ProcessCluster }) => Promise<void>,
): Promise<void> {
  await inFolder(async (folder) => {
    const cluster = new ProcessCluster(fakeCluster(folder, 3, flags));
    try {
      assertEquals(await cluster.startAll(), E.right(undefined));
      await work({ cluster, electionMs: 500, times: 1, boundMs: 60_000 });
    } finally {
      await cluster.close();
    }
  });
}
