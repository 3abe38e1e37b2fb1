// Subsumption in the visited set of the linearizability search.
import { assertEquals } from "@std/assert";
import { VisitedSet } from "../../../effects/testing/history/visited_set.ts";

Deno.test("a state is added only once", () => {
  const visited = new VisitedSet();
  assertEquals([visited.add("a", []), visited.add("a", []), visited.add("b", [])], [true, false, true]);
});

Deno.test("a state subsumes those that used more open operations", () => {
  const visited = new VisitedSet();
  assertEquals(visited.add("a", [1, 2, 5]), true);
  assertEquals(visited.add("a", [1, 2, 3, 5]), false);
  assertEquals(visited.add("a", [2, 5]), true);
  assertEquals(visited.add("a", [1, 2, 5]), false, "the combination that stood for it is still stood for");
  assertEquals(visited.add("a", [1, 3]), true);
  assertEquals(visited.add("a", [0, 1, 3]), false);
  assertEquals(visited.add("a", []), true);
  assertEquals(visited.add("a", [1, 3]), false);
});

Deno.test("open operations are counted with multiplicity", () => {
  const visited = new VisitedSet();
  assertEquals(visited.add("a", [1, 1]), true);
  assertEquals(visited.add("a", [1, 2]), true);
  assertEquals(visited.add("a", [1, 1, 2]), false);
  assertEquals(visited.add("a", [1]), true);
});
