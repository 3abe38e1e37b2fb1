// Converts between a backup and a plain SQLite file. A program whose machine is in memory does not load SQLite for these.
import { decodeOrThrow } from "../base/options/decode.ts";
import { PATH, required } from "../base/options/types.ts";
import type { SqliteDefinition } from "../machine/sqlite/define.ts";
import { requireNewFile } from "./backup_files.ts";

const PATHS = { backup: required(PATH), file: required(PATH) };

/**
 * Writes the database in a `backup` of a machine in SQLite to a new `file`, which any program can open. It has your tables,
 * and none of raftfold's.
 *
 * @throws A `BadInput` if `file` exists, or if the backup is damaged or from another kind of machine.
 * @category Backups
 */
export async function exportDatabase(backup: string, file: string): Promise<void> {
  decodeOrThrow({ backup, file }, PATHS);
  requireNewFile(file);
  await (await import("./convert_database.ts")).backupToFile(backup, file);
}

/**
 * Writes a new `backup` with the rows of a SQLite `file`, from which `raftfold restore` starts a cluster. The file must have
 * the schema of the definition's newest version, and is only read.
 *
 * @throws A `BadInput` if `backup` exists, if the schema differs, or if the file is damaged, in use or breaks a foreign key.
 * @category Backups
 */
export async function importDatabase<Command, Reply, Queries>(
  definition: SqliteDefinition<Command, Reply, Queries>,
  file: string,
  backup: string,
): Promise<void> {
  decodeOrThrow({ backup, file }, PATHS);
  requireNewFile(backup);
  await (await import("./convert_database.ts")).fileToBackup(definition, file, backup);
}
