// With the smallest budget, a node serves many busy clients of one kind, refuses none, and stays within the budget.
import { assertEquals, assertLessOrEqual } from "@std/assert";
import { releaseTest } from "../../support/tiers.ts";
import { BUDGET_MIB, LOADS, measure } from "./busy_clients.ts";

for (const load of Deno.build.os === "linux" ? Object.keys(LOADS) : []) {
  releaseTest(`a node stays within its budget under ${load}`, async () => {
    const { failed, follower, leader } = await measure(load);
    assertEquals(failed, 0);
    assertLessOrEqual(Math.max(follower, leader), BUDGET_MIB);
  });
}
