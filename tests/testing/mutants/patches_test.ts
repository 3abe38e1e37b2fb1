// Checks that the mutants' patches still match the source.
import { assert, assertArrayIncludes, assertEquals, assertGreaterOrEqual, assertThrows } from "@std/assert";
import { testsThatNeed } from "../../support/permissions.ts";
import { applied } from "./copy.ts";
import { patchesOf } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { touchedBy } from "./touched.ts";

const test = testsThatNeed("read");

test("every patch matches the source exactly once and changes it", () => {
  for (const mutant of MUTANTS) {
    for (const { file, find, replace } of patchesOf(mutant)) {
      const text = Deno.readTextFileSync(new URL(`../../../${file}`, import.meta.url));
      assert(applied(text, file, find, replace) !== text, mutant.name);
    }
  }
});

test("a patch that matches never or twice is an error", () => {
  assertThrows(() => applied("a b a", "file.ts", "a", "c"), Error, "2 times");
  assertThrows(() => applied("a b a", "file.ts", "d", "c"), Error, "0 times");
  assertEquals(applied("a b a", "file.ts", "b", "c"), "a c a");
});

test("a change selects the mutants whose patched file, definition or detector it changes", () => {
  const names = (...changed: string[]): readonly string[] => touchedBy(changed).map(({ name }) => name);
  assertEquals(names("README.md"), []);
  assertEquals(names("effects/runtime/wire/frame.ts"), ["torn-tail-accepted"]);
  assertArrayIncludes(names("tests/core/election_rules_test.ts"), ["second-loss-lowers-the-bar"]);
  const caughtBy = (kind: string) => MUTANTS.filter(({ detector }) => detector.by === kind).map(({ name }) => name);
  assertArrayIncludes(names("effects/testing/sim/run_plan.ts"), caughtBy("simulator"));
  assertArrayIncludes(names("effects/testing/explore/search.ts"), caughtBy("model checker"));
  assertEquals(names("effects/testing/explore/search.ts").filter((name) => caughtBy("simulator").includes(name)), []);
  const lists = Array.from(Deno.readDirSync(new URL("list", import.meta.url)), ({ name }) => name);
  assertEquals(names(...lists.map((name) => `tests/testing/mutants/list/${name}`)).length, MUTANTS.length);
  assertEquals(names("tests/testing/mutants/register.ts").length, MUTANTS.length);
});

test("there are at least 45 mutants, with unique names and descriptions", () => {
  assertGreaterOrEqual(MUTANTS.length, 45);
  assertEquals(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
  assertEquals(new Set(MUTANTS.map(({ description }) => description)).size, MUTANTS.length);
});
