// What happened to one log entry on one node. `entry_history.ts` fills in the events.
import type { NodeId } from "../../../../core/entry.ts";
import type { Node } from "../../../../core/node.ts";

/** In place of a step number, for an event that precedes the node's run. */
const BEFORE_RECORDING = 0;

/**
 * One node's copy of the entry. Each event is a step number, `BEFORE_RECORDING`, or null if it never happened.
 */
export interface EntryCopy {
  readonly node: NodeId;
  /** When the node appended the entry; null if the run started with it. */
  readonly written: number | null;
  /** When the disk reported the entry as durable. */
  durable: number | null;
  /** When the node learned that the entry is committed. */
  committed: number | null;
  /** When the entry was passed to the state machine. */
  passed: number | null;
  /** When the state machine reported the entry as applied. */
  applied: number | null;
  /** When a conflicting entry overwrote this one. */
  replaced: number | null;
  /** The first step after a crash that lost the entry before it was durable. */
  lost: number | null;
}

export const NO_EVENTS = {
  written: null,
  durable: null,
  committed: null,
  passed: null,
  applied: null,
  replaced: null,
  lost: null,
};

/** The copy that a node holds at the start of a run. */
export function initialCopy({ applied, commit, id, stable }: Node, index: number): EntryCopy {
  const done = (upTo: number): number | null => upTo >= index ? BEFORE_RECORDING : null;
  return {
    ...NO_EVENTS,
    node: id,
    durable: done(stable),
    committed: done(commit),
    passed: done(applied),
    applied: done(applied),
  };
}
