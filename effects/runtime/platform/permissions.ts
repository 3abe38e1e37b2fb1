// Deno prompts for a permission that is missing, which optional operations must avoid.

function isGranted(permission: Deno.PermissionDescriptor): boolean {
  return !("Deno" in globalThis) || Deno.permissions.querySync(permission).state === "granted";
}

/** Whether reading `path` is allowed without a prompt. */
export function mayRead(path: string): boolean {
  return isGranted({ name: "read", path });
}

/** Whether writing `path` is allowed without a prompt. */
export function mayWrite(path: string): boolean {
  return isGranted({ name: "write", path });
}

/** Whether reading `path` would prompt, instead of succeeding or failing at once. */
export function promptsToRead(path: string): boolean {
  return "Deno" in globalThis && Deno.permissions.querySync({ name: "read", path }).state === "prompt";
}

/** Whether the network permission covers the Unix socket at `path`. */
export function mayUseSocket(path: string): boolean {
  return isGranted({ name: "net", host: `unix:${path}` });
}

/** Whether signals may be sent to other processes without a prompt. */
export function maySignal(): boolean {
  return isGranted({ name: "run" });
}

/** Whether the program `command` may be started without a prompt. */
export function mayRun(command: string): boolean {
  return isGranted({ name: "run", command });
}

/** Whether the environment variable `variable` may be read without a prompt. */
export function mayReadVariable(variable: string): boolean {
  return isGranted({ name: "env", variable });
}
