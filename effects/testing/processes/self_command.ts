// Starts the raftfold CLI in a child process, whether it runs from source, JSR, a bundle or a compiled executable.
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { BadInput } from "../../base/input/bad_input.ts";

/** Whether a bundler has merged this module into another file. */
const isBundled: boolean = isBundle(import.meta.url);

/** How the current process was started. */
export interface Launch {
  readonly execPath: string;
  /** The URL of this module, or of the bundle that contains it. */
  readonly moduleUrl: string;
  /** Whether `execPath` was built by `deno compile`. */
  readonly standalone: boolean;
  readonly args: readonly string[];
}

/** The executable and the arguments that precede a CLI command. */
export function selfCommand(): readonly string[] {
  const { args, build: { standalone } } = Deno;
  const launch = { execPath: Deno.execPath(), moduleUrl: import.meta.url, standalone, args };
  return selfCommandFor(launch, lockFlags());
}

/** The tasks of a clone run in its root with its lock file. Deno does not pass that on to child processes. */
function lockFlags(): readonly string[] {
  const path = resolve("deno.lock");
  const isInClone = !isBundled && pathToFileURL(path).href === new URL("../../../deno.lock", import.meta.url).href;
  const mayRead = Deno.permissions.querySync({ name: "read", path }).state === "granted";
  return isInClone && mayRead && existsSync(path) ? [`--lock=${path}`, "--frozen"] : [];
}

/** {@linkcode selfCommand} for a given launch. */
export function selfCommandFor(
  { args, execPath, moduleUrl, standalone }: Launch,
  flags: readonly string[] = [],
): readonly string[] {
  const isSingleFile = standalone || isBundle(moduleUrl);
  // A wrapper that calls `main` with fixed arguments would spawn copies of itself without end.
  if (isSingleFile && args[0] !== "start") {
    throw new BadInput("Cannot start a child process: a bundled or compiled program must pass Deno.args to main().");
  }
  if (standalone) return [execPath];
  const cli = isSingleFile ? moduleUrl : new URL("../../cli.ts", moduleUrl).href;
  // Use the global cache: processes that start together would contend for the lock on node_modules.
  return [execPath, "run", "--quiet", "--node-modules-dir=none", "--allow-all", ...flags, cli];
}

function isBundle(moduleUrl: string): boolean {
  return !moduleUrl.endsWith("/processes/self_command.ts");
}
