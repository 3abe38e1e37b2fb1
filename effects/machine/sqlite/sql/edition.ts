// The editions of the rules for SQL. What a release has logged must replay to the same rows and outcomes, so a rule cannot
// become stricter for a version of a machine that is in force. Instead, the entry of each switch names an edition, and the
// database stores it. A statement that only a later edition refuses causes a warning.
import type { DatabaseSync } from "node:sqlite";

/** Edition 1 is that of 0.17.0, whose switches name none. */
export type Edition = 1 | 2;

export const FIRST_EDITION: Edition = 1;

/** The edition of a new cluster, and of each further version. */
export const LATEST_EDITION: Edition = 2;

/** The edition in the entry of a switch. A later one comes with a later cluster version, which this release would refuse. */
export function loggedEdition(edition: number | undefined): Edition {
  return edition === undefined ? FIRST_EDITION : LATEST_EDITION;
}

/** The prefix of raftfold's own tables. */
export const OWN_PREFIX = "_raftfold";

/** Has one row. A database of edition 1 lacks the table. */
export const EDITION_TABLE = `${OWN_PREFIX}_edition`;

export interface StoredEdition {
  readonly edition: Edition;
  /** A hash of all migrations up to the version in force. Null in edition 1. */
  readonly migrationsHash: string | null;
}

export function readEdition(database: DatabaseSync): StoredEdition {
  const hasTable = database.prepare("SELECT 1 FROM sqlite_schema WHERE name = ?").get(EDITION_TABLE) !== undefined;
  const query = `SELECT edition, migrations_hash AS migrationsHash FROM ${EDITION_TABLE}`;
  const row = hasTable ? database.prepare(query).get() : undefined;
  return row as StoredEdition | undefined ?? { edition: FIRST_EDITION, migrationsHash: null };
}
