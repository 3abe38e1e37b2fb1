// Runs processes of the example host, with real files and sockets.
import { assert, assertEquals, assertGreater } from "@std/assert";
import { fileURLToPath } from "node:url";
import { tempDirectory } from "../support/directory.ts";
import { releaseTest } from "../support/tiers.ts";
import { freeAddresses } from "../support/ports.ts";
import { runDeno, spawnProcess } from "../support/process.ts";
import { waitFor } from "../support/wait.ts";

releaseTest("processes of the example host survive kills and a torn write, and new members catch up", async () => {
  const cwd = tempDirectory();
  const [unusedAddress, ...addresses] = freeAddresses(6);
  // The nodes must reach each other although the proxy does not work.
  const withProxy = { HTTP_PROXY: `http://${unusedAddress}`, NO_PROXY: "", no_proxy: "" };
  const ports = Object.fromEntries(addresses.map((address, i) => [`PORT_${i + 1}`, address.split(":")[1]]));
  const path = (name: string) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
  const program = ["run", "-qA", "--config", path("deno.json"), path("docs/examples/host.ts")];
  const running = new Map<number, Deno.ChildProcess>();
  const start = (id: number, ...flags: string[]) => {
    const env = { ...ports, ...withProxy, SNAPSHOT_EVERY: "25000" };
    running.set(id, spawnProcess(Deno.execPath(), [...program, `${id}`, ...flags], { cwd, env, stderr: "null" }));
  };
  const kill = async (id: number) => {
    running.get(id)!.kill("SIGKILL");
    await running.get(id)!.status;
    running.delete(id);
  };
  /** Repeats a request until it succeeds. Returns the text, and the node that answered. */
  const ask = (id: number, route: string, init?: RequestInit) =>
    waitFor(`${route} on node ${id}`, async () => {
      const response = await fetch(`http://${addresses[id - 1]}${route}`, init).catch(() => null);
      const text = await response?.text().catch(() => "");
      return response?.ok && { text: text?.trim(), leader: addresses.indexOf(new URL(response.url).host) + 1 };
    });
  const write = (id: number, body: string) => ask(id, "/kv", { method: "POST", body });
  const fill = async (from: number, to: number) => {
    for (let n = from; n < to; n += 1_000) {
      await write(1, Array.from({ length: 1_000 }, (_, i) => `key${n + i}=${n + i}`).join("\n"));
    }
  };
  const file = (id: number) => `${cwd}/node-${id}.jsonl`;
  const stored = (id: number) => Deno.readTextFileSync(file(id));
  const hasSnapshot = (id: number) => stored(id).includes('"snapshot":{"index"');
  const join = async (id: number) => {
    start(id, "--new");
    await ask(1, `/members/${id}`, { method: "PUT" });
    await write(id, `joined=${id}`);
    // If the leader takes its snapshot for the new node after that write, the pair arrives inside the snapshot.
    const inSnapshot = JSON.stringify(JSON.stringify(["joined", `${id}`])).slice(1, -1);
    await waitFor(
      `node ${id} to catch up`,
      () => [`joined=${id}`, inSnapshot].some((form) => stored(id).includes(form)),
    );
  };

  for (const id of [1, 2, 3]) start(id, "--new");
  for (const round of [1, 2, 3]) {
    const { leader } = await write(1, `round=${round}`);
    await kill(leader);
    const last = stored(leader).trimEnd().split("\n").at(-1)!;
    Deno.writeTextFileSync(file(leader), last.slice(0, last.length / 2), { append: true });
    assertEquals((await ask(leader % 3 + 1, "/kv/round")).text, `${round}`);
    start(leader);
    await ask(leader, "/kv/round");
  }

  await fill(0, 20_000);
  await join(4);
  assertGreater(stored(4).match(/"key\d+=/g)!.length, 19_999, "node 4 catches up from the log");
  await fill(20_000, 26_000);
  await waitFor("snapshots", () => [1, 2, 3, 4].every((id) => hasSnapshot(id)));
  for (const id of [1, 2, 3, 4]) await kill(id);
  for (const id of [1, 2, 3, 4]) start(id);
  await join(5);
  assert(hasSnapshot(5) && !stored(5).includes('"key0=0"'), "node 5 catches up from a snapshot");

  // Only the new members remain, so they must have everything, also after all nodes were killed.
  for (const id of [1, 2, 3]) await ask(4, `/members/${id}`, { method: "DELETE" });
  await write(4, "shrunk=yes");
  for (const id of [...running.keys()]) await kill(id);
  for (const id of [4, 5]) start(id);
  const values = [];
  for (const key of ["round", "key0", "key19999", "key25999"]) values.push((await ask(5, `/kv/${key}`)).text);
  assertEquals(values, ["3", "0", "19999", "25999"]);

  const page = await fetch(`http://${addresses[4]}/kv/round`, { headers: { origin: "http://localhost:8000" } });
  assertEquals([page.status, await page.text()], [403, "Forbidden\n"]);
  for (const id of [4, 5]) await kill(id);

  Deno.writeTextFileSync(file(4), stored(4).slice(0, 100));
  assertEquals(
    (await runDeno([...program, "4"], { cwd, env: ports })).code,
    1,
    "a damaged file must not count as empty",
  );
  assertEquals(stored(4).length, 100);
  Deno.removeSync(file(5));
  assertEquals(
    (await runDeno([...program, "5"], { cwd, env: ports })).code,
    1,
    "a node without its file must not start",
  );
});
