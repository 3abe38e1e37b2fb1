// Tests that need a permission. `deno task test` grants them all; `deno test PATH` grants none, and lists such tests as
// ignored.
import "./guard.ts";

/** A permission that a test needs. "net" means loopback. */
export type Permission = "read" | "write" | "run" | "env" | "net";

/** Whether this run grants all of `needs`. */
export function isGranted(...needs: readonly Permission[]): boolean {
  return needs.every((name) => {
    const wanted = name === "net" ? { name, host: "127.0.0.1" } as const : { name };
    return Deno.permissions.querySync(wanted).state === "granted";
  });
}

/** Returns `Deno.test`, or `Deno.test.ignore` if a permission is missing. */
export function testsThatNeed(
  ...needs: readonly Permission[]
): (name: string, fn: (t: Deno.TestContext) => void | Promise<void>) => void {
  return isGranted(...needs) ? Deno.test : Deno.test.ignore;
}
