// The client for Drizzle, as Drizzle calls it. `drizzle_program.txt` runs Drizzle itself.
import { assertEquals, assertThrows } from "@std/assert";
import * as t from "io-ts";
import { valueCodec } from "../../../effects/mod.ts";
import { defineSqliteMachine, drizzleClient, testSqliteMachine } from "../../../effects/machine/sqlite/mod.ts";

type Client = ReturnType<typeof drizzleClient>;

/** Applies one command, and returns the ids that are stored afterwards. */
function idsAfter(work: (client: Client, insert: (id: number) => void) => void): unknown[] {
  const database = testSqliteMachine(defineSqliteMachine({
    version: 1,
    migration: "create table ids (id integer primary key)",
    commandCodec: valueCodec(t.null),
    apply(sql) {
      const client = drizzleClient(sql);
      work(client, (id) => void client.sql.exec("insert into ids values (?)", id));
    },
  }));
  try {
    database.apply(null);
  } catch (error) {
    if (error !== FAILURE) throw error;
  }
  return database.sql.arrays("select id from ids order by id").flat();
}

const FAILURE = new Error("planned");

function fail(): never {
  throw FAILURE;
}

Deno.test("a transaction that throws undoes only its own writes, at any depth", () => {
  const ids = idsAfter(({ transactionSync }, insert) => {
    assertThrows(() => transactionSync(() => [insert(1), fail()]), Error, "planned");
    transactionSync(() => {
      insert(2);
      assertThrows(() => transactionSync(() => [transactionSync(() => insert(3)), insert(2)]), Error, "UNIQUE");
      insert(4);
    });
  });
  assertEquals(ids, [2, 4]);
});

Deno.test("a command that throws also undoes its finished transactions", () => {
  assertEquals(idsAfter(({ transactionSync }, insert) => [transactionSync(() => insert(1)), fail()]), []);
});

Deno.test("an async transaction is refused and undone", () => {
  const ids = idsAfter(({ transactionSync }, insert) => {
    const work = async (): Promise<void> => {
      insert(1);
      await null;
      insert(2);
    };
    assertThrows(() => transactionSync(work), Error, "must not be async");
  });
  assertEquals(ids, []);
});

Deno.test("a statement runs once, and gives its rows in each form", () => {
  const ids = idsAfter(({ sql }) => {
    const result = sql.exec("insert into ids values (null) returning id");
    assertEquals([result.toArray(), result.raw().toArray(), result.next().value], [[{ id: 1 }], [[1]], { id: 1 }]);
    assertEquals(sql.exec("select id, id from ids").raw().toArray(), [[1, 1]]);
    assertThrows(() => sql.exec("select id, id from ids").toArray(), Error, "two columns named id");
  });
  assertEquals(ids, [1]);
});
