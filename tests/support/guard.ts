// Isolates tests from the user's environment variables, gives every test a timeout, and kills the processes that a test
// file leaves behind. deno.json has no settings for this, so the stand-ins in `std/` import this module, which makes it
// apply to a plain `deno test` too. It also applies the selection of tiers.
import { saveOmittedTests } from "./later_tiers.ts";
import { applySelection, declaredTests, isFullRun, runsAllTiers, runsLongTests } from "./tiers.ts";

/** Generous enough for the slowest release test on a busy machine. */
const LONG_TIMEOUT_MS = 600_000;
const TIMEOUT_MS = 120_000;

/** Variables that configure a node, a command or Deno's output, unlike those that configure the tests. */
const FOREIGN_VARIABLE = /^(RAFTFOLD_(?!(LONG|TIERS|AREAS|SEED|RUNS|MUTANTS|PICTURES|STD|COUNTS)$)|OTEL_|FORCE_COLOR$)/;
const LOOPBACK = "localhost,127.0.0.0/8,::1";

const hasEnv = Deno.permissions.querySync({ name: "env" }).state === "granted";

// A program that a test starts keeps the variables that the test gave it.
if (hasEnv && /(_test\.tsx?|\/suites\/\w+\.ts)$/.test(Deno.mainModule)) {
  for (const name of Object.keys(Deno.env.toObject())) if (FOREIGN_VARIABLE.test(name)) Deno.env.delete(name);
  // `fetch` sends even loopback requests to a proxy. The proxy stays set, because child processes may download packages.
  for (const name of ["NO_PROXY", "no_proxy"]) {
    const hosts = Deno.env.get("NO_PROXY") || Deno.env.get("no_proxy") || "";
    const all = hosts === "*" || hosts.includes(LOOPBACK) ? hosts : [LOOPBACK, hosts].filter(Boolean).join(",");
    Deno.env.set(name, all);
  }
}

const cleanups: (() => void)[] = [];

/** Calls `cleanup` when the current top-level test ends. The latest cleanup runs first. */
export function afterTest(cleanup: () => void): void {
  cleanups.push(cleanup);
}

if (hasEnv && /\/suites\/\w+\.ts$/.test(Deno.mainModule)) globalThis.addEventListener("unload", saveOmittedTests);

// Deno reports a file whose tests were all skipped as "ok".
globalThis.addEventListener("unload", () => {
  if (
    (runsAllTiers && isFullRun) || declaredTests.length === 0 || declaredTests.some(({ state }) => state === "runs")
  ) return;
  const root = new URL("../../", import.meta.url).href;
  if (!Deno.mainModule?.startsWith(root) || !/_test\.tsx?$/.test(Deno.mainModule)) return;
  const variable = runsAllTiers ? "RAFTFOLD_LONG=1" : "RAFTFOLD_TIERS=quick,landing,release";
  const command = `${variable} deno test -A ${Deno.mainModule.slice(root.length)}`;
  console.error(`No test of this file ran. To include slower tests, run: ${command}`);
});

const { test } = Deno;
Object.assign(Deno, { test: Object.assign(testWithTimeout, test) });

/** Accepts every overload of `Deno.test`. */
function testWithTimeout(...args: readonly (string | object)[]): void {
  const fields = args.map((arg) =>
    typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
  );
  const timeout = isFullRun || runsLongTests ? LONG_TIMEOUT_MS : TIMEOUT_MS;
  const definition = applySelection<Deno.TestDefinition>(Object.assign({ timeout }, ...fields));
  if (definition === null) return;
  const body = definition.fn;
  // Without a location, Deno would report every failure in this file.
  const location = /file:\S+_test\.ts:\d+:\d+/.exec(new Error().stack ?? "")?.[0];
  async function run(t: Deno.TestContext): Promise<void> {
    try {
      await body(t);
    } finally {
      for (const cleanup of cleanups.splice(0).reverse()) cleanup();
    }
  }
  const fn = Object.assign(run, { [Symbol.for("Deno.test.location")]: location });
  test({ ...definition, fn, name: definition.name ?? body.name });
}

const children = new Set<Deno.ChildProcess>();
const { spawn } = Deno.Command.prototype;
Deno.Command.prototype.spawn = function (this: Deno.Command): Deno.ChildProcess {
  const child = spawn.call(this);
  children.add(child);
  child.status.then(() => children.delete(child), () => {});
  return child;
};

globalThis.addEventListener("unload", () => signalChildren("SIGKILL"));

if (Deno.build.os !== "windows" && Deno.permissions.querySync({ name: "run" }).state === "granted") {
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    Deno.addSignalListener(signal, () => {
      // SIGTERM lets a child stop its own children. SIGCONT wakes a child that a test has paused.
      signalChildren("SIGTERM", "SIGCONT");
      setTimeout(() => {
        signalChildren("SIGKILL");
        Deno.kill(Deno.pid, "SIGKILL"); // The test runner intercepts Deno.exit().
      }, 2_000);
    });
  }
}

function signalChildren(...signals: readonly Deno.Signal[]): void {
  for (const child of children) {
    try {
      for (const signal of signals) child.kill(signal);
    } catch {
      // The child has already exited.
    }
  }
}
