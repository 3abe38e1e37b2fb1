// Lets Drizzle run on `sql`, through its driver for Durable Objects. Of its synchronous drivers, only that one loads no database of
// its own, and hands the client a whole transaction, so that an async one can be refused.
import { connectionOf, type Sql } from "./sql/connection.ts";
import type { SqlParameter, SqlRow, SqlValue } from "./sql/values.ts";

/**
 * The part of a Durable Object's storage that `drizzle-orm/durable-sqlite` uses.
 *
 * @internal
 */
export interface DrizzleClient {
  /** Runs statements. */
  readonly sql: {
    exec(text: string, ...values: readonly SqlParameter[]): {
      next(): { readonly value: SqlRow | undefined };
      toArray(): SqlRow[];
      raw(): { toArray(): SqlValue[][] };
    };
  };
  /** Undoes the writes of `work` if it throws. */
  transactionSync<A>(work: () => A): A;
}

/**
 * Returns the client for `drizzle(drizzleClient(sql), { schema })` of `drizzle-orm/durable-sqlite`. Like `sql`, it is valid until
 * `apply` or the query returns. See `docs/guides/sqlite.md#use-drizzle`.
 *
 * @throws {TypeError} Unless `sql` is the argument of `apply` or of a query.
 * @category SQLite
 */
export function drizzleClient(sql: Sql): DrizzleClient {
  const connection = connectionOf(sql);
  if (connection === undefined) throw new TypeError("drizzleClient must get the `sql` of `apply` or of a query.");
  return {
    sql: {
      exec(text, ...values) {
        // The statement runs at once, because Drizzle ignores the result of a write.
        const { arrays, objects } = connection.query(text, values);
        return { next: () => ({ value: objects()[0] }), toArray: objects, raw: () => ({ toArray: arrays }) };
      },
    },
    transactionSync: (work) => connection.nested(work),
  };
}
