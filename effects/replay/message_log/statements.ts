// Reads the lines with which a program states what its messages do not show: its voters, and what each node applies.
import type { NodeId } from "../../../core/entry.ts";
import { cached } from "../common/cached.ts";
import { detached, type LogEvent } from "./log_event.ts";

/** A statement follows a prefix, or is a structured logger's message. After any other quote, it is data or source code. */
const STATEMENT = /^([^"'`]{0,500}?|.{0,500}?\b(?:msg|message)"?[:=] ?")raftfold: (voters|applied)\b/;
const IN_STRING = /^(?:[^"\\]|\\.){0,99999}/;
const APPLIED = /^(\S{1,255})\s+(\d{1,15})(?:\s+(.*))?$/s;
/** Threads that print at the same time can lose a line break. */
const NEXT_LINE = /raftfold: (?:voters|applied) |"request": ?\{"/;
const MAX_VOTERS_CHARS = 10_000;

/** Every node applies the same text. */
const sharedText = cached(detached);

export const STATEMENT_FORMS = "`raftfold: voters NODE NODE…` or `raftfold: applied NODE INDEX TEXT`";

export interface Statement {
  /** The text before it, which may be the title of a test. */
  readonly prefix: string;
  /** Null if the statement is malformed. */
  readonly happened: LogEvent["happened"] | null;
}

export function statementOf(line: string, idOf: (name: string) => NodeId): Statement | null {
  const found = line.includes("raftfold: ") ? STATEMENT.exec(line) : null;
  if (found === null) return null;
  const [{ length }, prefix, kind] = found;
  const tail = line.slice(length);
  const rest = (prefix.endsWith('"') ? IN_STRING.exec(tail)?.[0] ?? "" : tail).trim();
  if (NEXT_LINE.test(rest)) return { prefix, happened: null };
  if (kind === "voters") {
    // A list may be printed in its language's own syntax.
    const names = rest.slice(0, MAX_VOTERS_CHARS).replace(/^[[({](.*)[\])}]$/, "$1").match(/[^\s,"'\\]+/g);
    return { prefix, happened: names && { voters: [...new Set(names.map(idOf))].sort((a, b) => a - b) } };
  }
  const [, node, index, text = ""] = APPLIED.exec(rest) ?? [];
  return {
    prefix,
    happened: node === undefined
      ? null
      : { applied: { node: idOf(node), index: Number(index), text: sharedText(text) } },
  };
}

export function isStatement({ happened }: LogEvent): boolean {
  return "voters" in happened || "applied" in happened;
}
