// SQLite stores in folders that are removed after a test.
import type { Bytes } from "../../../core/mod.ts";
import { type SqliteStore, sqliteStore, type SqliteStoreOptions } from "../../../effects/kv/mod.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { right } from "../../support/either.ts";
import { inFolder } from "../../support/directory.ts";

/** Opens a store, which has to succeed. */
export async function openSqlite(
  folder: string,
  options: Omit<SqliteStoreOptions, "folder"> = {},
): Promise<SqliteStore> {
  return right(await sqliteStore({ random: seededRandom(1), ...options, folder }));
}

/** Runs `work` with a new store. */
export async function withSqlite(
  options: Omit<SqliteStoreOptions, "folder">,
  work: (store: SqliteStore, folder: string) => Promise<void>,
): Promise<void> {
  await inFolder(async (folder) => {
    const store = await openSqlite(folder, options);
    try {
      await work(store, folder);
      await store.close();
    } finally {
      store.crash(); // Cleans up after a failed test. It does nothing to a closed store.
    }
  });
}

/** Reads the WAL of the store in `folder`. */
export function logIn(folder: string): Bytes {
  return Deno.readFileSync(`${folder}/pairs-1.db-wal`);
}

/** Copies a database to `to` with the given WAL content, and returns `to`. */
export function copyDatabase(from: string, to: string, log: Bytes): string {
  Deno.mkdirSync(to);
  Deno.copyFileSync(`${from}/pairs-1.db`, `${to}/pairs-1.db`);
  if (log.length > 0) Deno.writeFileSync(`${to}/pairs-1.db-wal`, log);
  return to;
}

/** The databases in `folder`, also unfinished ones. */
export function databasesIn(folder: string): readonly string[] {
  return [...Deno.readDirSync(folder)].map(({ name }) => name).filter((name) => /^pairs.*(db|part)$/.test(name)).sort();
}
