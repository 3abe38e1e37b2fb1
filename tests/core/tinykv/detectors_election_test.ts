// Tests for election bugs (§5.1, §5.2, §5.4.1) that TinyKV's own tests miss.
import { withEtcdSilence } from "../../../core/etcd_quirks.ts";
import { DEFAULT_OPTIONS } from "../../../core/options.ts";
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Message, Options } from "../../../core/mod.ts";
import {
  append,
  appendResponse,
  asCandidate,
  assertLead,
  assertRole,
  at,
  becomeCandidate,
  becomeFollower,
  entries,
  heartbeat,
  heartbeatResponse,
  logOf,
  Member,
  propose,
  rejectionsIn,
  requestVote,
  voteResponse,
} from "./harness.ts";

const THREE = [1, 2, 3];
const FIVE = [1, 2, 3, 4, 5];

describe("TinyKV gaps: elections", () => {
  // TinyKV expects a rejection. As in etcd, there is no response by default; with pre-vote or check quorum, an empty
  // acknowledgement carries the new term to the stale leader.
  describe("only answers a heartbeat or append from an older term", () => {
    const silent: Partial<Options>[] = [withEtcdSilence(DEFAULT_OPTIONS)];
    const answering: Partial<Options>[] = [{}, { preVote: true }, { checkQuorum: true }];
    const stale: Message[] = [
      heartbeat({ from: 3, to: 1, term: 4 }),
      append({ from: 3, to: 1, term: 4 }, { entries: entries("1:4"), commit: 1 }),
    ];
    for (const options of [...silent, ...answering]) {
      for (const role of ["follower", "candidate"] as const) {
        for (const message of stale) {
          it(`${message.type}, ${role}, ${silent.includes(options) ? "as in etcd" : JSON.stringify(options)}`, () => {
            const vote = O.some(role === "follower" ? 2 : 1);
            const member = new Member(1, { members: THREE, options, hardState: { term: 5, vote } });
            if (role === "candidate") member.node = asCandidate(member.node);
            const before = member.node;
            member.step(message);
            assertEquals(member.node, before);
            assertRole(member, role, 5);
            assertLead(member, 0);
            assertEquals(member.node.vote, vote);
            assertEquals(logOf(member), []);
            const answer = appendResponse({ from: 1, to: 3, term: 5 }, 0);
            assertEquals(member.readOutbox(), answering.includes(options) ? [answer] : []);
          });
        }
      }
    }
  });

  it("keeps its vote after a stale leader's heartbeat", () => {
    const member = new Member(1, { members: THREE });
    member.step(requestVote({ from: 2, to: 1, term: 5 }));
    assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 2, term: 5 }, true)]);
    member.step(heartbeat({ from: 3, to: 1, term: 4 }));
    assertEquals(member.readOutbox(), [appendResponse({ from: 1, to: 3, term: 5 }, 0)]);
    member.step(requestVote({ from: 3, to: 1, term: 5 }));
    assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 3, term: 5 }, false)]);
  });

  it("votes of an older term are not counted", () => {
    const member = new Member(1, { members: FIVE });
    becomeCandidate(member);
    becomeCandidate(member);
    for (const from of [2, 3]) member.step(voteResponse({ from, to: 1, term: 1 }, true));
    assertRole(member, "candidate", 2);
    for (const from of [4, 5]) member.step(voteResponse({ from, to: 1, term: 2 }, true));
    assertRole(member, "leader", 2);
  });

  // TinyKV expects a rejection. As in etcd, there is no response: the candidate learns the term from the leader.
  it("a vote request from an older term is not granted", () => {
    const member = new Member(1, { members: THREE });
    becomeFollower(member, 5, 0);
    member.step(requestVote({ from: 2, to: 1, term: 3 }, at(9, 3)));
    assertEquals(member.readOutbox(), []);
    assertEquals(member.node.vote, O.none);
    assertRole(member, "follower", 5);
  });

  describe("a follower forgets its leader in a new term", () => {
    for (const message of [heartbeat({ from: 2, to: 1, term: 1 }), append({ from: 2, to: 1, term: 1 })]) {
      it(message.type, () => {
        const member = new Member(1, { members: THREE });
        member.step(message);
        assertLead(member, 2);
        member.step(requestVote({ from: 3, to: 1, term: 2 }));
        assertRole(member, "follower", 2);
        assertLead(member, 0);
      });
    }
  });

  it("no vote is granted in a term whose leader is known", () => {
    const member = new Member(1, { members: THREE });
    member.step(heartbeat({ from: 2, to: 1, term: 1 }));
    member.readOutbox();
    assertEquals(member.node.vote, O.none);
    member.step(requestVote({ from: 3, to: 1, term: 1 }));
    assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 3, term: 1 }, false)]);
  });

  it("a heartbeat is answered once", () => {
    const member = new Member(1, { members: THREE });
    member.step(heartbeat({ from: 2, to: 1, term: 3 }));
    assertEquals(member.readOutbox(), [heartbeatResponse({ from: 1, to: 2, term: 3 })]);
  });

  describe("granting a vote restarts the election timer", () => {
    for (const draw of [0, 0.5, 1 - Number.EPSILON]) {
      it(`a timeout of ${10 + Math.floor(10 * draw)} ticks`, () => {
        const member = new Member(1, { members: THREE, random: () => draw });
        becomeFollower(member, 1, 0);
        member.tick(9);
        member.step(requestVote({ from: 2, to: 1, term: 1 }));
        assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 2, term: 1 }, true)]);
        member.tick(9);
        assertRole(member, "follower", 1);
        assertEquals(member.readOutbox(), []);
      });
    }
  });

  it("votes of non-members are not counted", () => {
    const member = new Member(1, { members: THREE });
    becomeCandidate(member);
    member.step(voteResponse({ from: 9, to: 1, term: 1 }, true));
    assertRole(member, "candidate", 1);
  });

  describe("a node that is not a member does not campaign", () => {
    for (const members of [[], [2, 3]]) {
      it(`among [${members}]`, () => {
        const member = new Member(1, { members });
        member.tick(100);
        assertRole(member, "follower", 0);
        assertEquals(member.readOutbox(), []);
      });
    }
  });

  // Forwarding is disabled here. By default, as in etcd, a follower forwards proposals.
  describe("a non-leader rejects proposals", () => {
    const options = { disableProposalForwarding: true };
    it("a follower", () => {
      const member = new Member(1, { members: THREE, options });
      becomeFollower(member, 1, 2);
      assertEquals(rejectionsIn(member.step(propose("x"))), ["ForwardingDisabled"]);
      assertEquals(member.readOutbox(), []);
    });
    it("a follower without a leader", () => {
      const member = new Member(1, { members: THREE, options });
      assertEquals(rejectionsIn(member.step(propose("x"))), ["NoLeader"]);
      assertEquals(member.readOutbox(), []);
    });
    it("a candidate", () => {
      const member = new Member(1, { members: THREE, options });
      becomeCandidate(member);
      assertEquals(rejectionsIn(member.step(propose("x"))), ["NoLeader"]);
      assertEquals(member.readOutbox(), []);
    });
  });

  it("only a voter's first response counts", () => {
    const member = new Member(1, { members: FIVE });
    becomeCandidate(member);
    member.step(voteResponse({ from: 2, to: 1, term: 1 }, true));
    member.step(voteResponse({ from: 2, to: 1, term: 1 }, true));
    assertRole(member, "candidate", 1);
    member.step(voteResponse({ from: 2, to: 1, term: 1 }, false));
    member.step(voteResponse({ from: 3, to: 1, term: 1 }, true));
    assertRole(member, "leader", 1);
  });
});
