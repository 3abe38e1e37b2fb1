// A node's stored vote, and a database in a file that lags behind it after a kill.
import { assertEquals, assertMatch } from "@std/assert";
import fs from "node:fs";
import { defineSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";
import { Cluster } from "./cluster.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

const { apply, codec, queries } = scripted();

/** Its replay is slow enough for several commits. */
const EDITED = defineSqliteMachine({
  version: 1,
  migration: ACCOUNTS,
  commandCodec: codec.command,
  apply(sql, statements, context) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    sql.run("update accounts set cents = cents + 1");
    return apply(sql, statements, context);
  },
  queries,
});

Deno.test("a replay with edited code commits nothing, so the old code still finds its rows", async () => {
  await using cluster = await Cluster.running(scripted(), {}, [1]);
  await cluster.close(1);
  fs.cpSync(cluster.directory(1), `${cluster.root}/older`, { recursive: true, preserveTimestamps: true });
  await cluster.deploy(scripted());
  for (let id = 1; id <= 15; id++) await cluster.send([["insert into accounts values (?, 10)", id]]);
  await cluster.close(1);

  for (const database of ["older", "none"]) {
    fs.rmSync(cluster.directory(1), { recursive: true });
    if (database === "older") fs.renameSync(`${cluster.root}/older`, cluster.directory(1));
    await cluster.deploy(EDITED);
    assertMatch(Object(await cluster.node(1).stopped).message, /replay up to entry \d+ has changed other rows/);
    await cluster.deploy(scripted());
    assertEquals(await cluster.rows(1, "select sum(cents) from accounts"), [[150]], database);
    await cluster.close(1);
  }
});
