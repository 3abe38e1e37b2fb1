// Reads the header of a SQLite database without SQLite. The format is described at https://sqlite.org/fileformat2.html.
import type { DatabaseSync } from "node:sqlite";
import { withFile } from "./files.ts";

/** The part of a database's first page that holds its size and its generation. */
export const DATABASE_HEADER_BYTES = 64;

/** "SQLi" in ASCII. */
const DATABASE_MAGIC = 0x53514c69;

/** The offsets of the fields in the database's header. */
const DATABASE_AT = { pageBytes: 16, writeVersion: 18, pageCount: 28, schemaVersion: 40, userVersion: 60 };

export interface DatabaseHeader {
  readonly pageBytes: number;
  readonly pageCount: number;
  readonly generation: number;
  /** 1 with a rollback journal, and 2 with a WAL. */
  readonly writeVersion: number;
  readonly isInWalMode: boolean;
}

/** Returns null if the file is missing, too short or not a database. */
export function headerOf(path: string): DatabaseHeader | null {
  const view = withFile(path, (read) => read(0, DATABASE_HEADER_BYTES));
  if (view?.getUint32(0) !== DATABASE_MAGIC) return null;
  const pageBytes = view.getUint16(DATABASE_AT.pageBytes);
  const writeVersion = view.getUint8(DATABASE_AT.writeVersion);
  const pageCount = view.getUint32(DATABASE_AT.pageCount);
  return { pageBytes, pageCount, generation: generationIn(view), writeVersion, isInWalMode: writeVersion === 2 };
}

/**
 * The generation of the database whose first page starts at offset `at`. It rises with every commit: raftfold counts
 * its own in `user_version`, and SQLite counts the others that can move rows, such as `VACUUM`, in `schema_version`.
 */
export function generationIn(view: DataView, at = 0): number {
  return (view.getInt32(at + DATABASE_AT.userVersion) + view.getInt32(at + DATABASE_AT.schemaVersion)) | 0;
}

/** The generation that a connection sees. */
export function generationOf(database: DatabaseSync): number {
  return (pragmaOf(database, "user_version") + pragmaOf(database, "schema_version")) | 0;
}

/** Call in every transaction that writes. */
export function advanceGeneration(database: DatabaseSync): void {
  database.prepare(`PRAGMA user_version = ${(pragmaOf(database, "user_version") + 1) | 0}`).run();
}

export function pragmaOf(database: DatabaseSync, name: string): number {
  return Number(database.prepare(`PRAGMA ${name}`).get()?.[name] ?? 0);
}

/** Compares two generations, which wrap around. */
export function isLater(generation: number, other: number): boolean {
  return ((generation - other) | 0) > 0;
}
