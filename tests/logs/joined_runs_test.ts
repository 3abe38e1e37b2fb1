/** The logs of separate processes get the verdict of a shared log, and no correct run fails in any layout. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { bootstrap, DEFAULT_OPTIONS, type Message, type Node, type NodeId, proposal } from "../../core/mod.ts";
import { COMPLETE_LOG_RULES } from "../../effects/checks/safety/rules.ts";
import { checkLog, type LogReport, type LogViolation, recordLog } from "../../effects/logs/public.ts";
import { right } from "../support/either.ts";
import { releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";
import {
  checkFiles,
  filePerNode,
  filePerProcess,
  type Files,
  lostLines,
  type Mistake,
  MISTAKES,
  type RecordedRun,
  recordRun,
  withLostEndings,
} from "./recorded_runs.ts";

/** These runs have rare losses and orders of events, which the first seeds lack. */
const RARE_SEEDS = [23, 51, 69, 99, 151, 171, 184, 200, 211, 271, 313, 326, 373, 376, 382];

const SEEDS = new Set([...Array.from({ length: times(400, 12) }, (_, i) => i + 1), ...RARE_SEEDS]);

/** A shorter run may lose all of its messages. */
const MIN_LINES = 60;

function* runsOf(record: (seed: number) => RecordedRun): Generator<readonly [number, RecordedRun]> {
  for (const seed of SEEDS) {
    const run = record(seed);
    if (run.shared.length >= MIN_LINES) yield [seed, run];
  }
}

function violationsIn(reports: readonly LogReport[]): readonly LogViolation[] {
  return reports.flatMap(({ violations }) => violations);
}

async function assertPasses(files: Files, label: string): Promise<readonly LogReport[]> {
  const reports = await checkFiles(files);
  assertEquals(violationsIn(reports).slice(0, 1), [], label);
  return reports;
}

function concatenated(files: Files): Files {
  return new Map([["all", [...files].sort().map(([, text]) => text).join("")]]);
}

releaseTest("no correct run fails as a file per node, a file per process, or their concatenation", async () => {
  let [count, whole] = [0, 0];
  for (const [seed, run] of runsOf(recordRun)) {
    assertEquals(right(checkLog(run.shared)).violations, [], `seed ${seed}, shared`);
    for (const [ending, logged] of Object.entries({ whole: run, killed: withLostEndings(run, seed) })) {
      for (const layout of [filePerNode, filePerProcess]) {
        const label = `seed ${seed}, ${ending}, ${layout.name}`;
        const reports = await assertPasses(layout(logged), label);
        await assertPasses(concatenated(layout(logged)), `${label}, concatenated`);
        count++;
        if (reports.length === 1 && reports[0].skippedRules.length === 0) whole++;
      }
    }
  }
  // In the others, some node has exchanged no message, or has lost its whole log.
  assertGreater(whole, count / 2, "most runs must be joined and checked with every rule");
});

releaseTest("no directory of correct runs fails, even if they have the same ids and begin alike", async () => {
  for (const [seed, run] of runsOf(recordRun)) {
    const other = [recordRun(seed, {}, 1), recordRun(seed + 4), run][seed % 5 % 3];
    const [a, b] = seed % 7 < 3 ? [run, other] : [withLostEndings(run, seed), withLostEndings(other, seed + 1)];
    for (const layout of [filePerNode, filePerProcess]) {
      await assertPasses(new Map([...layout(a, "a/"), ...layout(b, "b/")]), `seed ${seed}, ${layout.name}`);
    }
    const shared = new Map([["a", run.shared.join("\n")], ["b", other.shared.join("\n")]]);
    await assertPasses(new Map([...shared, ...filePerNode(a)]), `seed ${seed}, beside shared logs`);
  }
});

/** Whether no lost ending can explain a violation of the shared log. */
function isStillProvable({ evidence, line, rule, text }: LogViolation, run: RecordedRun, mistake: Mistake): boolean {
  const lost = lostLines(run);
  const needsEveryLine = COMPLETE_LOG_RULES.includes(rule) || rule === "invariant" || rule === "contradicts-reducer";
  if (!needsEveryLine) return [line, ...evidence.map(({ line }) => line)].every((one) => !lost.includes(one));
  if (mistake.receive === undefined) return lost.every((one) => one > line);
  // An altered message looks like one from a lost ending, unless its sender has one log that goes on to the end.
  const own = run.processes.filter(({ node }) => text.includes(`"from":${node},`));
  return lost.length === 0 && own.length === 1 && own[0].sharedLines.some((one) => one > run.shared.length - 10);
}

for (const [name, mistake] of Object.entries(MISTAKES)) {
  releaseTest(`a file per node proves what the shared log does if a host ${name}`, async () => {
    let proved = 0;
    for (const [seed, run] of runsOf((seed) => recordRun(seed, mistake))) {
      const { violations } = right(checkLog(run.shared));
      if (violations.length === 0) continue;
      for (const [ending, logged] of Object.entries({ whole: run, killed: withLostEndings(run, seed) })) {
        const found = new Set(violationsIn(await checkFiles(filePerNode(logged))).map(({ rule }) => rule));
        for (const { message, rule } of violations.filter((one) => isStillProvable(one, logged, mistake))) {
          assert(found.has(rule), `seed ${seed}, ${ending}: ${rule} is not among [${[...found]}]: ${message}`);
          proved++;
        }
      }
    }
    assertGreater(proved, 0, "the mistake must cause a violation in some run");
  });
}

Deno.test("a leader may crash before its write, and then campaign in a process whose whole log is lost", async () => {
  const logs = [1, 2, 3].map(() => recordLog());
  const nodes: Node[] = [1, 2, 3].map((id) => right(bootstrap({ id, options: DEFAULT_OPTIONS }, [1, 2, 3])));
  const settle = (first: Message, disks: "working" | "hanging"): void => {
    const queue: [NodeId, Message][] = [[1, first]];
    for (const [id, message] of queue) {
      const [after, outbox] = logs[id - 1].step(nodes[id - 1], message);
      nodes[id - 1] = after;
      for (const effect of outbox) {
        if (effect.type === "Send") queue.push([effect.message.to, effect.message]);
        if (effect.type !== "Persist" || disks === "hanging") continue;
        for (const one of effect.then) queue.push(["to" in one ? one.to : id, one]);
      }
    }
  };
  settle({ type: "Campaign" }, "working");
  const { index, term } = nodes[0].log.last;
  settle({ type: "Propose", ticket: 1, entries: [proposal(new Uint8Array([1]))] }, "hanging");
  logs[1].step(nodes[1], { type: "RequestVote", from: 1, to: 2, term: 2, last: { index, term }, transfer: false });
  const reports = await assertPasses(new Map(logs.map((log, i) => [`node-${i + 1}`, log.text()])), "a correct run");
  assertEquals(reports.map(({ skippedRules }) => skippedRules), [[]]);
});
