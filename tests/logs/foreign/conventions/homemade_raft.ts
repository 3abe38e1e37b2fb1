// A Raft as people write it from Figure 2, with one optional bug, in a simulated test that logs each handled RPC.
import { entryAt } from "../../../../core/entry.ts";
import { proposal } from "../../../../core/mod.ts";
import { PLAIN, printRuns } from "./conventions.ts";
import { type Call, randomFrom, type Run } from "./runs.ts";

/** What implementations add to Figure 2. */
export interface Extensions {
  /** The number of voters at the start, and the number that leaders work towards, one change at a time. */
  readonly sizes?: readonly [number, number];
  /** Turns on pre-votes, and says which term a granted one carries. */
  readonly preVote?: "request's term" | "voter's term" | undefined;
  /** The term of an entry that all voters start with, and the term that they start in. */
  readonly firstEntry?: readonly [entry: number, node: number] | undefined;
  /** Whether the first node starts as leader. */
  readonly isAppointed?: boolean;
  /** Whether the network also delivers messages several terms late, and which ones it delivers twice. */
  readonly hostility?: "delays" | "duplicate requests" | "duplicates";
}

interface Entry {
  readonly term: number;
  readonly command: string;
  readonly voters?: readonly number[];
}

type Request =
  & { readonly term: number }
  & (
    | {
      readonly candidateId: number;
      readonly lastLogIndex: number;
      readonly lastLogTerm: number;
      readonly isPreVote: boolean;
    }
    | {
      readonly leaderId: number;
      readonly prevLogIndex: number;
      readonly prevLogTerm: number;
      readonly entries: readonly Entry[];
      readonly leaderCommit: number;
    }
  );

interface Peer {
  readonly id: number;
  role: "follower" | "candidate" | "leader";
  term: number;
  votedFor: number | null;
  log: Entry[];
  commit: number;
  applied: number;
  deadline: number;
  next: number[];
  match: number[];
}

const IDS = [0, 1, 2, 3, 4];

/** The plainest log of a run. */
export function homemadeRun(bug: string, seed: number): readonly string[] {
  return printRuns([simulate(bug, seed)], PLAIN, randomFrom(0))[0];
}

function messageOf(request: Request, sender: number, receiver: number): Call["request"] {
  const header = { from: sender + 1, to: receiver + 1, term: request.term };
  if ("candidateId" in request) {
    const last = { index: request.lastLogIndex, term: request.lastLogTerm };
    return { type: request.isPreVote ? "RequestPreVote" : "RequestVote", ...header, last, transfer: false };
  }
  const prev = { index: request.prevLogIndex, term: request.prevLogTerm };
  const entries = request.entries.map(({ command, term, voters }, i) =>
    entryAt(proposal(new TextEncoder().encode(command), voters ? "confChange" : "normal"), prev.index + 1 + i, term)
  );
  return { type: "Append", ...header, prev, entries, commit: request.leaderCommit };
}

/** 600 ticks with proposals, in which leaders and followers are cut off for a while. */
export function simulate(bug: string, seed: number, extensions: Extensions = {}): Run {
  const { firstEntry, hostility, isAppointed, preVote, sizes: [firstSize, lastSize] = [5, 5] } = extensions;
  const [random, initial, removed] = [randomFrom(seed), IDS.slice(0, firstSize), new Set<number>()];
  const history: Run[number][] = [{ node: 1, voters: initial.map((id) => id + 1) }];
  const network: { readonly at: number; readonly ends: readonly number[]; readonly run: () => void }[] = [];
  let [now, minority] = [0, [] as number[]];
  const timeout = (): number => now + 12 + (bug === "fixed timeout" ? 0 : random(12));
  const peers = IDS.map((id): Peer => {
    const volatile = { commit: 0, applied: 0, deadline: timeout(), next: [], match: [] };
    const log = firstEntry && initial.includes(id) ? [{ term: firstEntry[0], command: "first" }] : [];
    return { id, role: "follower", term: firstEntry?.[1] ?? 0, votedFor: null, log, ...volatile };
  });
  const votersOf = ({ log }: Peer): readonly number[] => log.findLast(({ voters }) => voters)?.voters ?? initial;
  const othersOf = (peer: Peer): readonly number[] => votersOf(peer).filter((id) => id !== peer.id);
  const quorumOf = (peer: Peer): number => Math.floor(votersOf(peer).length / 2) + 1;
  const post = (ends: readonly number[], kind: "request" | "response", run: () => void): void => {
    const lateness = (): number => random(random(2) === 0 ? 10 : 90);
    const at = now + (random(12) === 0 && bug !== "fixed timeout" ? 6 : 1);
    network.push({ at: at + (hostility !== undefined && random(5) === 0 ? lateness() : 0), ends, run });
    const mayRepeat = hostility === "duplicates" || (hostility === "duplicate requests" && kind === "request");
    if (mayRepeat && random(3) === 0) network.push({ at: at + lateness(), ends, run });
  };
  let calls = 0;
  const termAt = ({ log }: Peer, index: number): number => log[index - 1]?.term ?? 0;
  const observe = (peer: Peer, term: number): void => {
    if (term <= peer.term) return;
    peer.term = term;
    if (bug !== "keeps leading" || peer.role !== "leader") peer.role = "follower";
    if (bug !== "keeps its vote") peer.votedFor = null;
  };

  function handle(peer: Peer, request: Request): boolean {
    if ("candidateId" in request && request.isPreVote) {
      const newer = request.lastLogTerm - termAt(peer, peer.log.length) || request.lastLogIndex - peer.log.length;
      return request.term > peer.term && newer >= 0;
    }
    if (bug !== "ignores the leader's term" || "candidateId" in request) observe(peer, request.term);
    if (bug === "obeys old terms" && "leaderId" in request) peer.term = request.term;
    if (request.term < peer.term) return false;
    if ("candidateId" in request) {
      const longer = request.lastLogIndex - peer.log.length;
      const newer = bug === "compares only lengths"
        ? longer
        : request.lastLogTerm - termAt(peer, peer.log.length) || longer;
      if (bug !== "skips the up-to-date check" && newer < (bug === "refuses equal logs" ? 1 : 0)) return false;
      if (bug !== "votes twice" && (peer.votedFor ?? request.candidateId) !== request.candidateId) return false;
      [peer.votedFor, peer.deadline] = [request.candidateId, timeout()];
      return true;
    }
    const { entries, leaderCommit, prevLogIndex, prevLogTerm } = request;
    if (bug !== "keeps leading" || peer.role !== "leader") peer.role = "follower";
    if (bug !== "keeps its timer") peer.deadline = timeout();
    if (prevLogIndex > peer.log.length - (bug === "checks the wrong index" ? 1 : 0)) return false;
    if (bug !== "skips the term check" && termAt(peer, prevLogIndex) !== prevLogTerm) return false;
    if (bug === "always truncates") peer.log.length = prevLogIndex;
    if (bug === "appends blindly") peer.log.push(...entries);
    else {
      entries.forEach((entry, i) => {
        const own = peer.log.at(prevLogIndex + i);
        if (own !== undefined && own.term !== entry.term && bug !== "never truncates") {
          peer.log.length = prevLogIndex + i;
        }
        peer.log[prevLogIndex + i] ??= entry;
      });
    }
    if (bug === "ignores leaderCommit") return true;
    peer.commit = Math.max(peer.commit, Math.min(leaderCommit, prevLogIndex + entries.length));
    return true;
  }

  function call(peer: Peer, to: number, request: Request, then: (isAccepted: boolean) => void): void {
    const id = ++calls;
    let isAnswered = false;
    post([peer.id, to], "request", () => {
      const isAccepted = handle(peers[to], request);
      const message = messageOf(request, peer.id, to);
      const isPreVote = message.type === "RequestPreVote";
      const { term } = isPreVote && isAccepted && preVote === "request's term" ? request : peers[to];
      const call = { id, request: message, term, isAccepted };
      history.push({ call, isResponse: false });
      apply(peers[to]);
      post([peer.id, to], "response", () => {
        history.push({ call, isResponse: true });
        if (isAnswered) return;
        isAnswered = true;
        if (!isPreVote || !isAccepted) observe(peer, term);
        if (peer.term + Number(isPreVote) === request.term) then(isAccepted);
      });
    });
  }

  function apply(peer: Peer): void {
    for (const { command, voters } of peer.log.slice(peer.applied, peer.commit)) {
      history.push({ node: peer.id + 1, index: ++peer.applied, command });
      if (voters === undefined) continue;
      history.push({ node: peer.id + 1, voters: voters.map((id) => id + 1) });
      for (const id of initial) if (!voters.includes(id)) removed.add(id);
    }
  }

  function lead(peer: Peer): void {
    Object.assign(peer, { role: "leader", next: IDS.map(() => peer.log.length + 1), match: IDS.map(() => 0) });
  }

  function campaign(peer: Peer, isPreVote: boolean): void {
    const term = peer.term + Number(bug !== "keeps its term" || peer.term === 0);
    Object.assign(peer, { role: "candidate", deadline: timeout() }, isPreVote ? {} : { term, votedFor: peer.id });
    const lastLogTerm = bug === "reports its current term" ? term : termAt(peer, peer.log.length);
    let votes = 0;
    const count = (isGranted: boolean): void => {
      if (isGranted || bug === "counts refusals") votes++;
      if (peer.role !== "candidate" || votes < quorumOf(peer) - Number(bug === "needs too few votes")) return;
      if (isPreVote) campaign(peer, false);
      else lead(peer);
    };
    for (const to of othersOf(peer)) {
      call(peer, to, { term, candidateId: peer.id, lastLogIndex: peer.log.length, lastLogTerm, isPreVote }, count);
    }
    count(true);
  }

  function propose(peer: Peer): void {
    const [{ commit, id, log, term }, voters] = [peer, votersOf(peer)];
    const mayChange = voters.length !== lastSize && termAt(peer, commit) === term &&
      log.slice(commit).every((entry) => entry.voters === undefined) && random(2) === 0;
    const next = voters.length < lastSize ? [...voters, voters.length] : [id, ...othersOf(peer).slice(1)];
    log.push({ term, command: `${id}@${now}`, ...mayChange && { voters: next } });
    if (votersOf(peer).length === 1) advanceCommit(peer);
  }

  function advanceCommit(peer: Peer): void {
    const sorted = [peer.log.length, ...othersOf(peer).map((id) => peer.match[id])].sort((a, b) => b - a);
    const index = sorted[quorumOf(peer) - (bug === "commits with a minority" ? 2 : 1)];
    if (bug !== "never commits" && termAt(peer, index) === peer.term) peer.commit = Math.max(peer.commit, index);
    apply(peer);
  }

  function replicate(peer: Peer, to: number): void {
    const { commit: leaderCommit, id: leaderId, term } = peer;
    const prevLogIndex = Math.min(peer.next[to] - Number(bug !== "sends nextIndex"), peer.log.length);
    const entries = peer.log.slice(prevLogIndex + Number(bug === "slices one too far"));
    const prevLogTerm = bug === "sends its current term" && prevLogIndex > 0 ? term : termAt(peer, prevLogIndex);
    call(peer, to, { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit }, (isAccepted) => {
      if (!isAccepted) {
        if (bug !== "never goes back") peer.next[to] = Math.max(peer.match[to] + 1, prevLogIndex - 2);
        return;
      }
      const match = bug === "matches its own length" ? peer.log.length : prevLogIndex + entries.length;
      peer.match[to] = Math.max(peer.match[to], match);
      peer.next[to] = peer.match[to] + 1;
      advanceCommit(peer);
    });
  }

  if (isAppointed) lead(Object.assign(peers[0], { term: peers[0].term + 1, votedFor: 0 }));
  for (; now < 600; now++) {
    const leaders = peers.filter(({ role }) => role === "leader");
    if (now % 50 === 30 && now < 450) minority = [leaders.at(0)?.id ?? 0, random(5)].slice(random(2));
    if (now === 470) minority = [];
    for (const { ends: [a, b], run } of network.filter(({ at }) => at === now)) {
      if (minority.includes(a) === minority.includes(b) && !removed.has(a) && !removed.has(b)) run();
    }
    for (const peer of peers) {
      if (peer.role !== "leader" && now >= peer.deadline && votersOf(peer).includes(peer.id)) {
        campaign(peer, preVote !== undefined);
      }
      if (peer.role !== "leader") continue;
      if (now < 520 && random(8) === 0) propose(peer);
      if (now % 4 === 0 && bug !== "sends nothing") { for (const to of othersOf(peer)) replicate(peer, to); }
    }
  }
  return history;
}
