// Guesses whose votes and acknowledgements a leader needs, in a log that does not state its voters. `majorities.ts` is
// the caller, and `stated_voters.ts` handles the other logs.
//
// The voters are taken to be the nodes that appear in elections. If the log suggests a membership change, the guess
// errs on the side of the leader: a `Claim`, which is an election or a commit, is checked against the fewest voters
// that fit the log.
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../core/message.ts";
import type { Claim, VoterSet } from "../../checks/mod.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, type LogEvent, peerMessageOf } from "../events/log_event.ts";
import { Campaigns } from "./asked_voters.ts";

/** The voters of a log that does not state them, and how few they may have been if the log suggests a change. */
export class AssumedVoters {
  /** The first line that suggests a membership change, or 0. */
  changeLine = 0;
  /** For each voter, the lowest term in which it takes part in an election. Any other node may be a learner. */
  readonly #firstTerms = new Map<NodeId, number>();
  readonly #campaigns = new Campaigns();
  /** The nodes that have sent or received a message so far. */
  readonly #seen = new Set<NodeId>();
  /** The nodes that first appear when a leader with committed entries contacts them. */
  readonly #newcomers = new Set<NodeId>();
  /** The lowest index of an entry that may change the membership. */
  #firstChange = Infinity;
  /** The highest index of such an entry, or 0. */
  #lastChange = 0;
  /** The highest term of such an entry. */
  #changeTerm = 0;
  /** The nodes that take part in an election after all changes. A node that only gets entries may be a learner by then. */
  readonly #remaining = new Set<NodeId>();
  /** The highest commit index that the leader of each term has announced so far. */
  readonly #commits = new Map<number, number>();

  /** The majority rules stop at `endLine`. */
  constructor(events: Events, appointedTerm: number, endLine: number | null) {
    for (const event of events) {
      const { happened, line } = event;
      if (line === endLine) break;
      if (happened.kind === "possibleChange") this.#addChange(happened.possibleChange, line);
      const message = peerMessageOf(event);
      if (message === null) continue;
      if (message.term === appointedTerm) this.#addAppointedMessage(message);
      if (message.type === "RequestVote") this.#addVoteRequest(message);
      this.#addParticipants(message, line);
    }
  }

  /** An appointed leader has no election, so its first appends stand in for its vote requests. */
  #addAppointedMessage(message: PeerMessage): void {
    const commit = commitIndexIn(message);
    if (commit === 0) this.#addCampaign(message);
    if (commit !== null) this.#firstTerms.set(message.from, message.term);
  }

  #addVoteRequest(request: RequestVote): void {
    this.#addCampaign(request);
    if (this.#followsAllChanges(request.last)) this.#remaining.add(request.from).add(request.to);
  }

  #addParticipants(message: PeerMessage, line: number): void {
    const { from, to } = message;
    const hasCommittedEntries = (commitIndexIn(message) ?? 0) > 0;
    if (hasCommittedEntries && !this.#seen.has(to)) {
      this.#newcomers.add(to);
      this.changeLine ||= line;
    }
    this.#seen.add(from).add(to);
  }

  #addCampaign(request: PeerMessage): void {
    const { from, term, to } = request;
    this.#campaigns.add(request);
    for (const id of [from, to]) this.#firstTerms.set(id, Math.min(term, this.#firstTerms.get(id) ?? term));
  }

  #addChange({ index, term }: EntryId, line: number): void {
    this.changeLine ||= line;
    this.#remaining.clear();
    this.#changeTerm = Math.max(term, this.#changeTerm);
    this.#firstChange = Math.min(index, this.#firstChange);
    this.#lastChange = Math.max(index, this.#lastChange);
  }

  #followsAllChanges({ index, term }: EntryId): boolean {
    return index > this.#lastChange && term >= this.#changeTerm;
  }

  get voters(): readonly NodeId[] {
    return [...this.#firstTerms.keys()].sort((a, b) => a - b);
  }

  /** Whether some entry may change the membership. */
  get hasChanges(): boolean {
    return this.#lastChange > 0;
  }

  /** Call after an event is checked. */
  take(event: LogEvent): void {
    const message = peerMessageOf(event);
    if (message === null || !("commit" in message)) return;
    this.#commits.set(message.term, Math.max(message.commit, this.#commits.get(message.term) ?? 0));
  }

  /** The smallest set of voters that fits the log. */
  fewestFor(claim: Claim): VoterSet {
    const { kind, lastIndex, leader, term } = claim;
    const hasJoined = (id: NodeId): boolean =>
      (this.#firstTerms.get(id) ?? 0) <= term || !(this.hasChanges || this.#newcomers.has(id));
    // A node that falls silent may be partitioned, so only an entry suggests a removal.
    if (!this.hasChanges) return { voters: this.voters.filter(hasJoined) };
    const asked = this.#campaigns.askedBy(claim);
    // A node may already campaign because of a change that this leader has not received.
    const isKnown = (id: NodeId): boolean => hasJoined(id) && (!this.#newcomers.has(id) || asked.includes(id));
    if (lastIndex < this.#firstChange) return { voters: this.voters.filter(isKnown) };
    if (kind === "election") return { voters: asked };
    // Until the changes are committed, they may have removed every other node.
    const isSettled = (this.#commits.get(term) ?? 0) >= this.#lastChange && term >= this.#changeTerm;
    return { voters: isSettled ? this.voters.filter((id) => this.#remaining.has(id)) : [leader] };
  }
}

/** The commit index that a leader's message announces. Null for any other message. */
function commitIndexIn(message: PeerMessage): number | null {
  if ("commit" in message) return message.commit;
  return message.type === "InstallSnapshot" ? message.snapshot.index : null;
}

/** The nodes that send only a leader's messages, and never get a request. A test may have made them up. */
export function outsidersIn(events: Events): ReadonlySet<NodeId> {
  const leaders = new Set<NodeId>();
  const members = new Set<NodeId>();
  for (const event of events) {
    const message = peerMessageOf(event);
    if (event.happened.kind === "voters") event.happened.voters.forEach((id) => members.add(id));
    if (message === null || message.type.endsWith("Response")) continue;
    // The sender of the very first request is a member in any case.
    if (isFromLeader(message) && members.size > 0) leaders.add(message.from);
    else members.add(message.from);
    members.add(message.to);
  }
  return new Set([...leaders].filter((id) => !members.has(id)));
}
