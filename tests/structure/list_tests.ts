// Prints the tests that the selected tiers would run, as one line of JSON. It runs none of them: this program takes the
// place of the test runner.
import { isSelected, type Tier, tierOfFile } from "../support/selection.ts";
import { listTestFiles } from "./batches.ts";

/** A test with the file that has registered it. */
export interface ListedTest {
  readonly name: string;
  readonly tier?: Tier;
}

const listed: ListedTest[] = [];
let file = "";

/** Accepts every overload of `Deno.test`. */
function list(...args: readonly unknown[]): void {
  const { ignore, name, tier } = Object.assign({}, ...args.map((arg) => typeof arg === "string" ? { name: arg } : arg));
  if (!ignore) listed.push({ name: `${file}: ${name}`, tier });
}

Object.assign(Deno, { test: Object.assign(list, Deno.test) });
for (file of await listTestFiles()) {
  if (isSelected(tierOfFile(file))) await import(new URL(`../../${file}`, import.meta.url).href);
}
console.log(JSON.stringify(listed));
Deno.exit();
