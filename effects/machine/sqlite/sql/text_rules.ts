// Refuses the SQL whose text alone shows that it would differ between nodes, or affect the transaction that commands share.
// `rules.ts` checks what SQLite reports while it compiles a statement. The text of each token is in lower case.
import { refusal } from "./errors.ts";
import { DATE_FUNCTIONS, ZONE_MODIFIERS, zoneRefusal } from "./log_time.ts";
import { textOf, type Token } from "./tokens.ts";

/** Bun allows more. */
const MAX_PARAMETERS = 32_766;

const ROW_VERBS: readonly string[] = ["select", "values", "with", "insert", "replace", "update", "delete"];
export const SCHEMA_VERBS: readonly string[] = ["create", "alter", "drop"];
const TRANSACTION_VERBS: readonly string[] = ["begin", "commit", "end", "rollback", "savepoint", "release"];
const FILE_VERBS: readonly string[] = ["pragma", "vacuum", "analyze", "reindex", "attach", "detach"];

/** Where a statement comes from. That decides the remedy, and a report has fewer rules, because only one node runs it. */
export type Place = "command" | "migration" | "report";

export function checkVerb(verb: string, place: Place): void {
  if (ROW_VERBS.includes(verb) || SCHEMA_VERBS.includes(verb) || (verb === "explain" && place === "report")) return;
  throw refusal(`A statement must not begin with ${verb.toUpperCase()}. ${remedyForVerb(verb, place)}`);
}

function remedyForVerb(verb: string, place: Place): string {
  if (TRANSACTION_VERBS.includes(verb)) {
    if (place === "migration") return "A migration is one transaction already, so remove the statement.";
    return "Each command is a transaction already. To undo a command, throw.";
  }
  if (FILE_VERBS.includes(verb)) return "raftfold manages the database file and its settings, so remove the statement.";
  return `Use SELECT, INSERT, UPDATE or DELETE${place === "migration" ? ", CREATE, ALTER or DROP" : ""}.`;
}

/** Refuses the clauses that SQLite's authorizer does not report. */
export function checkClauses(tokens: readonly Token[]): void {
  /** By depth, the token before the open parenthesis, which names the function. */
  const callers: string[] = [];
  let isUpdateOrDelete = false;
  for (const [i, { depth, text }] of tokens.entries()) {
    const before: Preceding = (count) => textOf(tokens.slice(Math.max(0, i - count), i));
    if (text === "(") callers[depth] = before(1);
    checkTransactionClause(text, before);
    const isDateArgument = text.startsWith("'") && DATE_FUNCTIONS.includes(callers[depth - 1]);
    if (isDateArgument && ZONE_MODIFIERS.includes(text.slice(1, -1))) throw zoneRefusal();

    // The rest concerns the outermost UPDATE or DELETE. `DO UPDATE` is only a part of an INSERT.
    if (depth > 0 || tokens[0].text === "create") continue;
    isUpdateOrDelete ||= text === "delete" || (text === "update" && before(1) !== "do");
    if (isUpdateOrDelete && (text === "limit" || text === "order")) throw refusal(NO_LIMIT);
  }
}

const NO_LIMIT = "LIMIT and ORDER BY are not allowed in UPDATE or DELETE, because some runtimes lack them. " +
  "Use WHERE id IN (SELECT id … ORDER BY id LIMIT …).";

/** Returns the text of the last `count` tokens before the current one. */
type Preceding = (count: number) => string;

/** Refuses a keyword that would affect the other commands of the shared transaction. */
function checkTransactionClause(keyword: string, before: Preceding): void {
  if (keyword === "rollback" && /^(insert or|update or|on conflict|raise \()$/.test(before(2))) {
    throw refusal("ROLLBACK is not allowed, because it would undo earlier commands too. Use ABORT.");
  }
  if (keyword === "deferred" && before(2) === "deferrable initially" && !before(3).startsWith("not ")) {
    throw refusal(
      "A deferred foreign key is not allowed, because many commands share one commit. " +
        "Remove DEFERRABLE INITIALLY DEFERRED, and insert the parent first.",
    );
  }
}

/** A runtime would bind NULL for a missing value. */
export function countParameters(tokens: readonly Token[]): number {
  let count = 0;
  for (const { text } of tokens) {
    if (/^[:@$]/.test(text)) throw refusal("A named parameter is not allowed. Use ?, or ?1 and ?2 to repeat values.");
    if (text.startsWith("?")) count = text === "?" ? count + 1 : Math.max(count, Number(text.slice(1)));
  }
  if (count <= MAX_PARAMETERS) return count;
  throw refusal(
    `A statement must have at most ${MAX_PARAMETERS} parameters, got ${count}. Pass a list as JSON to json_each.`,
  );
}
