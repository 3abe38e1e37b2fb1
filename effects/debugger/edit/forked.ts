// The types for forking a cluster: edits, options and result.
import type { NodeId } from "../../../core/entry.ts";
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { TimedDisruption } from "../../recorder/mod.ts";
import type { Reducer } from "../../recording/mod.ts";

/** Changes to a cluster's inputs. */
export interface TimelineEdits {
  /** The last unchanged step. */
  readonly at: number;
  /** Later steps to omit. */
  readonly drop?: readonly number[];
  /** Nodes receive these messages right after step `at`. */
  readonly insert?: readonly { readonly node: NodeId; readonly message: Message }[];
  /** Replacement inputs for later steps, by step number. */
  readonly edit?: ReadonlyMap<number, Message>;
}

/**
 * The source of a forked step's input: the recording, an edit (`changed`), a message that only the fork sent (`new`),
 * or a diverged node's disk or state machine (`report`). A `restart` has no input.
 */
export type ForkedOrigin = "recorded" | "changed" | "new" | "report" | "restart";

/** A step after the fork. */
export interface ForkedStep {
  /** The node that takes the step. */
  readonly node: NodeId;
  /** The source of the input. */
  readonly origin: ForkedOrigin;
  /** The corresponding recorded step, or null. */
  readonly recorded: number | null;
  /** The input; null for a restart. */
  readonly message: Message | null;
  /** The state before the step. */
  readonly before: Node;
  /** The state after the step. */
  readonly after: Node;
  /** The resulting effects. */
  readonly outbox: Outbox;
}

/** A cluster after a fork. */
export interface ForkedTimeline {
  /** The last unchanged step of the recording. */
  readonly at: number;
  /** The steps after the fork. */
  readonly steps: readonly ForkedStep[];
  /** Recorded steps that do not happen any more. */
  readonly vanished: readonly number[];
  /** For each node whose inputs differ from the recording, the position in `steps` of its first difference. */
  readonly diverged: ReadonlyMap<NodeId, number>;
  /** The stops, partitions and losses of the whole run, if the timeline has them. Step numbers do not count restarts. */
  readonly disruptions?: readonly TimedDisruption[] | undefined;
  /** The states at the end. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

/** The options of a fork. */
export interface ForkTimelineOptions {
  /** The reducer to use. Default: the core's `step`. */
  readonly step?: Reducer;
  /** The maximum number of steps, since a cluster may never stop sending. Default: 100,000. */
  readonly maxSteps?: number;
}
