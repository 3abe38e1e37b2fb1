/**
 * Every test is in one of three tiers, which says when it runs. A run includes all tiers up to its last one.
 *
 * | tier    | runs with         | marked by                                                             |
 * | ------- | ----------------- | --------------------------------------------------------------------- |
 * | quick   | `deno task test`  | nothing                                                               |
 * | landing | `.ci/run`         | `landingTest`, `LANDING`, `*_landing_test.ts`, or `slow_files.ts`     |
 * | release | `.ci/run --all`   | `releaseTest`, `RELEASE`, or `*_release_test.ts`                      |
 *
 * Pass `LANDING` and `RELEASE` to `tieredTest`, or to `describe` and `it` of `bdd.ts` in this directory. Those leave out
 * the tests of later tiers, whereas `Deno.test` and `@std/testing` know no tiers. The tier of a file only decides which
 * runs load it, so use such a name if a file is slow to load or imports an npm package.
 *
 * `RAFTFOLD_LONG=few` runs all tiers, and `RAFTFOLD_LONG=1` also runs all iterations (`times.ts`). `RAFTFOLD_TIERS=landing`
 * stops before the release tier.
 */
import { setTestTimeout } from "./guard.ts";
import { isSelected, omittedTests, runsLongTests, runsReleaseTests, type Tier } from "./selection.ts";

export { isFullRun, runsLongTests, runsReleaseTests, type Tier } from "./selection.ts";

/** The options that put a test or a step into a tier. */
export interface TierOptions {
  readonly tier: Tier;
  /** Keeps a function that knows no tiers from running the test too early. */
  readonly ignore: boolean;
}

export const LANDING: TierOptions = { tier: "landing", ignore: !runsLongTests };

export const RELEASE: TierOptions = { tier: "release", ignore: !runsReleaseTests };

/** Whether this run leaves out a test with these options. If so, the test is counted. */
export function omits({ tier = "quick" }: { readonly tier?: Tier }): boolean {
  if (!isSelected(tier)) omittedTests.push(tier);
  return !isSelected(tier);
}

type Body = Deno.TestDefinition["fn"];
type Options = Omit<Deno.TestDefinition, "fn" | "name"> & { readonly tier?: Tier };

/** Like `Deno.test`, for options that may have a tier. */
export function tieredTest(
  ...args: [definition: Deno.TestDefinition & Options] | [options: Options & { name: string }, fn: Body] | [
    name: string,
    options: Options,
    fn: Body,
  ]
): void {
  const { fn, timeout, ...options }: Deno.TestDefinition & Options = args.length === 3
    ? { ...args[1], name: args[0], fn: args[2] }
    : args.length === 2
    ? { ...args[0], fn: args[1] }
    : args[0];
  if (omits(options)) return;
  const run: Body = (t) => {
    if (timeout !== undefined) setTestTimeout(timeout);
    return fn(t);
  };
  // Without a location, Deno would report every failure in this file.
  const location = /file:\S+_test\.ts:\d+:\d+/.exec(new Error().stack ?? "")?.[0];
  Deno.test({ ...options, fn: Object.assign(run, { [Symbol.for("Deno.test.location")]: location }) });
}

/** Registers a test that is too slow for the quick tier, or that depends on the machine. */
export function landingTest(name: string, fn: Body): void {
  tieredTest(name, LANDING, fn);
}

/** Registers a test that is too slow for the landing tier. */
export function releaseTest(name: string, fn: Body): void {
  tieredTest(name, RELEASE, fn);
}

/** Like `landingTest` or `releaseTest`, but ignores the tests unless this machine `canRun` them. */
export function testsIf(canRun: boolean, { tier }: TierOptions): typeof landingTest {
  return (name, fn) => tieredTest(name, { tier, ignore: !canRun }, fn);
}
