// Reads the lines `raftfold: applied NODE INDEX TEXT` in a file of numbered lines.
//
// The program prints these itself, so they have neither a recorder, a number nor a checksum. Each is attached to the
// latest numbered line of its node, its "neighbor". The neighbor gives it a recorder and a position, and shows which
// suffix the logger appends to every line, so that this can be removed from the command's text.
import type { NodeId } from "../../../../core/entry.ts";
import { type AppliedCommand, detached } from "../../events/log_event.ts";
import { statementOf } from "../../events/statements.ts";
import type { RecorderLines } from "./recorder_lines.ts";

/** A numbered line. */
export interface Neighbor {
  readonly recorder: RecorderLines;
  readonly number: number;
  /** What the logger has appended to it. */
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
  /** The first and the latest numbered line of each node. Headers count as node 0. */
  readonly #first = new Map<NodeId, Neighbor>();
  readonly #latest = new Map<NodeId, Neighbor>();
  readonly #found: (Omit<AppliedLine, "after"> & { readonly after: Neighbor | undefined })[] = [];

  addNumbered(node: NodeId, neighbor: Neighbor): void {
    this.#latest.set(node, neighbor);
    // Comparing the sizes saves a lookup for each line.
    if (this.#latest.size > this.#first.size) this.#first.set(node, neighbor);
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

  /** Returns the readable lines. Those from line `truncatedFrom` on may lack their ends. */
  finish(truncatedFrom: number): readonly AppliedLine[] {
    const [firstNumbered] = this.#first.values();
    const lines: AppliedLine[] = [];
    for (const { applied, line, after: neighbor } of this.#found.splice(0)) {
      // A node may apply its stored commands before its first numbered line.
      const after = neighbor ?? this.#first.get(applied.node) ?? firstNumbered;
      const text = after === undefined ? null : withoutSuffix(applied.text, after.suffix);
      if (text === null) this.ignored.push(line);
      else lines.push({ line, after, applied: { ...applied, text, mayBeTruncated: line >= truncatedFrom } });
    }
    return lines;
  }
}

/** Removes an ending that differs from `suffix` only in its words and numbers. Returns null if there is none. */
export function withoutSuffix(text: string, suffix: string): string | null {
  if (suffix.trim() === "") return text;
  const tokens = tokensOf(` ${text}`);
  const expected = tokensOf(suffix.trimEnd());
  const ending = tokens.slice(-expected.length);
  return shapeOf(ending) === shapeOf(expected) ? tokens.slice(0, -expected.length).join("").trim() : null;
}

/** Words and numbers, runs of spaces, and single other characters. */
function tokensOf(text: string): readonly string[] {
  return text.match(/[\w.]+|\s+|[^]/g) ?? [];
}

function shapeOf(tokens: readonly string[]): string {
  return tokens.join("").replace(/[\w.]+/g, "w").replace(/\s+/g, " ");
}
