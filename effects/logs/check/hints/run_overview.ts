// What the finders of handler hints share (see `handlers.ts`): the form of their observations, and an overview of the
// whole run, which they consult before they call an answer wrong.
import type { EntryId, NodeId } from "../../../../core/entry.ts";
import type { Append, PeerMessage, RequestVote } from "../../../../core/message.ts";
import { isFromLeader } from "../../../../core/message_origin.ts";
import { pushTo } from "../../../base/collections/push_to.ts";
import { handlerReplyOf, type LogEvent, messageOf, type Reply } from "../../events/log_event.ts";
import { entryOf } from "../../../base/collections/entry_of.ts";
import type { NumberedGroup } from "./hint.ts";
import type { FoundHint } from "./hint_facts.ts";

/** A request that a node has handled, with its reply. */
export interface Call<M = PeerMessage> {
  readonly request: M;
  readonly reply: Reply;
  readonly line: number;
}

/** One sign of a bug. */
export interface Observation extends FoundHint {
  /** Observations of one kind with the same key, such as a line or a term, count as one. */
  readonly key: number;
  /** The number of observations that the hint needs. Default: 1. */
  readonly minCount?: number;
}

export type Report = (observation: Observation) => void;

/** What all messages of a group show together. */
export class RunOverview {
  /** By term. */
  readonly leaders = new Map<number, NodeId>();
  /** By term. */
  readonly candidates = new Map<number, Set<NodeId>>();
  /** For each node, the terms in which it got a vote or led. It may hold entries of those that it never sent. */
  readonly supported = new Map<NodeId, Set<number>>();
  /** By node and index, the term of each entry that the node wrote and sent as leader. */
  readonly written = new Map<NodeId, number[]>();
  /** For each node, the lines on which it gets a snapshot, with or without an answer. */
  readonly snapshots = new Map<NodeId, number[]>();
  /** What the program adds to the end of an append when it reports a match index, such as 1 for the next index. */
  matchOffset = Infinity;
  /** The first vote request of the lowest term. */
  firstCampaign: RequestVote | undefined;

  constructor(readonly group: NumberedGroup) {
    for (const event of group.events) {
      const message = messageOf(event);
      if (message !== null) this.#add(message, event);
    }
  }

  /** Whether the entry may be in every node's initial log, which the first candidate shows. */
  isInitial({ index, term }: EntryId): boolean {
    const last = this.firstCampaign?.last;
    return last !== undefined && term === last.term && index <= last.index;
  }

  #add(message: PeerMessage, event: LogEvent): void {
    const { from, term, to } = message;
    if (isFromLeader(message)) {
      this.leaders.set(term, from);
      entryOf(this.supported, from, () => new Set()).add(term);
    }
    switch (message.type) {
      case "RequestVote":
        entryOf(this.candidates, term, () => new Set()).add(from);
        if (term < (this.firstCampaign?.term ?? Infinity)) this.firstCampaign = message;
        return;
      case "RequestVoteResponse":
        if (message.granted) entryOf(this.supported, to, () => new Set()).add(term);
        return;
      case "InstallSnapshot":
        if (event.happened.kind === "message") pushTo(this.snapshots, to, event.line);
        return;
      case "Append":
        return this.#addAppend(message, handlerReplyOf(event));
    }
  }

  #addAppend({ entries, from, prev, term }: Append, reply: Reply | undefined): void {
    for (const entry of entries) {
      if (entry.term === term) entryOf(this.written, from, () => [])[entry.index] ??= term;
    }
    if (entries.length > 0 && reply?.isPositive && reply.match !== null) {
      this.matchOffset = Math.min(this.matchOffset, reply.match - prev.index - entries.length);
    }
  }
}
