// Registers one test per mutant, and a control test without mutants.
import { assert, assertEquals } from "@std/assert";
import { isGranted, testsThatNeed } from "../../permissions.ts";
import { SourceCopy } from "./copy.ts";
import type { Found } from "./detector.ts";
import { detectMutant, runControl } from "./detector_processes.ts";
import type { Mutant } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { isThorough } from "../../long.ts";

/** The mutants named in `RAFTFOLD_MUTANTS`, or undefined if it names none. */
const NAMED: readonly string[] | undefined = isGranted("env")
  ? Deno.env.get("RAFTFOLD_MUTANTS")?.split(",")
  : undefined;

/** Tests the mutants named in `RAFTFOLD_MUTANTS`, or all of them in a long run. */
export function registerTests(area: Mutant["area"]): void {
  const test = isThorough || NAMED !== undefined ? testsThatNeed("read", "write", "run", "env") : Deno.test.ignore;
  const mutants = MUTANTS.filter((mutant) => mutant.area === area && (NAMED?.includes(mutant.name) ?? true));
  if (mutants.length === 0) return;
  // For each detector, the mutant that took it the longest to catch.
  const needed = new Map<string, readonly [Mutant, number]>();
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
      const key = JSON.stringify([mutant.detector, mutant.preconditions]);
      needed.set(key, [mutant, Math.max(needed.get(key)?.[1] ?? 0, found.count)]);
    });
  }
  test(`the detectors pass on the unmodified source (${area})`, async () => {
    copy ??= SourceCopy.make();
    for (const [mutant, limit] of needed.values()) {
      const { check, sentence } = await runControl(mutant, limit, copy);
      assertEquals(check, null, `${check}: ${sentence}`);
    }
    copy.remove();
  });
}

/** Whether the violated check is one of the mutant's expected checks. */
export function isExpected({ expected }: Mutant, { check }: Found): boolean {
  return check !== null && expected.some((name) => check.startsWith(name));
}
