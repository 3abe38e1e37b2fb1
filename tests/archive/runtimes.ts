// Finds the programs that the tests of the archive need.
import { runProcess } from "../support/process.ts";

const HAS_SQLITE = 'if (!("serialize" in require("node:sqlite").DatabaseSync.prototype)) process.exit(1)';

export function succeeds(program: string, ...args: readonly string[]): Promise<boolean> {
  return runProcess(program, args).then(({ success }) => success, () => false);
}

/** Whether Deno, Node or Bun is installed, in a version that runs a machine in SQLite. */
export async function hasRuntime(name: string): Promise<boolean> {
  return name === "Deno" || await succeeds(name.toLowerCase(), "-e", HAS_SQLITE);
}
