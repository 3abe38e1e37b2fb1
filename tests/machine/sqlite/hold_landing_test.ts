// A held release of a machine in SQLite. `tests/runtime/node/releases/hold_landing_test.ts` has the rules of a hold.
import { assertEquals } from "@std/assert";
import { right } from "../../support/either.ts";
import { Cluster } from "./cluster.ts";
import { ACCOUNTS, scripted } from "./scripted.ts";

Deno.test("a held migration changes no database, so it can be rolled back", async () => {
  const first = scripted();
  const second = scripted(ACCOUNTS, "alter table accounts add column name text");
  await using cluster = await Cluster.running(first, { release: "manual" }, [1]);
  await cluster.send([["insert into accounts values (1, 5)"]]);
  for (const definition of [second, first, second]) {
    cluster.lines.length = 0;
    await cluster.deploy(definition);
    if (definition === second) await cluster.logged(/The release is held/);
    assertEquals(await cluster.send([["select * from accounts"]]), [[1, 5]]);
  }
  assertEquals(right(await cluster.node(1).release({ timeoutMs: 60_000 })), 2);
  assertEquals(await cluster.rows(1, "select * from accounts"), [[1, 5, null]]);
});
