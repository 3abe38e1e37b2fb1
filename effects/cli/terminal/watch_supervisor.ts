// Detects the exit of the supervising process, so that nodes are not left running as orphans.
//
// npm does not forward signals: killing `npx`, `npm start` or `npm run` leaves the program running. The same applies to
// the nodes of a `start` command that is killed.
import process from "node:process";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";

/** The environment variable with the supervising process's id. */
export const SUPERVISOR_PID_VARIABLE = "RAFTFOLD_STARTER";

const POLL_INTERVAL_MS = 500;
const NEEDED_PERMISSIONS = ["env", "read", "run"] as const;

/** The formats of `/proc/PID/stat`, and of the output of `runPs`. */
const PROC_STAT = /^\d+ \((?<name>.*)\) \S+ (?<parent>\d+) (?<group>\d+)/s;
const PS_LINE = /^\s*(?<parent>\d+)\s+(?<group>\d+)\s+(?<name>.*)/;

/** Calls `onExit` when the supervising process has exited. Returns a function that stops watching. */
export function watchSupervisor(onExit: () => void): () => void {
  const supervisor = findSupervisor();
  if (O.isNone(supervisor)) return () => {};
  const timer = setInterval(() => {
    if (processExists(supervisor.value)) return;
    clearInterval(timer);
    onExit();
  }, POLL_INTERVAL_MS);
  return () => clearInterval(timer);
}

function findSupervisor(): Option<number> {
  if (!NEEDED_PERMISSIONS.every(isGranted)) return O.none;
  const configuredPid = Number(Deno.env.get(SUPERVISOR_PID_VARIABLE));
  if (configuredPid > 0) return O.some(configuredPid);
  return Deno.env.has("npm_command") ? findNpmAncestor() : O.none;
}

function isGranted(name: typeof NEEDED_PERMISSIONS[number]): boolean {
  return Deno.permissions.querySync({ name }).state === "granted";
}

/** Finds the nearest npm ancestor in this process group. A process in a group of its own is meant to outlive npm. */
function findNpmAncestor(): Option<number> {
  let ownGroup: string | null = null;
  let pid = Deno.pid;
  while (pid > 1) {
    const info = processInfo(pid);
    if (info === undefined) return O.none;
    ownGroup ??= info.group;
    if (info.group !== ownGroup) return O.none;
    if (info.name.startsWith("npm")) return O.some(pid);
    pid = Number(info.parent);
  }
  return O.none;
}

/** Returns a process's parent, group and name, or undefined if it has exited or the platform cannot list processes. */
function processInfo(pid: number): Record<string, string> | undefined {
  try {
    if (Deno.build.os === "linux") return PROC_STAT.exec(Deno.readTextFileSync(`/proc/${pid}/stat`))?.groups;
    return PS_LINE.exec(runPs(pid))?.groups;
  } catch {
    return undefined;
  }
}

function runPs(pid: number): string {
  const { stdout } = new Deno.Command("ps", { args: ["-o", "ppid=,pgid=,command=", "-p", `${pid}`] }).outputSync();
  return new TextDecoder().decode(stdout);
}

function processExists(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return !(error instanceof Error && "code" in error && error.code === "ESRCH");
  }
}
