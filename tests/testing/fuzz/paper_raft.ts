// A Raft as people write it from Figure 2, with optional habits and one optional bug, in both usual shapes.
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";

/** Each bug, and what a report about it must say. */
export const BUGS = {
  "votes twice": /vote is not (?:recorded|checked)/,
  "does not persist its vote": /not persisted/,
  "does not persist appended entries": /restart/,
  "clears its vote on an append": /cleared/,
  "keeps its vote": /cleared/,
  "skips the up-to-date check": /up-to-date check/,
  "compares only lengths": /indexes before terms/,
  "counts stale votes": /votes from an earlier term/,
  "obeys old terms": /(?:lower|older|earlier) term/,
  "skips the term check": /previous entry|prevLogTerm/,
  "always truncates": /truncated entries|must not shorten/,
  "never truncates": /conflicting entry|must delete/,
  "believes every commit index": /min\(leaderCommit/,
  "commits older terms": /Figure 8/,
  "commits with a minority": /quorum size/,
  "matches its own length": /own last index/,
  "never goes back": /appends-rejected/,
  "has a fixed timeout": /split-votes/,
  "sorts match indexes as strings": /sorted as strings/,
} as const;

export const SNAPSHOT_BUGS = {
  "installs stale snapshots": /late or duplicated snapshot/,
  "does not apply a snapshot": /does not pass it to the state machine/,
  "keeps its applied index after a snapshot": /must set lastApplied/,
  "does not save the data of a snapshot": /data is lost/,
  "sends its current term as the snapshot's": /not the current term/,
  "keeps nextIndex after a snapshot": /snapshots again and again/,
  "sends no snapshots": /must send a snapshot/,
  "compacts its whole log": /must keep the later entries|passes without compaction/,
} as const;

/** The bugs that need one message at the worst moment, and what a report about each must say. */
export const RARE_BUGS = {
  "keeps its match indexes": /match index/,
  "counts stale acknowledgements": /earlier term/,
  "counts a vote twice": /twice|duplicate/i,
  "keeps its tally": /tally/,
  "counts votes as a follower": /earlier term/,
  "clears its vote as it steps down": /cleared/,
  "saves a term only with a vote": /currentTerm is not persisted/,
  "compares a snapshot with its own": /late or duplicated snapshot/,
  "keeps a conflicting suffix": /snapshot/,
  "drops a matching suffix": /keep the entries that follow/,
  "saves a vote only with a new term": /persisted/,
} as const;

export interface Habits {
  readonly bug?:
    | keyof typeof BUGS
    | keyof typeof SNAPSHOT_BUGS
    | keyof typeof RARE_BUGS
    | "ignores heartbeats"
    | "campaigns only once";
  readonly timeoutMs?: number;
  readonly hasPreVote?: boolean;
  readonly hasEmptyEntry?: boolean;
  readonly maxEntries?: number;
}

interface Entry {
  readonly term: number;
  readonly command: string | null;
}

type VoteRequest = { term: number; candidateId: number; lastLogIndex: number; lastLogTerm: number; preVote: boolean };
type AppendRequest = {
  term: number;
  leaderId: number;
  prevLogIndex: number;
  prevLogTerm: number;
  entries: Entry[];
  leaderCommit: number;
};
type SnapshotRequest = {
  term: number;
  leaderId: number;
  lastIncludedIndex: number;
  lastIncludedTerm: number;
  data: string;
};
type Vote = { term: number; vote: number | null };
type Request = VoteRequest | AppendRequest | SnapshotRequest;
type Response = { term: number; voteGranted?: boolean; success?: boolean; type?: string };
type Ask = (to: number, request: Request, then: (response: Response) => void) => void;

class PaperRaft {
  /** The entries up to `base` are compacted. Placeholders keep the positions of the others. */
  readonly #state: { term: number; vote: number | null; log: Entry[]; base: number; snapshot: string };
  #role: "follower" | "preCandidate" | "candidate" | "leader" = "follower";
  #commit = 0;
  #deadline = 0;
  #hasLost = false;
  #votes = new Set<number>();
  readonly #next: number[] = [];
  readonly #match: number[] = [];

  constructor(readonly host: RaftHost, readonly habits: Habits, readonly ask: Ask) {
    this.#state = host.store.get("state") ?? { term: 0, vote: null, log: [], base: 0, snapshot: "" };
    if (this.#has("does not save the data of a snapshot")) this.#state.snapshot = "";
    this.#commit = this.#state.base;
    if (this.#commit > 0) host.apply(this.#commit, { snapshot: this.#state.snapshot });
    if (this.#has("does not persist its vote")) this.#state.vote = null;
    this.#resetTimer();
  }

  checkTimer(): void {
    if (this.host.clock.now() < this.#deadline) return;
    if (this.#role === "leader") this.#broadcast();
    else if (this.#role !== "candidate" || !this.#has("campaigns only once")) {
      this.#campaign(this.habits.hasPreVote ?? false);
    }
  }

  propose(command: string | null): void {
    if (this.#role !== "leader") throw new Error("not the leader");
    this.#state.log.push({ term: this.#state.term, command });
    this.#persist();
    this.#broadcast();
  }

  compact(base: number, snapshot: string): void {
    if (this.#has("compacts its whole log")) this.#state.log.length = base;
    Object.assign(this.#state, { base, snapshot });
    this.#persist();
  }

  handle(request: Request): Response {
    const isNewTerm = request.term > this.#state.term;
    if ("leaderId" in request || !request.preVote) this.#observe(request.term);
    const { term } = this.#state;
    if ("data" in request) {
      if (request.term === term) this.#install(request);
      return { term, type: "InstallSnapshotResponse" };
    }
    return "leaderId" in request
      ? { term, success: this.#append(request) }
      : { term, voteGranted: this.#vote(request, isNewTerm) };
  }

  #has(bug: Habits["bug"]): boolean {
    return this.habits.bug === bug;
  }

  #persist(): void {
    const isForgotten = this.#has("saves a term only with a vote") && this.#state.vote === null;
    const { term, vote } = isForgotten ? this.host.store.get<Vote>("state") ?? { term: 0, vote: null } : this.#state;
    this.host.store.set("state", { ...this.#state, term, vote });
  }

  #termAt(index: number): number {
    return this.#state.log[index - 1]?.term ?? 0;
  }

  #resetTimer(): void {
    const share = this.#role === "leader" ? 0.3 : this.#has("has a fixed timeout") ? 1 : 1 + this.host.random();
    this.#deadline = this.host.clock.now() + share * (this.habits.timeoutMs ?? 100);
  }

  #observe(term: number): void {
    if (term <= this.#state.term) return;
    const wasLeader = this.#role === "leader";
    this.#role = "follower";
    this.#state.term = term;
    if (!this.#has("keeps its vote")) this.#state.vote = null;
    if (wasLeader) this.#resetTimer();
    this.#persist();
  }

  #vote({ candidateId, lastLogIndex, lastLogTerm, preVote, term }: VoteRequest, isNewTerm: boolean): boolean {
    const state = this.#state;
    const longer = lastLogIndex - state.log.length;
    const newer = this.#has("compares only lengths") ? longer : lastLogTerm - this.#termAt(state.log.length) || longer;
    if (term < state.term || (newer < 0 && !this.#has("skips the up-to-date check"))) return false;
    if (preVote) return term > state.term;
    if ((state.vote ?? candidateId) !== candidateId && !this.#has("votes twice")) return false;
    state.vote = candidateId;
    if (isNewTerm || !this.#has("saves a vote only with a new term")) this.#persist();
    this.#resetTimer();
    return true;
  }

  #append({ entries, leaderCommit, prevLogIndex, prevLogTerm, term }: AppendRequest): boolean {
    const { log } = this.#state;
    if (term < this.#state.term && !this.#has("obeys old terms")) return false;
    if (this.#role === "candidate" && this.#has("clears its vote as it steps down")) this.#state.vote = null;
    this.#role = "follower";
    if (!this.#has("ignores heartbeats")) this.#resetTimer();
    if (this.#has("clears its vote on an append")) this.#state.vote = null;
    if (this.#has("believes every commit index")) this.#commitTo(Math.min(leaderCommit, log.length));
    if (prevLogIndex > log.length) return false;
    const { base } = this.#state;
    if (prevLogIndex >= base && this.#termAt(prevLogIndex) !== prevLogTerm && !this.#has("skips the term check")) {
      return false;
    }
    if (this.#has("always truncates")) log.length = prevLogIndex;
    entries.forEach((entry, i) => {
      if (prevLogIndex + i < base) return;
      if (log[prevLogIndex + i]?.term !== entry.term && !this.#has("never truncates")) log.length = prevLogIndex + i;
      log[prevLogIndex + i] ??= entry;
    });
    if (entries.length > 0 && !this.#has("does not persist appended entries")) this.#persist();
    this.#commitTo(Math.min(leaderCommit, prevLogIndex + entries.length));
    return true;
  }

  #install({ data, lastIncludedIndex: index, lastIncludedTerm: term }: SnapshotRequest): void {
    this.#role = "follower";
    this.#resetTimer();
    const held = this.#has("compares a snapshot with its own") ? this.#state.base : this.#commit;
    if (index <= held && !this.#has("installs stale snapshots")) return;
    const keepsSuffix = this.#termAt(index) === term
      ? !this.#has("drops a matching suffix")
      : this.#has("keeps a conflicting suffix");
    this.#state.log = [
      ...Array(index).fill({ term, command: null }),
      ...keepsSuffix ? this.#state.log.slice(index) : [],
    ];
    this.compact(index, data);
    if (!this.#has("keeps its applied index after a snapshot")) this.#commit = index;
    if (!this.#has("does not apply a snapshot")) this.host.apply(index, { snapshot: data });
  }

  #commitTo(index: number): void {
    for (const { command } of this.#state.log.slice(this.#commit, index)) this.host.apply(++this.#commit, command);
  }

  #campaign(preVote: boolean): void {
    const { id, peers } = this.host;
    const state = this.#state;
    const term = state.term + 1;
    const role = this.#role = preVote ? "preCandidate" : "candidate";
    const votes = this.#votes = new Set([id, ...this.#has("keeps its tally") && this.#hasLost ? this.#votes : []]);
    this.#hasLost = true;
    if (!preVote) Object.assign(state, { term, vote: id });
    this.#persist();
    this.#resetTimer();
    const lastLogIndex = state.log.length;
    for (const to of peers) {
      this.ask(
        to,
        { term, candidateId: id, lastLogIndex, lastLogTerm: this.#termAt(lastLogIndex), preVote },
        (reply) => {
          this.#observe(reply.term);
          const isCounting = this.#role === role ||
            (this.#role === "follower" && this.#has("counts votes as a follower"));
          if (!isCounting || (votes !== this.#votes && !this.#has("counts stale votes"))) return;
          const voter = this.#has("counts a vote twice") ? -this.#votes.size : to;
          if (!reply.voteGranted || 2 * this.#votes.add(voter).size <= peers.length + 1) return;
          if (preVote) this.#campaign(false);
          else this.#lead();
        },
      );
    }
  }

  #lead(): void {
    this.#hasLost = false;
    this.#role = "leader";
    for (const to of this.host.peers) {
      this.#next[to] = this.#state.log.length + 1;
      this.#match[to] = this.#has("keeps its match indexes") ? this.#match[to] ?? 0 : 0;
    }
    if (this.habits.hasEmptyEntry) this.propose(null);
    else this.#broadcast();
  }

  #broadcast(): void {
    this.#resetTimer();
    for (const to of this.host.peers) this.#replicate(to);
  }

  #sendSnapshot(to: number): void {
    if (this.#has("sends no snapshots")) return;
    const { base, snapshot: data, term } = this.#state;
    const lastIncludedTerm = this.#has("sends its current term as the snapshot's") ? term : this.#termAt(base);
    this.ask(to, { term, leaderId: this.host.id, lastIncludedIndex: base, lastIncludedTerm, data }, (reply) => {
      this.#observe(reply.term);
      if (this.#state.term !== term || this.#has("keeps nextIndex after a snapshot")) return;
      this.#next[to] = Math.max(this.#next[to], base + 1);
    });
  }

  #replicate(to: number): void {
    if (this.#next[to] <= this.#state.base) return this.#sendSnapshot(to);
    const { id: leaderId, peers } = this.host;
    const { log, term } = this.#state;
    const prevLogIndex = this.#next[to] - 1;
    const prevLogTerm = this.#termAt(prevLogIndex);
    const entries = log.slice(prevLogIndex, prevLogIndex + (this.habits.maxEntries ?? Infinity));
    this.ask(to, { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit: this.#commit }, (reply) => {
      this.#observe(reply.term);
      if (this.#role !== "leader" || (this.#state.term !== term && !this.#has("counts stale acknowledgements"))) return;
      if (!reply.success) {
        if (!this.#has("never goes back")) this.#next[to] = Math.max(1, prevLogIndex);
        return;
      }
      const match = this.#has("matches its own length") ? log.length : prevLogIndex + entries.length;
      this.#match[to] = Math.max(this.#match[to], match);
      this.#next[to] = this.#match[to] + 1;
      const sorted = [log.length, ...peers.map((id) => this.#match[id])].sort((a, b) => b - a);
      if (this.#has("sorts match indexes as strings")) sorted.sort().reverse();
      const index = sorted[Math.floor(sorted.length / 2) - Number(this.#has("commits with a minority"))];
      if (this.#termAt(index) === term || this.#has("commits older terms")) this.#commitTo(index);
    });
  }
}

/** RPCs that return promises, with timers. */
export function withCalls(habits: Habits = {}): (host: RaftHost) => CompactingNode {
  return (host) => {
    const raft = new PaperRaft(
      host,
      habits,
      (to, request, then) => host.call<Response>(to, request).then(then, () => {}),
    );
    host.clock.setInterval(() => raft.checkTimer(), (habits.timeoutMs ?? 100) / 10);
    return {
      receive: (request) => raft.handle(request),
      propose: (command) => raft.propose(command),
      compact: (index, snapshot) => raft.compact(index, snapshot),
    };
  };
}

/** Messages with ticks. The checker does not know the field that ties a response to its request. */
export function withMessages(habits: Habits = {}): (host: RaftHost) => CompactingNode {
  return (host) => {
    const callbacks = new Map<number, (response: Response) => void>();
    const raft = new PaperRaft(host, habits, (to, request, then) => {
      const nonce = host.random();
      callbacks.set(nonce, then);
      host.send(to, { ...request, nonce });
    });
    return {
      tick: () => raft.checkTimer(),
      propose: (command) => raft.propose(command),
      compact: (index, snapshot) => raft.compact(index, snapshot),
      receive(message: (Request | Response) & { nonce: number }, from) {
        const { nonce } = message;
        if ("leaderId" in message || "candidateId" in message) host.send(from, { ...raft.handle(message), nonce });
        else callbacks.get(nonce)?.(message);
      },
    };
  };
}
