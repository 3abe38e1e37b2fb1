// What 0.5.0 added to `serve`. These programs run in real time.
import assert from "node:assert/strict";
import { type Machine, program, spawn } from "./machine.ts";
import { range } from "./world.ts";

async function serve(m: Machine, id: number, size: number, ...more: readonly string[]) {
  const cluster = range(size).map((id) => `${id}=${m.peer(id)}`).join();
  const flags = [
    "--id",
    `${id}`,
    "--cluster",
    cluster,
    "--data",
    m.path(id),
    "--http",
    m.http(id),
    "--store",
    "memory",
  ];
  const server = await spawn(m, ["serve", ...flags, ...more]);
  await server.ready();
  return server;
}

program("serve accepts a node that is appended to --cluster, which gives way if it starts first", async (m) => {
  const alone = await serve(m, 1, 1, "--election-ms", "600000");
  await m.eventually(async () =>
    assert.equal((await m.get(1, "/raw/default/a", { method: "PUT", body: "old" })).status, 204)
  );
  assert.equal(await m.wait(alone.close("SIGTERM")), 0);
  await serve(m, 2, 2);
  await serve(m, 1, 2);
  await m.eventually(async () => {
    assert.equal((await m.get(2, "/raw/default/a")).text, "old");
    assert.equal(JSON.parse((await m.get(2, "/members")).text).configuration.voters.length, 2);
  });
});

program("serve --no-fast-failover waits for the election timer", async (m) => {
  await serve(m, 1, 1, "--election-ms", "600000", "--no-fast-failover");
  await m.pass(1_500);
  assert.deepEqual(await m.statuses(1, ["/leader"]), [503]);
});
