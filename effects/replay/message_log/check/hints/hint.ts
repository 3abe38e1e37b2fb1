// The helpers that several finders of hints share.
import type { NodeId } from "../../../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, Message } from "../../../../../core/message.ts";
import type { ProofLine } from "../../../checks/safety/rules.ts";
import { FORMATS } from "../../events/format_traits.ts";
import type { LogEvent, LogGroup } from "../../events/log_event.ts";
import type { FoundHint, Quote } from "./hint_facts.ts";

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

const MAX_QUOTES = 6;

/** The lines to quote, in order. `quotes` has the most important ones first. */
export function evidenceOf(quotes: readonly Quote[]): readonly ProofLine[] {
  const notes = new Map(quotes.filter(([line]) => line > 0).slice(0, MAX_QUOTES).reverse());
  return [...notes].sort(([a], [b]) => a - b).map(([line, note]) => ({ line, note }));
}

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

export function isDefaultLog({ format }: LogGroup): boolean {
  return FORMATS[format].isDefaultLog === true;
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}

export function isFromLeader(message: Message): message is Append | Heartbeat | InstallSnapshot {
  return message.type === "Append" || message.type === "Heartbeat" || message.type === "InstallSnapshot";
}
