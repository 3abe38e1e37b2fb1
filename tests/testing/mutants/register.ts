// Registers one test per mutant, and control tests without mutants.
import { assert, assertEquals } from "@std/assert";
import { isGranted, testsThatNeed } from "../../support/permissions.ts";
import { SourceCopy } from "./copy.ts";
import type { Found } from "./detector.ts";
import { detectMutant, runControl } from "./detector_processes.ts";
import type { Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { isFullRun } from "../../support/times.ts";

/** The mutants named in `RAFTFOLD_MUTANTS`, or undefined if it names none. */
const NAMED: readonly string[] | undefined = isGranted("env")
  ? Deno.env.get("RAFTFOLD_MUTANTS")?.split(",")
  : undefined;

/** A mutant that this many seeds catch needs no `likelySeed`. */
const FEW_SEEDS = 3;

/** Each group has a test file, so that the groups run in parallel. A simulated deployment takes several seconds. */
type Group = Mutant["area"] | "deployments";

function groupOf({ area, detector }: Mutant): Group {
  return detector.by === "simulator" && detector.deployments === true ? "deployments" : area;
}

/** Tests the mutants named in `RAFTFOLD_MUTANTS`, or all of them with `RAFTFOLD_LONG=1`. */
export function registerTests(group: Group): void {
  const test = isFullRun || NAMED !== undefined ? testsThatNeed("read", "write", "run", "env") : Deno.test.ignore;
  const mutants = MUTANTS.filter((mutant) => groupOf(mutant) === group && (NAMED?.includes(mutant.name) ?? true));
  if (mutants.length === 0) return;
  // For each detector, the seed or the number of states with which it caught each mutant.
  const caughtAt = new Map<string, readonly number[]>();
  let copy: SourceCopy | null = null;
  for (const mutant of mutants) {
    test(`the mutant ${mutant.name} is caught`, async () => {
      copy ??= SourceCopy.make();
      const found = await detectMutant(mutant, copy);
      assert(found.check !== null, `${mutant.name} was not caught: ${mutant.description}`);
      assert(
        isExpected(mutant, found),
        `${mutant.name} was caught by another check. ${found.check}: ${found.sentence}`,
      );
      if (mutant.detector.by === "simulator" && found.count > FEW_SEEDS && found.count !== mutant.likelySeed) {
        console.log(`To save time, give ${mutant.name} the field likelySeed: ${found.count}`);
      }
      caughtAt.set(detectorOf(mutant), [...caughtAt.get(detectorOf(mutant)) ?? [], found.count]);
    });
  }
  // One test for each detector, because together they can exceed the time limit of a test.
  const controls = [...new Map(mutants.map((mutant) => [detectorOf(mutant), mutant])).values()];
  for (const mutant of controls) {
    test(`the detector of ${mutant.name} passes on the unmodified source`, async () => {
      copy ??= SourceCopy.make();
      try {
        const counts = caughtAt.get(detectorOf(mutant));
        if (counts === undefined) return; // its mutants were filtered out, or have failed their own tests
        const { check, sentence } = await runControl(mutant, counts, copy);
        assertEquals(check, null, `${check}: ${sentence}`);
      } finally {
        if (mutant === controls.at(-1)) copy.remove();
      }
    });
  }
}

function detectorOf({ detector, preconditions }: Mutant): string {
  return JSON.stringify([detector, preconditions]);
}

/** Whether the violated check is one of the mutant's expected checks. */
export function isExpected({ expected }: Mutant, { check }: Found): boolean {
  return check !== null && expected.some((name) => check.startsWith(name));
}
