import { assertEquals } from "@std/assert";
import plugin from "./assertions.ts";

const HERE = `${import.meta.dirname}/`;

function objections(file: string, code: string): readonly string[] {
  return Deno.lint.runPlugin(plugin, file, code).map(({ id }) => id);
}

Deno.test("the linter rejects assertions that hide the actual value", () => {
  for (
    const code of [
      "assert(a > 1);",
      "assertFalse(a);",
      "for (const a of b) assert(\n  a,\n);",
      "assertEquals(a > 1, true);",
    ]
  ) {
    assertEquals(objections(`${HERE}a_test.ts`, code), ["tests/say-what-was-seen"], code);
    assertEquals(objections(`${HERE}helper.ts`, code), ["tests/say-what-was-seen"], code);
    assertEquals(objections(`${HERE}../../core/a.ts`, code), [], code);
  }
  for (
    const code of [
      "assert(a > 1, `${a}`);",
      "assertGreater(a, 1);",
      "fc.assert(a, { seed: 1 });",
      "assertExists(a);",
      "assertEquals(a.b, true);",
    ]
  ) {
    assertEquals(objections(`${HERE}a_test.ts`, code), [], code);
  }
});

Deno.test("a property without a seed is refused in tests", () => {
  for (const code of ["fc.assert(a);", "fc.assert(a, { numRuns: 5 });"]) {
    assertEquals(objections(`${HERE}a_test.ts`, code), ["tests/seed-properties"], code);
  }
  assertEquals(objections(`${HERE}a_test.ts`, "fc.assert(a, { numRuns: 5, seed: 2 });"), []);
});
