// The ground truth of an injected incident.
import type { NodeId } from "../../../core/entry.ts";
import type { Cause } from "../../../effects/runtime/findings/finding.ts";

export interface ExpectedFinding {
  readonly cause: Cause["type"];
  /** The affected nodes. */
  readonly nodes: readonly NodeId[];
  /** The start, in Unix milliseconds. */
  readonly from: number;
  /**
   * For a fault that began during a process's startup, the launch time. Any start between this and `from` is correct.
   */
  readonly launched?: number;
  /** The end: equal to `from` for an instant, null if the fault remained. */
  readonly to: number | null;
  /** Whether this is a side effect that the report may omit. */
  readonly isMinor?: true;
}

/** Formats a finding, for example `StoodStill, node 3, from 19:29:07.147 to 19:29:10.925`. */
export function describeExpectedFinding({ cause, from, nodes, to }: ExpectedFinding): string {
  const time = to === null
    ? `since ${timeOfDay(from)}`
    : to === from
    ? `at ${timeOfDay(from)}`
    : `from ${timeOfDay(from)} to ${timeOfDay(to)}`;
  return `${cause}, ${nodes.length === 1 ? "node" : "nodes"} ${nodes.join(", ")}, ${time}`;
}

function timeOfDay(at: number): string {
  return new Date(at).toISOString().slice(11, 23);
}
