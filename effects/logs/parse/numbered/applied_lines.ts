// Reads the lines `raftfold: applied` in a file of numbered lines. They have neither a number nor a checksum, so the
// numbered lines beside them must show whose they are, and what their logger appends to a line.
import type { NodeId } from "../../../../core/entry.ts";
import { type AppliedCommand, detached } from "../../events/log_event.ts";
import { statementOf } from "../../events/statements.ts";
import type { RecorderLines } from "./recorder_lines.ts";

/** A numbered line. */
export interface Neighbor {
  readonly recorder: RecorderLines;
  readonly number: number;
  readonly suffix: string;
}

export interface AppliedLine {
  readonly applied: AppliedCommand;
  readonly line: number;
  /** The line after which it belongs. */
  readonly after: Neighbor;
}

export class AppliedLines {
  /** The lines that cannot be read. */
  readonly ignored: number[] = [];
  /** By node. Under 0 are the headers. */
  readonly #first = new Map<NodeId, Neighbor>();
  readonly #latest = new Map<NodeId, Neighbor>();
  readonly #found: (Omit<AppliedLine, "after"> & { readonly after: Neighbor | undefined })[] = [];

  addNumbered(node: NodeId, neighbor: Neighbor): void {
    if (this.#latest.set(node, neighbor).size > this.#first.size) this.#first.set(node, neighbor);
  }

  add(text: string, line: number): void {
    const happened = statementOf(text, Number)?.happened;
    const applied = happened?.kind === "applied" ? happened.applied : null;
    if (applied === null || !Number.isSafeInteger(applied.node) || applied.node < 1) {
      this.ignored.push(line);
      return;
    }
    const after = this.#latest.get(applied.node);
    this.#found.push({ applied, line, after: after?.suffix ? { ...after, suffix: detached(after.suffix) } : after });
  }

  /** The lines from `truncatedFrom` on may lack their ends. */
  finish(truncatedFrom: number): readonly AppliedLine[] {
    const [anyLine] = this.#first.values();
    return this.#found.splice(0).flatMap(({ applied, line, after = this.#first.get(applied.node) ?? anyLine }) => {
      const text = after === undefined ? null : withoutSuffix(applied.text, after.suffix);
      if (text === null) this.ignored.push(line);
      return text === null ? [] : { line, after, applied: { ...applied, text, mayBeTruncated: line >= truncatedFrom } };
    });
  }
}

/** Removes an ending that differs from `suffix` only in its words and numbers. Returns null if there is none. */
export function withoutSuffix(text: string, suffix: string): string | null {
  if (suffix.trim() === "") return text;
  const tokensOf = (some: string): string[] => some.match(/[\w.]+|\s+|[^]/g) ?? [];
  const shapeOf = (tokens: readonly string[]): string => tokens.join("").replace(/[\w.]+/g, "w").replace(/\s+/g, " ");
  const tokens = tokensOf(` ${text}`);
  const expected = tokensOf(suffix.trimEnd());
  return shapeOf(tokens.splice(-expected.length)) === shapeOf(expected) ? tokens.join("").trim() : null;
}
