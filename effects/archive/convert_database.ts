// Does the work of `plain_file.ts`. After its system records, a backup holds the bytes of a database file.
import fs from "node:fs";
import { dirname, join, resolve } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { NO_MEMBERS } from "../../core/configuration.ts";
import { NO_BYTES } from "../../core/entry.ts";
import { BadInput } from "../base/input/bad_input.ts";
import { codeOf, describeFileError } from "../base/input/file_error.ts";
import { fsyncDirectory, fsyncFile, renameFile } from "../base/platform/fsync.ts";
import { reasonOf } from "../base/problem.ts";
import { chainOf } from "../machine/sqlite/chain.ts";
import { hashScriptsWithCase, type SchemaObject, schemaOf } from "../machine/sqlite/database/digest.ts";
import { execute } from "../machine/sqlite/database/open.ts";
import { readChunks } from "../machine/sqlite/file/snapshot_files.ts";
import { MemoryStore } from "../machine/sqlite/memory_store.ts";
import { Connection } from "../machine/sqlite/sql/connection.ts";
import { OWN_PREFIX } from "../machine/sqlite/sql/edition.ts";
import { quoteName } from "../machine/sqlite/sql/tokens.ts";
import { headerOf } from "../machine/sqlite_file/database_header.ts";
import { publish } from "../runtime/archive/volume.ts";
import { FEATURE_VERSIONS } from "../runtime/node/state/cluster_versions.ts";
import { readRecords } from "../runtime/node/state/snapshot_contents.ts";
import { SystemState } from "../runtime/node/state/system_state.ts";
import { openBackupAt, writeBackup } from "./backup_files.ts";

/** A database, and the files that may hold a part of its contents. */
const SUFFIXES: readonly string[] = ["", "-wal", "-journal"];

/** An error lists this many differences of a schema. */
const MAX_DIFFERENCES = 20;

export async function backupToFile(backupPath: string, file: string): Promise<void> {
  // SQLite would apply the journal of an earlier database to the new one.
  const stale = SUFFIXES.map((suffix) => file + suffix).find((path) => fs.existsSync(path));
  if (stale !== undefined) {
    throw new BadInput(`Cannot write ${file}: ${stale} exists. Choose another name, or delete it.`);
  }
  const backup = openBackupAt(backupPath);
  await inScratchBeside(file, `Cannot export ${backupPath}`, async (scratch) => {
    const copy = join(scratch, "copy.db");
    const chunks = backup.chunks()[Symbol.asyncIterator]();
    await readRecords(chunks);
    await publish(copy, `${copy}.part`, { [Symbol.asyncIterator]: () => chunks });
    if (headerOf(copy) === null) throw new Error("it is not from a machine in SQLite");
    withDatabase(copy, (database) => {
      execute(database, "PRAGMA journal_mode = DELETE; PRAGMA user_version = 0");
      dropOwnTables(database);
    });
    fsyncFile(copy);
    renameFile(copy, file);
    fsyncDirectory(dirname(resolve(file)));
  }).finally(() => backup.close());
}

export async function fileToBackup(definition: object, file: string, backupPath: string): Promise<void> {
  const chain = chainOf(definition);
  const { version } = chain.newest;
  const model = new MemoryStore();
  await inScratchBeside(backupPath, `Cannot import ${file}`, async (scratch) => {
    model.migrateNow({ steps: chain.steps(0, version), time: 0, isTrial: false });
    const copy = join(scratch, "copy.db");
    const compact = join(scratch, "compact.db");
    await copyDatabase(file, copy);
    withDatabase(copy, (database) => {
      requireSchema(schemaOf(database), schemaOf(model.connection.database), version);
      requireSoundRows(database);
      dropOwnTables(database);
      // These are the settings of every replica. Unlike a plain `VACUUM`, this keeps the rowids.
      execute(database, "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; PRAGMA auto_vacuum = INCREMENTAL");
      vacuumInto(database, compact);
    });
    await fs.promises.rm(copy);
    withDatabase(compact, (database) => {
      copyOwnTables(model.connection.database, database);
      new Connection(database).requireRowidsLeft();
    });
    const system = new SystemState();
    const versions = { version: FEATURE_VERSIONS.sqlRules, appVersion: version, machineVersion: version };
    system.cluster = { ...system.cluster, ...versions };
    // A restore replaces the members, and derives the first index from the date.
    const snapshot = { index: 1, term: 1, configuration: { ...NO_MEMBERS, voters: [1] }, data: NO_BYTES };
    await writeBackup(backupPath, snapshot, system, readChunks(compact));
  }).finally(() => model.connection.database.close());
}

/** Runs `work` in a private directory on the volume of `path`, and puts `context` before any error. */
async function inScratchBeside(path: string, context: string, work: (scratch: string) => Promise<void>): Promise<void> {
  let scratch: string | undefined;
  try {
    scratch = await fs.promises.mkdtemp(`${resolve(path)}.part-`);
    await work(scratch);
  } catch (error) {
    const reason = codeOf(error) === undefined ? reasonOf(error) : describeFileError(error);
    throw Object.assign(new BadInput(`${context}: ${reason.replace(/(?<![.;])$/, ".")}`), { cause: error });
  } finally {
    if (scratch !== undefined) await fs.promises.rm(scratch, { recursive: true, force: true });
  }
}

function withDatabase(path: string, work: (database: DatabaseSync) => void): void {
  const database = new DatabaseSync(path);
  try {
    execute(database, "PRAGMA cache_size = -65536; PRAGMA secure_delete = ON");
    work(database);
  } finally {
    database.close();
  }
}

/** SQLite must not open the source, because even a reader creates files beside a database, or recovers it. */
async function copyDatabase(given: string, to: string): Promise<void> {
  const from = await fs.promises.realpath(given); // SQLite keeps a WAL beside the target of a link.
  const versions = (): readonly (string | undefined)[] =>
    SUFFIXES.map((suffix) => fs.statSync(from + suffix, { bigint: true, throwIfNoEntry: false }))
      .map((stats) => stats && `${stats.size} ${stats.mtimeNs}`);
  const before = versions();
  for (const suffix of SUFFIXES.filter((_, i) => before[i] !== undefined)) {
    await fs.promises.copyFile(from + suffix, to + suffix);
    await fs.promises.chmod(to + suffix, 0o600);
  }
  if (versions().join() !== before.join()) throw new Error("another program is writing to it. Stop that program first");
  if (headerOf(to) === null) throw new Error("it is not a SQLite database");
}

/** A node recognizes its schema by the text, so only comments, spacing and the case of keywords and names may differ. */
function requireSchema(found: readonly SchemaObject[], wanted: readonly SchemaObject[], version: number): void {
  const namesake = (schema: readonly SchemaObject[], { name, type }: SchemaObject): SchemaObject | undefined =>
    schema.find((other) => other.type === type && other.name === name);
  const shown = ({ sql }: SchemaObject): string => sql.replace(/\s+/g, " ");
  const differences = [
    ...wanted.flatMap((object) => {
      const other = namesake(found, object);
      const subject = `${object.type} ${object.name}`;
      if (other === undefined) return [`The file lacks the ${subject}: ${shown(object)}`];
      if (hashScriptsWithCase([other.sql]) === hashScriptsWithCase([object.sql])) return [];
      return [`The ${subject} differs.\n    file:    ${shown(other)}\n    machine: ${shown(object)}`];
    }),
    ...found.filter((object) => namesake(wanted, object) === undefined)
      .map((object) => `The machine lacks the ${object.type} ${object.name}: ${shown(object)}`),
  ];
  if (differences.length === 0) return;
  const rest = differences.length - MAX_DIFFERENCES;
  const lines = [...differences.slice(0, MAX_DIFFERENCES), ...rest > 0 ? [`There are ${rest} more.`] : []];
  throw new Error(
    `its schema is not that of version ${version} of the machine.\n${lines.map((line) => `  ${line}\n`).join("")}` +
      "Use the file's statements in the migration, or change a copy of the file.",
  );
}

/** SQLite enforces foreign keys only if a program asks for it, and a node would fail its next migration. */
function requireSoundRows(database: DatabaseSync): void {
  const { encoding } = database.prepare("PRAGMA encoding").get() ?? {};
  if (encoding !== "UTF-8") throw new Error(`its encoding must be UTF-8, got ${encoding}. Rebuild it with .dump`);
  const [verdict] = Object.values(database.prepare("PRAGMA integrity_check(1)").get() ?? {});
  if (verdict !== "ok") throw new Error(`PRAGMA integrity_check reports: ${verdict}`);
  const orphan = database.prepare('SELECT "table", parent FROM pragma_foreign_key_check LIMIT 1').get();
  if (orphan === undefined) return;
  throw new Error(
    `a row of ${orphan.table} refers to a missing row of ${orphan.parent}. PRAGMA foreign_key_check lists all such rows`,
  );
}

function vacuumInto(database: DatabaseSync, path: string): void {
  try {
    database.prepare("VACUUM INTO ?").run(path);
  } catch (cause) {
    const advice = "Deno" in globalThis ? ". In Deno, an import needs -A" : "";
    throw new Error(`SQLite cannot copy it: ${reasonOf(cause)}${advice}`, { cause });
  }
}

function ownTablesOf(database: DatabaseSync): readonly { readonly name: string; readonly sql: string }[] {
  return database.prepare(`SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND name GLOB '${OWN_PREFIX}*'`)
    .all()
    .map(({ name, sql }) => ({ name: quoteName(String(name)), sql: String(sql) }));
}

/** They hold stored replies. */
function dropOwnTables(database: DatabaseSync): void {
  for (const { name } of ownTablesOf(database)) execute(database, `DROP TABLE ${name}`);
}

/** The statistics of `ANALYZE` go too, because they would change the query plans from those that were tested. */
function copyOwnTables(from: DatabaseSync, to: DatabaseSync): void {
  execute(to, "DROP TABLE IF EXISTS sqlite_stat1; DROP TABLE IF EXISTS sqlite_stat4; PRAGMA user_version = 0");
  for (const { name, sql } of ownTablesOf(from)) {
    execute(to, sql);
    for (const row of from.prepare(`SELECT * FROM ${name}`).all()) {
      const values = Object.values(row);
      to.prepare(`INSERT INTO ${name} VALUES (${values.map(() => "?").join()})`).run(...values);
    }
  }
}
