// Makes a query stop on request. `node:sqlite` cannot interrupt a statement, and terminating its thread waits for the next
// row, which an aggregate may never deliver. So each SELECT gets a condition that fails once a flag is set.
import type { DatabaseSync } from "node:sqlite";
import { OWN_PREFIX } from "./rules.ts";
import { type Token, tokenize } from "./tokens.ts";

const FUNCTION = `${OWN_PREFIX}_continues`;

/** Always true. `random` lets only one row in 64 pay for the call of JavaScript. */
const CONDITION = `(random() & 63 OR abs(${FUNCTION}()))`;

/** A function returns this to `abs`, which then fails. The function itself must not throw: see `useLogTime`. */
export const INTERRUPT: bigint = -(2n ** 63n);

const AFTER_WHERE: readonly string[] = ["group", "having", "order", "limit", "union", "intersect", "except", ";"];

/** Returns the function that rewrites a query for `database`. */
export function interruptibleOn(database: DatabaseSync, isAborted: () => boolean): (text: string) => string {
  database.function(FUNCTION, () => isAborted() ? INTERRUPT : 1n);
  return withConditions;
}

/** Adds `CONDITION` to the WHERE clause of every SELECT in `text`, or gives the SELECT such a clause. */
function withConditions(text: string): string {
  const tokens = tokenize(text);
  /** The text to insert after a token, by its position. */
  const insertions = new Map<number, string>();
  const insert = (after: number, addition: string): void =>
    void insertions.set(after, (insertions.get(after) ?? "") + addition);
  for (const [first, select] of tokens.entries()) {
    if (select.text !== "select") continue;
    let where: number | null = null;
    let end = first + 1;
    for (; end < tokens.length && !endsWhere(tokens, end, select.depth); end++) {
      if (tokens[end].text === "where" && tokens[end].depth === select.depth) where = end;
    }
    if (where === null) {
      insert(end - 1, ` WHERE ${CONDITION} `);
    } else {
      insert(where, ` ${CONDITION} AND (`);
      insert(end - 1, ") ");
    }
  }
  return tokens.map(({ end }, i) => text.slice(tokens[i - 1]?.end ?? 0, end) + (insertions.get(i) ?? "")).join("");
}

function endsWhere(tokens: readonly Token[], position: number, depthOfSelect: number): boolean {
  const { depth, text } = tokens[position];
  if (depth !== depthOfSelect) return depth < depthOfSelect;
  // A column may be named "window".
  return AFTER_WHERE.includes(text) || (text === "window" && tokens[position + 2]?.text === "as");
}
