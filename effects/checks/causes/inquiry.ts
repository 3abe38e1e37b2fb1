// `Inquiry` is the input of every function in this directory that looks for the cause of a violation: the violation's
// facts, together with all that is known about its run. Those functions return `Suspect`s, which are bugs from the
// catalog in `bugs.ts`, each marked as proven, possible or refuted.
import type { NodeId } from "../../../core/entry.ts";
import type { FoundViolation, ViolationFacts, ViolationKind } from "../safety/violation.ts";
import { type BugId, type Suspect, suspect, suspectAt } from "./bugs.ts";
import type { History, Span } from "./history.ts";
import type { NodeEvent } from "./transit.ts";

/** What is known about a run, apart from the violation that is being explained. */
export interface Circumstances {
  readonly history: History;
  /** All violations of the run, in order. */
  readonly violations: readonly FoundViolation[];
  /** The size of a majority, or null if the voters are unknown. */
  readonly quorum: number | null;
  /** Whether `fuzz` has driven the run. It copies each message, and prints each command itself. */
  readonly isDriven: boolean;
  /** What was added to the log's own indexes. */
  readonly indexOffset: number;
}

export interface Inquiry<Kind extends ViolationKind = ViolationKind>
  extends Circumstances, Pick<FoundViolation, "evidence" | "line"> {
  readonly facts: ViolationFacts<Kind>;
}

/**
 * Two suspects for a bug that takes effect only if the node restarts within `span`. `known` is possible if the log
 * shows such a restart, and callers list it early. `hidden` is possible if the log would not show one, and is listed
 * late.
 */
export function restartSuspects(
  id: BugId,
  history: History,
  node: NodeId,
  span: Span,
): { readonly known: Suspect; readonly hidden: Suspect } {
  const crash = history.latest("crash", node, span);
  return {
    known: suspectAt(id, crash, describeCrash(crash)),
    hidden: suspect(id, !history.knows.hasAllCrashes),
  };
}

export function describeCrash(crash: NodeEvent | undefined): string {
  return `node ${crash?.node} ${crash?.isRestart ? "restarts" : "crashes"}`;
}
