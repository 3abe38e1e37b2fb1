// `torture` detects planted bugs and passes correct clusters. Most tests use simulated time, so machine load does not
// affect them.
import { assertEquals, assertExists, assertGreater, assertMatch, assertStringIncludes } from "@std/assert";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { tortureCommand } from "../../tools/commands/commands.ts";
import { torture } from "../../tools/commands/torture.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { decodeHistory } from "../history/decode.ts";
import type { Operation } from "../../../effects/testing/history/operation.ts";
import { ProcessCluster } from "../../tools/processes/cluster.ts";
import { CLUSTER_FAULTS } from "../../../effects/testing/trials/faults.ts";
import { findLostWrites, runTrial } from "../../tools/trials/trial.ts";
import { right } from "../../support/either.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { fakeCluster } from "../processes/fake.ts";
import { MemoryCluster, type Mistake, onSimulatedTime } from "./memory_cluster.ts";
import { inFolder } from "../../support/directory.ts";

const test = testsThatNeed("read", "write", "run", "net", "env");

type Given = Parameters<typeof tortureCommand.run>[0];

const GIVEN: Given = { minutes: "0.2", seed: "7", clients: "4", electionMs: "200" };

test("a correct cluster passes", () =>
  inFolder(async (data) => {
    const { code, text } = await run({ data });
    assertEquals(code, 0, text);
    assertMatch(text, /^run +seed 7, 3 nodes, 4 clients, 1 rounds in \d+ s$/m);
    assertMatch(text, /^ +crashes: \d/m);
    assertMatch(text, /^linearizable +yes: \d+ single-key histories/m);
    assertMatch(text, /^result +passed$/m);
  }));

test("--json writes one object: faults, operations by outcome, the verdict", () =>
  inFolder(async (data) => {
    const { code, lines } = await run({ data, json: true });
    assertEquals([code, lines.length], [0, 1]);
    const report = JSON.parse(lines[0]);
    assertEquals([report.good, report.verdict, report.failures, report.history], [true, "Linearizable", [], null]);
    for (const kind of CLUSTER_FAULTS) assertGreater(report.faults[kind], 0, kind);
    assertGreater(report.operations.get.ok, 0);
    assertGreater(report.acknowledged, 0);
  }));

const FOUND: readonly (readonly [Mistake, RegExp])[] = [
  ["reads are stale", /is not linearizable/],
  ["writes are lost", /was acknowledged but is missing|is not linearizable/],
  ["writes are applied twice", /appears 2 times|is not linearizable/],
];
for (const [mistake, sentence] of FOUND) {
  releaseTest(`detects that ${mistake}, and reports a history and a repeat command`, () =>
    inFolder(async (data) => {
      const text = await broken({ data }, mistake);
      assertMatch(text, /^result +failed$/m);
      assertMatch(text, sentence);
      assertMatch(text, /To repeat it: deno task torture --minutes 0\.2 --seed 7 --clients 4 --election-ms 200$/m);
      const history = right(decodeHistory(await Deno.readTextFile(`${data}/history.jsonl`)));
      assertGreater(history.length, 50);
    }));
}

test("nodes that do not start are a failure, not an empty success", () =>
  inFolder(async (data) => {
    assertStringIncludes(await broken({ data }, "nodes do not start"), "Cannot start a node: injected failure.");
  }));

for (const faults of ["all", "none"]) {
  test(`an unexpected node exit is a failure; faults: ${faults}`, () =>
    inFolder(async (data) => {
      assertMatch(await broken({ data, faults }, "nodes end by themselves"), /Node \d ended by itself\./);
    }));
}

test("a node that does not start again after it was killed is a failure", () =>
  inFolder(async (data) => {
    const text = await broken({ data, faults: "blackouts", recoveryMs: "100" }, "nodes do not start again");
    assertMatch(text, /Node \d did not start again: Cannot start a node: injected failure\./);
    assertStringIncludes(text, "There was no leader 100 ms after the last fault.");
  }));

test("having no leader after healing is a failure", () =>
  inFolder(async (data) => {
    const text = await broken({ data, faults: "none", recoveryMs: "100" }, "nobody leads");
    assertStringIncludes(text, "There was no leader 100 ms after the last fault.");
  }));

test("rejecting every request is a failure", () =>
  inFolder(async (data) => {
    const text = await broken({ data, faults: "none", recoveryMs: "100" }, "everything is refused");
    assertMatch(text, /Only 0 of \d+ keys could be read within 100 ms of the election\./);
    assertMatch(text, /Only 0 operations succeeded in 12000 ms\./);
  }));

Deno.test("the writes of all rounds are verified after the last round", async () => {
  const clock = new SimulatedClock();
  const cluster = new MemoryCluster(clock, 3);
  const options = {
    ...{ cluster, electionMs: 200, totalMs: 600, roundMs: 250, seed: 1, clients: 2, faults: [] },
    ...{ thinkMs: 1, recoveryMs: 20_000 },
  };
  const report = await clock.waitFor(runTrial(options));
  assertEquals([report.rounds, report.failures], [3, []]);
  const appends = [append("a;"), append("b;")];
  assertEquals(await clock.waitFor(findLostWrites(options, appends)), [
    "never: a; was acknowledged but is missing.",
    "never: b; was acknowledged but is missing.",
  ]);
  await cluster.kill(...cluster.ids);
  const later = await clock.waitFor(findLostWrites({ ...options, recoveryMs: 10 }, appends));
  assertEquals(later, ["never could not be read after the last round."]);
});

landingTest("an interrupted trial does not pass", () =>
  inFolder(async (folder) => {
    const stop = new AbortController();
    const cluster = new ProcessCluster({ ...fakeCluster(folder), proxied: true, identify: () => 0 });
    try {
      const report = await runTrial({
        ...{ cluster, electionMs: 500, totalMs: 600_000, roundMs: 600_000, seed: 1, clients: 2 },
        ...{ faults: CLUSTER_FAULTS, thinkMs: 1, recoveryMs: 1, signal: stop.signal },
      }, () => Promise.resolve(stop.abort()));
      assertEquals([report.failures, report.verdict], [["The trial was interrupted."], "GaveUp"]);
    } finally {
      await cluster.close();
    }
  }));

test("a passing trial removes its temporary directory", async () => {
  const { code, text, folder } = await run({ faults: "none" });
  assertEquals(code, 0, text);
  assertMatch(text, /^faults +none$/m);
  assertEquals(await Deno.stat(folder).catch(() => "gone"), "gone");
});

interface Ended {
  readonly code: number;
  readonly lines: readonly string[];
  readonly text: string;
  /** The data directory given to the fake cluster. */
  readonly folder: string;
}

async function run(given: Given, mistake: Mistake | null = null): Promise<Ended> {
  const [clock, output] = [new SimulatedClock(), new CapturedOutput()];
  let [folder, cluster]: [string, MemoryCluster | null] = ["", null];
  const command = pipe(
    TE.fromEither(tortureCommand.parse({ ...GIVEN, ...given })),
    TE.flatMap((options) =>
      torture(options, output, (settings) => {
        folder = settings.folder;
        return cluster = new MemoryCluster(clock, settings.nodes, mistake);
      })
    ),
  );
  const code = await onSimulatedTime(clock, exitCode(output)(command));
  assertExists(cluster);
  return { code, lines: output.lines, text: [...output.lines, ...output.errors].join("\n"), folder };
}

async function broken(given: Given, mistake: Mistake): Promise<string> {
  const { code, text } = await run(given, mistake);
  assertEquals(code, 1, text);
  return text;
}

function append(value: string): Operation {
  return { client: 1, op: "append", key: "never", value, expect: null, call: 0, return: 1, ok: true, output: null };
}
