// The input of the launcher in `run_landing_test.ts`.
import "@std/assert";
import { RELEASE } from "../support/tiers.ts";
import { it } from "../support/bdd.ts";

Deno.test("passes", () => {});
Deno.test("needs a permission", () => void Deno.env.get("HOME"));
it("passes as a step", () => {});
it("passes in a later tier", RELEASE, () => {});
