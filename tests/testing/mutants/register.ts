// Registers the tests of the mutants. A mutant's test applies the bug, and verifies that the recorded check catches it. A
// control runs the recorded checks on the unmodified source, so it fails if somebody really introduces one of the bugs.
import { assert, assertEquals, fail } from "@std/assert";
import { isInSelectedArea } from "../../support/areas.ts";
import { isGranted, testsThatNeed } from "../../support/permissions.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { isFullRun } from "../../support/times.ts";
import { SourceCopy } from "./copy.ts";
import type { Found } from "./detector.ts";
import { runInCopy, type Trial } from "./detector_processes.ts";
import { type Mutant, patchesOf, recordedDetector } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { runDetector } from "./run_detector.ts";

/** The mutants named in `RAFTFOLD_MUTANTS`, or undefined if it names none. */
const NAMED: readonly string[] | undefined = isGranted("env")
  ? Deno.env.get("RAFTFOLD_MUTANTS")?.split(",")
  : undefined;

/** Each group has its own test files, so that the groups run in parallel. A simulated deployment takes several seconds. */
type Group = Mutant["area"] | "deployments";

function groupOf({ area, detector }: Mutant): Group {
  return detector.by === "simulator" && detector.deployments === true ? "deployments" : area;
}

function selectedMutants(group: Group): readonly Mutant[] {
  return MUTANTS.filter((mutant) =>
    groupOf(mutant) === group && isInSelectedArea(mutant.file) && (NAMED?.includes(mutant.name) ?? true)
  );
}

/** Tests the mutants named in `RAFTFOLD_MUTANTS`, or all of them with `RAFTFOLD_LONG=1`. */
export function registerMutants(group: Group): void {
  const test = isFullRun || NAMED !== undefined ? testsThatNeed("read", "write", "run", "env") : Deno.test.ignore;
  let copy: SourceCopy | undefined;
  Deno.test.afterAll(() => copy?.remove());
  for (const mutant of selectedMutants(group)) {
    test(`the mutant ${mutant.name} is caught`, () => verifyRecord(mutant, copy ??= SourceCopy.make()));
  }
}

async function verifyRecord(mutant: Mutant, copy: SourceCopy): Promise<void> {
  const { caughtAt, description, detector, name } = mutant;
  const trial = { patches: patchesOf(mutant), tier: tierOf(mutant) };
  if (detector.by === "tests" || caughtAt !== undefined) {
    const found = await runInCopy(copy, { ...trial, detector: recordedDetector([mutant]) });
    if (found.check !== null) return assertExpected(mutant, found);
    assert(detector.by !== "tests", `${name} was not caught in the ${trial.tier} tier: ${description}`);
  }
  const found = await runInCopy(copy, { ...trial, detector });
  assert(found.check !== null, `${name} was not caught: ${description}`);
  assertExpected(mutant, found);
  // The margin lets the record survive small changes of the state space.
  const count = detector.by === "simulator" ? found.count : Math.ceil(found.count * 1.05);
  fail(`The record of ${name} is outdated. Give it the field caughtAt: ${count}`);
}

function assertExpected({ expected, name }: Mutant, { check, sentence }: Found): void {
  const isExpected = expected.some((prefix) => check?.startsWith(prefix));
  assert(isExpected, `${name} was caught by another check. ${check}: ${sentence}`);
}

/** Registers one control for each detector and tier. */
export function registerControls(group: Group): void {
  const byControl = Map.groupBy(
    selectedMutants(group),
    (mutant) => JSON.stringify([mutant.detector, mutant.preconditions, tierOf(mutant)]),
  );
  for (const mutants of byControl.values()) {
    const last = mutants[mutants.length - 1];
    const detector = recordedDetector(mutants);
    // A test that a detector names runs in its own tier anyway. Its control shows that it also passes in a copy.
    const test = tierOf(last) === "release" || detector.by === "tests" ? releaseTest : landingTest;
    test(`the detector of ${last.name} passes on the unmodified source`, async () => {
      const { check, sentence } = await runControl({ detector, patches: last.preconditions ?? [], tier: tierOf(last) });
      assertEquals(check, null, `${check}: ${sentence}`);
    });
  }
}

async function runControl(trial: Trial): Promise<Found> {
  if (trial.detector.by !== "tests" && trial.patches.length === 0) return await runDetector(trial.detector);
  const copy = SourceCopy.make();
  try {
    return await runInCopy(copy, trial);
  } finally {
    copy.remove();
  }
}

function tierOf({ releaseOnly }: Mutant): Trial["tier"] {
  return releaseOnly === undefined ? "landing" : "release";
}
