// Reads the statements of a migration from a script, as drizzle-kit, Prisma, goose, dbmate and `sqlite3` write it.
import type { Catalog } from "../sql/catalog.ts";
import { abbreviate } from "../sql/connection.ts";
import { type Edition, FIRST_EDITION } from "../sql/edition.ts";
import { refusal } from "../sql/errors.ts";
import { lineComments, nameOf, splitStatements, tokenize } from "../sql/tokens.ts";

/** Begins the half of a file that migrates, or the half that reverts. Without a tool's prefix, the word stands alone. */
const DIRECTION = /^--\s*(?:(?:\+\w+\s+|migrate:\s*)(?<prefixed>up|down)\b|(?<plain>up|down)( migration)?\s*$)/i;

/** Ends a statement, which then needs no semicolon. */
const SEPARATOR = /^--> statement-breakpoint|^--\s*\+\w+\s+statement(begin|end)\b/i;

const SUBSTITUTION = /^--\s*\+goose\s+envsub\s+on\b/i;

const BEGIN = /^begin( (deferred|immediate|exclusive))?( transaction)?$/;
const COMMIT = /^(commit|end)( transaction)?$/;

/** The first words of the statements that tools write, and that have no effect here. */
const IGNORED: readonly RegExp[] = [
  // Foreign keys are off during a migration, and are checked at its end. A migration is one transaction.
  /^pragma ((defer_)?foreign_keys|foreign_key_check)\b/,
  BEGIN,
  COMMIT,
  // A dump has SQLite's own tables. It creates the sequences itself, and no node keeps statistics.
  /^create table (if not exists )?sqlite_(sequence|stat\d)\b/,
  /^analyze sqlite_(schema|master)$/,
  /^insert into sqlite_stat\d\b/,
];

/** Enough tokens for any of these patterns. */
const HEAD_TOKENS = 7;

/** Throws a `SqlError` if the script cannot be read without a guess. */
export function statementsOf(script: string, edition: Edition): readonly string[] {
  const isFirst = edition === FIRST_EDITION;
  if (!isFirst && script.includes("\0")) {
    throw refusal("A script has the character NUL, so its file is probably in UTF-16. Save it as UTF-8.");
  }
  if (!isFirst && lineComments(script).some(([comment]) => SUBSTITUTION.test(comment))) {
    throw refusal(
      "ENVSUB is not allowed, because the environment differs between nodes. Write the values into the script.",
    );
  }
  const texts = isFirst ? splitStatements(script.replace(/^\uFEFF/, "")) : upwardStatements(script);
  const statements = texts.map((text) => ({ text, head: headOf(text) }));
  const count = (pattern: RegExp): number => statements.filter(({ head }) => pattern.test(head)).length;
  // A script may also begin with COMMIT and end with BEGIN, to leave the transaction of its tool.
  if (count(BEGIN) > count(COMMIT)) {
    throw refusal("A script has BEGIN without COMMIT, so it may be incomplete. Restore its end, or remove BEGIN.");
  }
  if (statements.some(({ head }) => head.startsWith("pragma writable_schema"))) throw refusal(DUMPED_VIRTUAL_TABLE);
  const damaged = statements.find(({ text }) =>
    isDamaged(text) && tokenize(text).some((token) => isDamaged(token.text))
  );
  if (!isFirst && damaged !== undefined) throw refusal(describeDamaged(damaged.text));
  return statements.filter(({ head }) => !IGNORED.some((pattern) => pattern.test(head))).map(({ text }) => text);
}

const DUMPED_VIRTUAL_TABLE =
  "PRAGMA writable_schema is not allowed. sqlite3 dumps a virtual table in that way. Replace " +
  "the INSERT INTO sqlite_schema with the CREATE VIRTUAL TABLE that it contains, and remove the pragmas and the rows of " +
  "the tables that end in _data, _idx, _content, _docsize and _config. Then fill the table with INSERT, or with 'rebuild'.";

function isDamaged(text: string): boolean {
  return text.includes("\uFFFD");
}

function describeDamaged(statement: string): string {
  const start = abbreviate(statement);
  return `"${start}" has the replacement character U+FFFD, so its file is probably not in UTF-8. ` +
    "Save it as UTF-8. If the character is intended, write char(65533).";
}

/**
 * Whether `sqlite3` has written the statement for one of SQLite's own tables, in a way that would fail here. `.schema` creates
 * the shadow tables of fts5 again, and `.dump` empties the sequences also if no table has one any more.
 */
export function isNeedless(statement: string, catalog: Catalog): boolean {
  const head = headOf(statement);
  if (head === "delete from sqlite_sequence") return !catalog.has("sqlite_sequence");
  return catalog.isShadow(/^create table if not exists (\S+)/.exec(head)?.[1] ?? "");
}

function headOf(statement: string): string {
  return tokenize(statement).slice(0, HEAD_TOKENS).map(nameOf).join(" ");
}

/** The statements of a script without the halves that revert it, and whatever its line ends. */
export function upwardStatements(script: string): readonly string[] {
  return upwardParts(withoutEditorChanges(script)).flatMap(splitStatements);
}

/** Undoes what an editor or a checkout does to a file. SQLite ends a comment only at LF. */
function withoutEditorChanges(script: string): string {
  // If only strings have a CR, it is data, and not the file's line end.
  const hasOtherLineEnds = script.replaceAll(/--[^\r\n]*|\/\*[^]*?\*\/|'[^']*'/g, "").includes("\r");
  return (hasOtherLineEnds ? script.replaceAll(/\r\n?/g, "\n") : script).replaceAll(/^\uFEFF/gm, "");
}

/** Splits a script at the comments of its tool, and leaves out the halves that revert a migration. */
function upwardParts(script: string): readonly string[] {
  const parts: string[] = [];
  let start = 0;
  let direction: string | null = null;
  for (const { 0: comment, index } of lineComments(script)) {
    const { plain, prefixed } = DIRECTION.exec(comment)?.groups ?? {};
    // A comment "Down" is an ordinary one, unless an "Up" has preceded it.
    const next: string | undefined = (prefixed ?? plain)?.toLowerCase();
    const isDirection = next !== undefined && (prefixed !== undefined || next === "up" || direction !== null);
    if (!isDirection && !SEPARATOR.test(comment)) continue;
    if (direction !== "down") parts.push(script.slice(start, index));
    start = index + comment.length;
    if (isDirection) direction = next;
  }
  return direction === "down" ? parts : [...parts, script.slice(start)];
}
