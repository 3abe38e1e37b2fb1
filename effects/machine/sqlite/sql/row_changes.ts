// Hashes the rows that a command changes, with temporary triggers. The result is the sum of the hashes of the new rows, minus that
// of the old ones, so it depends neither on the statements nor on the order in which SQLite visits the rows. A rowid that no column
// holds depends on that order, so it is left out. Nodes store and compare the result (docs/maintainers/confirmation.md), so any
// change here needs a new cluster version.
import type { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import type { Catalog } from "./catalog.ts";
import { OWN_PREFIX } from "./edition.ts";
import { TRIGGER_PREFIX } from "./rowids.ts";
import { quoteName } from "./tokens.ts";
import { ValueHash } from "./value_hash.ts";
import type { SqlValue } from "./values.ts";

const FUNCTION = `${OWN_PREFIX}_changed`;

/** A function takes at most 1,000 arguments, which must hold a label and two rows. */
const MAX_COLUMNS = 499;

/** The remainder of a label by 4 says which rows follow it. The rest identifies the table, and the part of a wide row. */
const EVENTS = { INSERT: 1, DELETE: 2, UPDATE: 3 } as const;

const WORD = 2 ** 32;

/** With 21 bits above the low word, the sum is a safe integer. */
const HIGH_BITS = 0x1fffff;

export class RowChanges {
  /** Whether the triggers exist. */
  isStarted = false;
  readonly #database: DatabaseSync;
  readonly #hash = new ValueHash();
  #low = 0;
  #high = 0;

  constructor(database: DatabaseSync) {
    this.#database = database;
    database.function(FUNCTION, { varargs: true, useBigIntArguments: true }, (...given) => {
      const values = given as SqlValue[];
      const label = values[0] as number;
      const event = label & 3;
      const newAt = event === EVENTS.UPDATE ? (values.length + 1) / 2 : 1;
      if (event !== EVENTS.DELETE) this.#add(1, label >> 2, values, newAt, values.length);
      if (event !== EVENTS.INSERT) {
        this.#add(-1, label >> 2, values, 1, event === EVENTS.UPDATE ? newAt : values.length);
      }
      return null;
    });
  }

  /** The hash of the changes since the last `restore(0)`. */
  save(): number {
    return (this.#high & HIGH_BITS) * WORD + (this.#low >>> 0);
  }

  /** Call with an earlier result of `save` when the changes since then have been rolled back. */
  restore(sum: number): void {
    this.#low = sum | 0;
    this.#high = sum / WORD | 0;
  }

  /** Stands in for the rows of a table that cannot have triggers: what a statement has bound, and how many rows it has changed. */
  addStatement(table: string, bound: readonly SqlValue[], changes: number): void {
    this.#add(1, crc32(table), [changes, ...bound], 0, bound.length + 1);
  }

  /** Creates the triggers. No savepoint may be open, because its rollback would remove them. */
  start(catalog: Catalog): void {
    for (const table of catalog.tables.filter((name) => catalog.takesTriggers(name))) {
      const columns = catalog.storedColumnsOf(table).map(quoteName);
      for (const [event, code] of Object.entries(EVENTS)) {
        const rows = [...event === "INSERT" ? [] : ["OLD"], ...event === "DELETE" ? [] : ["NEW"]];
        const calls: string[] = [];
        for (let first = 0; first < columns.length; first += MAX_COLUMNS) {
          const part = columns.slice(first, first + MAX_COLUMNS);
          const label = 4 * (crc32(`${table} ${first}`) >>> 4) + code;
          // A real reaches the function as a number, which is cheaper than a bigint.
          calls.push(`${FUNCTION}(${label}.0, ${rows.flatMap((row) => part.map((name) => `${row}.${name}`)).join()})`);
        }
        const name = quoteName(`${TRIGGER_PREFIX} rows ${event} ${table}`);
        this.#database.prepare(
          `CREATE TEMP TRIGGER ${name} AFTER ${event} ON main.${quoteName(table)} BEGIN SELECT ${calls.join()}; END`,
        ).run();
      }
    }
    this.isStarted = true;
  }

  #add(sign: 1 | -1, label: number, values: readonly SqlValue[], from: number, to: number): void {
    const hash = this.#hash;
    hash.reset();
    hash.word(label);
    for (let i = from; i < to; i++) hash.add(values[i]);
    hash.finishRow();
    this.#low = this.#low + sign * hash.low | 0;
    this.#high = this.#high + sign * hash.high | 0;
  }
}
