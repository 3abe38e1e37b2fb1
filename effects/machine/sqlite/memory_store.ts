// A database in memory. It has no durability, so a node rebuilds it from its snapshot and its log. It uses no file, thread or
// timer, which lets the simulator run it.
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { finish } from "../../base/steps.ts";
import type { ManagingNode } from "../managed.ts";
import { digestOfDatabase } from "./database/digest.ts";
import { migrate, type Migration } from "./database/migrate.ts";
import { openWriter } from "./database/open.ts";
import { readStored } from "./database/own_tables.ts";
import type { Connection } from "./sql/connection.ts";
import { current } from "./sql/node_sqlite.ts";
import type { SqlRow } from "./sql/values.ts";
import { digestSchemeOf, type Report, type Store } from "./store.ts";

export class MemoryStore implements Store {
  connection: Connection = openWriter(":memory:");
  version = 0;
  readonly isTight = false;
  #node: ManagingNode | null = null;

  attach(node: ManagingNode): void {
    this.#node = node;
  }

  write<A>(steps: Iterator<void, A>): A {
    return finish(steps);
  }

  applied(): void {}

  /** No command can free a disk that holds only the log. */
  dryRun(): null {
    return null;
  }

  migrate(migration: Migration): Promise<void> {
    return new Promise((resolve) => resolve(this.migrateNow(migration)));
  }

  migrateNow({ isTrial, steps, time }: Migration): void {
    migrate(this.connection, { isTrial, steps, time });
    this.version = readStored(this.connection.database).version;
  }

  async *snapshot(): AsyncGenerator<Bytes, void> {
    yield current(this.connection.database).serialize();
  }

  digest(): Promise<string> {
    return Promise.resolve(digestOfDatabase(this.connection.database, { scheme: digestSchemeOf(this.#node) }));
  }

  report({ text, values }: Report): Promise<SqlRow[]> {
    return new Promise((resolve) => resolve(this.connection.report(text, values, this.#node?.presentTime() ?? 0)));
  }

  async restore(chunks: AsyncIterable<Bytes>): Promise<void> {
    const restored = openWriter(":memory:", concatBytes(await Array.fromAsync(chunks)));
    this.connection.database.close();
    this.connection = restored;
    this.version = readStored(restored.database).version;
  }

  wantsComparison(): boolean {
    return false;
  }

  wasEdited(): boolean {
    return false;
  }

  tick(): void {}

  /** The simulator reads the state of a node that has stopped. The garbage collector closes the database. */
  close(): Promise<void> {
    return Promise.resolve();
  }
}
