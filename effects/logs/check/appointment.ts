// Recognizes a run whose first leader was appointed: it took office without an election, as in a test that sets one
// node's role directly. The majority rules would otherwise report that leader for lacking votes.
//
// A log that begins with a leader may instead be an excerpt of a longer run, so this file looks for any sign of an
// earlier history. `survey_events.ts` is the caller.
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

interface AppointmentOptions {
  /** Whether the log is known to begin where its run begins. */
  readonly hasStart: boolean;
}

/** The log of a new node ends at index 0, or at index 1 if the implementation begins with a placeholder entry. */
const MAX_INITIAL_INDEX = 1;

/** The appointment of the log's first leader, or null if the log does not begin with a leader or may be an excerpt. */
export function appointmentIn(events: Events, { hasStart }: AppointmentOptions): Appointment | null {
  let firstTerm: FirstTerm | undefined;
  for (const event of events) {
    const message = peerMessageOf(event);
    if (message === null || message.type.includes("PreVote")) continue;
    firstTerm ??= new FirstTerm(message, hasStart);
    if (!isFromLeader(firstTerm.firstMessage) || firstTerm.showsExcerpt(message)) return null;
    firstTerm.add(message);
  }
  return firstTerm?.appointment() ?? null;
}

/** What the messages so far show about the term of the log's first message. */
class FirstTerm {
  #firstAppend: Append | undefined;
  /** For each follower, the lowest previous index that the leader has sent it. */
  readonly #minPrevIndexes = new Map<NodeId, number>();
  /** The terms of all vote requests, including those of later terms. */
  readonly #campaignTerms = new Set<number>();

  constructor(readonly firstMessage: PeerMessage, readonly hasStart: boolean) {}

  /** Whether the message shows that the run began before the log. */
  showsExcerpt(message: PeerMessage): boolean {
    const { firstMessage, hasStart } = this;
    if (isFromElectionOf(firstMessage, message, this.#campaignTerms)) return true;
    if (message.term !== firstMessage.term) {
      const mayBeElectedLater = message.term > firstMessage.term && (hasStart || this.#campaignTerms.has(message.term));
      return isFromLeader(message) && !mayBeElectedLater;
    }
    if (message.type !== "AppendResponse" || O.isSome(message.hint)) return false;
    // A follower that accepts an append from beyond the start of the log already had entries.
    const maxPrevIndex = hasStart ? this.#firstAppend?.prev.index ?? 0 : MAX_INITIAL_INDEX;
    return (this.#minPrevIndexes.get(message.from) ?? 0) > maxPrevIndex;
  }

  add(message: PeerMessage): void {
    const { term, to, type } = message;
    if (type === "RequestVote") this.#campaignTerms.add(term);
    if (term !== this.firstMessage.term) return;
    if (type === "InstallSnapshot") this.#minPrevIndexes.set(to, 0);
    if (type !== "Append") return;
    this.#firstAppend ??= message;
    this.#minPrevIndexes.set(to, Math.min(message.prev.index, this.#minPrevIndexes.get(to) ?? Infinity));
  }

  /** Call after the last message, if none has shown an excerpt. */
  appointment(): Appointment | null {
    const { firstMessage } = this;
    const { term } = firstMessage;
    const append = this.#firstAppend;
    const commit = append?.commit ?? ("commit" in firstMessage ? firstMessage.commit : 0);
    const prevIndex = append?.prev.index ?? 0;
    if (this.hasStart) return { term, index: Math.max(commit, prevIndex) };

    // The log must also look like a new cluster, and not like a test that calls a handler with made-up requests.
    const prevIndexes = [...this.#minPrevIndexes.values()];
    const isNewCluster = prevIndexes.length >= 2 && Math.min(...prevIndexes) <= MAX_INITIAL_INDEX;
    if (!isNewCluster) return null;
    return { term, index: Math.max(commit, prevIndex + (append?.entries.length ?? 0), MAX_INITIAL_INDEX) };
  }
}

/** Whether the message belongs to a campaign that the sender of `first` ran in that message's term, or earlier. */
function isFromElectionOf(first: PeerMessage, message: PeerMessage, campaignTerms: ReadonlySet<number>): boolean {
  const { from, term, to, type } = message;
  if (term > first.term) return false;
  if (type === "RequestVote") return from === first.from;
  // An empty refusal has term 0, whichever election it belongs to.
  return type === "RequestVoteResponse" && to === first.from && (term > 0 || campaignTerms.size === 0);
}
