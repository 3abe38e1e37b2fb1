/**
 * Tests that need a permission. `deno task test` grants them all; a bare `deno test` grants none, and lists such tests as
 * ignored.
 *
 * @module
 */
import "./guard.ts";

/** What a test may need; of the network, this machine is enough. */
export type Permission = "read" | "write" | "run" | "env" | "net";

/** Whether this run grants all of `needs`. */
export function isGranted(...needs: readonly Permission[]): boolean {
  return needs.every((name) => {
    const wanted = name === "net" ? { name, host: "127.0.0.1" } as const : { name };
    return Deno.permissions.querySync(wanted).state === "granted";
  });
}

/**
 * `Deno.test`, or where this run does not grant all of `needs`, `Deno.test.ignore`. It is no function around them, because
 * Deno names the file that calls `Deno.test` when a test fails.
 */
export function testsThatNeed(
  ...needs: readonly Permission[]
): (name: string, fn: (t: Deno.TestContext) => void | Promise<void>) => void {
  return isGranted(...needs) ? Deno.test : Deno.test.ignore;
}
