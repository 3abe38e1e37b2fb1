// Emulates the quirks of `node:sqlite` in Node 22.5: `get` returns a row of nulls for a missing row, `iterate` does not
// exist, and an empty buffer is bound as NULL.
import { DatabaseSync, type SQLInputValue, StatementSync } from "node:sqlite";
import { assertEquals, assertThrows } from "@std/assert";
import { ReadingConnection } from "../../../effects/kv/store/sqlite/reading_connection.ts";
import { WritingConnection } from "../../../effects/kv/store/sqlite/writing_connection.ts";
import { bytes } from "../../support/bytes.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { Tables } from "../../../effects/kv/store/sqlite/schema.ts";
import { inFolder } from "../../support/directory.ts";

testsThatNeed("read", "write")(
  "a database is created, read and closed with the SQLite of Node 22.5",
  () =>
    inFolder((folder) => {
      withOldSqlite(() => {
        const path = `${folder}/pairs-1.db`;
        const writer = new WritingConnection(path, 1 << 20);
        const database = new DatabaseSync(path);
        const tables = new Tables(database);
        const large = new Uint8Array(600_000);
        database.exec("BEGIN");
        for (const key of ["a", "b", "c"]) tables.families[0].set(bytes(key), large);
        tables.commit(1, []);
        database.close();
        const reader = new ReadingConnection(path, 1 << 20);
        assertEquals(reader.table(0).get(bytes("a"))?.length, large.length);
        assertEquals(reader.table(0).get(bytes("d")), null);
        assertEquals(["a", "d"].map((key) => reader.table(0).lengthOf(bytes(key))), [large.length, null]);
        for (const expected of [2, 3, 9]) {
          const pairs = [...reader.table(0).from(new Uint8Array(0), expected)];
          assertEquals(pairs.map(({ key }) => key), [bytes("a"), bytes("b"), bytes("c")]);
        }
        reader.close();
        reader.close();
        assertThrows(() => reader.table(0).get(bytes("a")));
        writer.close();
      });
      return Promise.resolve();
    }),
);

function withOldSqlite(work: () => void): void {
  const { all, get, iterate } = Object.getOwnPropertyDescriptors(StatementSync.prototype);
  Object.defineProperties(StatementSync.prototype, {
    all: {
      ...all,
      value(this: StatementSync, ...values: readonly SQLInputValue[]): unknown {
        return all.value?.bind(this)(...values.map((value) => isWithoutMemory(value) ? null : value));
      },
    },
    get: {
      ...get,
      value(this: StatementSync, ...values: readonly SQLInputValue[]): unknown {
        return this.all(...values)[0] ?? { value: null, length: null };
      },
    },
    iterate: { ...iterate, value: undefined },
  });
  try {
    work();
  } finally {
    Object.defineProperties(StatementSync.prototype, { all, get, iterate });
  }
}

function isWithoutMemory(value: SQLInputValue): boolean {
  return value instanceof Uint8Array && value.buffer.byteLength === 0;
}
