// Starting, stopping, pausing and killing node processes.
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { fileURLToPath } from "node:url";
import { systemClock } from "../../../effects/base/clock/clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { ProcessCluster, type ProcessClusterOptions } from "../../tools/processes/cluster.ts";
import { NodeProcess } from "../../tools/processes/node_process.ts";
import { reserveAddresses } from "../../tools/processes/ports.ts";
import { freeAddresses } from "../../support/ports.ts";
import { RespClient } from "../../../effects/testing/processes/resp_client.ts";
import { left, right, some } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { fakeCluster } from "./fake.ts";
import { spawnProcess } from "../../support/process.ts";
import { inFolder } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

const test = testsThatNeed("read", "write", "run", "net", "env");
const LONG = 60_000;

landingTest("a cluster starts, reports its leader and closes", () =>
  withCluster({}, async (cluster) => {
    assertEquals(cluster.running(), []);
    assertEquals(await cluster.leader({ timeoutMs: 0 }), O.none);
    assertEquals(await cluster.startAll(), E.right(undefined));
    assertEquals(cluster.running(), [1, 2, 3]);
    const leader = some(await cluster.leader({ timeoutMs: LONG }));
    const others = cluster.ids.filter((id) => id !== leader);
    assertEquals(await cluster.leader({ timeoutMs: 0, among: others }), O.none);
    const [ready, again] = [await cluster.start(1), await cluster.start(1)];
    assertEquals(E.isRight(ready) && ready.right.resp, cluster.locationOf(1).resp);
    assertEquals(again, ready, "a node that runs is not started twice");
  }));

landingTest(
  "when the leader is killed, another node takes over, and the killed node restarts with its data",
  () =>
    withCluster({}, async (cluster, folder) => {
      await cluster.startAll();
      const first = some(await cluster.leader({ timeoutMs: LONG }));
      assertEquals(await ask(cluster, first, "SET", "k", "v"), "OK");
      await cluster.kill(first);
      assertEquals(cluster.running().length, 2);
      assertEquals(cluster.process(first), O.none);
      const second = some(await cluster.leader({ timeoutMs: LONG }));
      assertNotEquals(second, first);
      right(await cluster.start(first));
      assertEquals(await ask(cluster, first, "GET", "k"), "v");
      const log = await Deno.readTextFile(`${folder}/node-${first}.log`);
      assertEquals(log.match(/"ready":true/g)?.length, 2, "the log has the output of both runs");
    }),
);

landingTest("a paused process answers after it resumes", () =>
  withCluster({ nodes: 1 }, async (cluster) => {
    await cluster.startAll();
    await cluster.leader({ timeoutMs: LONG });
    cluster.pause(1);
    assertEquals(cluster.paused(), [1]);
    assertEquals(await cluster.leader({ timeoutMs: 0 }), O.none);
    const asked = ask(cluster, 1, "PING");
    cluster.resume(1);
    assertEquals(await asked, "PONG");
    assertEquals(cluster.paused(), []);
  }));

landingTest(
  "stop ends a process gracefully, even a paused one",
  () =>
    withCluster({ nodes: 2 }, async (cluster, folder) => {
      await cluster.startAll();
      const process = cluster.process(1);
      cluster.pause(1);
      await cluster.stop(1, 2);
      assertEquals(cluster.running(), []);
      assertEquals(O.isSome(process) && await process.value.exited, { code: 0, signal: null });
      assertStringIncludes(await Deno.readTextFile(`${folder}/node-2.log`), "stopped");
    }),
);

landingTest("signals to a process that has ended do nothing", () =>
  withCluster({ nodes: 1 }, async (cluster) => {
    await cluster.startAll();
    const process = some(cluster.process(1));
    assertEquals(await process.kill(), { code: 137, signal: "SIGKILL" });
    process.pause();
    process.resume();
    assertEquals((await process.stop()).signal, "SIGKILL");
    cluster.pause(1);
    cluster.resume(1);
  }));

landingTest(
  "a startup failure names the log file",
  () =>
    withCluster({ nodes: 1, flags: ["--fails", "always"] }, async (cluster) => {
      const started = left(await cluster.startAll());
      assertEquals(
        started,
        `Cannot start a node: it ended with code 3. Its output is in ${cluster.locationOf(1).log}.`,
      );
      assertStringIncludes(await Deno.readTextFile(cluster.locationOf(1).log), "injected failure");
    }),
);

landingTest("output that only resembles the ready line is ignored", () =>
  inFolder(async (folder) => {
    const says = (text: string) => [Deno.execPath(), "eval", `console.log(${JSON.stringify(text)})`];
    for (const text of ['{"ready":false}', "{ready", '{"ready":1}']) {
      const process = new NodeProcess({ command: says(text), log: `${folder}/log` });
      left(await process.ready);
    }
  }));

landingTest("nodes exit when their parent is killed", async () => {
  const program = fileURLToPath(new URL("./abandon_node.ts", import.meta.url));
  const args = ["run", "--allow-all", "--no-check", decodeURIComponent(program)];
  const parent = spawnProcess(Deno.execPath(), args, { stdout: "piped" });
  let address = "";
  for await (const text of parent.stdout.pipeThrough(new TextDecoderStream())) {
    address += text;
    if (address.endsWith("\n")) break; // the node runs; the program waits
  }
  assert(await isListening(address.trim()), "the node does not run");
  parent.kill("SIGKILL");
  await parent.status;
  await waitFor("the node to stop", async () => !await isListening(address.trim()));
});

test("an unknown node ID is an error", () =>
  withCluster({ nodes: 2 }, (cluster) => {
    let message = "";
    try {
      cluster.locationOf(3);
    } catch (error) {
      message = error instanceof Error ? error.message : "";
    }
    assertEquals(message, "Cannot find node 3: the cluster has 2 nodes.");
    return Promise.resolve();
  }));

landingTest(
  "nodes of a proxied cluster advertise their proxy addresses",
  () =>
    withCluster({ nodes: 3, proxied: true }, async (cluster, folder) => {
      await cluster.startAll();
      const network = some(cluster.network);
      assertEquals(new Set(cluster.ids.flatMap((id) => [network.addressOf(id), cluster.locationOf(id).peer])).size, 6);
      const args = await Deno.readTextFile(`${folder}/node-2.log`);
      assertStringIncludes(args, `"peer":"${cluster.locationOf(2).peer}"`);
    }),
);

test("free addresses are distinct and outside the ephemeral port range", () => {
  const addresses = freeAddresses(20);
  assertEquals(new Set(addresses).size, 20);
  const ports = addresses.map((address) => Number(address.split(":")[1]));
  assert(ports.every((port) => port >= 10_000 && port < 30_000), ports.join(", "));
});

test("a reserved address is not handed out again, although nothing listens on it", () => {
  const [first, second] = [reserveAddresses(3, seededRandom(1)), reserveAddresses(3, seededRandom(1))];
  for (const { release } of [first, second]) release();
  assertEquals(new Set([...first.addresses, ...second.addresses]).size, 6);
});

async function withCluster(
  options: Partial<ProcessClusterOptions>,
  work: (cluster: ProcessCluster, folder: string) => Promise<void>,
): Promise<void> {
  await inFolder(async (folder) => {
    const cluster = new ProcessCluster({ ...fakeCluster(folder), ...options });
    try {
      await work(cluster, folder);
    } finally {
      await cluster.close();
    }
  });
}

async function ask(cluster: ProcessCluster, id: number, ...words: readonly string[]): Promise<unknown> {
  const client = right(await RespClient.connect(cluster.locationOf(id).resp, systemClock));
  const outcome = await client.ask(words, LONG);
  await client.close();
  return outcome.type === "Reply" ? outcome.reply : outcome;
}

async function isListening(address: string): Promise<boolean> {
  const client = await RespClient.connect(address, systemClock);
  if (E.isLeft(client)) return false;
  await client.right.close();
  return true;
}

testsThatNeed("net")("the port that fetch refuses is never reserved", () => {
  let draws = 0;
  const { addresses, release } = reserveAddresses(1, { next: () => (80.5 + draws++) / 11_000 });
  release();
  assert(Number(addresses[0].split(":")[1]) > 10_080, addresses[0]);
});
