// The types and helpers that the finders of hints share. A hint is a likely cause of a stall, such as "the leader sends
// no heartbeats". A finder looks for one family of such patterns in the events of a Raft group. `find_hints.ts` runs
// them.
import type { NodeId } from "../../../../core/entry.ts";
import { FORMATS } from "../../events/format_traits.ts";
import type { LogEvent, LogGroup } from "../../events/log_event.ts";
import type { FoundHint } from "./hint_facts.ts";

/** A group whose events have their positions, from 1, as line numbers. */
export interface NumberedGroup extends LogGroup {
  /** Whether the node may have restarted between two positions. Only a log of `fuzz` can rule that out. */
  readonly mayRestart: (node: NodeId, after: number, before: number) => boolean;
  /** Whether the node is known to compact its log between them. */
  readonly compacts: (node: NodeId, after: number, before: number) => boolean;
}

/** Looks for some kinds of hints. All finders share one pass over the events, because a log can be long. */
export interface Finder {
  take(event: LogEvent): void;
  /** Called once, after the last event. */
  finish(): readonly FoundHint[];
}

/**
 * Whether the group is known to be broken, which lowers the thresholds of hints. `lossless` marks a failed run of
 * `fuzz`.
 */
export function hasFailed({ lossless, test }: LogGroup): boolean {
  return test?.outcome === "failed" || lossless !== undefined;
}

/**
 * Whether a failed test gave its last election time to finish. A test that stops at its first bad state may end anywhere.
 * A unit test delivers all messages before it asserts.
 */
export function hasWaited(group: LogGroup): boolean {
  const isTimeout = ({ text }: { readonly text: string }): boolean =>
    /no leader|got none|timed? ?out|reach agreement/i.test(text);
  return hasFailed(group) && (group.isUnit || (group.test?.assertions?.some(isTimeout) ?? false));
}

/** Whether the events come from a server's ordinary logging, which shows elections, but no appends or heartbeats. */
export function isDefaultLog({ format }: LogGroup): boolean {
  return FORMATS[format].isDefaultLog === true;
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
