import { assertEquals } from "@std/assert";
import { growing, type Resource, RESOURCES, type Usage } from "./growth.ts";

function rounds(resource: Resource, values: readonly number[]): readonly Usage[] {
  return values.map((value) => ({
    heap: 0,
    resident: 0,
    disk: 0,
    descriptors: 0,
    timers: 0,
    listeners: 0,
    [resource]: value,
  }));
}

Deno.test("the soak reports steady growth, even after one drop", () => {
  for (const resource of RESOURCES) assertEquals(growing(rounds(resource, [9e6, 0, 3e6, 6e6])), [resource]);
  assertEquals(growing(rounds("descriptors", [1, 2, 3, 4])), ["descriptors"]);
});

Deno.test("the soak accepts a warm-up and a single jump, but not too few rounds", () => {
  assertEquals(growing(rounds("heap", [0, 1e6, 2e6, 2e6, 3e6, 3e6])), []);
  assertEquals(growing(rounds("heap", [0, 0, 0])), RESOURCES);
});

Deno.test("rounds in which the heap collapses do not count as flat", () => {
  assertEquals(growing(rounds("heap", [9e6, 7e6, 5e6, 5.1e6])), ["heap"]);
  assertEquals(growing(rounds("heap", [9e6, 7e6, 5e6, 5e6, 5e6])), []);
});
