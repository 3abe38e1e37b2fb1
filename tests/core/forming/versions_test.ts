import { assertEquals } from "@std/assert";
import { heldVersions, withJoiner } from "../../../core/forming/versions.ts";

Deno.test("a joiner holds its version for ten seconds after its latest request", () => {
  const holds = withJoiner(withJoiner(withJoiner([], 1, 0), 2, 1_000), 1, 2_000);
  assertEquals([2_000, 10_999, 11_000, 12_000].map((now) => heldVersions(holds, now)), [[2, 1], [2, 1], [1], []]);
  assertEquals(withJoiner(holds, undefined, 11_000), [{ version: 1, until: 12_000 }]);
});
