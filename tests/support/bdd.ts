// `@std/testing/bdd` for files with suites or steps of later tiers, which these functions leave out of the report.
import * as bdd from "@std/testing/bdd";
import { omits, type Tier } from "./tiers.ts";

export * from "@std/testing/bdd";

type Options = Omit<Deno.TestStepDefinition, "fn" | "name"> & { readonly tier?: Tier };
type Arguments<Body> = [name: string, fn: Body] | [name: string, options: Options, fn: Body];

export function describe(...args: Arguments<() => void>): void {
  if (args.length === 2) bdd.describe(...args);
  else if (!omits(args[1])) bdd.describe(...args);
}

export function it(...args: Arguments<(t: Deno.TestContext) => void | Promise<void>>): void {
  if (args.length === 2) bdd.it(...args);
  else if (!omits(args[1])) bdd.it(...args);
}
