// Formatting helpers for messages.
import type { NodeId } from "../../core/entry.ts";

/** `1, 2 and 3`. */
export function listInWords(list: readonly (string | number)[], and = "and"): string {
  if (list.length < 2) return list.join("");
  return `${list.slice(0, -1).join(", ")} ${and} ${list[list.length - 1]}`;
}

/** `node 1`, `nodes 1 and 2`. */
export function nodesInWords(ids: readonly NodeId[]): string {
  return `${ids.length === 1 ? "node" : "nodes"} ${listInWords(ids)}`;
}

/** Capitalizes the first letter. */
export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
