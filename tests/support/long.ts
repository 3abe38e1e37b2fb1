// Long tests run only with `RAFTFOLD_LONG=1`, which `deno task test:long` sets, or `RAFTFOLD_LONG=few`.
import { reachedFrom } from "../structure/cycles.ts";
import { isFullRun, isLongRun, keepOnly } from "./guard.ts";
import { isGranted } from "./permissions.ts";

const TESTS = new URL("../", import.meta.url).href;

/** Whether this run includes the long tests. */
export const isThorough: boolean = isLongRun;

/** Whether this run includes the long tests and grants their permissions. */
export const runsLongTests: boolean = isThorough && isGranted("read", "write", "run", "env", "net");

type TestBody = Deno.TestDefinition["fn"];

const LONG_BODIES = new WeakSet<TestBody>();

/** Registers a test that is slow or depends on the machine: on its load or on installed programs. */
export function longTest(name: string, fn: TestBody): void {
  Deno.test(longDefinition(name, fn));
}

/** The argument of `Deno.test` for a long test. */
export function longDefinition(name: string, fn: TestBody): Deno.TestDefinition {
  LONG_BODIES.add(fn);
  return { name, fn, ignore: !runsLongTests };
}

/**
 * Whether a quick run covers every test of the file except its long ones. That holds if a suite loads the file, and neither
 * it nor its helpers ask which kind of run this is, or which user runs it.
 */
export function isCoveredByQuickRun(url: string, isFull: boolean): boolean {
  const files = [...reachedFrom(url, [TESTS])];
  const asks = (file: string): boolean =>
    !file.startsWith(`${TESTS}support/`) && /isThorough|runsLongTests|isLongRun|Deno\.uid/.test(read(file));
  return isInQuickSuite(url) && !files.some(asks) &&
    !(isFull && files.includes(`${TESTS}support/times.ts`));
}

/** Whether one of `tests/suites` imports the test file. */
export function isInQuickSuite(url: string): boolean {
  const suites = Array.from(Deno.readDirSync(new URL(`${TESTS}suites`)), ({ name }) => read(`${TESTS}suites/${name}`));
  return suites.some((suite) => suite.includes(`"../${url.slice(TESTS.length)}"`));
}

function read(url: string): string {
  return Deno.readTextFileSync(new URL(url));
}

/** Registers the tests of the files, except those that a quick run covers. `.ci/run` has another step for these. */
export async function importLongTests(urls: readonly string[]): Promise<void> {
  for (const url of urls) {
    const isCovered = isCoveredByQuickRun(url, isFullRun);
    keepOnly(({ fn }) => !isCovered || LONG_BODIES.has(fn));
    await import(url);
  }
}
