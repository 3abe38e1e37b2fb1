// Decides which SQL a replicated database allows. It must give the same result on every node, in every supported runtime, and
// must not affect the transaction that commands share. A node refuses a statement by the same list as its peers, so a later
// release may extend a list only with a new cluster version.
import { refusal } from "./errors.ts";
import { DATE_FUNCTIONS, DATE_KEYWORDS } from "./log_time.ts";
import { CODES } from "./node_sqlite.ts";
import { splitStatements, tokenize } from "./tokens.ts";
import { checkClauses, checkVerb, countParameters, SCHEMA_VERBS } from "./text_rules.ts";

/** The prefix of raftfold's own tables. */
export const OWN_PREFIX = "_raftfold";

/** The deterministic functions that Deno, Node and Bun all have. */
export const ALLOWED_FUNCTIONS: ReadonlySet<string> = new Set([
  ...DATE_FUNCTIONS,
  ...Object.keys(DATE_KEYWORDS),
  ...`abs char coalesce concat concat_ws format glob hex if ifnull iif instr length like likelihood likely lower ltrim max min
    nullif octet_length printf quote replace round rtrim sign substr substring trim typeof unhex unicode unistr unistr_quote
    unlikely upper zeroblob
    avg count group_concat string_agg sum total
    cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number
    -> ->> json json_array json_array_insert json_array_length json_error_position json_extract json_group_array
    json_group_object json_insert json_object json_patch json_pretty json_quote json_remove json_replace json_set json_type
    json_valid jsonb jsonb_array jsonb_array_insert jsonb_extract jsonb_group_array jsonb_group_object jsonb_insert
    jsonb_object jsonb_patch jsonb_remove jsonb_replace jsonb_set
    bm25 highlight match snippet`.split(/\s+/),
]);

const COUNT_REMEDY = "Use the result of sql.run.";
const RANDOM_REMEDY = "Put a random value into the command, or use its index.";

const REMEDIES: ReadonlyMap<string, string> = new Map([
  ["random", RANDOM_REMEDY],
  ["randomblob", RANDOM_REMEDY],
  ["changes", COUNT_REMEDY],
  ["total_changes", COUNT_REMEDY],
  ["last_insert_rowid", "Use RETURNING."],
]);

export function describeRefusedFunction(name: string): string {
  const remedy = REMEDIES.get(name) ?? "Compute the value in TypeScript.";
  return `${name}() is not allowed, because some nodes may lack it or give another result. ${remedy}`;
}

export type StatementKind = "read" | "write" | "delete" | "schema";

/** Checks one statement: first its text, and then each action that SQLite reports while it compiles the statement. */
export class Inspection {
  readonly parameters: number;
  kind: StatementKind;
  /** Why the first refused action is not allowed. */
  problem: string | null = null;
  /** For `ALTER` and `DROP`, SQLite also reports its internal statements. */
  readonly #hasInternalActions: boolean;

  /** Throws if the text alone shows that the statement is not allowed. */
  constructor(text: string) {
    const tokens = tokenize(text);
    const count = splitStatements(text).length;
    if (count !== 1) throw refusal(`The text must have one statement, got ${count}. Pass each in a call of its own.`);
    if (text.includes("\0")) throw refusal("A statement must not contain the character NUL.");
    const verb = tokens[0].text;
    checkVerb(verb);
    checkClauses(tokens);
    this.parameters = countParameters(tokens);
    this.kind = SCHEMA_VERBS.includes(verb) ? "schema" : "read";
    this.#hasInternalActions = verb === "alter" || verb === "drop";
  }

  /** Takes the arguments of SQLite's authorizer. */
  observe(action: number, first: string | null, second: string | null, database: string | null): void {
    if (this.kind === "read") {
      if (action === CODES.SQLITE_DELETE) this.kind = "delete";
      else if (action === CODES.SQLITE_INSERT || action === CODES.SQLITE_UPDATE) this.kind = "write";
    }
    this.problem ??= this.#whyRefused(action, first?.toLowerCase() ?? "", second?.toLowerCase() ?? "", database);
  }

  #whyRefused(action: number, first: string, second: string, database: string | null): string | null {
    const isOfColumn = action === CODES.SQLITE_READ || action === CODES.SQLITE_UPDATE;
    if (first.startsWith(OWN_PREFIX) || (!isOfColumn && second.startsWith(OWN_PREFIX))) {
      return `Names that begin with ${OWN_PREFIX} are reserved. Choose another name.`;
    }
    if (this.#hasInternalActions) return null;
    if (database === "temp") {
      return "A temporary object is not allowed, because a restart would lose it. Use WITH, or an ordinary table.";
    }
    switch (action) {
      case CODES.SQLITE_FUNCTION:
        return ALLOWED_FUNCTIONS.has(second) ? null : describeRefusedFunction(second);
      case CODES.SQLITE_CREATE_VTABLE:
        return second === "fts5"
          ? null
          : `The module ${second} is not allowed. The only virtual tables are those of fts5.`;
      case CODES.SQLITE_READ:
        if (first === "sqlite_master" && second === "rootpage") {
          return "The column rootpage is not allowed, because it differs between nodes. Name the other columns.";
        }
        return whyTableIsRefused(first);
      case CODES.SQLITE_CREATE_TABLE:
      case CODES.SQLITE_CREATE_VIEW:
      case CODES.SQLITE_INSERT:
      case CODES.SQLITE_UPDATE:
      case CODES.SQLITE_DELETE:
        return whyTableIsRefused(first);
      default:
        return null;
    }
  }
}

function whyTableIsRefused(table: string): string | null {
  if (!/^(pragma_|dbstat$|fts3tokenize$|sqlite_(?!master$|sequence$))/.test(table)) return null;
  return `The table ${table} is not allowed, because it may differ between nodes. Inspect the file with sqlite3 -readonly.`;
}
