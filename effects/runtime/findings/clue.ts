// A clue says where and when a request failed: the node, the time and the log index. Nodes put it into the errors that
// clients see, and `explain --client-error` reads it back to find that moment in a recording.
import type { NodeId } from "../../../core/entry.ts";

export interface Clue {
  /** The node that returned the error. */
  readonly node: NodeId;
  /** The command's log index, if known. */
  readonly index?: number;
  /** The time of the error, in Unix milliseconds. */
  readonly at: number;
}

/**
 * Formats a clue for an error message.
 *
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { clueIn, clueInWords } from "./clue.ts";
 *
 * const words = clueInWords({ node: 2, index: 812, at: Date.UTC(2026, 11, 23, 0, 46, 18, 412) });
 * assertEquals(words, "node 2, index 812, 2026-12-23T00:46:18.412Z");
 * assertEquals(clueIn(`TIMEOUT not answered (${words})`), { node: 2, index: 812, at: 1_797_986_778_412 });
 * ```
 */
export function clueInWords({ at, index, node }: Clue): string {
  return `node ${node}, ${index === undefined ? "" : `index ${index}, `}${new Date(at).toISOString()}`;
}

/** Extracts a clue from an error message or a JSON error body. */
export function clueIn(error: string): Partial<Clue> {
  // The preceding sentence may also mention nodes.
  const lastMatch = (pattern: RegExp): string | undefined => [...error.matchAll(pattern)].at(-1)?.[1];
  const node = lastMatch(/\bnode"?[ :]+(\d+)/g);
  const index = lastMatch(/\bindex"?[ :]+(\d+)/g);
  const time = lastMatch(/(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)/g);
  const clue: { node?: NodeId; index?: number; at?: number } = {};
  if (node !== undefined) clue.node = Number(node);
  if (index !== undefined) clue.index = Number(index);
  if (time !== undefined) clue.at = Date.parse(time);
  return clue;
}
