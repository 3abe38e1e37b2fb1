// Deno prompts for a permission that is missing, which optional reads must avoid.

/** Whether reading `path` is allowed without a prompt. */
export function mayRead(path: string): boolean {
  return !("Deno" in globalThis) || Deno.permissions.querySync({ name: "read", path }).state === "granted";
}
