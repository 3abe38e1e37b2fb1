// Decides which SQL a replicated database allows. It must give the same result on every node, in every supported runtime, and
// must not affect the transaction that commands share. A node refuses a statement by the same list as its peers, so a later
// release may change a list only with a new edition (`edition.ts`).
import type { StatementColumnMetadata } from "node:sqlite";
import { type Catalog, lowerName } from "./catalog.ts";
import { OWN_PREFIX } from "./edition.ts";
import { refusal } from "./errors.ts";
import { computesText, type TextChecks } from "./exact_text.ts";
import { DATE_FUNCTIONS, DATE_KEYWORDS } from "./log_time.ts";
import { type Authorized, CODES } from "./node_sqlite.ts";
import { whyFormatIsRefused, whyHiddenColumnIsRefused, whyRankIsRefused, whySnippetIsRefused } from "./portability.ts";
import { TRIGGER_PREFIX } from "./rowids.ts";
import { nameOf, splitStatements, type Token, tokenize } from "./tokens.ts";
import { checkClauses, checkVerb, countParameters, type Place, SCHEMA_VERBS } from "./text_rules.ts";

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

/** A report may call any other function. These load code into the process. */
const UNSAFE_FUNCTIONS: readonly string[] = ["load_extension", "fts3_tokenizer"];

type Remedy = Readonly<Record<"command" | "migration", string>>;

const BY_COMMANDS = "leave the column empty, and fill it by commands after the switch";

const COUNT_REMEDY: Remedy = { command: "Use the result of sql.run.", migration: "Count the rows with SELECT." };
const RANDOM_REMEDY: Remedy = {
  command: "Put a random value into the command, or use its index.",
  migration: `Derive the value from the row, as in printf('%016x', rowid). If it must be secret, ${BY_COMMANDS}. ` +
    "In a default or a trigger, remove it, and let each INSERT give the value.",
};
const OTHER_REMEDY: Remedy = {
  command: "Compute the value in TypeScript.",
  migration: `Use operators and CAST instead, or ${BY_COMMANDS}.`,
};

const REMEDIES: ReadonlyMap<string, Remedy> = new Map([
  ["random", RANDOM_REMEDY],
  ["randomblob", RANDOM_REMEDY],
  ["changes", COUNT_REMEDY],
  ["total_changes", COUNT_REMEDY],
  ["last_insert_rowid", {
    command: "Use RETURNING.",
    migration: "Select the row by a unique column, or in a trigger use NEW.rowid.",
  }],
]);

function describeRefusedFunction(name: string, place: Place): string {
  if (place === "report") return `${name}() is not available in a report. Compute the value in TypeScript.`;
  const remedy = (REMEDIES.get(name) ?? OTHER_REMEDY)[place];
  return `${name}() is not allowed, because some nodes may lack it or give another result. ${remedy}`;
}

/** Adds a remedy to SQLite's reason for not compiling a statement, where it has one. */
export function describeCompileError(message: string, place: Place): string {
  const name = /^no such function: (\w+)/.exec(message)?.[1];
  if (name !== undefined) return describeRefusedFunction(name.toLowerCase(), place);
  if (message === 'near "TO": syntax error') {
    return `${message}. Only libSQL has ALTER COLUMN … TO. Create a new table, copy the rows, drop the old one, and rename the new`;
  }
  if (!/non-deterministic functions prohibited/.test(message)) return message;
  return `${message}. That includes the date functions, which can read the log time. Store the result in an ordinary ` +
    "column, or take a part of an ISO date, as in substr(day, 1, 10)";
}

export type StatementKind = "read" | "write" | "delete" | "schema";

/** Why edition 2 refuses a statement that edition 1 allows. */
export interface Objections {
  readonly always: string | null;
  /** Applies only where the result may be stored. */
  readonly ifStored: string | null;
}

/** The table into which a statement itself inserts, or which it updates. */
interface Target {
  readonly table: string;
  readonly isInsert: boolean;
  readonly updated: string[];
}

/** Checks one statement: first its text, and then each action that SQLite reports while it compiles the statement. */
export class Inspection {
  readonly parameters: number;
  readonly verb: string;
  kind: StatementKind;
  /** Why the first refused action is not allowed. */
  problem: string | null = null;
  /** The tables whose rows it changes, also through triggers. */
  readonly written: Set<string> = new Set();
  /** Those of them into which it inserts. */
  readonly inserted: Set<string> = new Set();
  /** The one that the statement itself names, or null if it only reads. */
  named: string | null = null;
  readonly #text: string;
  readonly #tokens: readonly Token[];
  readonly #place: Place;
  /** For `ALTER` and `DROP`, SQLite also reports its internal statements. */
  readonly #hasInternalActions: boolean;
  readonly #functions = new Set<string>();
  /** The columns that it reads, by table. */
  readonly #read = new Map<string, Set<string>>();
  #target: Target | null = null;
  /** The views and triggers that it uses. */
  readonly #inner = new Set<string>();

  /** Throws if the text alone shows that the statement is not allowed. */
  constructor(text: string, place: Place) {
    const tokens = tokenize(text);
    const count = splitStatements(text).length;
    if (count !== 1) throw refusal(`The text must have one statement, got ${count}. Pass each in a call of its own.`);
    if (text.includes("\0")) throw refusal("A statement must not contain the character NUL.");
    const verb = tokens[0].text;
    checkVerb(verb, place);
    checkClauses(tokens);
    this.parameters = countParameters(tokens);
    this.verb = verb;
    this.kind = SCHEMA_VERBS.includes(verb) ? "schema" : "read";
    this.#text = text;
    this.#tokens = tokens;
    this.#place = place;
    this.#hasInternalActions = verb === "alter" || verb === "drop";
  }

  /** Takes the arguments of SQLite's authorizer. */
  observe(...[action, first, second, database, inner]: Authorized): void {
    if (inner?.startsWith(TRIGGER_PREFIX) || first?.startsWith(TRIGGER_PREFIX)) return;
    const table = lowerName(first ?? "");
    const name = lowerName(second ?? "");
    const isWrite = action === CODES.SQLITE_INSERT || action === CODES.SQLITE_UPDATE;
    if (this.kind === "read") {
      if (action === CODES.SQLITE_DELETE) this.kind = "delete";
      else if (isWrite) this.kind = "write";
    }
    this.problem ??= this.#whyRefused(action, table, name, database);
    if (this.#hasInternalActions) return;
    if (isWrite || action === CODES.SQLITE_DELETE) this.written.add(table);
    if ((isWrite || action === CODES.SQLITE_DELETE) && inner === null) this.named ??= table;
    if (action === CODES.SQLITE_INSERT) this.inserted.add(table);
    if (isWrite && inner === null) this.#target ??= { table, isInsert: action === CODES.SQLITE_INSERT, updated: [] };
    if (action === CODES.SQLITE_UPDATE && table === this.#target?.table) this.#target.updated.push(second ?? "");
    if (inner !== null) this.#inner.add(lowerName(inner));
    if (action === CODES.SQLITE_FUNCTION) this.#functions.add(name);
    if (action === CODES.SQLITE_READ) this.#read.set(table, (this.#read.get(table) ?? new Set<string>()).add(name));
  }

  /** False only if it inserts at most one row. Call after the statement has been compiled. */
  get mayInsertSeveral(): boolean {
    const tokens = this.#tokens;
    const isBetweenRows = ({ depth, text }: Token, i: number): boolean =>
      depth === 0 && text === "," && tokens[i - 1].text === ")" && tokens[i + 1].text === "(";
    return this.#inner.size > 0 ||
      tokens.some((token, i) => ["select", "union"].includes(token.text) || isBetweenRows(token, i));
  }

  /** Call after the statement has been compiled. */
  objections(catalog: Catalog): Objections {
    const sources = this.#sources(catalog);
    const find = (why: (tokens: readonly Token[], text: string) => string | null): string | null =>
      sources.map(({ text, tokens }) => why(tokens, text)).find((problem) => problem !== null) ?? null;
    return {
      always: this.#text.isWellFormed() ? find((tokens) => this.#whyJoinIsRefused(tokens)) : HALF_OF_PAIR,
      ifStored: find((tokens, text) => this.#whyNotPortable(tokens, text, catalog)),
    };
  }

  /** Call after the statement has been compiled. Returns null if it can neither return nor store an odd text. */
  textChecks(catalog: Catalog, results: readonly StatementColumnMetadata[]): TextChecks | null {
    if (this.kind === "schema" || this.verb === "explain") return null;
    const tokens = this.#sources(catalog).flatMap(({ tokens }) => tokens);
    const readsUnchecked = [...this.#read.keys()].some((table) =>
      catalog.tables.includes(table) && !catalog.hasCheckedText(table)
    );
    if (!readsUnchecked && !computesText(tokens)) return null;
    // SQLite names the origin of a column in only one part of a compound query.
    const isCompound = tokens.some(({ text }) => ["union", "intersect", "except"].includes(text));
    const isEscaped = results.map(({ table }) =>
      isCompound || table === null || !catalog.hasCheckedText(lowerName(table))
    );
    const target = this.#target;
    const stored = target === null || !catalog.hasCheckedText(target.table) ? [] : storedColumns(catalog, target);
    if (stored.length === 0 && !isEscaped.includes(true)) return null;
    return { columns: results.map(({ name }) => name), isEscaped, stored };
  }

  /** The statement, and the views and triggers that it uses. */
  #sources(catalog: Catalog): readonly { readonly text: string; readonly tokens: readonly Token[] }[] {
    const definitions = [...this.#inner].flatMap((name) => catalog.definitionsOf(name));
    return [
      { text: this.#text, tokens: this.#tokens },
      ...definitions.map((text) => ({ text, tokens: tokenize(text) })),
    ];
  }

  #whyRefused(action: number, first: string, second: string, database: string | null): string | null {
    const isOfColumn = action === CODES.SQLITE_READ || action === CODES.SQLITE_UPDATE;
    if (first.startsWith(OWN_PREFIX) || (!isOfColumn && second.startsWith(OWN_PREFIX))) return RESERVED;
    if (this.#hasInternalActions) return null;
    if (database === "temp") {
      return "A temporary object is not allowed, because a restart would lose it. Use WITH, or an ordinary table, which a " +
        "migration can drop at its end.";
    }
    switch (action) {
      case CODES.SQLITE_FUNCTION: {
        const isAllowed = this.#place === "report" ? !UNSAFE_FUNCTIONS.includes(second) : ALLOWED_FUNCTIONS.has(second);
        return isAllowed ? null : describeRefusedFunction(second, this.#place);
      }
      case CODES.SQLITE_CREATE_VTABLE:
        return second === "fts5" ? null : `The module ${second} is not allowed. Use fts5, or an ordinary table.`;
      case CODES.SQLITE_READ:
        if (first === "sqlite_master" && second === "rootpage") {
          return "The column rootpage is not allowed, because it differs between nodes. Name the other columns.";
        }
        return this.#whyTableIsRefused(first);
      case CODES.SQLITE_CREATE_TABLE:
      case CODES.SQLITE_CREATE_VIEW:
      case CODES.SQLITE_INSERT:
      case CODES.SQLITE_UPDATE:
      case CODES.SQLITE_DELETE:
        return this.#whyTableIsRefused(first);
      default:
        return null;
    }
  }

  #whyTableIsRefused(table: string): string | null {
    if (!/^(pragma_|dbstat$|fts3tokenize$|sqlite_(?!master$|sequence$))/.test(table)) return null;
    const remedy = this.#place === "migration"
      ? "Every node has the same schema, so write out what you would look up."
      : "Inspect the file with sqlite3 -readonly.";
    return `The table ${table} is not allowed, because it may differ between nodes. ${remedy}`;
  }

  /** SQLite does not report the columns that `NATURAL` and `USING` compare, nor a table that has no other use. */
  #whyJoinIsRefused(tokens: readonly Token[]): string | null {
    for (const table of implicitlyJoined(tokens)) {
      if (table.startsWith(OWN_PREFIX)) return RESERVED;
      const problem = /^sqlite_(master|schema)$/.test(table) ? JOIN_WITH_ON : this.#whyTableIsRefused(table);
      if (problem !== null) return problem;
    }
    return null;
  }

  #whyNotPortable(tokens: readonly Token[], text: string, catalog: Catalog): string | null {
    const used = [...this.#read.keys(), ...this.written, ...implicitlyJoined(tokens)];
    const shadow = used.find((table) => catalog.isShadow(table));
    if (shadow !== undefined) {
      return `The table ${shadow} is not allowed, because fts5 may lay it out differently on each node. Use its ` +
        "full-text table.";
    }
    const calls = (name: string): boolean => this.#functions.has(name);
    const problems = [
      calls("format") || calls("printf") ? whyFormatIsRefused(tokens, text) : null,
      calls("snippet") ? whySnippetIsRefused(tokens) : null,
      ...used.filter((table) => catalog.isFullText(table)).flatMap((table) => [
        this.#read.get(table)?.has("rank") || this.written.has(table) ? whyRankIsRefused(tokens, text, table) : null,
        this.#readsOnlyHidden(table) ? whyHiddenColumnIsRefused(tokens, table) : null,
      ]),
    ];
    return problems.find((problem) => problem !== null) ?? null;
  }

  /** Whether it reads the hidden column of a full-text table, and uses no other column of that name, which the text would hide. */
  #readsOnlyHidden(table: string): boolean {
    const owners = [...this.#read].filter(([, columns]) => columns.has(table)).map(([name]) => name);
    const isUpdated = this.#target?.updated.some((name) => lowerName(name) === table) ?? false;
    return owners.length === 1 && owners[0] === table && !isUpdated;
  }
}

/** An update leaves the other columns as they are, so an odd text that edition 1 has stored there must not fail it. */
function storedColumns(catalog: Catalog, { isInsert, table, updated }: Target): readonly string[] {
  return catalog.columnsOf(table).filter((name) => isInsert || updated.includes(name));
}

const RESERVED = `Names that begin with ${OWN_PREFIX} are reserved. Choose another name.`;
const HALF_OF_PAIR = "A statement must not contain half of a surrogate pair. Pass text as a value.";
const JOIN_WITH_ON = "NATURAL and USING are not allowed with sqlite_schema, because its column rootpage differs " +
  "between nodes. Join with ON.";

/** The names that may be those of tables, if the text has a join with `NATURAL` or `USING`. */
function implicitlyJoined(tokens: readonly Token[]): readonly string[] {
  const hasJoin = tokens.some(({ text }, i) => text === "natural" || (text === "using" && tokens[i + 1]?.text === "("));
  if (!hasJoin) return [];
  /** By depth, whether the tokens belong to a FROM clause. */
  const isInFrom: boolean[] = [];
  return tokens.flatMap((token, i) => {
    const { depth, text } = token;
    // A table may have the name of its schema before it.
    const before = tokens[tokens[i - 1]?.text === "." ? i - 3 : i - 1]?.text;
    if (text === "(") isInFrom[depth + 1] = isInFrom[depth] && ["from", "join", ",", "("].includes(before);
    else if (text === "from") isInFrom[depth] = true;
    else if (["select", "values", "where", "by", "returning"].includes(text)) isInFrom[depth] = false;
    return isInFrom[depth] && ["from", "join", ",", "("].includes(before) ? [nameOf(token)] : [];
  });
}
