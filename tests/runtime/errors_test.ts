import { assert, assertEquals, assertLess, assertNotMatch } from "@std/assert";
import manifest from "../../deno.json" with { type: "json" };
import { Problem, StartFailure, StoreError } from "../../effects/mod.ts";
import { errorFields, summarizeError } from "../../effects/base/logging/error_fields.ts";
import { StoreError as CopiedError } from "../../effects/embedded/replicate/store_error.ts?copy";
import { landingTest } from "../support/tiers.ts";

Deno.test("instanceof recognizes an error of another copy, but not as a sibling or a subclass", () => {
  class OwnError extends StoreError {}
  const classesOf = (value: unknown) =>
    [Problem, StoreError, StartFailure, OwnError].filter((one) => value instanceof one);
  assert(CopiedError !== StoreError, "the module must be loaded twice");
  assertEquals(classesOf(new CopiedError("Timeout", "")), [Problem, StoreError]);
  assertEquals(classesOf(new OwnError("Timeout", "")), [Problem, StoreError, OwnError]);
  assertEquals([null, 1, new Error(), Object.create(null), { name: "StoreError" }].flatMap(classesOf), []);
});

landingTest("every exported error class is recognized across copies", async () => {
  const modules = await Promise.all(
    Object.values(manifest.exports).filter((path) => path.endsWith("mod.ts")).map((path) => import(`../../${path}`)),
  );
  const classes = modules.flatMap(Object.values).filter((value) => value?.prototype instanceof Error);
  assertLess(10, classes.length);
  assertEquals(classes.filter(({ name, prototype }) => !prototype[Symbol.for(`raftfold.error.${name}`)]), []);
});

Deno.test("any thrown value is described within bounds, without the credentials of a URL", () => {
  const cyclic = new Error("outer", { cause: new AggregateError([new Error("first"), { message: "second" }], "both") });
  Object(cyclic.cause).cause = cyclic;
  assertEquals([cyclic, undefined, Object.create(null), new TypeError()].map(summarizeError), [
    "outer: both: first: second",
    "undefined",
    "unknown error",
    "TypeError",
  ]);
  assertLess(summarizeError("x".repeat(10_000)).length, 400);
  const refused = new Error("Cannot reach postgres://app:hunter2@db/shop");
  assertNotMatch(JSON.stringify([errorFields(refused), summarizeError(refused)]), /hunter2/);
});
