import { assertEquals, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import { attempt, describePlace, orThrow, Problem, reasonOf } from "../../effects/base/problem.ts";

const problem = new Problem("a.jsonl:3: no record.", { file: "a.jsonl", at: 3, unit: "line" });

Deno.test("attempt() returns the result as a Right and a thrown Problem as a Left", async () => {
  assertEquals(await attempt(() => 1)(), E.right(1));
  assertEquals(await attempt(() => Promise.resolve(2))(), E.right(2));
  assertStrictEquals(E.toUnion(await attempt(() => Promise.reject(problem))()), problem);
});

Deno.test("attempt() rethrows other exceptions", async () => {
  const defect = new TypeError("undefined is not a function");
  await assertRejects(attempt(() => Promise.reject(defect)), TypeError, defect.message);
});

Deno.test("orThrow() throws the problem itself", () => {
  assertEquals(orThrow(E.right(1)), 1);
  assertStrictEquals(assertThrows(() => orThrow(E.left(problem))), problem);
});

Deno.test("describePlace() writes a line as editors do, and a byte in words", () => {
  assertEquals(describePlace({ file: "a.jsonl", at: 12, unit: "line" }), "a.jsonl:12");
  assertEquals(describePlace({ file: "1.segment", at: 0, unit: "byte" }), "1.segment at byte 0");
});

Deno.test("reasonOf() returns the message of any thrown value", () => {
  assertEquals(reasonOf(new Error("too late")), "too late");
  assertEquals(reasonOf("too late"), "too late");
});
