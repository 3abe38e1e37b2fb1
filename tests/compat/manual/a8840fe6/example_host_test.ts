// The commands and data files of docs/examples/host.ts in 0.9.0. Its class is not frozen, because users copy it.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { withStored } from "../../archive.ts";
import { machineProgram, range } from "./world.ts";

const pathOf = (path: string): string => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));

// Nodes 1, 2 and 4 are the voters. They were killed, and the last line of node 2's file is torn.
const ARCHIVE = "a8840fe6/example-host.tar.br";

machineProgram("the example host opens its files, serves its routes, and changes its members", async (m) => {
  await withStored<Record<string, string>>(ARCHIVE, async (cwd, pairs) => {
    m.slowDown();
    const addresses = [...range(4).map((id) => m.peer(id)), m.http(1)];
    const ports = Object.fromEntries(addresses.map((address, i) => [`PORT_${i + 1}`, address.split(":")[1]]));
    await using processes = new AsyncDisposableStack();
    function start(id: number, ...flags: string[]): void {
      const args = [
        "run",
        "-qA",
        `--config=${pathOf("deno.json")}`,
        pathOf("docs/examples/host.ts"),
        `${id}`,
        ...flags,
      ];
      const env = { ...Deno.env.toObject(), ...ports, SNAPSHOT_EVERY: "5" };
      const child = spawn(Deno.execPath(), args, { cwd, env, stdio: "ignore" });
      const exited = once(child, "close");
      processes.defer(async () => void (child.kill("SIGKILL"), await exited));
    }
    /** Repeats a request, as `curl -L` sends it, until it gets this answer. */
    function expect(id: number, request: string, answer: [status: number, text: string]): Promise<void> {
      const [method, path, body] = request.split(" ");
      return m.eventually(async () => {
        const response = await fetch(`http://${addresses[id - 1]}${path}`, { method, body });
        assert.deepEqual([response.status, (await response.text()).trim()], answer, request);
      });
    }

    for (const id of [1, 2, 4]) start(id);
    for (const [key, value] of Object.entries(pairs)) await expect(2, `GET /kv/${key}`, [200, value]);
    await expect(1, "GET /kv/absent", [404, "NotFound"]);
    await expect(4, "POST /kv colour=blue\nsize=2", [200, "OK"]);
    await expect(1, "GET /kv/size", [200, "2"]);

    start(5, "--new");
    await expect(1, "PUT /members/5", [200, "OK"]);
    await expect(5, "GET /kv/colour", [200, "blue"]);
    await m.eventually(() => assert.match(readFileSync(`${cwd}/node-5.jsonl`, "utf8"), /colour/));
    await expect(1, "DELETE /members/5", [200, "OK"]);
  });
});
