// Queries Deno's permissions. Deno prompts the user for a permission that is missing, so an optional operation must ask
// here first, and skip itself instead. In Node and Bun, everything counts as granted.

function stateOf(permission: Deno.PermissionDescriptor): Deno.PermissionState {
  if (!("Deno" in globalThis)) return "granted";
  // Deno keeps about 400 bytes for each path that it is asked about, so a general permission answers for all paths.
  const { partial, state } = Deno.permissions.querySync({ name: permission.name });
  return state === "granted" && !partial ? state : Deno.permissions.querySync(permission).state;
}

function isGranted(permission: Deno.PermissionDescriptor): boolean {
  return stateOf(permission) === "granted";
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
  return stateOf({ name: "read", path }) === "prompt";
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

/** Whether all environment variables may be read without a prompt. */
export function mayReadEnvironment(): boolean {
  return isGranted({ name: "env" });
}

/** Whether the environment variable `variable` may be read without a prompt. */
export function mayReadVariable(variable: string): boolean {
  return isGranted({ name: "env", variable });
}

/** Whether `os.userInfo` may be called without a prompt. */
export function mayReadUser(): boolean {
  return isGranted({ name: "sys", kind: "uid" });
}
