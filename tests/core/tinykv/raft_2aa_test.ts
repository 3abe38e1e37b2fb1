// TinyKV's `raft_test.go`, part 2AA: elections in small networks (§5.2).
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Node, PeerMessage } from "../../../core/mod.ts";
import { createCluster, type TestCluster } from "../../../effects/testing/cluster/mod.ts";
import {
  append,
  asCandidate,
  asFollower,
  asLeader,
  assertLead,
  assertRole,
  at,
  becomeCandidate,
  becomeFollower,
  becomeLeader,
  entries,
  heartbeat,
  Member,
  messagesIn,
  requestVote,
  suite,
  voteResponse,
} from "./harness.ts";

const THREE = [1, 2, 3];
const IN_TERM_1 = { disks: { 1: { term: 1 }, 2: { term: 1 }, 3: { term: 1 } } };

suite("TinyKV 2AA: elections (raft_test.go)", () => {
  describe("TestLeaderElection2AA", () => {
    const rows = [
      { size: 3, down: [], wins: true },
      { size: 3, down: [3], wins: true },
      { size: 3, down: [2, 3], wins: false },
      { size: 4, down: [2, 3], wins: false },
      { size: 5, down: [2, 3], wins: true },
    ];
    for (const { size, down, wins } of rows) {
      it(`${size} nodes, [${down}] unreachable`, () => {
        const cluster = createCluster(size).partition(...down).campaign(1).settle();
        assertRole(cluster.node(1), wins ? "leader" : "candidate", 1);
      });
    }
  });

  it("TestLeaderCycle2AA", () => {
    let cluster = createCluster(3);
    THREE.forEach((campaigner, i) => {
      cluster = cluster.campaign(campaigner).settle();
      for (const id of THREE) {
        assertRole(cluster.node(id), id === campaigner ? "leader" : "follower", i + 1);
        assertLead(cluster.node(id), campaigner);
      }
    });
  });

  describe("TestVoteFromAnyState2AA", () => {
    const rows = {
      follower: (member: Member) => becomeFollower(member, 1, 3),
      candidate: becomeCandidate,
      leader: becomeLeader,
    };
    for (const [role, become] of Object.entries(rows)) {
      it(`as ${role}`, () => {
        const member = new Member(1, { members: THREE, hardState: { term: 1 } });
        become(member);
        assertEquals<string>(member.node.role, role);
        member.readOutbox();
        const term = member.node.term + 1;
        member.step(requestVote({ from: 2, to: 1, term }, at(42, term)));
        assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 2, term }, true)]);
        assertRole(member, "follower", term);
        assertEquals(member.node.vote, O.some(2));
      });
    }
  });

  it("TestSingleNodeCandidate2AA", () => {
    assertRole(createCluster(1).campaign(1).node(1), "leader", 1);
  });

  it("TestCandidateResetTermMessageType_MsgHeartbeat2AA", () => {
    assertCandidateResetsTerm(heartbeat({ from: 1, to: 3, term: 3 }));
  });

  it("TestCandidateResetTermMessageType_MsgAppend2AA", () => {
    assertCandidateResetsTerm(append({ from: 1, to: 3, term: 3 }));
  });

  it("TestDisruptiveFollower2AA", () => {
    const cluster = timeOut(createCluster(3, IN_TERM_1).elect(1), 3);
    assertRole(cluster.node(1), "leader", 2);
    assertRole(cluster.node(2), "follower", 2);
    assertRole(cluster.node(3), "candidate", 3);
    // Node 3 ignores the stale heartbeat. Its vote request deposes the leader.
    assertRole(cluster.step(3, heartbeat({ from: 1, to: 3, term: 2 })).settle().node(1), "follower", 3);
  });

  describe("TestRecvMessageType_MsgBeat2AA", () => {
    const rows = [
      { role: "leader", as: asLeader, count: 2 },
      { role: "candidate", as: asCandidate, count: 0 },
      { role: "follower", as: (node: Node) => asFollower(node, 0), count: 0 },
    ];
    for (const { role, as, count } of rows) {
      it(`as ${role}`, () => {
        const member = new Member(1, { members: THREE, log: entries("1:0", "2:1"), hardState: { term: 1 } });
        member.node = as(member.node);
        assertEquals<string>(member.node.role, role);
        member.step({ type: "Beat" });
        assertEquals(member.readOutbox().map(({ type }) => type), new Array(count).fill("Heartbeat"));
      });
    }
  });

  it("TestCampaignWhileLeader2AA", () => {
    const member = new Member(1, { members: [1], options: { electionTick: 5 } });
    assertRole(member, "follower", 0);
    member.step({ type: "Campaign" });
    assertRole(member, "leader", 1);
    assertEquals(messagesIn(member.step({ type: "Campaign" })), []);
    assertRole(member, "leader", 1);
  });

  it("TestSplitVote2AA", () => {
    const split = createCluster(3, IN_TERM_1).elect(1).partition(1).campaign(2).campaign(3).settle();
    assertRole(split.node(1), "leader", 2);
    assertRole(split.node(2), "candidate", 3);
    assertRole(split.node(3), "candidate", 3);
    const resolved = split.campaign(2).settle();
    assertRole(resolved.node(2), "leader", 4);
    assertRole(resolved.node(3), "follower", 4);
  });
});

/** Asserts that a candidate of an older term follows the sender of `message`. */
function assertCandidateResetsTerm(message: PeerMessage): void {
  const partitioned = timeOut(createCluster(3).elect(1).partition(3).elect(2).elect(1), 3);
  assertRole(partitioned.node(2), "follower", 3);
  assertRole(partitioned.node(3), "candidate", 2);
  const healed = partitioned.heal().step(3, message).settle();
  assertRole(healed.node(3), "follower", 3);
  assertLead(healed.node(3), 1);
  assertRole(healed.node(1), "leader", 3);
}

/** Ticks only node `id`, for the shortest election timeout. */
function timeOut(cluster: TestCluster, id: number): TestCluster {
  for (let i = 0; i < 10; i++) cluster = cluster.step(id, { type: "Tick", random: 0 });
  return cluster;
}
