// Ends the processes that a launcher such as `go run` has started. A process group would be simpler, but would take
// the program out of the reach of Ctrl-C.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import process from "node:process";
import * as O from "fp-ts/lib/Option.js";

/** Throws if the processes cannot be listed. */
export function killDescendants(pid: number): void {
  if (process.platform === "win32") return void execFileSync("taskkill", ["/pid", String(pid), "/t", "/f"]);
  const processes = listProcesses();
  const family = new Set([pid]);
  for (const member of family) {
    for (const [id, parent] of processes) if (parent === member) family.add(id);
  }
  family.delete(pid);
  for (const id of family) O.tryCatch(() => process.kill(id, "SIGKILL")); // it may have exited
}

/** The id of each process, and that of its parent. Containers often lack `ps`. */
function listProcesses(): readonly (readonly number[])[] {
  if (process.platform !== "linux") {
    const table = execFileSync("ps", ["-A", "-o", "pid=", "-o", "ppid="], { encoding: "utf8" });
    return table.split("\n").map((row) => row.trim().split(/\s+/).map(Number));
  }
  return readdirSync("/proc").filter((name) => /^\d+$/.test(name)).map((id) => {
    const status = O.toNullable(O.tryCatch(() => readFileSync(`/proc/${id}/status`, "utf8")));
    return [Number(id), Number(/^PPid:\s*(\d+)/m.exec(status ?? "")?.[1])];
  });
}
