// TinyKV's `raft_test.go`, part 2AB: replication in small networks (§5.3, §5.4).
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Node } from "../../../core/mod.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import {
  append,
  asCandidate,
  asFollower,
  asLeader,
  assertLead,
  assertRole,
  at,
  BEAT,
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  entries,
  logOf,
  logState,
  Member,
  messagesIn,
  progressOf,
  propose,
  rejections,
  rejectionsIn,
  requestVote,
  suite,
  voteResponse,
} from "./harness.ts";

const TWO = [1, 2];
const THREE = [1, 2, 3];
const FIVE = [1, 2, 3, 4, 5];
const EMPTY = { commit: 0, applied: 0, entries: [] };

suite("TinyKV 2AB: replication (raft_test.go)", () => {
  it("TestProgressLeader2AB", () => {
    const member = new Member(1, { members: TWO, options: { electionTick: 5 } });
    becomeLeader(member);
    for (let k = 0; k < 5; k++) {
      const { match, next } = progressOf(member, 1);
      assertEquals([match, next], [k + 1, k + 2], `before proposal ${k}`);
      assertEquals(rejectionsIn(member.step(propose("foo"))), []);
    }
  });

  it("TestLeaderElectionOverwriteNewerLogs2AB", () => {
    const voted = { term: 2, vote: 3 };
    const disks = { 1: { log: [1] }, 2: { log: [1] }, 3: { log: [2] }, 4: voted, 5: voted };
    const lost = createCluster(5, { disks }).campaign(1).settle();
    assertRole(lost.node(1), "follower", 2);
    const won = lost.campaign(1).settle();
    assertRole(won.node(1), "leader", 3);
    for (const id of FIVE) assertEquals(won.logTerms(id), [1, 3], `node ${id}`);
  });

  it("TestLogReplication2AB", () => {
    const first = createCluster(3).elect(1).propose("somedata").settle();
    const second = first.elect(2).propose("somedata2").settle();
    for (const id of THREE) {
      assertEquals([first.node(id).commit, first.applied(id)], [2, ["somedata"]]);
      assertEquals([second.node(id).commit, second.applied(id)], [4, ["somedata", "somedata2"]]);
    }
  });

  it("TestSingleNodeCommit2AB", () => {
    assertEquals(createCluster(1).elect(1).propose("some data").propose("some data").node(1).commit, 3);
  });

  it("TestCommitWithoutNewTermEntry2AB", () => {
    const cluster = createCluster(5).elect(1).partition(1, 2).propose("some data").propose("some data").settle();
    assertEquals(cluster.node(1).commit, 1);
    // The new leader's no-op also commits the old leader's entries.
    assertEquals(cluster.heal().elect(2).node(1).commit, 4);
  });

  it("TestCommitWithHeartbeat2AB", () => {
    const cluster = createCluster(5).elect(1).partition(5).propose("some data").propose("some data").settle();
    assertEquals([cluster.node(1).commit, cluster.node(5).commit], [3, 1]);
    assertEquals(cluster.heal().step(1, BEAT).settle().node(5).commit, 3);
  });

  it("TestDuelingCandidates2AB", () => {
    const split = createCluster(3).disconnect(1, 3).elect(1).campaign(3).settle();
    assertRole(split.node(1), "leader", 1);
    assertRole(split.node(3), "candidate", 1);
    const healed = split.heal().campaign(3).settle();
    for (const id of THREE) assertRole(healed.node(id), "follower", 2);
    const ofLeader = { commit: 1, applied: 1, entries: entries("1:1") };
    assertEquals(THREE.map((id) => logState(healed.node(id))), [ofLeader, ofLeader, EMPTY]);
  });

  it("TestCandidateConcede2AB", () => {
    const split = createCluster(3).partition(1).campaign(1).elect(3);
    assertRole(split.node(1), "candidate", 1);
    const healed = split.heal().step(3, BEAT).settle().propose("force follower").settle();
    assertRole(healed.node(1), "follower", 1);
    const expected = { commit: 2, applied: 2, entries: entries("1:1", "2:1 force follower") };
    for (const id of THREE) assertEquals(logState(healed.node(id)), expected);
  });

  it("TestOldMessages2AB", () => {
    const stale = append({ from: 2, to: 1, term: 2 }, { prev: at(2, 2), entries: entries("3:2") });
    const cluster = createCluster(3).elect(1).elect(2).elect(1).step(1, stale).propose("somedata").settle();
    const expected = { commit: 4, applied: 4, entries: entries("1:1", "2:2", "3:3", "4:3 somedata") };
    for (const id of THREE) assertEquals(logState(cluster.node(id)), expected);
  });

  describe("TestProposal2AB", () => {
    const rows = [
      { size: 3, down: [], wins: true },
      { size: 3, down: [3], wins: true },
      { size: 3, down: [2, 3], wins: false },
      { size: 4, down: [2, 3], wins: false },
      { size: 5, down: [2, 3], wins: true },
    ];
    for (const { size, down, wins } of rows) {
      it(`${size} nodes, [${down}] unreachable`, () => {
        const cluster = createCluster(size).partition(...down).campaign(1).settle().propose("somedata", 1).settle();
        assertEquals(rejections(cluster), wins ? [] : ["NoLeader"]);
        const replicated = { commit: 2, applied: 2, entries: entries("1:1", "2:1 somedata") };
        for (const id of cluster.ids) {
          assertEquals(logState(cluster.node(id)), wins && !down.includes(id) ? replicated : EMPTY);
        }
        assertEquals(cluster.node(1).term, 1);
      });
    }
  });

  describe("TestHandleMessageType_MsgAppend2AB", () => {
    // Each row: the message, then the resulting last index, commit index and rejection.
    const rows = [
      { term: 3, prev: at(2, 3), commit: 3, received: [], last: 2, committed: 0, refused: true },
      { term: 3, prev: at(3, 3), commit: 3, received: [], last: 2, committed: 0, refused: true },
      { term: 2, prev: at(1, 1), commit: 1, received: [], last: 2, committed: 1, refused: false },
      { term: 2, prev: at(0, 0), commit: 1, received: ["1:2"], last: 1, committed: 1, refused: false },
      { term: 2, prev: at(2, 2), commit: 3, received: ["3:2", "4:2"], last: 4, committed: 3, refused: false },
      { term: 2, prev: at(2, 2), commit: 4, received: ["3:2"], last: 3, committed: 3, refused: false },
      { term: 2, prev: at(1, 1), commit: 4, received: ["2:2"], last: 2, committed: 2, refused: false },
      { term: 2, prev: at(1, 1), commit: 3, received: [], last: 2, committed: 1, refused: false },
      { term: 2, prev: at(1, 1), commit: 3, received: ["2:2"], last: 2, committed: 2, refused: false },
      { term: 2, prev: at(2, 2), commit: 3, received: [], last: 2, committed: 2, refused: false },
      { term: 2, prev: at(2, 2), commit: 4, received: [], last: 2, committed: 2, refused: false },
    ];
    for (const { term, prev, commit, received, last, committed, refused } of rows) {
      it(`term ${term}, after ${prev.index}:${prev.term}, commit ${commit}, [${received}]`, () => {
        const member = new Member(1, { members: [1], log: entries("1:1", "2:2") });
        becomeFollower(member, 2, 0);
        member.step(append({ from: 2, to: 1, term }, { prev, commit, entries: entries(...received) }));
        assertEquals([member.node.log.last.index, member.node.commit], [last, committed]);
        const answers = member.readOutbox();
        assertEquals(answers.length, 1);
        assertEquals(answers.map((answer) => answer.type === "AppendResponse" && O.isSome(answer.hint)), [refused]);
      });
    }
  });

  describe("TestAllServerStepdown2AB", () => {
    const rows = {
      follower: { become: (member: Member) => becomeFollower(member, 1, 0), last: 0 },
      candidate: { become: becomeCandidate, last: 0 },
      leader: { become: becomeLeader, last: 1 },
    };
    for (const [role, { become, last }] of Object.entries(rows)) {
      it(`as ${role}`, () => {
        const member = new Member(1, { members: THREE });
        become(member);
        assertEquals<string>(member.node.role, role);
        member.readOutbox();

        member.step(requestVote({ from: 2, to: 1, term: 3 }, at(0, 3)));
        assertRole(member, "follower", 3);
        assertLead(member, 0);
        assertEquals(logOf(member).length, last);
        member.readOutbox();

        // `prev` does not match, so the append is rejected, but its sender is still recognized as leader.
        member.step(append({ from: 2, to: 1, term: 3 }, { prev: at(0, 3) }));
        assertRole(member, "follower", 3);
        assertLead(member, 2);
        assertEquals(logOf(member).length, last);
        const answer = { type: "AppendResponse", from: 1, to: 2, term: 3, index: 0, hint: O.some(at(0, 0)) } as const;
        assertEquals(member.readOutbox(), [answer]);
      });
    }
  });

  describe("TestHeartbeatUpdateCommit2AB", () => {
    for (const [failed, succeeded] of [[1, 1], [5, 3], [5, 10]]) {
      it(`${failed} proposals fail, ${succeeded} succeed`, () => {
        let cluster = createCluster(3).elect(1).partition(1);
        for (let i = 0; i < failed; i++) cluster = cluster.propose("some data").settle();
        assertEquals(cluster.node(1).log.lastIndex, 1 + failed);
        cluster = cluster.elect(2);
        for (let i = 0; i < succeeded; i++) cluster = cluster.propose("some data").settle();
        assertEquals(THREE.map((id) => cluster.node(id).commit), [1, 2 + succeeded, 2 + succeeded]);
        cluster = cluster.heal().step(2, BEAT).settle(({ type }) => type !== "Append");
        assertRole(cluster.node(1), "follower", 2);
        assertEquals(cluster.node(1).commit, 1, "a heartbeat must not commit unverified entries");
      });
    }
  });

  it("TestLeaderIncreaseNext2AB", () => {
    const cluster = createCluster(3, { disks: { 1: { log: [1, 1, 1] } } }).elect(1).propose("somedata").settle();
    // The next index follows three old entries, the no-op and the proposal.
    assertEquals(progressOf(cluster.node(1), 2).next, 6);
  });
});

suite("TestRecvMessageType_MsgRequestVote2AB (formerly in 2AA)", () => {
  const follower = (node: Node) => asFollower(node, 0);
  // Each row: the voter's role and vote, the candidate's last entry and whether the vote is refused.
  const rows = [
    { as: follower, last: at(0, 0), vote: O.none, refused: true },
    { as: follower, last: at(0, 1), vote: O.none, refused: true },
    { as: follower, last: at(0, 2), vote: O.none, refused: true },
    { as: follower, last: at(0, 3), vote: O.none, refused: false },
    { as: follower, last: at(1, 0), vote: O.none, refused: true },
    { as: follower, last: at(1, 1), vote: O.none, refused: true },
    { as: follower, last: at(1, 2), vote: O.none, refused: true },
    { as: follower, last: at(1, 3), vote: O.none, refused: false },
    { as: follower, last: at(2, 0), vote: O.none, refused: true },
    { as: follower, last: at(2, 1), vote: O.none, refused: true },
    { as: follower, last: at(2, 2), vote: O.none, refused: false },
    { as: follower, last: at(2, 3), vote: O.none, refused: false },
    { as: follower, last: at(3, 0), vote: O.none, refused: true },
    { as: follower, last: at(3, 1), vote: O.none, refused: true },
    { as: follower, last: at(3, 2), vote: O.none, refused: false },
    { as: follower, last: at(3, 3), vote: O.none, refused: false },
    { as: follower, last: at(3, 2), vote: O.some(2), refused: false },
    { as: follower, last: at(3, 2), vote: O.some(1), refused: true },
    { as: asLeader, last: at(3, 3), vote: O.some(1), refused: true },
    { as: asCandidate, last: at(3, 3), vote: O.some(1), refused: true },
  ];
  for (const { as, last, vote, refused } of rows) {
    const term = Math.max(2, last.term);
    const member = new Member(1, { members: TWO, log: entries("1:2", "2:2"), hardState: { term, vote } });
    member.node = as(member.node);
    const { role } = member.node;
    const name = `a ${role} that voted for ${O.toNullable(vote)} is asked from ${last.index}:${last.term}`;
    it(name, () => {
      const answers = messagesIn(member.step(requestVote({ from: 2, to: 1, term }, last)));
      assertEquals(answers, [voteResponse({ from: 1, to: 2, term }, !refused)]);
      assertRole(member, role, term);
    });
  }
});
