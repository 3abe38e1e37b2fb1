// The types of a traced step. An implementation such as TinyKV can print its state before and after each call of
// `Step`, with the message that it got and those that it sent. `figure_2.ts` compares each such step with the paper's
// Figure 2.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Message, PeerMessage } from "../../../core/message.ts";

/**
 * A node's state as a trace line gives it.
 *
 * @ignore
 */
export interface TracedState {
  readonly role: "follower" | "candidate" | "leader";
  readonly term: number;
  /** 0 for none. */
  readonly vote: NodeId;
  /** The known leader, 0 for none, or null if the trace omits it. */
  readonly lead: NodeId | null;
  /** The ticks of the election timer. */
  readonly elapsed: number;
  readonly commit: number;
  readonly last: number;
  /** The first entry in memory, and the last one of each term. */
  readonly entries: readonly EntryId[];
  /** The match index of each voter. */
  readonly match: ReadonlyMap<NodeId, number>;
}

/**
 * One call of `Step`.
 *
 * @ignore
 */
export interface TracedStep {
  readonly node: NodeId;
  /** The line with the message and the state before it. */
  readonly line: number;
  readonly before: TracedState;
  readonly message: Message;
  readonly sent: readonly { readonly message: PeerMessage; readonly line: number }[];
  readonly after: TracedState;
  readonly afterLine: number;
}

/**
 * The ways in which a step can endanger safety.
 *
 * @ignore
 */
export type UnsafeKind =
  | "term-decreases"
  | "second-vote"
  | "vote-in-old-term"
  | "vote-for-stale-log"
  | "vote-not-stored"
  | "stale-append-applied"
  | "mismatch-accepted"
  | "entries-truncated"
  | "entries-not-stored"
  | "commit-too-high"
  | "conflict-committed"
  | "leader-without-majority"
  | "commit-without-majority"
  | "commit-of-older-term";
