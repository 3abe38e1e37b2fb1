// Makes a new directory private on Windows, which ignores modes, and lets a directory inherit its parent's permissions.
import childProcess from "node:child_process";
import os from "node:os";
import { resolve } from "node:path";
import process from "node:process";
import { reasonOf } from "../reason.ts";
import { mayReadUser, mayRun } from "./permissions.ts";

/** The well-known ids of a file's owner, of the system and of the administrators. Their names depend on the language. */
const ALLOWED = ["*S-1-3-4", "*S-1-5-18", "*S-1-5-32-544"];

/** Full control, which files and subdirectories inherit. */
const RIGHTS = "(OI)(CI)F";

/** Replaces the inherited permissions of `directory`, or warns. Only the program `icacls` can do that. */
export function restrictOnWindows(directory: string): void {
  try {
    restrict(resolve(directory));
  } catch (error) {
    process.emitWarning(`Other users may be able to read ${directory}, because ${reasonOf(error)}.`);
  }
}

function restrict(directory: string): void {
  if (!mayRun("icacls") || !mayReadUser()) {
    throw new Error("Deno needs --allow-run=icacls and --allow-sys=uid to make a new directory private");
  }
  // The administrators own what an elevated process creates, so the owner's rights alone would lock its user out later.
  const grants = [os.userInfo().username, ...ALLOWED].map((user) => `${user}:${RIGHTS}`);
  const args = [directory, "/inheritance:r", "/grant:r", ...grants];
  const { error, status } = childProcess.spawnSync("icacls", args, { stdio: "ignore", windowsHide: true });
  if (status !== 0) throw new Error(`icacls failed (${error?.message ?? status})`);
}
