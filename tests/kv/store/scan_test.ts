import { assertEquals, assertLess } from "@std/assert";
import { memoryStore } from "../../../effects/kv/store/memory_store.ts";
import { isGranted } from "../../support/permissions.ts";
import { bytes } from "../../support/bytes.ts";
import { Memtables } from "../../../effects/kv/store/sqlite/memtables.ts";
import { firstPairs } from "../../../effects/kv/store/store.ts";
import { OrderedMap } from "../../../effects/kv/store/ordered_map.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { withSqlite } from "./sqlite_support.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("scans over unflushed writes", () => {
  it(
    "match the memory store inside and between batches",
    { ...LANDING, ignore: !isGranted("read", "write") },
    () =>
      withSqlite({ layerBytes: 300 }, async (store) => {
        const model = memoryStore();
        const random = seededRandom(1);
        const below = (limit: number) => Math.floor(random.next() * limit);
        for (let step = 1; step < 4000; step++) {
          const cf = below(2) === 0 ? "due" : "elements";
          const key = bytes(below(9) === 0 ? "" : String(below(30)));
          const value = random.bytes(below(50) === 0 ? 3000 : below(5));
          const action = below(100);
          for (const each of [store, model]) {
            if (action < 45) each.put(cf, key, value);
            else if (action < 85) each.remove(cf, key);
            else if (action === 85) each.clear?.(cf);
            else if (action === 86) each.clear?.(cf)();
            else await each.commit(step, []);
          }
          const [start, limit] = [below(2) === 0 ? key : bytes(""), below(8)];
          if (below(3) === 0) assertEquals(store.scan(cf, start, limit), model.scan(cf, start, limit));
          const other = bytes(String(below(30)));
          assertEquals(store.get(cf, other), model.get(cf, other));
          if (below(40) === 0) assertEquals(await store.count(cf), model.count(cf));
        }
      }),
  );

  it("drain a queue in linear time", () => {
    const database = new OrderedMap<Uint8Array>();
    for (let i = 0; i < 1000; i++) database.set(bytes(String(i)), bytes(""));
    const memtables = new Memtables(1);
    let rowsRead = 0;
    const stored = (start: Uint8Array) => database.from(start).map((row) => (rowsRead++, row));
    for (const { key } of database.from(bytes(""))) {
      assertEquals(firstPairs(memtables.scan(0, bytes(""), stored), 1).pairs[0].key, key);
      memtables.set(0, key, null);
    }
    assertLess(rowsRead, 4000);
  });
});
