// The input and the output of the check of a whole log (`check_log.ts`): a `ParsedLog` goes in, and a `CheckedLog`
// comes out, with one `CheckedGroup` for each cluster in each run or test. `LogStory` is the part of the result that
// the debugger uses.
import type { NodeId } from "../../../core/entry.ts";
import type { Node } from "../../../core/node.ts";
import type { LoggedDisruption } from "../../recorder/mod.ts";
import type { Events, Hint, LogGroup, NodeNames } from "../events/log_event.ts";
import type { DrivenRun } from "../foreign/test_output/driven_run.ts";
import type { LoggedTest } from "../foreign/test_output/test_list.ts";
import type { FilledSection } from "../foreign/join/sections.ts";
import type { GroupOptions, GroupResult } from "./group_options.ts";
import type { LogOrigin } from "./log_origin.ts";

/** A file, or several merged ones, after parsing. */
export interface ParsedLog extends
  Pick<
    GroupOptions,
    | "describeLine"
    | "format"
    | "gap"
    | "hasLostNumbers"
    | "indexOffset"
    | "isNumbered"
    | "names"
  > {
  readonly origin: LogOrigin;
  readonly name: string;
  readonly events: Events;
  readonly tests: readonly LoggedTest[];
  /** Whether `go test` wrote the log, even if it names no test. */
  readonly hasTestOutput: boolean;
  readonly isGo: boolean;
  /** The events again, divided into tests or runs. */
  readonly sections: readonly FilledSection[];
  /** The errors that the program reports outside of any test, or once for all tests. */
  readonly causes: readonly Hint[];
  /** Whether the log's commit indexes may be one higher than they were read. */
  readonly isCommitAmbiguous: boolean;
  /** Whether the events of several files or processes are already in one order, which is not that of the lines. */
  readonly isReordered: boolean;
  /** Whether a collector has put the messages of several processes into one file, in an order of its own. */
  readonly isInterleaved: boolean;
  /** Whether responses with a match index were skipped as debug output, because the log has them in a second form. */
  readonly hasSkippedMatches: boolean;
}

/**
 * A group and the result of checking it.
 *
 * @ignore
 */
export interface CheckedGroup extends LogGroup {
  readonly test: LoggedTest | null;
  readonly driven: DrivenRun | undefined;
  readonly result: GroupResult;
}

/**
 * What the lines of a log show, for `explain` and the viewer.
 *
 * @ignore
 */
export interface LogStory extends LogLines {
  readonly groups: readonly CheckedGroup[];
  readonly names: NodeNames;
  readonly joining: Joining;
  /** Says where the saved files have lost lines. */
  readonly losses: readonly string[];
}

/**
 * How the files of a report relate to the others that were read with them.
 *
 * @ignore
 */
export interface Joining {
  readonly files: readonly string[];
  /** Whether they are several files of `recordLog`, checked as one run. */
  readonly isJoined: boolean;
  /** Whether they lack the log of a voter, or the start of the cluster, and another of the given files may have it. */
  readonly isIncomplete: boolean;
}

/**
 * Where the lines of events are.
 *
 * @ignore
 */
export interface LogLines {
  /** The file and the line within it. */
  readonly locate: (line: number) => { readonly file: string; readonly line: number };
  /** `line 12`, or `node1.log:12` if files were merged. `word` replaces "line", as at the start of a sentence. */
  readonly describeLine: (line: number, word?: string) => string;
  /**
   * Whether the logs that several processes wrote with `recordLog` were joined, even within one file. The lines of events
   * then count the steps of the whole run.
   */
  readonly isJoined: boolean;
  /** Whether the lines of events may differ from those in the files, so that only `locate` gives the latter. */
  readonly isRenumbered: boolean;
  /** Set if a single log has the whole run, and states what happened between the steps. */
  readonly disruptions?: readonly LoggedDisruption[] | undefined;
}

export interface CheckedLog {
  readonly groups: readonly CheckedGroup[];
  readonly hints: readonly (Hint & { readonly test: LoggedTest | null })[];
  readonly notes: readonly string[];
  /** Whether some messages were not checked at all, because they come from several tests at once. */
  readonly hasMixedTests: boolean;
  /** The reducer's states after the last line. */
  readonly nodes: ReadonlyMap<NodeId, Node>;
}

export function hasFailed({ outcome }: Pick<LoggedTest, "outcome">): boolean {
  return outcome === "failed" || outcome === "unfinished";
}

/** Completes a group with what its log and its result say about it. */
export function checkedGroupOf(
  { format, isCommitAmbiguous, names: { nameOf } }: ParsedLog,
  group: Pick<CheckedGroup, "driven" | "events" | "isUnit" | "nodes" | "played" | "result" | "test">,
): CheckedGroup {
  const { gap, voters } = group.result;
  return { ...group, format, voters, gap, nameOf, isCommitAmbiguous, facts: group.driven?.facts };
}
