/**
 * Every test is in one of three tiers, which says when it runs:
 *
 * | tier    | runs with                                     | marked by                                         |
 * | ------- | --------------------------------------------- | ------------------------------------------------- |
 * | quick   | `deno test`, `deno task test` and `.ci/run`   | nothing                                           |
 * | landing | `.ci/run`                                     | `landingTest`, `LANDING`, or `*_landing_test.ts`  |
 * | release | `.ci/run --all`                               | `releaseTest`, `RELEASE`, or `*_release_test.ts`  |
 *
 * If a test, its `describe` and its file name different tiers, the latest tier applies. The quick suites do not load the
 * files that have a tier in their name, so use such a name if a file is slow to load or imports an npm package.
 *
 * `RAFTFOLD_LONG=few` runs all tiers, and `RAFTFOLD_LONG=1` also runs all iterations (`times.ts`). `RAFTFOLD_TIERS=landing`
 * or `RAFTFOLD_TIERS=quick,landing` selects tiers. The report omits the tests of the other tiers.
 */
export const TIERS = ["quick", "landing", "release"] as const;

export type Tier = typeof TIERS[number];

/** The options that put a `Deno.test`, a `describe` or an `it` into a tier. */
export interface TierOptions {
  readonly tier: Tier;
  /** For the real `@std/testing`, which does not know `tier`. */
  readonly ignore: boolean;
}

const hasEnv = Deno.permissions.querySync({ name: "env" }).state === "granted";
const depth = hasEnv ? Deno.env.get("RAFTFOLD_LONG") : undefined;
const named = hasEnv ? Deno.env.get("RAFTFOLD_TIERS") : undefined;

/** Whether randomized and exhaustive tests run all their iterations. */
export const isFullRun: boolean = depth === "1";

const selected: readonly Tier[] = named
  ? named.split(",").map(parseTier)
  : isFullRun || depth === "few"
  ? TIERS
  : ["quick"];

/** Whether this run includes more than the quick tier. Only then may a test file look for installed programs. */
export const runsLongTests: boolean = selected.some((tier) => tier !== "quick");

/** Whether this run includes the release tier. */
export const runsReleaseTests: boolean = selected.includes("release");

export const runsAllTiers: boolean = TIERS.every((tier) => selected.includes(tier));

export const LANDING: TierOptions = { tier: "landing", ignore: !runsLongTests };

export const RELEASE: TierOptions = { tier: "release", ignore: !runsReleaseTests };

/** Registers a test that is too slow for the quick tier, or that depends on the machine. */
export function landingTest(name: string, fn: Deno.TestDefinition["fn"]): void {
  Deno.test(name, LANDING, fn);
}

/** Registers a test that is too slow for the landing tier. */
export function releaseTest(name: string, fn: Deno.TestDefinition["fn"]): void {
  Deno.test(name, RELEASE, fn);
}

/** Like `landingTest` or `releaseTest`, but ignores the tests unless this machine `canRun` them. */
export function testsIf(canRun: boolean, { tier }: TierOptions): typeof landingTest {
  const options: TierOptions = { tier, ignore: !canRun };
  return (name, fn) => Deno.test(name, options, fn);
}

/** The earliest tier that a file's tests can be in. */
export function tierOfFile(path: string): Tier {
  return TIERS.find((tier) => path.endsWith(`_${tier}_test.ts`)) ?? "quick";
}

export function latestTier(...tiers: readonly (Tier | undefined)[]): Tier {
  return TIERS.findLast((tier) => tiers.includes(tier)) ?? "quick";
}

/** The tier of the file that is registering its tests. A worker has no main module. */
let fileTier = tierOfFile(Deno.mainModule ?? "");

interface Declaration {
  readonly name?: string;
  readonly tier?: Tier;
  readonly ignore?: boolean;
}

/** The tests and steps of this isolate. One is omitted for its tier, and ignored if this machine cannot run it. */
export const declaredTests: {
  readonly name: string | undefined;
  readonly tier: Tier;
  readonly state: "runs" | "ignored" | "omitted";
}[] = [];

/** Applies this run's selection to a test that is being registered. Returns null if the report should omit the test. */
export function applySelection<Test extends Declaration>(test: Test): Test | null {
  // Without `RAFTFOLD_TIERS`, a file that is named on the command line runs whatever its name says.
  const tier = latestTier(test.tier, named ? fileTier : undefined);
  const state = !selected.includes(tier) ? "omitted" : test.ignore ? "ignored" : "runs";
  declaredTests.push({ name: test.name, tier, state });
  return state === "omitted" ? null : test;
}

/** Makes `describe` or `it` of the real `@std/testing` omit the tiers that are not selected, as the stand-ins do. */
export function withSelection(declare: (name: string, ...args: Declaration[]) => unknown): typeof declare {
  const select: typeof declare = (name, ...args) => {
    const isOmitted = args.at(0)?.tier !== undefined && applySelection({ ...args[0], name }) === null;
    return isOmitted ? undefined : declare(name, ...args);
  };
  return Object.assign(select, declare);
}

/** The variables that stop a child process from inheriting the selection, and thereby omitting its own tests. */
export const WITHOUT_SELECTION: Readonly<Record<string, string>> = named ? { RAFTFOLD_TIERS: "" } : {};

/** Registers the tests of several files in one isolate. */
export async function importTests(urls: readonly string[]): Promise<void> {
  for (const url of urls) {
    fileTier = tierOfFile(url);
    await import(url);
  }
}

function parseTier(name: string): Tier {
  const tier = TIERS.find((tier) => tier === name);
  if (tier === undefined) throw new Error(`RAFTFOLD_TIERS must list some of ${TIERS.join(", ")}, got "${name}".`);
  return tier;
}
