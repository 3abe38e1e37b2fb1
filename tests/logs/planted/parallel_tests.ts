// Test files that run in parallel and share an output. Each function checks one seed, and returns the verdict.
import { assertEquals, assertNotEquals } from "@std/assert";
import type { RecordedLog } from "../../../effects/logs/public.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { randomFrom } from "../numbered/numbered_runs.ts";
import { claimsAbout } from "./claims.ts";
import { type Line, RecordedHosts } from "./recorded_hosts.ts";

export interface Suite {
  /** What has a recorder of its own. */
  readonly recorderPer: "test" | "file" | "process" | "suite";
  /** Whether the nodes of one test lose their storage. */
  readonly isFaulty?: boolean;
  readonly statesApplied?: boolean;
}

const VOTERS = [[1, 2, 3], [1, 2, 3], [1], [4, 5, 6]];

export async function outputOf(seed: number, suite: Suite): Promise<readonly Line[]> {
  const { isFaulty, recorderPer, statesApplied } = suite;
  const random = randomFrom(seed);
  const clock = new SimulatedClock();
  const lines: Line[] = [];
  const ofSuite = new Map<number, RecordedLog>();
  const runFile = async (file: number): Promise<void> => {
    const shared = recorderPer === "suite" ? ofSuite : new Map<number, RecordedLog>();
    for (const test of [0, 1]) {
      const hosts = new RecordedHosts({
        seed: 100 * seed + 10 * file + test,
        clock,
        lines,
        voters: VOTERS[random(recorderPer === "suite" ? 3 : 4)],
        hasTimes: seed % 2 > 0,
        hasRecorderPerProcess: recorderPer === "process",
        ...(recorderPer === "suite" || recorderPer === "file") && { recorders: shared },
      });
      await hosts.sleep(random(300));
      lines.push({ node: 0, text: `raftfold: test ${file}.${test}` });
      await hosts.start();
      await hosts.work(4);
      const losesStorage = isFaulty && file === 0 && test === 1;
      if (losesStorage || random(3) === 0) {
        await hosts.crash();
        if (losesStorage) hosts.storages.clear();
        await hosts.start();
        await hosts.work(2);
      }
      for (const node of statesApplied ? hosts.voters : []) {
        lines.push({ node, text: `raftfold: applied ${node} 2 ${file}.${test}` });
      }
      await hosts.stop();
    }
  };
  await clock.waitFor(Promise.all(Array.from({ length: 2 + random(2) }, (_, file) => runFile(file))));
  return lines;
}

export async function plantTestsWithOwnRecorders(seed: number): Promise<string> {
  const isFaulty = seed % 3 === 0;
  const recorderPer = seed % 3 === 1 ? "file" : "test";
  const { findings, firstCause, missing, verdict } = await claimsAbout(await outputOf(seed, { recorderPer, isFaulty }));
  assertEquals(missing, []);
  if (isFaulty) assertEquals([verdict, firstCause], ["failed", "restart"]);
  else assertEquals([verdict, findings], ["passed", []]);
  return verdict;
}

const INSEPARABLE: readonly Suite[] = [
  { recorderPer: "process" },
  { recorderPer: "suite" },
  { recorderPer: "test", statesApplied: true },
];

export async function plantInseparableTests(seed: number): Promise<string> {
  const { findings, verdict } = await claimsAbout(await outputOf(seed, INSEPARABLE[seed % INSEPARABLE.length]));
  assertEquals(findings, []);
  assertNotEquals(verdict, "failed");
  return verdict;
}
