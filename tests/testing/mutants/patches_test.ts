// Checks that the mutants' patches still match the source, and that their test files exist.
import { assert, assertEquals, assertGreaterOrEqual, assertThrows } from "@std/assert";
import { listTestFiles } from "../../structure/batches.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { applied } from "./copy.ts";
import { patchesOf } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";

const test = testsThatNeed("read");

test("every patch matches the source exactly once and changes it", () => {
  for (const mutant of MUTANTS) {
    for (const { file, find, replace } of patchesOf(mutant)) {
      const text = Deno.readTextFileSync(new URL(`../../../${file}`, import.meta.url));
      assert(applied(text, file, find, replace) !== text, mutant.name);
    }
  }
});

test("every test file that a mutant names exists", async () => {
  const files = new Set(await listTestFiles());
  const lost = MUTANTS.filter(({ detector }) => detector.by === "tests" && !files.has(detector.file));
  assertEquals(lost.map(({ name }) => name), []);
});

test("a patch that matches never or twice is an error", () => {
  assertThrows(() => applied("a b a", "file.ts", "a", "c"), Error, "2 times");
  assertThrows(() => applied("a b a", "file.ts", "d", "c"), Error, "0 times");
  assertEquals(applied("a b a", "file.ts", "b", "c"), "a c a");
});

test("there are at least 45 mutants, with unique names and descriptions", () => {
  assertGreaterOrEqual(MUTANTS.length, 45);
  assertEquals(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length);
  assertEquals(new Set(MUTANTS.map(({ description }) => description)).size, MUTANTS.length);
});
