// Runs the programs of docs/guides/service.md as real processes.
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { fileURLToPath } from "node:url";
import { TextLineStream } from "../../effects/testing/processes/lines.ts";
import { freeAddresses } from "../support/ports.ts";
import { runProcess, spawnProcess } from "../support/process.ts";
import { landingTest } from "../support/tiers.ts";
import { waitFor } from "../support/wait.ts";
import { ROOT } from "./manual.ts";
import { find } from "./programs.ts";
import { saveServiceGuide } from "./service_guide.ts";

const IDS = [1, 2, 3];
const pathOf = (file: string): string => fileURLToPath(new URL(file, ROOT));
const CONFIG = `--config=${pathOf("deno.json")}`;

async function succeed(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const { code, stderr, stdout } = await runProcess(program, args, { cwd });
  assertEquals(code, 0, stdout + stderr);
  return stdout + stderr;
}

function bundleForNode(cwd: string, file: string): Promise<string> {
  return succeed(cwd, Deno.execPath(), "bundle", CONFIG, "--platform=deno", `--output=node/${file}`, file);
}

landingTest("the service guide's tests pass without a warning, in Deno and Node", async () => {
  const cwd = saveServiceGuide();
  const output = await succeed(cwd, Deno.execPath(), "test", CONFIG, "--no-check", "auction.test.mjs");
  assertStringIncludes(output, "2 passed");
  assertEquals(output.match(/raftfold:.*/g), null);
  if (await find(["node"]) === undefined) return;
  await bundleForNode(cwd, "auction.test.mjs");
  assertStringIncludes(await succeed(cwd, "node", "--test", "node/auction.test.mjs"), "pass 2");
});

landingTest("the service guide's servers retry, push changes, upgrade and restore, in Deno and Node", async () => {
  const ports = freeAddresses(9).map((address) => Number(address.split(":")[1]));
  const [peers, clients, monitors] = [ports.slice(0, 3), ports.slice(3, 6), ports.slice(6)];
  const cwd = saveServiceGuide((server) =>
    server.replace("7001 + i", `[${peers}][i]`).replace("7000 + id", `[${peers}][id - 1]`)
      .replace("8000 + id", `[${clients}][id - 1]`).replace("9000 + id", `[${monitors}][id - 1]`)
      .replace("state.lots[lot] ?? null", "state.lots[lot] ?? state") // shows the switch
  );
  await succeed(cwd, "sh", pathOf("docs/deploy/make-secrets.sh"), "secrets");
  const hasNode = await find(["node"]) !== undefined;
  if (hasNode) await Promise.all(["server.mjs", "server2.mjs"].map((file) => bundleForNode(cwd, file)));
  const raftfold = (line: string) =>
    succeed(cwd, Deno.execPath(), "run", "-A", CONFIG, pathOf("effects/cli.ts"), ...line.split(" "));
  const children: Deno.ChildProcess[] = [];
  const start = async (id: number, file: string) => {
    children[id] = id === 3 && hasNode
      ? spawnProcess("node", [`node/${file}`, `${id}`], { cwd })
      : spawnProcess(Deno.execPath(), ["run", "-A", CONFIG, file, `${id}`], { cwd });
    await retry(monitors[id - 1], "/ready");
  };
  const stop = async (id: number) => {
    children[id].kill("SIGTERM");
    assertEquals((await children[id].status).code, 0);
  };
  const get = async (id: number, lot: number) => JSON.parse(await retry(clients[id - 1], `/lot?lot=${lot}`));
  const post = async (id: number, path: string, key = path) =>
    JSON.parse(await retry(clients[id - 1], path, { method: "POST", headers: { "idempotency-key": key } }));

  await Promise.all(IDS.map((id) => start(id, "server.mjs")));
  const lot = await post(1, "/open?seconds=600");
  const bid = (amount: unknown, on = lot): string => `/bid?lot=${on}&bidder=ann&amount=${amount}`;
  const watches = clients.map((port) => watchAmounts(port, lot));
  for (const watch of watches) assertEquals((await watch.next()).value, 0);
  for (const id of IDS) assertEquals(await post(id, bid(5)), "accepted");
  for (const watch of watches) assertEquals((await watch.next()).value, 5);
  for (const watch of watches) await watch.return();
  assertEquals(await post(3, bid(5), "another key"), "too low");
  assertEquals((await post(3, bid("much"))).reason, "InvalidRequest");
  assertEquals(await post(2, bid(5, await post(3, "/open?seconds=0"))), "closed");
  assertGreater((await get(3, lot)).endsAt, Date.now());

  for (const id of IDS) {
    assertEquals((await get(id, 0)).version, undefined);
    await stop(id);
    assertEquals(await post(id % 3 + 1, bid(10 + id)), "accepted");
    await start(id, "server2.mjs");
  }
  await waitFor("the switch", async () => (await get(1, 0)).version === 2);
  await post(1, bid(20));
  for (const id of IDS) assertEquals((await get(id, 0)).bids, 1);

  await raftfold(`backup auction.backup --http localhost:${monitors[2]} --token-file secrets/token`);
  await Promise.all(IDS.map(stop));
  await Deno.remove(`${cwd}/data`, { recursive: true });
  const cluster = IDS.map((id) => `${id}=127.0.0.1:${peers[id - 1]}`).join();
  await Promise.all(
    IDS.map((id) => raftfold(`restore auction.backup --new-cluster --id ${id} --cluster ${cluster} --data data/${id}`)),
  );
  await Promise.all(IDS.map((id) => start(id, "server2.mjs")));
  assertEquals((await get(2, lot)).amount, 20);
  await Promise.all(IDS.map(stop));
});

/** Repeats a request after a 503 or a lost connection, as the guide says. */
function retry(port: number, path: string, init?: RequestInit): Promise<string> {
  return waitFor(`${path} on port ${port}`, async () => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init).catch(() => null);
    const text = await response?.text();
    return response?.status !== 503 && text;
  });
}

async function* watchAmounts(port: number, lot: number): AsyncGenerator<number, void> {
  const { body } = await fetch(`http://127.0.0.1:${port}/changes?lot=${lot}`);
  for await (const line of body!.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream())) {
    if (line !== "") yield JSON.parse(line.slice("data: ".length)).amount;
  }
}
