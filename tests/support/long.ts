// Long tests run only with `RAFTFOLD_LONG=1`, which `deno task test:long` sets, or `RAFTFOLD_LONG=few`.
import { reachedFrom } from "../structure/cycles.ts";
import { isFullRun, isLongRun, keepOnly } from "./guard.ts";
import { isGranted } from "./permissions.ts";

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
  const tests = new URL("../", import.meta.url).href;
  const read = (file: string): string => Deno.readTextFileSync(new URL(file));
  const suites = Array.from(Deno.readDirSync(new URL(`${tests}suites`)), ({ name }) => read(`${tests}suites/${name}`));
  const files = [...reachedFrom(url, [tests])];
  const asks = (file: string): boolean =>
    !file.startsWith(`${tests}support/`) && /isThorough|runsLongTests|isLongRun|Deno\.uid/.test(read(file));
  return suites.some((suite) => suite.includes(`"../${url.slice(tests.length)}"`)) && !files.some(asks) &&
    !(isFull && files.includes(`${tests}support/times.ts`));
}

// `.ci/run` passes this argument, because another of its steps runs the quick tests.
if (Deno.args.includes("--without-quick") && isCoveredByQuickRun(Deno.mainModule, isFullRun)) {
  keepOnly(({ fn }) => LONG_BODIES.has(fn));
}
