// Makes a new directory private on Windows, which ignores modes, and lets a directory inherit its parent's permissions.
import childProcess from "node:child_process";
import { resolve } from "node:path";
import process from "node:process";
import { mayRun } from "./permissions.ts";

/** The well-known ids of a file's owner, of the system and of the administrators. Their names depend on the language. */
const ALLOWED = ["S-1-3-4", "S-1-5-18", "S-1-5-32-544"];

/** Full control, which files and subdirectories inherit. */
const RIGHTS = "(OI)(CI)F";

/** Replaces the inherited permissions of `directory`. Only the program `icacls` can do that, which Deno may forbid. */
export function restrictOnWindows(directory: string): void {
  if (!mayRun("icacls")) return;
  const grants = ALLOWED.map((id) => `*${id}:${RIGHTS}`);
  const args = [resolve(directory), "/inheritance:r", "/grant:r", ...grants];
  const { error, status } = childProcess.spawnSync("icacls", args, { stdio: "ignore", windowsHide: true });
  if (status === 0) return;
  process.emitWarning(
    `Other users may be able to read ${directory}, because icacls failed (${error?.message ?? status}).`,
  );
}
