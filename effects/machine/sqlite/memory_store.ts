// A database in memory. It has no durability, so a node rebuilds it from its snapshot and its log. It uses no file, thread or
// timer, which lets the simulator run it.
import { DatabaseSync } from "node:sqlite";
import type { Bytes } from "../../../core/entry.ts";
import { concatBytes } from "../../base/bytes.ts";
import { finish } from "../../base/steps.ts";
import type { ManagingNode } from "../managed.ts";
import { digestOfDatabase } from "./database/digest.ts";
import { migrate, type Migration } from "./database/migrate.ts";
import { openWriter } from "./database/open.ts";
import { readScrubbed, readStored } from "./database/own_tables.ts";
import { prepareScrub, zeroUnusedBytes } from "./database/scrub.ts";
import type { Connection } from "./sql/connection.ts";
import { current } from "./sql/node_sqlite.ts";
import type { SqlRow } from "./sql/values.ts";
import { digestSchemeOf, type Report, type Store } from "./store.ts";

export class MemoryStore implements Store {
  connection: Connection = openWriter(":memory:");
  version = 0;
  readonly isTight = false;
  #node: ManagingNode | null = null;
  #scrubbed = 0;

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

  migrateNow({ isRepeated, isTrial, steps, time }: Migration): void {
    migrate(this.connection, { isRepeated, isTrial, steps, time });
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
    this.#replace(concatBytes(await Array.fromAsync(chunks, (chunk) => new Uint8Array(chunk))));
  }

  scrubbed(): number {
    return this.#scrubbed;
  }

  scrub(erasure: number): Promise<void> {
    const copy = new DatabaseSync(":memory:");
    try {
      current(copy).deserialize(current(this.connection.database).serialize());
      const roots = prepareScrub(copy, erasure);
      const image = current(copy).serialize();
      zeroUnusedBytes({
        read: (into, at) => into.set(image.subarray(at, at + into.length)),
        write: (bytes, at) => image.set(bytes, at),
      }, roots);
      const { onWarning } = this.connection;
      this.#replace(image);
      this.connection.onWarning = onWarning;
      return Promise.resolve();
    } finally {
      copy.close();
    }
  }

  keptFiles(): readonly string[] {
    return [];
  }

  #replace(image: Bytes): void {
    const replacement = openWriter(":memory:", image);
    this.connection.database.close();
    this.connection = replacement;
    this.version = readStored(replacement.database).version;
    this.#scrubbed = readScrubbed(replacement.database);
  }

  wasReplaced(): boolean {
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
