// The helpers and texts that several hints share.
import type { NodeId } from "../../../../core/entry.ts";
import type { Append, Heartbeat, InstallSnapshot, Message } from "../../../../core/message.ts";
import { listInWords } from "../../../runtime/words.ts";
import { FORMATS } from "../formats.ts";
import type { Hint, LogEvent, LogGroup } from "../log_event.ts";

/** A line to quote and what it shows. Line 0 stands for a line that the log does not have. */
export type Quote = readonly [line: number, note: string];

/** Looks for some kinds of hints. All finders share one pass over the events, because a log can be long. */
export interface Finder {
  take(event: LogEvent): void;
  /** Called once, after the last event. */
  finish(): readonly Hint[];
}

const MAX_QUOTES = 6;

export const NO_ANSWER_CAUSE =
  "The handler sends no response or addresses it wrongly, or the link drops one direction.";

/** A test simulates its network and disks, so the advice for operators does not apply to it. */
export function noQuorumCause({ test }: LogGroup): string {
  return "A node can lead only while it reaches a majority of the voters. " +
    (test === null
      ? "Either the others are down, or this node is cut off from them: check their processes, peer addresses, firewalls and certificates."
      : "If the test has connected them, look for a lock that is held during an RPC, or for requests that are sent one after the other.");
}

export function lostDataCause({ test }: LogGroup): string {
  return test === null
    ? "The data directory was wiped or replaced, or writes were not fsynced. Raft cannot repair such a member under its " +
      "old id: it must be removed from the cluster and added again as a new member."
    : "The node does not persist its log before it replies, or it truncates entries that do not conflict.";
}

export function hint(kind: string, message: string, quotes: readonly Quote[], cause: string): Hint {
  const notes = new Map(quotes.filter(([line]) => line > 0).slice(0, MAX_QUOTES).reverse());
  return {
    kind,
    message,
    evidence: [...notes].sort(([a], [b]) => a - b).map(([line, note]) => ({ line, note })),
    cause,
  };
}

/** `node a`, `nodes a and b`, with the names that the log uses. */
export function nodesIn({ nameOf }: LogGroup, ...ids: readonly NodeId[]): string {
  return `${ids.length === 1 ? "node" : "nodes"} ${listInWords(ids.map(nameOf))}`;
}

export function hasFailed({ test }: LogGroup): boolean {
  return test?.outcome === "failed";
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
