// Checks the votes and campaigns of a joined run again at its end (§5.4.1).
//
// The checker compares a vote with the evidence that precedes it. But the logs of separate processes do not order their
// concurrent events. In the merged order, the acknowledgement that shows a voter's entry may arrive after its vote, and
// an append that the voter got after voting may precede the vote's arrival. Either would hide a violation.
import type { NodeId } from "../../../core/entry.ts";
import type { PeerMessage, RequestVote } from "../../../core/message.ts";
import { findLostEntry, findStaleVote } from "./elections.ts";
import { type Evidence, nodeFacts, type Observed, type Overwrites, termFacts, updateNode } from "./evidence.ts";
import { isNewer } from "./leader_logs.ts";
import type { FoundViolation } from "./violation.ts";

/** A vote request, and what had reached the voter in that term before it. The voter's own log shows that order. */
type Request = Observed<RequestVote> & { readonly overwrites: Overwrites; readonly isUnconfirmed: boolean };

/** A node campaigns before any append of that term reaches it. */
const NO_OVERWRITES: Overwrites = { minPrevIndex: Infinity, gotSnapshot: false };

export class ElectionReview {
  readonly #requests = new Map<string, Request>();
  readonly #votes = new Map<string, Observed<{ readonly request: Request; readonly isUnconfirmed: boolean }>>();

  /** Call for each delivered message, with the evidence at its line. `isUnconfirmed`: its sender's step is lost. */
  add(evidence: Evidence, message: PeerMessage, isUnconfirmed: boolean): void {
    const { line } = evidence;
    if (message.type === "RequestVote") {
      const key = keyOf(message.from, message.to, message.term);
      // A vote may answer any copy of a request, so the newest log and the latest overwrites count.
      const known = this.#requests.get(key);
      const request = known === undefined || isNewer(message.last, known.last)
        ? { ...message, isUnconfirmed, line }
        : known;
      const { gotSnapshot, minPrevIndex } = nodeFacts(evidence, message.to, message.term);
      this.#requests.set(key, { ...request, overwrites: { gotSnapshot, minPrevIndex } });
    } else if (message.type === "RequestVoteResponse" && message.granted) {
      const key = keyOf(message.to, message.from, message.term);
      const request = this.#requests.get(key);
      if (request !== undefined && !this.#votes.has(key)) this.#votes.set(key, { request, isUnconfirmed, line });
    }
  }

  /** The violations that the evidence of the whole run proves. The checker may have reported some of them. */
  finish(final: Evidence): readonly FoundViolation[] {
    // The nodes run the reducer, which keeps the entries that agree with a snapshot.
    const evidence = { ...final, checksSnapshots: true };
    const ofCampaigns = [...this.#requests.values()].flatMap((request) => {
      const { from, isUnconfirmed, line, term } = request;
      // The lost steps may include a restart, at which a leader loses the entries that it has sent but not stored.
      if (isUnconfirmed) return [];
      return findLostEntry(updateNode({ ...evidence, line }, from, term, NO_OVERWRITES), request);
    });
    const ofVotes = [...this.#votes.values()].flatMap(({ isUnconfirmed, line, request }) => {
      const { from: candidate, overwrites, term, to: voter } = request;
      // A lost vote may follow another leader's appends, or a second campaign of a restarted candidate.
      const hasRival = (termFacts(evidence, term).leader?.node ?? candidate) !== candidate;
      if (isUnconfirmed && (hasRival || evidence.assumptions.restarted.includes(candidate))) return [];
      return findStaleVote(updateNode({ ...evidence, line }, voter, term, overwrites), voter, candidate, request);
    });
    return [...ofCampaigns, ...ofVotes];
  }
}

function keyOf(candidate: NodeId, voter: NodeId, term: number): string {
  return `${candidate} ${voter} ${term}`;
}
