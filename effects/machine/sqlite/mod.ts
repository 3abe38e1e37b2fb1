/**
 * A machine for `startNode` whose state is a SQLite database. Every node runs your `apply` in a transaction on its own file.
 * See `docs/guides/sqlite.md`.
 *
 * @module
 */
export {
  type CommandContext,
  defineSqliteMachine,
  type NamedQuery,
  type SqliteDefinition,
  type SqlQueries,
} from "./define.ts";
export { drizzleClient } from "./drizzle.ts";
export { type ReportRejected, type SqliteMachine, sqliteMachineOf } from "./machine.ts";
export { queriesOf } from "./queries.ts";
export type { Sql } from "./sql/connection.ts";
export { SqlError } from "./sql/errors.ts";
export type { SqlParameter, SqlRow, SqlValue } from "./sql/values.ts";
export { type TestDatabase, testSqliteMachine } from "./test_machine.ts";
