// Isolates tests from the user's environment variables, gives every test a timeout, and kills the processes that a test
// file leaves behind. deno.json has no settings for this. The suites and the helpers in this directory import this module.
import { signalChildren } from "./children.ts";
import { saveOmittedTests } from "./later_tiers.ts";
import { isFullRun, omittedTests, runsLongTests } from "./selection.ts";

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

let timer: ReturnType<typeof setTimeout> | undefined;
let hasRunTest = false;

/** Fails the current test, and with it the rest of its file, unless it ends within `ms`. */
export function setTestTimeout(ms: number): void {
  clearTimeout(timer);
  timer = setTimeout(() => {
    throw new Error(`The test has not ended within ${ms / 1000} s.`);
  }, ms);
  Deno.unrefTimer(timer);
}

Deno.test.beforeEach(() => {
  hasRunTest = true;
  setTestTimeout(isFullRun || runsLongTests ? LONG_TIMEOUT_MS : TIMEOUT_MS);
});

Deno.test.afterEach(() => {
  clearTimeout(timer);
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
});

// Deno reports a file whose tests were all left out as "ok".
globalThis.addEventListener("unload", () => {
  const root = new URL("../../", import.meta.url).href;
  if (hasRunTest || omittedTests.length === 0) return;
  if (!Deno.mainModule?.startsWith(root) || !/_test\.tsx?$/.test(Deno.mainModule)) return;
  const command = `RAFTFOLD_LONG=few deno test -A ${Deno.mainModule.slice(root.length)}`;
  console.error(`No test of this file ran. To include slower tests, run: ${command}`);
});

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
