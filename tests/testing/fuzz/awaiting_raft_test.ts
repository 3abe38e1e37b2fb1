/** The first cause is the real bug in a Raft that awaits all its votes with `Promise.all`. */
import { assertRejects, assertStringIncludes } from "@std/assert";
import { FuzzFailure, fuzzRaft, type RaftHost } from "../../../effects/testing/sim/mod.ts";
import { releaseTest } from "../../support/tiers.ts";

type Bug = "leaves its timer off after a step-down" | "does not check its term after the await";
type Entry = { readonly term: number; readonly command?: unknown };
type Answer = { readonly term: number; readonly voteGranted?: boolean; readonly success?: boolean };
type Request =
  | Record<"candidateId" | "lastLogIndex" | "lastLogTerm" | "term", number>
  | Record<"leaderCommit" | "leaderId" | "prevLogIndex" | "prevLogTerm" | "term", number> & { entries: Entry[] };

function createNode(bug: Bug, { apply, call, clock, id, peers, random }: RaftHost) {
  const log: Entry[] = [{ term: 0 }];
  let [term, vote, role, commit, timer] = [0, 0, "follower", 0, 0];
  let match: Record<number, number> = {};
  const isMajority = (others: number): boolean => 2 * (others + 1) > peers.length + 1;
  const ask = (to: number, request: Request): Promise<Partial<Answer>> =>
    call(to, request).then((answer) => see(answer as Answer), () => ({}));
  function wait(): void {
    clock.clearTimeout(timer);
    timer = clock.setTimeout(campaign, 150 + 150 * random());
  }
  function commitTo(index: number): void {
    while (commit < index) apply(++commit, log[commit].command);
  }
  function see(message: Answer): Answer {
    if (message.term <= term) return message;
    [term, vote, role] = [message.term, 0, "follower"];
    if (bug !== "leaves its timer off after a step-down") wait();
    return message;
  }
  async function campaign(): Promise<void> {
    [vote, role] = [id, "candidate"];
    const request = { term: ++term, candidateId: id, lastLogIndex: log.length - 1, lastLogTerm: log.at(-1)!.term };
    const answers = await Promise.all(peers.map((to) => ask(to, request)));
    if (bug !== "does not check its term after the await" && (role !== "candidate" || term !== request.term)) return;
    if (!isMajority(answers.filter((one) => one.voteGranted).length)) return wait();
    [role, match] = ["leader", {}];
    clock.clearTimeout(timer);
  }
  async function replicate(to: number): Promise<void> {
    const [from, last, sentIn] = [match[to] ?? 0, log.length - 1, term];
    const prev = { prevLogIndex: from, prevLogTerm: log[from].term };
    const { success } = await ask(to, {
      term,
      leaderId: id,
      ...prev,
      entries: log.slice(from + 1),
      leaderCommit: commit,
    });
    if (!success || sentIn !== term) return;
    match[to] = Math.max(match[to] ?? 0, last);
    if (log[last].term === term && isMajority(peers.filter((peer) => match[peer] >= last).length)) commitTo(last);
  }
  function receive(request: Request): Answer {
    see(request);
    if ("candidateId" in request) {
      const isFresh = (request.lastLogTerm - log.at(-1)!.term || request.lastLogIndex - log.length + 1) >= 0;
      if (request.term < term || !isFresh || ![0, request.candidateId].includes(vote)) {
        return { term, voteGranted: false };
      }
      vote = request.candidateId;
      wait();
      return { term, voteGranted: true };
    }
    if (request.term < term) return { term, success: false };
    role = "follower";
    wait();
    let index = request.prevLogIndex;
    for (const entry of request.entries) if (log[++index]?.term !== entry.term) log.splice(index, Infinity, entry);
    commitTo(Math.min(request.leaderCommit, index));
    return { term, success: true };
  }
  clock.setInterval(() => role === "leader" && peers.forEach(replicate), 50);
  wait();
  return { propose: (command: unknown) => role === "leader" && log.push({ term, command }), receive };
}

const ROWS: readonly (readonly [Bug, seed: number, cause: string])[] = [
  ["leaves its timer off after a step-down", 4, "not restarted when a leader or a candidate steps down"],
  ["does not check its term after the await", 11, "counts votes from an earlier term"],
  ["does not check its term after the await", 17, "counts votes from an earlier term"],
];

for (const [bug, seed, cause] of ROWS) {
  releaseTest(`the first cause is true if a node ${bug}, with seed ${seed}`, async () => {
    const { message } = await assertRejects(
      () => fuzzRaft((host) => createNode(bug, host), { seeds: [seed] }),
      FuzzFailure,
    );
    assertStringIncludes(/Usual cause.*/.exec(message)![0].split("(2)")[0], cause);
  });
}
