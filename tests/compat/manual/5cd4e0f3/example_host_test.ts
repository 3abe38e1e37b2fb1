// The data files and logs of docs/examples/host.ts in 0.10.0, and its flag --record.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { withStored } from "../../archive.ts";
import { machineProgram, raftfold, range } from "./world.ts";

const pathOf = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

// The nodes were killed after a restart, snapshots and two membership changes. The last line of node 2's file is torn.
const ARCHIVE = "5cd4e0f3/example-host.tar.br";

interface Stored {
  readonly voters: readonly number[];
  readonly pairs: Record<string, string>;
}

machineProgram("the example host opens its files, and continues its logs as one correct run", async (m) => {
  await withStored<Stored>(ARCHIVE, async (cwd, { pairs, voters }) => {
    m.slowDown();
    const ports = Object.fromEntries(range(4).map((id) => [`PORT_${id}`, m.peer(id).split(":")[1]]));
    const logSizes = (): number[] => voters.map((id) => statSync(`${cwd}/logs/node-${id}.jsonl`).size);
    const sizesBefore = logSizes();
    await using processes = new AsyncDisposableStack();
    for (const id of voters) {
      const program = [`--config=${pathOf("deno.json")}`, pathOf("docs/examples/host.ts"), `${id}`, "--record"];
      const env = { ...Deno.env.toObject(), ...ports, SNAPSHOT_EVERY: "5" };
      const child = spawn(Deno.execPath(), ["run", "-qA", ...program], { cwd, env, stdio: "ignore" });
      const exited = once(child, "close");
      processes.defer(async () => void (child.kill("SIGKILL"), await exited));
    }
    /** Repeats a request until it gets this answer. */
    function expect(id: number, path: string, init: RequestInit, answer: string): Promise<void> {
      return m.eventually(async () => {
        const response = await fetch(`http://${m.peer(id)}${path}`, init);
        assert.deepEqual([response.status, (await response.text()).trim()], [200, answer], path);
      });
    }

    for (const id of voters) {
      for (const [key, value] of Object.entries(pairs)) await expect(id, `/kv/${encodeURIComponent(key)}`, {}, value);
    }
    await expect(voters[0], "/kv", { method: "POST", body: "colour=red" }, "OK");
    await m.until(() => logSizes().every((size, i) => size > sizesBefore[i]));
    await processes.disposeAsync();

    const { code, out } = await raftfold("replay", "--json", `${cwd}/logs`);
    assert.equal(code, 0, out);
    assert.deepEqual(JSON.parse(out).recordings.map(({ joined }: { joined: string[] }) => joined.length), [4]);
  });
});
