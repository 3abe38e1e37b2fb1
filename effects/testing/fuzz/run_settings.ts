// The settings of one fuzz run, and what they require of a node.
import type { CompactingNode, FuzzedNode, Subject } from "./host.ts";

export interface RunSettings {
  readonly subject: Subject;
  readonly seed: number;
  readonly size: number;
  readonly electionMs: number;
  readonly tickMs: number;
  readonly globals: boolean;
  /** Whether progress means a leader that reaches every node, instead of an applied command. */
  readonly electionsOnly?: boolean;
  /** Whether the nodes compact on request, and report the snapshots that they restore. */
  readonly snapshots?: boolean;
  /** The types of event that the run must not use. */
  readonly omitted?: ReadonlySet<string>;
  /** Whether the size is even although the user did not ask for that. */
  readonly hasUnrequestedEvenSize?: boolean;
}

export function allows({ omitted }: RunSettings, fault: string): boolean {
  return omitted?.has(fault) !== true;
}

export function canCompact(node: FuzzedNode | null): node is CompactingNode {
  return node !== null && "compact" in node && typeof node.compact === "function";
}

/** A JavaScript user's `createNode` may return anything. */
export function requireMethods(node: FuzzedNode, { snapshots }: RunSettings): void {
  if (typeof node?.receive !== "function" || typeof node.propose !== "function") {
    throw new TypeError("createNode must return an object with the methods receive and propose.");
  }
  if (snapshots && !canCompact(node)) {
    throw new TypeError("With the option exerciseSnapshots, createNode must also return the method compact.");
  }
}
