// Ends the child processes of a fuzzed program that hangs, on Linux, macOS and Windows.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import { orNull } from "../../base/or_null.ts";

/**
 * Ends the processes that a launcher such as `go run` has started. A process group would be simpler, but would take
 * the program out of the reach of Ctrl-C. Throws if the processes cannot be listed.
 */
export function killDescendants(pid: number): void {
  if (process.platform === "win32") {
    execFileSync("taskkill", ["/pid", String(pid), "/t", "/f"]);
    return;
  }
  const processes = listProcesses();
  const family = new Set([pid]);
  for (const member of family) {
    for (const [id, parent] of processes) if (parent === member) family.add(id);
  }
  family.delete(pid);
  for (const id of family) orNull(() => process.kill(id, "SIGKILL")); // it may have exited
}

/** The id of each process, and that of its parent. Containers often lack `ps`. */
function listProcesses(): readonly (readonly number[])[] {
  if (process.platform !== "linux") {
    const table = execFileSync("ps", ["-A", "-o", "pid=", "-o", "ppid="], { encoding: "utf8" });
    return table.split("\n").map((row) => row.trim().split(/\s+/).map(Number));
  }
  return readdirSync("/proc").filter((name) => /^\d+$/.test(name)).map((id) => {
    const status = orNull(() => readFileSync(`/proc/${id}/status`, "utf8"));
    return [Number(id), Number(/^PPid:\s*(\d+)/m.exec(status ?? "")?.[1])];
  });
}
