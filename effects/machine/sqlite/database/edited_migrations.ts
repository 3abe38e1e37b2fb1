// Notices that a program's migrations are not those that have built its database. The edit has no effect there, but a test and
// a new cluster get it. So it is a warning: refusing to start would stop a cluster whose data is intact.
import { DatabaseSync } from "node:sqlite";
import { reasonOf } from "../../../base/reason.ts";
import { Connection } from "../sql/connection.ts";
import { readEdition } from "../sql/edition.ts";
import { SCHEMA_VERBS } from "../sql/text_rules.ts";
import { tokenize } from "../sql/tokens.ts";
import { hashSchema, type SchemaObject, schemaOf } from "./digest.ts";
import { runStatement, type Step } from "./migrate.ts";
import { statementsOf } from "./scripts.ts";

/** `steps` lead from an empty database to the version in force. Returns null if they agree with `database`. */
export function describeEditedMigrations(database: DatabaseSync, steps: readonly Step[]): string | null {
  const { migrationsHash, version } = steps[steps.length - 1];
  const stored = readEdition(database).migrationsHash;
  if (stored === migrationsHash) return null;
  // A database of edition 1 has no hash, so only a change of its schema shows.
  const difference = describeDifference(schemaOf(database), steps);
  if (stored === null && difference === null) return null;
  return `The migrations up to version ${version} are not those that have built this database` +
    `${difference === null ? "" : `: ${difference}`}. An edit of a deployed migration has no effect on it. ` +
    "Undo the edit, and make the change in a new version";
}

function describeDifference(actual: readonly SchemaObject[], steps: readonly Step[]): string | null {
  let expected: readonly SchemaObject[];
  try {
    expected = schemaAfter(steps);
  } catch (error) {
    return `they fail ${reasonOf(error).replace(/\.$/, "")}`;
  }
  const lacks = (schema: readonly SchemaObject[]) => (object: SchemaObject): boolean =>
    !schema.some((other) => other.name === object.name && hashSchema([other]) === hashSchema([object]));
  // An operator may have added an index on every node.
  const differing = expected.find(lacks(actual)) ?? actual.filter(({ type }) => type !== "index").find(lacks(expected));
  return differing === undefined ? null : `the ${differing.type} ${differing.name} differs`;
}

/** Runs no statement that writes rows, which could delay the start for long. */
function schemaAfter(steps: readonly Step[]): readonly SchemaObject[] {
  const scratch = new Connection(new DatabaseSync(":memory:", { enableForeignKeyConstraints: false }));
  try {
    for (const { edition, scripts } of steps) {
      for (const text of scripts.flatMap((script) => statementsOf(script, edition))) {
        if (SCHEMA_VERBS.includes(tokenize(text)[0].text)) runStatement(scratch, text, 0, null);
      }
    }
    return schemaOf(scratch.database);
  } finally {
    scratch.database.close();
  }
}
