/**
 * Gives every test a timeout and kills the processes that a test file leaves behind. deno.json has no setting for
 * either, so the stand-ins in `std/` import this module, which makes it apply to a plain `deno test` too.
 *
 * @module
 */

/** Generous enough for the slowest long test on a busy machine. */
const LONG_TIMEOUT_MS = 600_000;
const TIMEOUT_MS = 120_000;

/** Whether this run includes the long tests. */
export const isLongRun: boolean = Deno.permissions.querySync({ name: "env" }).state === "granted" &&
  Deno.env.get("RAFTFOLD_LONG") === "1";

const { test } = Deno;
Object.assign(Deno, { test: Object.assign(testWithTimeout, test) });

/** Accepts every overload of `Deno.test`. */
function testWithTimeout(...args: readonly (string | object)[]): void {
  const fields = args.map((arg) =>
    typeof arg === "string" ? { name: arg } : typeof arg === "function" ? { fn: arg } : arg
  );
  const definition: Deno.TestDefinition = Object.assign(
    { timeout: isLongRun ? LONG_TIMEOUT_MS : TIMEOUT_MS },
    ...fields,
  );
  // Without a location, Deno would report every failure in this file.
  const location = /file:\S+_test\.ts:\d+:\d+/.exec(new Error().stack ?? "")?.[0];
  const fn = Object.assign(definition.fn, { [Symbol.for("Deno.test.location")]: location });
  test({ ...definition, fn, name: definition.name ?? fn.name });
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
