// Where a log comes from, which decides how far the check can trust it.
import type { NodeId } from "../../../core/entry.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import type { DiskMode } from "../native/log_line.ts";

export type LogOrigin = NativeOrigin | ForeignOrigin;

/** A log whose steps the reducer can repeat. */
export type NativeOrigin =
  & NativeDetails
  & (
    /** A person wrote it, and may have omitted anything. Without a header, even the first state is assumed. */
    | { readonly kind: "handwritten"; readonly isStartAssumed: boolean }
    /** A program logged every input of its nodes, in the order of the steps. */
    | { readonly kind: "recorded" }
    /** Several programs did. `join/` has ordered their steps, and marked the messages from lost endings. */
    | { readonly kind: "joined" }
  );

interface NativeDetails {
  readonly disk: DiskMode;
  /** Whether its header says that the source of the log lacks steps. */
  readonly isPartial: boolean;
  /** What the reader has seen, which saves passes over a long log. */
  readonly hasStatements: boolean;
  readonly hasMalformed: boolean;
  readonly nodes: readonly NodeId[];
}

/** A log that the reducer can only illustrate: another implementation's, or a native one that does not list its nodes. */
export interface ForeignOrigin {
  readonly kind: "foreign";
  /** Whether a response always has its sender's current term. */
  readonly exactTerms: boolean;
}

/** One group of such a log, with what is known about the test that has driven its nodes. */
export interface ForeignGroupOrigin extends ForeignOrigin {
  /** What `fuzz` knows about the run, if it wrote the log. */
  readonly driven: DrivenRun | undefined;
  /** Whether a test may call handlers in the name of a leader that does not exist. */
  readonly allowsOutsiders: boolean;
  /** The nodes whose messages a test may have made up. */
  readonly played: ReadonlySet<NodeId>;
}

/** Whether the log has every input of its nodes, apart from lost lines. */
export function isFromRecorder(origin: LogOrigin): origin is NativeOrigin & { readonly kind: "recorded" | "joined" } {
  return origin.kind === "recorded" || origin.kind === "joined";
}

export function drivenRunOf(origin: NativeOrigin | ForeignGroupOrigin): DrivenRun | undefined {
  return origin.kind === "foreign" ? origin.driven : undefined;
}

export function isStartAssumed(origin: NativeOrigin): boolean {
  return origin.kind === "handwritten" && origin.isStartAssumed;
}
