// Prints the names of the tests and steps that the selected tiers would run, as one line of JSON. It runs none of them.
import "../support/guard.ts";
import { declaredTests, importTests, runsLongTests, tierOfFile } from "../support/tiers.ts";
import { listTestFiles } from "./batches.ts";

const names: string[] = [];
for (const path of await listTestFiles()) {
  // The quick suites do not load the other files.
  if (!runsLongTests && tierOfFile(path) !== "quick") continue;
  await importTests([new URL(`../../${path}`, import.meta.url).href]);
  names.push(...declaredTests.splice(0).filter(({ state }) => state === "runs").map(({ name }) => `${path}: ${name}`));
}
console.log(JSON.stringify(names));
Deno.exit();
