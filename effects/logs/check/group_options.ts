// The input and the output of `checkGroup`, which checks one Raft group: one cluster, in one run or test.
//
// A "violation" is a proven breach of a safety rule. A "hint" is a likely cause of a stall or a failure, without proof.
// A "gap" is something that the log does not show, because of which rules must be skipped.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { Shell } from "../../json/shell_tags.ts";
import type { Deviation, DuplicateId, FoundViolation, Gap, SkippedRules } from "../../checks/mod.ts";
import type { Reducer } from "../../recording/mod.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";
import type { LogFormat } from "../events/format_traits.ts";
import type { Events, Hint, LogEvent, NodeNames } from "../events/log_event.ts";
import type { LogStep } from "../fold/log_fold.ts";
import type { NumberedRun } from "../fold/host_contract/lost_steps.ts";
import type { StrayMessage } from "./stray_message.ts";
import type { ForeignGroupOrigin, LogOrigin, NativeOrigin } from "./log_origin.ts";

/** Checking the messages of a group stops after this many violations. */
export const MAX_VIOLATIONS = 100;

/** The work per message grows with the number of nodes. */
export const MAX_NODES = 100;

/** How the caller of a check adjusts and observes it. */
export interface ReplayHooks {
  /** The reducer to use. Default: the core's. */
  readonly step?: Reducer | undefined;
  /** Leaves the causes of violations to the caller, which may need none. */
  readonly defersCauses?: boolean;
  /** Check only this test and its subtests. */
  readonly test?: string | undefined;
  /** Called before the events of each run of a native log. Its nodes do not continue those of an earlier run. */
  readonly onRun?: () => void;
  /** Called for each state and reducer input. `isExact` is false if the steps only illustrate the log. */
  readonly onEvent?: (event: LogEvent, steps: readonly LogStep[], isExact: boolean) => void;
}

/** What is known about a group before its events are checked. */
export interface GroupOptions<Origin = NativeOrigin | ForeignGroupOrigin> extends ReplayHooks {
  readonly origin: Origin;
  readonly format: LogFormat;
  /** Why deliveries may be missing, if the format or the test already says so. */
  readonly gap: Gap | null;
  /** What was added to the log's indexes, so that they count from 1. */
  readonly indexOffset: number;
  /** Whether the order of the events was reconstructed from the logs of single nodes, in any format. */
  readonly isReordered: boolean;
  /** Whether every file has numbered lines, so that no line between two others can be lost unnoticed. */
  readonly isNumbered?: boolean;
  /** Whether the files lack numbered lines, which may belong to this group. */
  readonly hasLostNumbers?: boolean;
  /** Set for a joined run with numbered lines. */
  readonly numbered?: NumberedRun | undefined;
  /** Further deliveries of a recorded run, in any order, whose receivers are in unknown states. */
  readonly unfolded?: Events | undefined;
  readonly names: NodeNames;
  readonly describeLine: (line: number, word?: string) => string;
}

export interface GroupViolation extends FoundViolation {
  /** What the reducer does in the sender's place. */
  readonly reducer?: string;
  /** What the violation assumes about the voters, and how to state them. */
  readonly assumption?: string;
}

export interface GroupLeader {
  readonly term: number;
  readonly node: NodeId;
  readonly line: number;
}

export interface GroupResult {
  readonly gap: Gap | null;
  readonly violations: readonly GroupViolation[];
  /** The differences from Figure 2 that are not violations, the first few of each kind. */
  readonly deviations: readonly Deviation[];
  /** The findings that would be violations, had the log not suggested a membership change. */
  readonly hints: readonly Hint[];
  /** The rules of the contract that the host of a recorded log has broken. */
  readonly hostHints: readonly Hint[];
  /** Whether a log is recorded and agrees with the reducer, so that no bug of a Raft implementation is a cause. */
  readonly isOwnReducer?: boolean;
  /** The shell that a recorded log names as its host. */
  readonly shell?: Shell | undefined;
  /**
   * What a recorded log shows about the network, the storage, the state machine or the ids. These break no rule of a
   * host.
   */
  readonly deploymentHints: readonly Hint[];
  readonly duplicateId?: DuplicateId | undefined;
  /** The voters at the end. Null if they may have changed without a statement. */
  readonly voters: readonly NodeId[] | null;
  readonly leaders: readonly GroupLeader[];
  readonly skippedRules: readonly SkippedRules[];
  readonly notes: readonly string[];
  /** Those of the notes that say what was not checked. */
  readonly omissions: readonly string[];
  /** Whether a node has refused an input or stopped with a fault, in a state that is known. */
  readonly hasObjection: boolean;
  /** Whether a run with numbered lines lacks steps, so that no hint may argue from a missing message. */
  readonly hasLostSteps: boolean;
  /** The nodes of which a note says that their logs lack steps. */
  readonly nodesWithLostSteps: readonly NodeId[];
  /** In a recorded log, the first message that arrives although no logged step has sent it. */
  readonly stray: StrayMessage | undefined;
  /** In a recorded log, the first line from which all nodes restart together with other states than they had. */
  readonly jointRestartLine?: number | undefined;
  /** The reducer's states after the last event. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

/**
 * The events in which to look for `raftfold: applied` and `raftfold: voters`. None if the log is known to have neither.
 */
export function withStatements(events: Events, { origin }: { readonly origin: LogOrigin }): Events {
  return origin.kind === "foreign" || origin.hasStatements ? events : LazyList.of([]);
}
