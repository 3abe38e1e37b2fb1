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

/** Calls `gone` when the supervising process has exited. Returns a function that stops watching. */
export function watchSupervisor(gone: () => void): () => void {
  const starter = findSupervisor();
  if (O.isNone(starter)) return () => {};
  const timer = setInterval(() => {
    if (processExists(starter.value)) return;
    clearInterval(timer);
    gone();
  }, POLL_INTERVAL_MS);
  return () => clearInterval(timer);
}

function findSupervisor(): Option<number> {
  if (!["env", "read", "run"].every((name) => isGranted(name as "env" | "read" | "run"))) return O.none;
  const named = Number(Deno.env.get(SUPERVISOR_PID_VARIABLE));
  if (named > 0) return O.some(named);
  return Deno.env.has("npm_command") ? findNpmAncestor() : O.none;
}

function isGranted(name: "env" | "read" | "run"): boolean {
  return Deno.permissions.querySync({ name }).state === "granted";
}

/** Finds the nearest npm ancestor in this process group. A process in a group of its own is meant to outlive npm. */
function findNpmAncestor(): Option<number> {
  let own: string | null = null;
  for (let at = Deno.pid; at > 1;) {
    const found = processInfo(at);
    if (found === undefined) return O.none;
    own ??= found.group;
    if (found.group !== own) return O.none;
    if (found.name.startsWith("npm")) return O.some(at);
    at = Number(found.parent);
  }
  return O.none;
}

/** Returns a process's parent, group and name, or undefined if it has exited or the platform cannot list processes. */
function processInfo(pid: number): Record<string, string> | undefined {
  const [pattern, read] = Deno.build.os === "linux"
    ? [
      /^\d+ \((?<name>.*)\) \S+ (?<parent>\d+) (?<group>\d+)/s,
      () => Deno.readTextFileSync(`/proc/${pid}/stat`),
    ] as const
    : [/^\s*(?<parent>\d+)\s+(?<group>\d+)\s+(?<name>.*)/, () => runPs(pid)] as const;
  try {
    return pattern.exec(read())?.groups;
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
