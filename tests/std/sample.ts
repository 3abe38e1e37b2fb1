// The input of the launcher in `run_landing_test.ts`.
import "@std/assert";

Deno.test("passes", () => {});
Deno.test("needs a permission", () => void Deno.env.get("HOME"));
