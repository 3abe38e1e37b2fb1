import { assertEquals } from "@std/assert";
import { fileURLToPath } from "node:url";
import { releaseTest } from "../support/tiers.ts";
import { tempDirectory } from "../support/directory.ts";
import { runDeno } from "../support/process.ts";

const SOURCE = `export const UNIT = "ms";
export function larger(a: number, b: number): number {
  // Stryker disable next-line EqualityOperator: equal values give the same result
  return a > b ? a : b;
}
// Stryker disable next-line all
export const UNTESTED = "x";`;

const TEST = `import { larger, UNIT } from "./code.ts";
Deno.test("larger", () => {
  if (larger(1, 2) + larger(4, 3) + UNIT !== "6ms") throw new Error("wrong");
});`;

releaseTest("the mutation task counts a mutant as equivalent only if it survives and has a reason", async () => {
  const directory = Deno.realPathSync(tempDirectory());
  Deno.writeTextFileSync(`${directory}/code.ts`, SOURCE);
  Deno.writeTextFileSync(`${directory}/code_test.ts`, TEST);
  const [args, cwd] = [["task", "mutate", "--json", directory], fileURLToPath(new URL("../../", import.meta.url))];
  const { code, stdout } = await runDeno(args, { cwd });
  const { equivalent, killed, survivors } = JSON.parse(stdout);
  assertEquals([code, killed, equivalent, survivors.length, survivors[0].original], [1, 5, 1, 1, '"x"']);
});
