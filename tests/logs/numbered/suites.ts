// The properties of test suites whose numbered lines share an output. Each function checks one seed.
import { assert, assertEquals } from "@std/assert";
import { type Message, type Node, step as coreStep } from "../../../core/mod.ts";
import { entryOf } from "../../../effects/base/collections/entry_of.ts";
import { Numbering } from "../../../effects/recorder/numbering.ts";
import { type RecordedLog, recordWith } from "../../../effects/recorder/record_log.ts";
import { type Mistake, MISTAKES, recordRun } from "../recorded_runs.ts";
import { type Lines, oneOf, type Random } from "../saved/forms.ts";
import { randomFrom, type Result } from "./numbered_runs.ts";
import { check, LOGGERS, LOSSES } from "./properties.ts";

interface TestStep {
  /** Counts the starts of nodes in its test. */
  readonly process: number;
  readonly before: Node;
  readonly message: Message;
}

interface Test {
  readonly name: string;
  readonly steps: readonly TestStep[];
}

const RECENT_STEPS = new Map<string, readonly TestStep[]>();

/** With an even seed, the cluster has any size, and its nodes may start from stored states. */
function stepsOf(seed: number, mistake: Mistake | undefined): readonly TestStep[] {
  return entryOf(RECENT_STEPS, [seed, mistake?.receive, mistake?.restart].join(), () => {
    const steps: TestStep[] = [];
    let count = 0;
    recordRun(seed, mistake, 0, (options): RecordedLog => {
      const process = count++;
      const step: RecordedLog["step"] = (before, given) => {
        // The simulator repeats its random numbers, which is a mistake in a host.
        const message = given.type === "Tick"
          ? { ...given, random: given.random * 0.999 + steps.length * 1e-12 }
          : given;
        if (options !== undefined) steps.push({ process, before, message });
        return coreStep(before, message);
      };
      return { step, lines: [], text: () => "" };
    });
    return steps;
  });
}

/** Each gives the id of the recorder that logs a step of the test with this position. */
const RECORDERS: Readonly<Record<string, (test: number, step: TestStep) => string>> = {
  "one for all tests": () => "all",
  "one for each test": (test) => `t${test}`,
  "one for each node": (_, { before }) => `n${before.id}`,
  "one for each process": (test, { process }) => `t${test}p${process}`,
};

interface Layout {
  readonly recorders: string;
  readonly hasFilePerNode: boolean;
  /** Simulated clocks begin at the same date in each test. */
  readonly clock: "none" | "real" | "simulated";
  readonly logger: string | undefined;
}

/** The position of a step in its test, before which the test's line is written. */
type LineAt = (test: Test) => number | null;

function write(tests: readonly Test[], layout: Layout, lineAt: LineAt = () => 0): Map<number, string[]> {
  const files = new Map<number, string[]>();
  const fileOf = ({ before }: TestStep): string[] => entryOf(files, layout.hasFilePerNode ? before.id : 0, () => []);
  const recorders = new Map<string, RecordedLog>();
  let [file, time]: [string[], number] = [[], 0];
  const options = {
    write: (line: string): void => void file.push(line),
    ...layout.clock !== "none" && { now: () => Date.UTC(2027, 0, 1) + time++ },
  };
  tests.forEach((test, position) => {
    if (layout.clock === "simulated") time = 0;
    const at = lineAt(test);
    test.steps.forEach((step, i) => {
      if (i === at) { for (const one of new Set(test.steps.map(fileOf))) one.push(`raftfold: test ${test.name}`); }
      const id = RECORDERS[layout.recorders](position, step);
      file = fileOf(step);
      entryOf(recorders, id, () => recordWith(new Numbering(id, (bytes) => Math.max(8_000, bytes)), options))
        .step(step.before, step.message);
    });
  });
  return files;
}

function checkAs({ logger }: Layout, files: ReadonlyMap<number, Lines>): Promise<Result> {
  return check(new Map([...files].map(([id, lines]) => [id, logger ? lines.map(LOGGERS[logger]) : lines])));
}

/** Recording a run takes longer than checking it, so suites draw their tests from few runs, and often repeat one. */
const SEEDS_PER_POOL = 8;
const RUNS_PER_POOL = 4;

function suiteOf(seed: number, random: Random, isFaulty: boolean): { tests: Test[]; layout: Layout; label: string } {
  const pool = Math.floor(seed / SEEDS_PER_POOL);
  const seeds = Array.from({ length: 2 + random(2) }, () => 1 + pool * RUNS_PER_POOL + random(RUNS_PER_POOL));
  const [faulty, mistake] = [isFaulty ? random(seeds.length) : -1, Object.keys(MISTAKES)[pool % 5]];
  const recorders = Object.keys(RECORDERS)[seed % 4];
  const layout: Layout = {
    recorders,
    hasFilePerNode: seed % 4 >= 2 && random(2) === 0,
    clock: oneOf(["none", "real", "simulated"] as const, random),
    logger: random(2) === 0 ? undefined : oneOf(Object.keys(LOGGERS), random),
  };
  const hasEqualNames = !layout.hasFilePerNode && random(4) === 0;
  const tests = seeds.map((one, i) => ({
    name: hasEqualNames ? "works" : `number ${i}`,
    steps: stepsOf(one, i === faulty ? MISTAKES[mistake] : undefined),
  }));
  return { tests, layout, label: `seed ${seed} ${JSON.stringify({ seeds, faulty, mistake, ...layout })}` };
}

async function checkEachAlone(tests: readonly Test[], layout: Layout): Promise<Result> {
  const all = await Promise.all(tests.map((test) => checkAs(layout, write([test], layout, () => null))));
  const verdict = ["failed", "incomplete"].find((one) => all.some(({ verdict }) => verdict === one)) ?? "passed";
  return { verdict, findings: [...new Set(all.flatMap(({ findings }) => findings))].sort() };
}

/** A suite has the findings and the verdict that its tests have without each other. Returns that verdict. */
export async function checkSuite(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const { label, layout, tests } = suiteOf(seed, random, random(2) === 0);
  const expected = await checkEachAlone(tests, layout);
  assertEquals(await checkAs(layout, write(tests, layout)), expected, label);
  return expected.verdict;
}

/** A test's line in the middle of a run changes no finding. Returns the verdict. */
export async function checkMisplacedLine(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const { label, layout, tests } = suiteOf(seed, random, true);
  const test = oneOf(tests, random);
  const expected = await checkEachAlone([test], layout);
  // Near the end of a run, the only node that is left may restart, which is how a test begins.
  const at = random(test.steps.length / 2);
  assertEquals(await checkAs(layout, write([test], layout, () => at)), expected, `${label} at ${at}`);
  return expected.verdict;
}

/** Lost lines accuse no correct suite, even if a test's line is lost with them. Returns the verdict. */
export async function checkSuiteWithLoss(seed: number): Promise<string> {
  const random = randomFrom(seed);
  const { label, layout, tests } = suiteOf(seed, random, false);
  const name = oneOf(["the start", "a stretch", "one type", "a digit"], random);
  const files = [...write(tests, layout)].map(([id, lines]) =>
    [id, LOSSES[name](lines, random).filter(Boolean)] as const
  );
  const [result, clean] = [await checkAs(layout, new Map(files)), await checkEachAlone(tests, layout)];
  const added = result.findings.filter((one) => !clean.findings.includes(one));
  assert(result.verdict !== "failed" && added.length === 0, `${label} without ${name}: ${JSON.stringify(result)}`);
  return result.verdict;
}
