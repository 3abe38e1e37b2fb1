// The input of the diagnosis: timed facts about faults and symptoms, and the history of leaders. `report_evidence.ts`
// collects it from running nodes, and `debugger/findings` from recordings. All times are in milliseconds on one clock.
import type { NodeId } from "../../../core/entry.ts";
import type { Cause } from "../findings/finding.ts";
import { type Span, spanFrom } from "./span.ts";

/** One measurement, such as a slow fsync or a silent link, before it is related to any other. */
export interface TimedCause extends Span {
  readonly cause: Cause;
  /** For a series of delays, their total duration. Default: the whole span. */
  readonly activeMs?: number;
  /** Set if the measurement merely stopped at `to`, so that the fault may have lasted longer. */
  readonly isEndUnknown?: boolean;
  /** Set if the event happened at some time before `to`, which is only when a node learned of it. */
  readonly isTimeUnknown?: boolean;
  /** For a cut in a recording, the last arrival before it and the first one after it. The link worked at both times. */
  readonly betweenArrivals?: Span;
}

export interface Election {
  readonly node: NodeId;
  readonly term: number;
  readonly at: number;
  /** Set if no reporting node saw the election, so that `at` is only when one of them learned of it. */
  readonly isTimeUnknown?: boolean;
  /** The previous leader, if known. */
  readonly before: NodeId | null;
  /** Why the previous leader was replaced, if a node decided that. */
  readonly moveReason?: string;
}

export interface Evidence {
  readonly facts: readonly TimedCause[];
  /** The leader changes, oldest first. */
  readonly elections: readonly Election[];
  /** The most recent leader known at a time. */
  readonly leaderAt: (at: number) => NodeId | null;
  /** The voters at the end. */
  readonly voters: readonly NodeId[];
  /** The voters at an earlier time, if the evidence shows membership changes. */
  readonly votersAt?: (at: number) => readonly NodeId[];
  /** The longest election timeout of any node. */
  readonly timeoutMs: number;
  /** How exact the times of crashes and restarts are. Default: the time in which a cluster recovers. */
  readonly crashPrecisionMs?: number;
  /** The time at which the evidence ends. */
  readonly end: number;
}

/** Creates a fact from any value that has a span. It copies only the fields of `TimedCause`. */
export function fact(cause: Cause, span: Omit<TimedCause, "cause">): TimedCause {
  const { activeMs, isEndUnknown, isTimeUnknown, to } = span;
  return {
    cause,
    ...spanFrom(span, to),
    activeMs,
    ...isEndUnknown && { isEndUnknown },
    ...isTimeUnknown && { isTimeUnknown },
  };
}
