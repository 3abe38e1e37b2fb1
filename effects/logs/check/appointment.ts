// Recognizes a run whose first leader took office without an election, as in a test that sets one node's role directly.
// The majority rules would otherwise report that leader for lacking votes. `survey_events.ts` is the caller.
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import type { Append, PeerMessage } from "../../../core/message.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";

/** A first leader that took office without an election. The entries up to `index` need no acknowledgement. */
export interface Appointment {
  readonly term: number;
  readonly index: number;
}

/** What the messages of the first leader's term show. */
interface FirstTerm {
  readonly firstMessage: PeerMessage;
  readonly firstAppend: Append | undefined;
  /** For each follower, the lowest previous index that it was sent. */
  readonly starts: ReadonlyMap<NodeId, number>;
}

interface AppointmentOptions {
  /** Whether the log is known to begin where its run begins. */
  readonly hasStart: boolean;
}

/**
 * A log that begins with a leader is usually an excerpt, and then the result is null. It is whole if no message comes
 * from that leader's election or from before it, and every follower gets the log from its start.
 */
export function appointmentIn(events: Events, options: AppointmentOptions): Appointment | null {
  const firstTerm = readFirstTerm(events, options);
  if (firstTerm === null) return null;
  const { firstAppend, firstMessage, starts } = firstTerm;
  const { term } = firstMessage;
  const commit = firstAppend?.commit ?? ("commit" in firstMessage ? firstMessage.commit : 0);
  const prevIndex = firstAppend?.prev.index ?? 0;
  if (options.hasStart) return { term, index: Math.max(commit, prevIndex) };

  // The log must also look like a cluster, and not like a test that calls a handler with made-up requests.
  if (starts.size < 2 || Math.min(...starts.values()) > 1) return null;
  return { term, index: Math.max(commit, prevIndex + (firstAppend?.entries.length ?? 0), 1) };
}

/** Null if the log does not begin with a leader, or if some message shows that it is an excerpt. */
function readFirstTerm(events: Events, { hasStart }: AppointmentOptions): FirstTerm | null {
  let firstMessage: PeerMessage | undefined;
  let firstAppend: Append | undefined;
  const starts = new Map<NodeId, number>();
  const campaignTerms = new Set<number>();
  for (const event of events) {
    const message = peerMessageOf(event);
    if (message === null || message.type.includes("PreVote")) continue;
    firstMessage ??= message;
    if (!isFromLeader(firstMessage) || isFromElectionOf(firstMessage, message, campaignTerms)) return null;

    const { from, term, to, type } = message;
    if (type === "RequestVote") campaignTerms.add(term);
    if (term !== firstMessage.term) {
      const isExpectedLeader = term > firstMessage.term && (hasStart || campaignTerms.has(term));
      if (isFromLeader(message) && !isExpectedLeader) return null;
    } else if (type === "InstallSnapshot") {
      starts.set(to, 0);
    } else if (type === "Append") {
      firstAppend ??= message;
      starts.set(to, Math.min(message.prev.index, starts.get(to) ?? Infinity));
    } else if (type === "AppendResponse" && O.isNone(message.hint)) {
      // A follower that accepts an append from beyond the start already had entries.
      const maxStart = hasStart ? firstAppend?.prev.index ?? 0 : 1;
      if ((starts.get(from) ?? 0) > maxStart) return null;
    }
  }
  return firstMessage === undefined ? null : { firstMessage, firstAppend, starts };
}

/** Whether the message belongs to a campaign that the sender of `first` ran in that message's term, or earlier. */
function isFromElectionOf(first: PeerMessage, message: PeerMessage, campaignTerms: ReadonlySet<number>): boolean {
  const { from, term, to, type } = message;
  if (term > first.term) return false;
  if (type === "RequestVote") return from === first.from;
  // An empty refusal has term 0, whichever election it belongs to.
  return type === "RequestVoteResponse" && to === first.from && (term > 0 || campaignTerms.size === 0);
}
