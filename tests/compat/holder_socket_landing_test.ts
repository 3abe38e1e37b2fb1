// What start-job.md of 0.10.0 says about the holder's socket. The task `test` allows no Unix socket, so `.ci/run` runs this
// file with all permissions.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import * as raft from "../../mod.ts";
import { Machine } from "./manual/247f0fe0/machine.ts";

const ignore = Deno.build.os !== "linux" || Deno.permissions.querySync({ name: "net" }).state !== "granted";

Deno.test({
  name: "0.10.0: a holder has a socket only once a worker has lacked flock, and removes it when it closes",
  ignore,
}, async () => {
  await using m = new Machine();
  m.slowDown();
  const sockets = (): string[] =>
    readdirSync(m.path("local-reports")).filter((name) => /^holder\..*\.sock$/.test(name));
  let runs = 0;
  const job = await m.own(raft.startJob({ local: "reports", dataDir: m.directory, logger: m.logger(1) }, () => runs++));
  await m.until(() => runs === 1);
  assert.deepEqual(sockets(), []);
  m.file("local-reports/holder.db", ""); // the lock of a worker without flock
  await m.until(() => sockets().length === 1);
  await m.wait(job.close());
  assert.deepEqual([sockets(), runs, m.errors()], [[], 1, []]);
});
