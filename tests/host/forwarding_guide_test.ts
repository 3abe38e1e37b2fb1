// The guide's counter and the example's flag `--forward`, as real processes.
import { assertEquals, assertRejects } from "@std/assert";
import { fileURLToPath } from "node:url";
import { find } from "../examples/programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { freeAddresses } from "../support/ports.ts";
import { spawnProcess } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { waitFor } from "../support/wait.ts";
import { bundleSource, codeBlocksOf } from "./manual_programs.ts";

const counter = () => codeBlocksOf("docs/guides/own-host.md", "Serve requests at any node")[0];

function kill(process: Deno.ChildProcess) {
  process.kill("SIGKILL");
  return process.status;
}

const SECRET = "a secret for this test";

/** Three nodes of a program. `ask` repeats a request until the node listens, and returns the status and the text. */
function threeNodes(cwd: string, commandOf: (id: number) => readonly string[]) {
  const addresses = freeAddresses(3);
  const env = {
    ...Object.fromEntries(addresses.map((address, i) => [`PORT_${i + 1}`, address.split(":")[1]])),
    PEERS: addresses.map((address) => `http://${address}`).join(),
    SECRET,
  };
  const start = (id: number, ...flags: string[]) => {
    const [program, ...args] = commandOf(id);
    return spawnProcess(program, [...args, `${id}`, ...flags], { cwd, env, stderr: "null" });
  };
  const ask = (id: number, path: string, init?: RequestInit) =>
    waitFor(`node ${id}`, async () => {
      const all: RequestInit = { headers: { authorization: SECRET }, redirect: "manual", ...init };
      const response = await fetch(`http://${addresses[id - 1]}${path}`, all).catch(() => null);
      return response !== null && `${response.status} ${(await response.text()).trim()}`;
    });
  const serve = (id: number, path: string) => waitFor("a leader", async () => !(await ask(id, path)).startsWith("503"));
  return { ask, serve, start };
}

const DENO_RUN = [Deno.execPath(), "run", "-qA"];

landingTest("the guide's counter limits its requests to a peer that never answers", async () => {
  const source = `export const requests = [];
    const fetch = (url) => (requests.push(url), new Promise(() => {}));
    const [urls, SECRET, AbortSignal] = [["http://127.0.0.1:1", "http://127.0.0.1:2"], "", { timeout() {} }];
    ${counter().match(/^const pending[^]*?^}$/m)![0]}
    export { send };`;
  const { requests, send } = await import(`data:application/typescript,${encodeURIComponent(source)}`);
  for (let i = 0; i < 64; i++) send(1, {});
  await assertRejects(() => send(1, {}), Error, "64 unanswered requests");
  send(2, {});
  assertEquals(requests.map(({ port }: URL) => port), [...Array(64).fill("1"), "2"]);
});

releaseTest("the guide's counter serves in Deno, Node and Bun, while any one node is down", async () => {
  const cwd = tempDirectory();
  Deno.writeTextFileSync(`${cwd}/counter.mjs`, await bundleSource(counter()));
  const runtimes = [undefined, await find(["node"]), await find(["bun"])].map((found) => found ? [found] : DENO_RUN);
  const { ask, serve, start } = threeNodes(cwd, (id) => [...runtimes[id - 1], "counter.mjs"]);
  const processes = [1, 2, 3].map((id) => start(id, "--new"));
  for (const id of [1, 2, 3]) {
    assertEquals(await ask(id, "/raft", { method: "POST", headers: { authorization: "wrong" } }), "401 ");
    assertEquals(await ask(id, "/raft", { method: "POST", body: "{" }), "400 ");
    await serve(id, "/");
    await kill(processes[id - 1]);
    await serve(id % 3 + 1, "/");
    assertEquals(await ask(id % 3 + 1, "/", { method: "POST" }), `200 ${id}`);
    assertEquals(await ask((id + 1) % 3 + 1, "/"), `200 ${id}`);
    processes[id - 1] = start(id);
  }
  await Promise.all(processes.map(kill));
});

landingTest("the reference's machine applies a repeated id once, and repeats its reply", () => {
  const apply = new Function(`return ${codeBlocksOf("docs/reference/start-host.md", "The host")[1]}`)();
  const state = { count: 0, replies: {} };
  assertEquals(["a", "__proto__", "a", "__proto__"].map((id, i) => apply(state, { id, add: 2 }, i)[1]), [2, 4, 2, 4]);
});

releaseTest(
  "with --forward, the example serves keys at every node, and still redirects membership changes",
  async () => {
    const path = (name: string) => fileURLToPath(new URL(`../../${name}`, import.meta.url));
    const { ask, serve, start } = threeNodes(
      tempDirectory(),
      () => [...DENO_RUN, "--config", path("deno.json"), path("docs/examples/host.ts")],
    );
    const processes = [1, 2, 3].map((id) => start(id, "--new", "--forward"));
    const changes = [];
    for (const id of [1, 2, 3]) {
      await serve(id, "/kv/last");
      assertEquals(await ask(id, "/kv", { method: "POST", body: `last=${id}` }), "200 OK");
      assertEquals(await ask(id % 3 + 1, "/kv/last"), `200 ${id}`);
      changes.push(await ask(id, "/members/1", { method: "PUT" }));
    }
    assertEquals(changes.sort(), ["200 OK", "307 ", "307 "]);
    await Promise.all(processes.map(kill));
  },
);
