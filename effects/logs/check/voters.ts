// Decides whose votes and acknowledgements a leader needs: those of the voters that the log states, or else those of the
// nodes that take part in its elections.
import * as O from "fp-ts/lib/Option.js";
import type { EntryId, NodeId } from "../../../core/entry.ts";
import type { Append, PeerMessage } from "../../../core/message.ts";
import type { Claim, VoterSet } from "../../checks/mod.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { isFromLeader } from "../../../core/message_origin.ts";
import { type Events, handlerReplyOf, type LogEvent, peerMessageOf } from "../events/log_event.ts";

/** A first leader that took office without an election. The entries up to `index` need no acknowledgement. */
export interface Appointment {
  readonly term: number;
  readonly index: number;
}

/**
 * A log that begins with a leader is usually an excerpt. It is whole if no message comes from that leader's election or
 * from before it, and every follower gets the log from its start. Unless `hasStart` says so, it must also look like a
 * cluster, and not like a test that calls a handler with made-up requests.
 */
export function appointmentIn(events: Events, hasStart: boolean): Appointment | null {
  let first: PeerMessage | undefined;
  let opening: Append | undefined;
  /** For each follower of the first leader, the lowest previous index that it was sent. */
  const starts = new Map<NodeId, number>();
  const campaigns = new Set<number>();
  for (const event of events) {
    const message = peerMessageOf(event);
    if (message === null || message.type.includes("PreVote")) continue;
    first ??= message;
    const { from, term, to, type } = message;
    // An empty refusal has term 0, whichever election it belongs to.
    const isEarlyVote = type === "RequestVoteResponse" && term <= first.term && (term > 0 || campaigns.size === 0);
    if (!isFromLeader(first) || (isEarlyVote && to === first.from)) return null;
    if (type === "RequestVote" && term <= first.term && from === first.from) return null;
    if (type === "RequestVote") campaigns.add(term);
    if (isFromLeader(message) && term !== first.term && (term < first.term || !(hasStart || campaigns.has(term)))) {
      return null;
    }
    if (term !== first.term) continue;
    if (type === "InstallSnapshot") starts.set(to, 0);
    if (type === "Append") {
      opening ??= message;
      starts.set(to, Math.min(message.prev.index, starts.get(to) ?? Infinity));
    }
    const maxStart = hasStart ? opening?.prev.index ?? 0 : 1;
    if (type === "AppendResponse" && O.isNone(message.hint) && (starts.get(from) ?? 0) > maxStart) return null;
  }
  if (first === undefined || (!hasStart && (starts.size < 2 || Math.min(...starts.values()) > 1))) return null;
  const { commit = "commit" in first ? first.commit : 0, entries = [], prev = { index: 0 } } = opening ?? {};
  return { term: first.term, index: Math.max(commit, prev.index + (hasStart ? 0 : entries.length), Number(!hasStart)) };
}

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
  constructor(events: Events, isOrdered: boolean) {
    let commit = 0;
    let lastIndex = 0;
    const responders = new Set<NodeId>();
    for (const event of events) {
      const { happened, line } = event;
      const message = isOrdered ? peerMessageOf(event) : null;
      if (happened.kind === "voters") this.#state(happened.voters, line, commit, isOrdered ? lastIndex + 1 : Infinity);
      if (message === null) continue;
      if (message.type === "RequestVote") this.#campaigns.add(message);
      if (message.type === "Append") lastIndex = Math.max(lastIndex, message.prev.index + message.entries.length);
      if ("commit" in message) commit = Math.max(commit, message.commit);
      if (message.type !== "AppendResponse" || O.isSome(message.hint) || responders.has(message.from)) continue;
      // A leader may let a new node catch up before it appends the change.
      responders.add(message.from);
      for (const one of this.#memberships.values()) {
        if (!one.voters.includes(message.from)) one.endIndex = Math.max(one.endIndex, lastIndex);
      }
    }
  }

  #state(voters: readonly NodeId[], line: number, commit: number, endIndex: number): void {
    const known = this.#memberships.get(voters.join());
    // The cluster may have returned to these voters, or a lagging node is applying an old change.
    if (known !== undefined) {
      known.endIndex = Infinity;
      return;
    }
    for (const one of this.#memberships.values()) {
      if (one.voters.some((id) => voters.includes(id))) one.endIndex = Math.min(one.endIndex, endIndex);
    }
    const isStated = this.#memberships.size === 0 || endIndex === Infinity;
    this.#memberships.set(voters.join(), {
      voters,
      line,
      firstIndex: Math.max(1, commit),
      isStated,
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
    for (const one of this.#memberships.values()) {
      one.isStated ||= one.line === line;
      if (message?.type !== "Append" || message.commit < one.endIndex) continue;
      const isAccepted = handlerReplyOf(event)?.isPositive &&
        message.prev.index + message.entries.length >= one.endIndex;
      for (const node of isAccepted ? [message.from, message.to] : [message.from]) {
        one.leftIn.set(node, Math.min(message.term, one.leftIn.get(node) ?? Infinity));
      }
    }
  }

  setsFor(claim: Claim): readonly VoterSet[] {
    const possible = [...this.#memberships.values()].filter(({ firstIndex, isStated, leftIn }) =>
      (isStated || claim.lastIndex >= firstIndex) && claim.term < (leftIn.get(claim.leader) ?? Infinity)
    );
    // A candidate asks its own voters.
    const asked = claim.kind === "election" ? this.#campaigns.askedBy(claim) : [];
    const fitting = possible.filter(({ voters }) => asked.every((id) => voters.includes(id)));
    return (fitting.some(({ isStated }) => isStated) ? fitting : possible).reverse().sort((a, b) =>
      Number(b.isStated) - Number(a.isStated)
    );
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
  #changes: readonly [first: number, last: number] = [Infinity, 0];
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
      const commit = "commit" in message ? message.commit : type === "InstallSnapshot" ? message.snapshot.index : null;
      if (type === "RequestVote" || (term === appointedTerm && commit === 0)) {
        this.#campaigns.add(message);
        for (const id of [from, to]) this.#firstTerms.set(id, Math.min(term, this.#firstTerms.get(id) ?? term));
      }
      if (!seen.has(to) && commit !== null && commit > 0) {
        this.#newcomers.add(to);
        this.changeLine ||= line;
      }
      seen.add(from).add(to);
      if (term === appointedTerm && commit !== null) this.#firstTerms.set(from, term);
      if (type === "RequestVote" && message.last.index > this.#changes[1] && message.last.term >= this.#changeTerm) {
        this.#remaining.add(from).add(to);
      }
    }
  }

  #addChange({ index, term }: EntryId, line: number): void {
    const [first, last] = this.#changes;
    this.changeLine ||= line;
    this.#remaining.clear();
    this.#changeTerm = Math.max(term, this.#changeTerm);
    this.#changes = [Math.min(first, index), Math.max(last, index)];
  }

  get voters(): readonly NodeId[] {
    return [...this.#firstTerms.keys()].sort((a, b) => a - b);
  }

  /** Whether some entry may change the membership. */
  get hasChanges(): boolean {
    return this.#changes[1] > 0;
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
    const [first, last] = this.#changes;
    const hasJoined = (id: NodeId): boolean =>
      (this.#firstTerms.get(id) ?? 0) <= term || !(this.hasChanges || this.#newcomers.has(id));
    // A node that falls silent may be partitioned, so only an entry suggests a removal.
    if (!this.hasChanges) return { voters: this.voters.filter(hasJoined) };
    const asked = this.#campaigns.askedBy(claim);
    // A node may already campaign because of a change that this leader has not received.
    const isKnown = (id: NodeId): boolean => hasJoined(id) && (!this.#newcomers.has(id) || asked.includes(id));
    if (lastIndex < first) return { voters: this.voters.filter(isKnown) };
    if (kind === "election") return { voters: asked };
    const isSettled = (this.#commits.get(term) ?? 0) >= last && term >= this.#changeTerm;
    return { voters: isSettled ? this.voters.filter((id) => this.#remaining.has(id)) : [leader] };
  }
}

/** The nodes that send only a leader's messages, and never get a request. A test may have made them up. */
export function outsidersIn(events: Events): ReadonlySet<NodeId> {
  const leaders = new Set<NodeId>();
  const members = new Set<NodeId>();
  for (const event of events) {
    const message = peerMessageOf(event);
    if (event.happened.kind === "voters") { for (const id of event.happened.voters) members.add(id); }
    if (message === null || message.type.endsWith("Response")) continue;
    (isFromLeader(message) && members.size > 0 ? leaders : members).add(message.from);
    members.add(message.to);
  }
  return new Set([...leaders].filter((id) => !members.has(id)));
}
