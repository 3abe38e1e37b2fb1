// Keeps a migration from giving the children of one row to another. Foreign keys are off during it, because otherwise the
// rebuild of a table and `INSERT OR REPLACE` would delete children. So `ON UPDATE` and `ON DELETE` have no effect either.
//
// If a row gives up its key, its children become orphans, which the check at the end of the migration finds. That check is
// blind only if another row takes the key. So temporary triggers note each key that is given up, and refuse its reuse while
// a child has it.
import type { Connection } from "../sql/connection.ts";
import { OWN_PREFIX } from "../sql/edition.ts";
import { refusal } from "../sql/errors.ts";
import { TRIGGER_PREFIX } from "../sql/rowids.ts";
import { quoteName, quoteText } from "../sql/tokens.ts";

const FORMER_KEYS = `${OWN_PREFIX}_former_keys`;
const REUSED = `${OWN_PREFIX}_key_reused`;

/** A foreign key that has an action. The names of its columns are quoted. */
interface ForeignKey {
  readonly child: string;
  readonly parent: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
  readonly actsOnUpdate: boolean;
  readonly actsOnDelete: boolean;
}

const FOREIGN_KEYS = `
  SELECT child.name AS child, parent.name AS parent,
    json_group_array("from" ORDER BY seq) AS "from",
    json_group_array(coalesce("to", (SELECT name FROM pragma_table_info(parent.name) WHERE pk = seq + 1)) ORDER BY seq) AS "to",
    on_update NOT IN ('NO ACTION', 'RESTRICT') AS actsOnUpdate, on_delete NOT IN ('NO ACTION', 'RESTRICT') AS actsOnDelete
  FROM sqlite_schema AS child, pragma_foreign_key_list(child.name) AS list
    JOIN sqlite_schema AS parent ON parent.name = list."table" COLLATE NOCASE AND parent.type = 'table' AND parent.rootpage > 0
  WHERE child.type = 'table' AND (actsOnUpdate OR actsOnDelete)
  GROUP BY child.name, list.id
  HAVING count(*) = count((
    SELECT 1 FROM pragma_table_xinfo(parent.name) AS target WHERE iif("to" IS NULL, pk = seq + 1, target.name = "to" COLLATE NOCASE)
  ))`;

/** Use it inside the transaction of a migration, whose rollback removes all that it has created. */
export class KeyReuseWatch {
  readonly #connection: Connection;
  /** The triggers, by the table that they watch. */
  readonly #triggers = new Map<string, readonly string[]>();
  #foreignKeys: readonly ForeignKey[] | null = null;

  constructor(connection: Connection) {
    this.#connection = connection;
    connection.define(REUSED, (parent, child) => {
      throw refusal(
        `A row of ${parent} gets a key that rows of ${child} still have from another row, because ON UPDATE and ON DELETE ` +
          `have no effect in a migration. Update or delete those rows of ${child} before the key is used again.`,
      );
    });
    this.#run(`CREATE TEMP TABLE ${FORMER_KEYS} (reference, key, PRIMARY KEY (reference, key)) WITHOUT ROWID`);
  }

  /** Call before a statement changes rows of these tables, whose names are in lower case. */
  watch(tables: Iterable<string>): void {
    for (const table of tables) {
      if (this.#triggers.has(table)) continue;
      const keys = this.#readForeignKeys().filter(({ parent }) => parent.toLowerCase() === table.toLowerCase());
      const bodies = keys.length === 0 ? [] : triggersFor(keys);
      const names = bodies.map((_, i) => quoteName(`${TRIGGER_PREFIX} keys ${i} ${table}`));
      bodies.forEach((body, i) => this.#run(`CREATE TEMP TRIGGER ${names[i]} ${body}`));
      this.#triggers.set(table, names);
    }
  }

  /** Call before a statement changes the schema. A trigger would keep it from dropping a column. */
  pause(): void {
    for (const name of [...this.#triggers.values()].flat()) this.#run(`DROP TRIGGER ${name}`);
    this.#triggers.clear();
    this.#foreignKeys = null;
  }

  end(): void {
    this.pause();
    this.#run(`DROP TABLE temp.${FORMER_KEYS}`);
  }

  #readForeignKeys(): readonly ForeignKey[] {
    const names = (json: unknown): readonly string[] => JSON.parse(String(json)).map(quoteName);
    return this.#foreignKeys ??= this.#connection.database.prepare(FOREIGN_KEYS).all().map((row) => ({
      child: String(row.child),
      parent: String(row.parent),
      from: names(row.from),
      to: names(row.to),
      actsOnUpdate: row.actsOnUpdate === 1,
      actsOnDelete: row.actsOnDelete === 1,
    }));
  }

  #run(text: string): void {
    this.#connection.database.prepare(text).run();
  }
}

/** The definitions of the triggers for one parent table. An update is checked before its old key is noted. */
function triggersFor(keys: readonly ForeignKey[]): readonly string[] {
  const isChanged = ({ to }: ForeignKey): string =>
    `(${to.map((name) => `OLD.${name} IS NOT NEW.${name}`).join(" OR ")})`;
  const steps = {
    INSERT: keys.map((key) => checkOf(key, "1")),
    UPDATE: [
      ...keys.map((key) => checkOf(key, isChanged(key))),
      ...keys.filter(({ actsOnUpdate }) => actsOnUpdate).map((key) => noteOf(key, isChanged(key))),
    ],
    DELETE: keys.filter(({ actsOnDelete }) => actsOnDelete).map((key) => noteOf(key, "1")),
  };
  const columns = [...new Set(keys.flatMap(({ to }) => to)), "rowid", "oid", "_rowid_"];
  return Object.entries(steps).filter(([, statements]) => statements.length > 0).map(([event, statements]) =>
    `AFTER ${event === "UPDATE" ? `UPDATE OF ${columns.join()}` : event} ON main.${quoteName(keys[0].parent)}
    BEGIN ${statements.join("; ")}; END`
  );
}

function noteOf(key: ForeignKey, condition: string): string {
  return `INSERT INTO ${FORMER_KEYS} SELECT ${identityOf(key, "OLD")} WHERE ${condition} ON CONFLICT DO NOTHING`;
}

/** The children may have no index, so they are searched only for a key that has been given up. */
function checkOf(key: ForeignKey, condition: string): string {
  const { child, from, parent, to } = key;
  const isChild = from.map((name, i) => `NEW.${to[i]} = child.${name}`).join(" AND ");
  return `SELECT ${REUSED}(${quoteText(parent)}, ${quoteText(child)}) WHERE CASE
    WHEN ${condition} AND EXISTS (SELECT 1 FROM ${FORMER_KEYS} WHERE (reference, key) = (${identityOf(key, "NEW")}))
    THEN EXISTS (SELECT 1 FROM main.${quoteName(child)} AS child WHERE ${isChild}) END`;
}

/** Keys that any of SQLite's collations takes for equal get the same text. */
function identityOf({ child, from, to }: ForeignKey, row: "OLD" | "NEW"): string {
  const reference = quoteText(`${child} ${from.join()}`);
  const values = to.map((name) => `hex(lower(rtrim(${row}.${name})))`);
  return `${reference}, json_array(${values.join()})`;
}
