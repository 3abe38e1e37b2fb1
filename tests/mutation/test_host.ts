// The process that runs tests against instrumented code. It loads the test files once, and then answers one request for
// each line of its input, so that a mutant costs only the tests that reach it.
import process from "node:process";
import { createInterface } from "node:readline";

export interface Request {
  readonly mutant?: string;
  /** The paths of the tests to run, such as "3/0/" for the first step of the fourth test. "" means all tests. */
  readonly tests: readonly string[];
  /** A mutant that is evaluated more often than this is in an endless loop. */
  readonly maxHits?: number;
  readonly wantsCoverage?: boolean;
}

/** How often each mutant was reached. */
export type Hits = Readonly<Record<string, number>>;

export interface Response {
  /** The first test that failed. */
  readonly failure?: { readonly test: string; readonly error: string };
  readonly coverage?: { readonly static: Hits; readonly perTest: Readonly<Record<string, Hits>> };
  readonly durationsMs?: Readonly<Record<string, number>>;
}

/** The global through which Stryker's instrumentation is controlled. */
const stryker: {
  activeMutant?: string;
  currentTestId?: string;
  hitCount?: number;
  hitLimit?: number;
  mutantCoverage?: Response["coverage"];
} = {};

interface Test {
  readonly name: string;
  readonly ignore?: boolean;
  fn(context: object): unknown;
}

const tests: Test[] = [];
const durationsMs: Record<string, number> = {};

/** Accepts every overload of `Deno.test` and of `step`. */
function toTest(args: readonly unknown[]): Test {
  const fields = args.map((arg) =>
    typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
  );
  return Object.assign({}, ...fields);
}

/** Runs the test at `path` if it contains the `wanted` test, or is part of it. */
async function run({ fn, ignore, name }: Test, path: string, wanted: string): Promise<boolean> {
  if (ignore || !(path.startsWith(wanted) || wanted.startsWith(path))) return true;
  const [outer, began] = [stryker.currentTestId, performance.now()];
  let steps = 0;
  stryker.currentTestId = path;
  await fn({ name, step: (...args: unknown[]) => run(toTest(args), `${path}${steps++}/`, wanted) });
  stryker.currentTestId = outer;
  durationsMs[path] = performance.now() - began;
  return true;
}

async function answer(request: Request): Promise<Response> {
  Object.assign(stryker, { activeMutant: request.mutant, hitCount: 0, hitLimit: request.maxHits });
  let test = "";
  try {
    if (tests.length === 0) { for (const file of Deno.args) await import(file); }
    for (test of request.tests) for (const [i, each] of tests.entries()) await run(each, `${i}/`, test);
  } catch (error) {
    return { failure: { test, error: request.mutant === undefined ? Deno.inspect(error) : "" } };
  }
  return request.wantsCoverage ? { coverage: stryker.mutantCoverage, durationsMs } : {};
}

const print = console.log;
console.log = console.info = () => {}; // The standard output carries the responses.
Object.assign(globalThis, { __stryker__: stryker });
const unused = { ignore() {}, beforeEach() {}, afterEach() {} };
Object.assign(Deno, { test: Object.assign((...args: unknown[]) => tests.push(toTest(args)), unused) });
for await (const line of createInterface({ input: process.stdin })) {
  print(JSON.stringify(await answer(JSON.parse(line))));
}
