// An operator notices that the data directories of a running RaftKV are gone, and follows the advice.
import { assertEquals, assertMatch } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { main } from "../../../effects/cli.ts";
import { waitFor } from "../../support/wait.ts";
import { CapturedOutput } from "../captured_output.ts";
import { CALM, httpOf, inWorld, leaderOf, read, values, write } from "./world.ts";
import { releaseTest } from "../../support/tiers.ts";

const IDS = ["1", "2", "3"];
const ADVICE = /data directory was deleted.*Keep nodes 1, 2 and 3 running.*raftfold backup FILE --http ADDRESS/;

async function run(...args: string[]): Promise<{ readonly code: number; readonly text: string }> {
  const output = new CapturedOutput();
  const code = await main(args, output);
  return { code, text: [...output.lines, ...output.errors].join(" ").replace(/\s+/g, " ") };
}

/** A directory is deleted file by file, so its node may tick while the snapshot is gone and the log is not. */
async function removeSnapshotsFirst(directory: string): Promise<void> {
  for (const { name } of Deno.readDirSync(directory)) {
    if (name.endsWith(".snapshot")) Deno.removeSync(`${directory}/${name}`);
  }
  await delay(4 * Number(CALM.heartbeatMs));
}

for (const [store, part] of [["memory", ""], ["sqlite", ""], ["sqlite", "/kv"]]) {
  releaseTest(
    `a backup saves the data of deleted directories (${store}${part})`,
    inWorld(async (world) => {
      const cluster = world.cluster(3);
      const start = () => Promise.all(IDS.map((id) => world.start({ ...CALM, id, cluster, store })));
      const servers = await start();
      const leader = await leaderOf(servers);
      const http = httpOf(leader);
      await write(leader, 0, 10);
      // This leaves a snapshot file.
      assertEquals((await run("backup", world.path("earlier"), "--http", http)).code, 0);
      await write(leader, 10, 30);
      if (part === "") await removeSnapshotsFirst(world.path(`${leader.node.status().id}/raft`));
      for (const id of IDS) await Deno.remove(world.path(id) + part, { recursive: true });

      await waitFor("the advice", async () => ADVICE.test((await run("doctor", http)).text));
      const refused = await fetch(`http://${http}/raw/default/late`, { method: "PUT", body: "value" });
      assertEquals([refused.status, (await refused.json()).error.reason], [503, "DirectoryDeleted"]);
      const status = await run("status", http);
      assertMatch(status.text, ADVICE);
      assertEquals(status.code, 1);
      const get = async (path: string): Promise<string> =>
        await (await fetch(`http://${http}${path}`, { headers: { accept: "text/html" } })).text();
      assertMatch(await get("/"), /<h1[^>]*>Degraded.*data directory was deleted.*Keep nodes 1, 2 and 3 running/s);
      assertMatch(await get("/metrics"), /^raftfold_directory_deleted 1$/m);

      const file = world.path("backup");
      const backup = await run("backup", file, "--http", http);
      assertEquals(backup.code, 0, backup.text);
      assertEquals(await read(leader, 30), values(30));
      await Promise.all(servers.map((server) => world.stop(server)));
      for (const id of IDS) {
        const data = world.path(id);
        if (part !== "") await Deno.remove(data, { recursive: true });
        const restore = await run("restore", file, "--new-cluster", "--id", id, "--cluster", cluster, "--data", data);
        assertEquals(restore.code, 0, restore.text);
      }
      assertEquals(await read(await leaderOf(await start()), 30), values(30));
    }),
  );
}
