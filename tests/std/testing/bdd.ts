// An offline stand-in for the part of `jsr:@std/testing/bdd` that the tests use. As in the real package, a top-level
// `describe` is one Deno test and everything inside it is a step.
type Options = Omit<Deno.TestStepDefinition, "name" | "fn">;
type Test = Deno.TestStepDefinition;
type Hook = () => void | Promise<void>;
type Body = (t: Deno.TestContext) => void | Promise<void>;
type Args<F> = [name: string, fn: F] | [name: string, options: Options, fn: F];
type HookName = "beforeAll" | "afterAll" | "beforeEach" | "afterEach";
type Suite = Record<HookName, Hook[]> & { readonly steps: Test[] };

/** The suites that are being declared, outermost first. */
const open: Suite[] = [];

/** Declares a suite. */
export function describe(...args: Args<() => void>): void {
  const { fn, ...options } = parse(args);
  const suite: Suite = { steps: [], beforeAll: [], afterAll: [], beforeEach: [], afterEach: [] };
  open.push(suite);
  try {
    const returned: unknown = fn();
    if (returned instanceof Promise) throw new Error("describe() must declare its tests synchronously");
  } finally {
    open.pop();
  }
  register({
    ...options,
    fn: (t) =>
      around(suite.beforeAll, suite.afterAll, async () => {
        for (const step of suite.steps) await t.step(step);
      }),
  });
}

/** Declares a test. */
export function it(...args: Args<Body>): void {
  const { fn, ...options } = parse(args);
  const suites = [...open];
  register({
    ...options,
    fn: (t) =>
      around(
        suites.flatMap((suite) => suite.beforeEach),
        suites.toReversed().flatMap((suite) => suite.afterEach),
        () => fn(t),
      ),
  });
}

describe.ignore = (...args: Args<() => void>): void => describe(args[0], { ignore: true }, parse(args).fn);
it.ignore = (...args: Args<Body>): void => it(args[0], { ignore: true }, parse(args).fn);

export const beforeAll = hook("beforeAll");
export const afterAll = hook("afterAll");
export const beforeEach = hook("beforeEach");
export const afterEach = hook("afterEach");

function hook(name: HookName): (fn: Hook) => void {
  return (fn) => {
    const suite = open.at(-1);
    if (suite === undefined) throw new Error(`${name}() must be called inside describe()`);
    suite[name].push(fn);
  };
}

function parse<F>(args: Args<F>): Options & { name: string; fn: F } {
  return args.length === 2 ? { name: args[0], fn: args[1] } : { ...args[1], name: args[0], fn: args[2] };
}

function register(test: Test): void {
  const suite = open.at(-1);
  if (suite === undefined) Deno.test(test);
  else suite.steps.push(test);
}

async function around(before: readonly Hook[], after: readonly Hook[], body: Hook): Promise<void> {
  for (const fn of before) await fn();
  try {
    await body();
  } finally {
    for (const fn of after) await fn();
  }
}
