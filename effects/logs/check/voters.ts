// Decides whose votes and acknowledgements a leader needs, for `majorities.ts`.
//
// A program can print its voters with the line `raftfold: voters A B C`, which is called a statement. `StatedVoters`
// follows those lines. Without them, `AssumedVoters` takes the nodes that appear in elections. Both err on the side of
// the leader: a `Claim`, which is an election or a commit, is a violation only if no possible set of voters supports
// it.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { PeerMessage } from "../../../core/message.ts";
import type { Claim, VoterSet } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../events/log_event.ts";

/** For each term and candidate, the candidate and the nodes that its vote requests reach. */
class Campaigns {
  readonly #asked = new Map<string, Set<NodeId>>();

  add({ from, term, to }: PeerMessage): void {
    entryOf(this.#asked, `${term} ${from}`, () => new Set([from])).add(to);
  }

  askedBy({ leader, term }: Claim): readonly NodeId[] {
    return [...this.#asked.get(`${term} ${leader}`) ?? [leader]];
  }
}

/** A stated set of voters, and the part of the run in which a correct node may use it. */
interface Membership extends Required<VoterSet> {
  /** The commit index at its first statement. Nodes use a change before they commit and print it. */
  readonly firstIndex: number;
  /** Whether the check has reached its statement. */
  isStated: boolean;
  /** An index that the entry which replaces it does not exceed. */
  endIndex: number;
  /** For each node that has seen that index committed, the lowest term in which it did. */
  readonly leftIn: Map<NodeId, number>;
}

/** The nodes switch to new voters at different times, so each set counts until a node has certainly left it. */
export class StatedVoters {
  readonly #memberships = new Map<string, Membership>();
  readonly #campaigns = new Campaigns();

  /** `isOrdered` is false in a merged log, where the place of a statement says nothing. */
  constructor(events: Events, { isOrdered }: { readonly isOrdered: boolean }) {
    let commit = 0;
    let lastIndex = 0;
    const responders = new Set<NodeId>();
    for (const event of events) {
      const { happened, line } = event;
      if (happened.kind === "voters") {
        this.#addStatement(happened.voters, line, { commit, maxChangeIndex: isOrdered ? lastIndex + 1 : Infinity });
      }
      const message = isOrdered ? peerMessageOf(event) : null;
      if (message === null) continue;

      if (message.type === "RequestVote") this.#campaigns.add(message);
      if (message.type === "Append") lastIndex = Math.max(lastIndex, message.prev.index + message.entries.length);
      if ("commit" in message) commit = Math.max(commit, message.commit);
      if (message.type === "AppendResponse" && O.isNone(message.hint) && !responders.has(message.from)) {
        responders.add(message.from);
        this.#allowCatchUp(message.from, lastIndex);
      }
    }
  }

  /** A leader may let a new node catch up before it appends the change, so the sets without that node last longer. */
  #allowCatchUp(node: NodeId, lastIndex: number): void {
    for (const membership of this.#memberships.values()) {
      if (!membership.voters.includes(node)) membership.endIndex = Math.max(membership.endIndex, lastIndex);
    }
  }

  /** `maxChangeIndex` is the highest index that the entry with these voters can have. */
  #addStatement(
    voters: readonly NodeId[],
    line: number,
    { commit, maxChangeIndex }: { readonly commit: number; readonly maxChangeIndex: number },
  ): void {
    const known = this.#memberships.get(voters.join());
    // The cluster may have returned to these voters, or a lagging node is applying an old change.
    if (known !== undefined) {
      known.endIndex = Infinity;
      return;
    }
    for (const earlier of this.#memberships.values()) {
      const isSameCluster = earlier.voters.some((id) => voters.includes(id));
      if (isSameCluster) earlier.endIndex = Math.min(earlier.endIndex, maxChangeIndex);
    }
    this.#memberships.set(voters.join(), {
      voters,
      line,
      firstIndex: Math.max(1, commit),
      isStated: this.#memberships.size === 0 || maxChangeIndex === Infinity,
      endIndex: Infinity,
      leftIn: new Map(),
    });
  }

  /** The number of different sets. */
  get size(): number {
    return this.#memberships.size;
  }

  /** Call after an event is checked. */
  take(event: LogEvent): void {
    const { line } = event;
    const message = peerMessageOf(event);
    for (const membership of this.#memberships.values()) {
      membership.isStated ||= membership.line === line;
      if (message?.type !== "Append" || message.commit < membership.endIndex) continue;
      const isAccepted = handlerReplyOf(event)?.isPositive &&
        message.prev.index + message.entries.length >= membership.endIndex;
      for (const node of isAccepted ? [message.from, message.to] : [message.from]) {
        membership.leftIn.set(node, Math.min(message.term, membership.leftIn.get(node) ?? Infinity));
      }
    }
  }

  /** The sets that the claim's leader may have used. Stated ones come first, and the latest first among those. */
  setsFor(claim: Claim): readonly VoterSet[] {
    const possible = [...this.#memberships.values()].filter(({ firstIndex, isStated, leftIn }) =>
      (isStated || claim.lastIndex >= firstIndex) && claim.term < (leftIn.get(claim.leader) ?? Infinity)
    );
    // A candidate asks its own voters.
    const asked = claim.kind === "election" ? this.#campaigns.askedBy(claim) : [];
    const fitting = possible.filter(({ voters }) => asked.every((id) => voters.includes(id)));
    const chosen = fitting.some(({ isStated }) => isStated) ? fitting : possible;
    return chosen.reverse().sort((a, b) => Number(b.isStated) - Number(a.isStated));
  }
}

/** The voters of a log that does not state them, and how few they may have been if the log suggests a change. */
export class AssumedVoters {
  /** The first line that suggests a membership change, or 0. */
  changeLine = 0;
  /** For each voter, the lowest term in which it takes part in an election. Any other node may be a learner. */
  readonly #firstTerms = new Map<NodeId, number>();
  readonly #campaigns = new Campaigns();
  /** The nodes that first appear when a leader with committed entries contacts them. */
  readonly #newcomers = new Set<NodeId>();
  /** The lowest and the highest index of the entries that may change the membership. */
  #firstChange = Infinity;
  #lastChange = 0;
  /** The highest term among them. */
  #changeTerm = 0;
  /** The nodes that take part in an election after all of those. One that only gets entries may be a learner by then. */
  readonly #remaining = new Set<NodeId>();
  /** The highest commit index that the leader of each term has announced so far. */
  readonly #commits = new Map<number, number>();

  /** The majority rules stop at `endLine`. */
  constructor(events: Events, appointedTerm: number, endLine: number | null) {
    const seen = new Set<NodeId>();
    for (const event of events) {
      const { happened, line } = event;
      const message = peerMessageOf(event);
      if (line === endLine) break;
      if (happened.kind === "possibleChange") this.#addChange(happened.possibleChange, line);
      if (message === null) continue;
      const { from, term, to, type } = message;
      const commit = commitIndexIn(message);
      // An appointed leader has no election, so its first appends stand in for its vote requests.
      if (type === "RequestVote" || (term === appointedTerm && commit === 0)) this.#addCampaign(message);
      if (term === appointedTerm && commit !== null) this.#firstTerms.set(from, term);

      if (!seen.has(to) && commit !== null && commit > 0) {
        this.#newcomers.add(to);
        this.changeLine ||= line;
      }
      seen.add(from).add(to);
      if (type === "RequestVote" && this.#followsAllChanges(message.last)) this.#remaining.add(from).add(to);
    }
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
