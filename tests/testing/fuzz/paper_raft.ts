// A Raft as people write it from Figure 2, with optional habits and one optional bug, in the three usual shapes.
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";

/** `raft_bugs.ts` has a row for each. */
export type Bug =
  | "votes twice"
  | "does not record its own vote"
  | "does not persist its vote"
  | "saves a vote only with a new term"
  | "clears its vote on an append"
  | "clears its vote as it steps down"
  | "keeps its vote"
  | "skips the up-to-date check"
  | "compares only lengths"
  | "compares only last terms"
  | "refuses an equal log"
  | "refuses any shorter log"
  | "remembers who has answered"
  | "gives its current term as its last"
  | "counts stale votes"
  | "counts votes as a follower"
  | "counts a vote twice"
  | "counts refusals"
  | "keeps its tally"
  | "wins with any one vote"
  | "wins with half of the votes"
  | "needs every vote"
  | "saves a term only with a vote"
  | "campaigns again in the same term"
  | "grants requests of old terms"
  | "obeys old terms"
  | "ignores the term of a vote request"
  | "ignores the term of an append"
  | "ignores the term of a response"
  | "ignores the term of a vote response"
  | "ignores the leader of its term"
  | "keeps leading in a later term"
  | "keeps campaigning in a later term"
  | "has a fixed timeout"
  | "campaigns only once"
  | "ignores heartbeats"
  | "sends no heartbeats"
  | "does not persist appended entries"
  | "skips the term check"
  | "always truncates"
  | "never truncates"
  | "repeats the last entry of an append"
  | "sends the first entry of an append twice"
  | "never goes back"
  | "sends entries only with a new command"
  | "believes every commit index"
  | "commits older terms"
  | "commits with a minority"
  | "matches its own length"
  | "matches its own length, but keeps nextIndex right"
  | "sorts match indexes as strings"
  | "keeps its match indexes"
  | "counts stale acknowledgements"
  | "never commits"
  | "never announces a commit"
  | "ignores the commit index of its leader"
  | "installs stale snapshots"
  | "compares a snapshot with its own"
  | "drops a matching suffix"
  | "drops entries for a late snapshot, and never gets them again"
  | "truncates applied entries, and fails later"
  | "keeps a conflicting suffix"
  | "does not apply a snapshot"
  | "keeps its applied index after a snapshot"
  | "does not save the data of a snapshot"
  | "sends its current term as the snapshot's"
  | "compacts its whole log"
  | "forgets its last term in a compaction"
  | "keeps nextIndex after a snapshot"
  | "sends no snapshots";

export interface Habits {
  readonly bug?: Bug;
  readonly timeoutMs?: number;
  readonly hasPreVote?: boolean;
  readonly hasEmptyEntry?: boolean;
  readonly maxEntries?: number;
  /** Whether half of an even cluster commits. That is safe, because every majority of votes includes one of those nodes. */
  readonly commitsWithHalf?: boolean;
}

interface Entry {
  readonly term: number;
  readonly command: string | null;
  /** Only TinyKV's messages have it. */
  readonly index?: number;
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
  readonly #answered = new Set<number>();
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
    if (this.#commit > this.#state.log.length && this.#has("truncates applied entries, and fails later")) {
      throw new RangeError("index out of range");
    }
    if (this.host.clock.now() < this.#deadline) return;
    if (this.#role === "leader") {
      if (!this.#has("sends no heartbeats")) this.#broadcast();
    } else if (this.#role !== "candidate" || !this.#has("campaigns only once")) {
      this.#campaign(this.habits.hasPreVote ?? false);
    }
  }

  propose(command: string | null): void {
    if (this.#role !== "leader") throw new Error("not the leader");
    this.#state.log.push({ term: this.#state.term, command });
    this.#persist();
    this.#broadcast(true);
  }

  compact(base: number, snapshot: string): void {
    if (this.#has("compacts its whole log")) this.#state.log.length = base;
    Object.assign(this.#state, { base, snapshot });
    this.#persist();
  }

  handle(request: Request): Response {
    const isNewTerm = request.term > this.#state.term;
    const adoptsTerm = "leaderId" in request
      ? !this.#has("ignores the term of an append")
      : !request.preVote && !this.#has("ignores the term of a vote request");
    if (adoptsTerm) this.#observe(request.term);
    const { term } = this.#state;
    if ("data" in request) {
      if (request.term === term) this.#install(request);
      return { term, type: "InstallSnapshotResponse" };
    }
    return "leaderId" in request
      ? { term, success: this.#append(request) }
      : { term, voteGranted: this.#vote(request, isNewTerm) };
  }

  #has(bug: Bug): boolean {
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
    const keepsRole = this.#has(wasLeader ? "keeps leading in a later term" : "keeps campaigning in a later term");
    if (!keepsRole) this.#role = "follower";
    this.#state.term = term;
    if (!this.#has("keeps its vote")) this.#state.vote = null;
    if (wasLeader) this.#resetTimer();
    this.#persist();
  }

  #observeResponse({ term, voteGranted }: Response): void {
    const bug = voteGranted === undefined ? "ignores the term of a response" : "ignores the term of a vote response";
    if (!this.#has(bug)) this.#observe(term);
  }

  #vote({ candidateId, lastLogIndex, lastLogTerm, preVote, term }: VoteRequest, isNewTerm: boolean): boolean {
    const state = this.#state;
    const longer = this.#has("compares only last terms") ? 0 : lastLogIndex - state.log.length;
    const forgetsTerm = state.base === state.log.length && this.#has("forgets its last term in a compaction");
    const ownLastTerm = forgetsTerm ? 0 : this.#termAt(state.log.length);
    const newer = this.#has("compares only lengths") ? longer : lastLogTerm - ownLastTerm || longer;
    if (term < state.term && !this.#has("grants requests of old terms")) return false;
    if (newer < 0 && !this.#has("skips the up-to-date check")) return false;
    if (longer < 0 && this.#has("refuses any shorter log")) return false;
    if (newer === 0 && this.#has("refuses an equal log")) return false;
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
    if (this.#role !== "candidate" || !this.#has("ignores the leader of its term")) {
      this.#role = "follower";
      if (!this.#has("ignores heartbeats")) this.#resetTimer();
    }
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
    if (this.#has("truncates applied entries, and fails later")) {
      const end = prevLogIndex + entries.length;
      if (end >= base && end < this.#commit) log.length = end;
    }
    if (entries.length > 0 && !this.#has("does not persist appended entries")) this.#persist();
    if (this.#has("ignores the commit index of its leader")) return true;
    this.#commitTo(Math.min(leaderCommit, prevLogIndex + entries.length));
    return true;
  }

  #install({ data, lastIncludedIndex: index, lastIncludedTerm: term }: SnapshotRequest): void {
    this.#role = "follower";
    this.#resetTimer();
    if (index === this.#state.base && this.#has("drops entries for a late snapshot, and never gets them again")) {
      this.#state.log.length = index;
    }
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
    const keepsTerm = this.#role === "candidate" && this.#has("campaigns again in the same term");
    const term = keepsTerm ? state.term : state.term + 1;
    if (this.#role !== "candidate") this.#answered.clear();
    const role = this.#role = preVote ? "preCandidate" : "candidate";
    const votes = this.#votes = new Set([id, ...this.#has("keeps its tally") && this.#hasLost ? this.#votes : []]);
    this.#hasLost = true;
    if (!preVote) Object.assign(state, { term, vote: this.#has("does not record its own vote") ? null : id });
    this.#persist();
    this.#resetTimer();
    const lastLogIndex = state.log.length;
    const lastLogTerm = this.#has("gives its current term as its last") ? term : this.#termAt(lastLogIndex);
    for (const to of peers) {
      this.ask(
        to,
        { term, candidateId: id, lastLogIndex, lastLogTerm, preVote },
        (reply) => {
          this.#observeResponse(reply);
          const isCounting = this.#role === role ||
            (this.#role === "follower" && this.#has("counts votes as a follower"));
          if (!isCounting || (votes !== this.#votes && !this.#has("counts stale votes"))) return;
          if (this.#answered.has(to) && this.#has("remembers who has answered")) return;
          this.#answered.add(to);
          const voter = this.#has("counts a vote twice") ? -this.#votes.size : to;
          if (!reply.voteGranted && !this.#has("counts refusals")) return;
          if (this.#votes.add(voter).size < this.#votesToWin()) return;
          if (preVote) this.#campaign(false);
          else this.#lead();
        },
      );
    }
  }

  #votesToWin(): number {
    const size = this.host.peers.length + 1;
    if (this.#has("wins with half of the votes")) return Math.ceil(size / 2);
    if (this.#has("wins with any one vote")) return 2;
    return this.#has("needs every vote") ? size : Math.floor(size / 2) + 1;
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

  #broadcast(hasNewCommand: boolean = false): void {
    this.#resetTimer();
    for (const to of this.host.peers) this.#replicate(to, hasNewCommand);
  }

  #sendSnapshot(to: number): void {
    if (this.#has("sends no snapshots")) return;
    const { base, snapshot: data, term } = this.#state;
    const lastIncludedTerm = this.#has("sends its current term as the snapshot's") ? term : this.#termAt(base);
    this.ask(to, { term, leaderId: this.host.id, lastIncludedIndex: base, lastIncludedTerm, data }, (reply) => {
      this.#observeResponse(reply);
      if (this.#state.term !== term || this.#has("keeps nextIndex after a snapshot")) return;
      this.#next[to] = Math.max(this.#next[to], base + 1);
    });
  }

  #replicate(to: number, hasNewCommand: boolean): void {
    if (this.#next[to] <= this.#state.base) return this.#sendSnapshot(to);
    const { id: leaderId, peers } = this.host;
    const { log, term } = this.#state;
    const prevLogIndex = this.#next[to] - 1;
    const prevLogTerm = this.#termAt(prevLogIndex);
    const isHeldBack = !hasNewCommand && this.#has("sends entries only with a new command");
    const entries = log.slice(prevLogIndex, prevLogIndex + (isHeldBack ? 0 : this.habits.maxEntries ?? Infinity));
    if (this.#has("repeats the last entry of an append")) {
      entries.fill({ ...entries[entries.length - 1], index: prevLogIndex + entries.length });
    }
    const end = prevLogIndex + entries.length;
    if (this.#has("sends the first entry of an append twice") && entries.length > 0) {
      entries.unshift(entries[0]);
      entries.forEach((entry, i) => entries[i] = { ...entry, index: prevLogIndex + Math.max(1, i) });
    }
    const leaderCommit = this.#has("never announces a commit") ? 0 : this.#commit;
    this.ask(to, { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit }, (reply) => {
      this.#observeResponse(reply);
      if (this.#role !== "leader" || (this.#state.term !== term && !this.#has("counts stale acknowledgements"))) return;
      if (!reply.success) {
        const lowest = this.#has("drops entries for a late snapshot, and never gets them again")
          ? this.#match[to] + 1
          : 1;
        if (!this.#has("never goes back")) this.#next[to] = Math.max(lowest, prevLogIndex);
        return;
      }
      const keepsNext = this.#has("matches its own length, but keeps nextIndex right");
      this.#match[to] = Math.max(this.#match[to], keepsNext || this.#has("matches its own length") ? log.length : end);
      this.#next[to] = (keepsNext ? end : this.#match[to]) + 1;
      const sorted = [log.length, ...peers.map((id) => this.#match[id])].sort((a, b) => b - a);
      if (this.#has("sorts match indexes as strings")) sorted.sort().reverse();
      const index = sorted[
        Math.floor((sorted.length - (this.habits.commitsWithHalf ? 1 : 0)) / 2) -
        Number(this.#has("commits with a minority"))
      ];
      if (this.#has("never commits")) return;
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

/** Messages with ticks, under TinyKV's field names. Without pre-votes, which the course does not have. */
export function withTinyKvMessages(habits: Habits = {}): (host: RaftHost) => CompactingNode {
  return (host) => {
    // A function is neither logged nor copied, so it can carry the paper's form of a message.
    const send = (to: number, fields: object, handle: (receiver: PaperRaft) => void): void =>
      host.send(to, { ...fields, to, from: host.id, handle });
    const raft: PaperRaft = new PaperRaft(host, habits, (to, request, then) => {
      const sent = structuredClone(request);
      send(to, tinyKvRequest(sent), (receiver) => {
        const response = receiver.handle(structuredClone(sent));
        const handle = (caller: PaperRaft): unknown => caller === raft && then(response);
        receiver.host.send(host.id, { ...tinyKvResponse(sent, response), to: host.id, from: to, handle });
      });
    });
    return {
      tick: () => raft.checkTimer(),
      propose: (command) => raft.propose(command),
      compact: (index, snapshot) => raft.compact(index, snapshot),
      receive: ({ handle }) => handle(raft),
    };
  };
}

function tinyKvRequest(request: Request): object {
  const { term } = request;
  if ("candidateId" in request) {
    return { msg_type: "MsgRequestVote", term, index: request.lastLogIndex, log_term: request.lastLogTerm };
  }
  if ("data" in request) {
    const metadata = { index: request.lastIncludedIndex, term: request.lastIncludedTerm };
    return { msg_type: "MsgSnapshot", term, snapshot: { metadata } };
  }
  const { leaderCommit: commit, prevLogIndex: index, prevLogTerm } = request;
  const entries = request.entries.map((entry, i) => ({
    index: entry.index ?? index + 1 + i,
    term: entry.term,
    data: entry.command ?? "",
  }));
  return { msg_type: "MsgAppend", term, index, log_term: prevLogTerm, entries, commit };
}

function tinyKvResponse(request: Request, { success, term, voteGranted }: Response): object {
  if ("candidateId" in request) return { msg_type: "MsgRequestVoteResponse", term, reject: !voteGranted };
  const index = "data" in request ? request.lastIncludedIndex : request.prevLogIndex + request.entries.length;
  return { msg_type: "MsgAppendResponse", term, index, reject: !(success ?? term === request.term) };
}
