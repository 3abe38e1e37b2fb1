// TinyKV's `raft_paper_test.go`, part 2AB: log replication (§5.3, §5.4). Node 1 of {1, 2, 3} with ten ticks to an election
// and one to a heartbeat, unless said otherwise.
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { Append, AppendResponse, PeerMessage } from "../../../core/mod.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import {
  ack,
  ackAll,
  append,
  appendResponse,
  at,
  becomeFollower,
  becomeLeader,
  byReceiver,
  commitNoop,
  entries,
  isAppend,
  logOf,
  logState,
  Member,
  propose,
  requestVote,
  suite,
  voteResponse,
} from "./harness.ts";

const THREE = [1, 2, 3];

suite("TinyKV 2AB: replication (raft_paper_test.go)", () => {
  it("TestLeaderStartReplication2AB", () => {
    const member = new Member(1, { members: THREE });
    becomeLeader(member);
    commitNoop(member);
    assertEquals(member.node.log.last.index, 1);
    member.step(propose("some data"));
    assertEquals(member.node.log.last.index, 2);
    assertEquals(member.node.commit, 1);
    const content = { prev: at(1, 1), commit: 1, entries: entries("2:1 some data") };
    assertEquals<readonly PeerMessage[]>(byReceiver(member.readOutbox()), [
      append({ from: 1, to: 2, term: 1 }, content),
      append({ from: 1, to: 3, term: 1 }, content),
    ]);
    assertEquals(member.takeWritten(), entries("2:1 some data"));
  });

  it("TestLeaderCommitEntry2AB", () => {
    const member = new Member(1, { members: THREE });
    becomeLeader(member);
    commitNoop(member);
    member.step(propose("some data"));
    for (const message of appendsOf(member)) member.step(ack(message));
    assertEquals(member.node.commit, 2);
    assertEquals(member.nextEntries(), entries("2:1 some data"));
    const broadcast = byReceiver(member.readOutbox());
    assertEquals(broadcast.map(({ type, to }) => [type, to]), [["Append", 2], ["Append", 3]]);
    assertEquals(broadcast.filter(isAppend).map(({ commit }) => commit), [2, 2]);
  });

  describe("TestLeaderAcknowledgeCommit2AB", () => {
    const rows = [
      { size: 1, acceptors: [], committed: true },
      { size: 3, acceptors: [], committed: false },
      { size: 3, acceptors: [2], committed: true },
      { size: 3, acceptors: [2, 3], committed: true },
      { size: 5, acceptors: [], committed: false },
      { size: 5, acceptors: [2], committed: false },
      { size: 5, acceptors: [2, 3], committed: true },
      { size: 5, acceptors: [2, 3, 4], committed: true },
      { size: 5, acceptors: [2, 3, 4, 5], committed: true },
    ];
    for (const { size, acceptors, committed } of rows) {
      it(`${size} members, acknowledged by [${acceptors}]`, () => {
        const member = new Member(1, { members: [1, 2, 3, 4, 5].slice(0, size) });
        becomeLeader(member);
        commitNoop(member);
        member.step(propose("some data"));
        const messages = appendsOf(member);
        assertEquals(messages.length, size - 1);
        for (const message of messages) if (acceptors.includes(message.to)) member.step(ack(message));
        assertEquals(member.node.commit, committed ? 2 : 1);
      });
    }
  });

  describe("TestLeaderCommitPrecedingEntries2AB", () => {
    for (const prefix of [[], ["1:2"], ["1:1", "2:2"], ["1:1"]]) {
      it(`after [${prefix}]`, () => {
        const member = new Member(1, { members: THREE, log: entries(...prefix), hardState: { term: 2 } });
        becomeLeader(member);
        member.step(propose("some data"));
        ackAll(member);
        const k = prefix.length;
        assertEquals(member.nextEntries(), entries(...prefix, `${k + 1}:3`, `${k + 2}:3 some data`));
        assertEquals(member.node.commit, k + 2);
      });
    }
  });

  describe("TestFollowerCommitEntry2AB", () => {
    const rows = [
      { log: ["1:1 some data"], commit: 1 },
      { log: ["1:1 some data", "2:1 some data2"], commit: 2 },
      { log: ["1:1 some data2", "2:1 some data"], commit: 2 },
      { log: ["1:1 some data", "2:1 some data2"], commit: 1 },
    ];
    for (const { log, commit } of rows) {
      it(`[${log}] committed up to ${commit}`, () => {
        const member = new Member(1, { members: THREE });
        becomeFollower(member, 1, 2);
        member.step(append({ from: 2, to: 1, term: 1 }, { entries: entries(...log), commit }));
        assertEquals(member.node.commit, commit);
        assertEquals(member.nextEntries(), entries(...log).slice(0, commit));
      });
    }
  });

  describe("TestFollowerCheckMessageType_MsgAppend2AB", () => {
    // Each row: an empty Append's `prev`, and the response's index and rejection hint.
    const rows = [
      { prev: at(0, 0), index: 1, hint: O.none },
      { prev: at(1, 1), index: 1, hint: O.none },
      { prev: at(2, 2), index: 2, hint: O.none },
      { prev: at(2, 1), index: 2, hint: O.some(at(1, 1)) },
      { prev: at(3, 3), index: 3, hint: O.some(at(2, 2)) },
    ];
    for (const { prev, index, hint } of rows) {
      it(`after ${prev.index}:${prev.term}`, () => {
        const member = new Member(1, { members: THREE, log: entries("1:1", "2:2"), hardState: { commit: 1 } });
        becomeFollower(member, 2, 2);
        member.step(append({ from: 2, to: 1, term: 2 }, { prev }));
        const answer: AppendResponse = { type: "AppendResponse", from: 1, to: 2, term: 2, index, hint };
        assertEquals(member.readOutbox(), [answer]);
        assertEquals(logState(member), { commit: 1, applied: 0, entries: entries("1:1", "2:2") });
      });
    }
  });

  describe("TestFollowerAppendEntries2AB", () => {
    // Each row: the received entries, the resulting log and the newly written entries.
    const rows = [
      { prev: at(2, 2), term: 3, received: ["3:3"], all: ["1:1", "2:2", "3:3"], written: ["3:3"] },
      { prev: at(1, 1), term: 4, received: ["2:3", "3:4"], all: ["1:1", "2:3", "3:4"], written: ["2:3", "3:4"] },
      { prev: at(0, 0), term: 2, received: ["1:1"], all: ["1:1", "2:2"], written: [] },
      { prev: at(0, 0), term: 3, received: ["1:3"], all: ["1:3"], written: ["1:3"] },
    ];
    for (const { prev, term, received, all, written } of rows) {
      it(`[${received}] after ${prev.index}:${prev.term}`, () => {
        const member = new Member(1, { members: THREE, log: entries("1:1", "2:2") });
        becomeFollower(member, 2, 2);
        member.step(append({ from: 2, to: 1, term }, { prev, entries: entries(...received) }));
        assertEquals(logOf(member), entries(...all));
        assertEquals(member.takeWritten(), entries(...written));
      });
    }
  });

  describe("TestLeaderSyncFollowerLog2AB", () => {
    const ours = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    // The follower logs of Figure 7, as entry terms.
    const rows = {
      a: [1, 1, 1, 4, 4, 5, 5, 6, 6],
      b: [1, 1, 1, 4],
      c: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
      d: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
      e: [1, 1, 1, 4, 4, 4, 4],
      f: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    };
    for (const [name, theirs] of Object.entries(rows)) {
      it(`follower (${name})`, () => {
        const disks = { 1: { log: ours, term: 8, commit: ours.length }, 2: { log: theirs, term: 7 } };
        // Followers (c) and (d) refuse their vote, so node 3 votes before it goes down.
        const cluster = createCluster(3, { disks }).campaign(1).deliver().crash(3).settle().propose("").settle();
        assertEquals([cluster.node(1).commit, cluster.logTerms(1)], [12, [...ours, 9, 9]]);
        assertEquals(logState(cluster.node(2)), logState(cluster.node(1)));
      });
    }
  });

  describe("TestVoteRequest2AB", () => {
    const rows = [
      { log: ["1:1"], term: 2, last: at(1, 1) },
      { log: ["1:1", "2:2"], term: 3, last: at(2, 2) },
    ];
    for (const { log, term, last } of rows) {
      it(`with [${log}]`, () => {
        const member = new Member(1, { members: THREE });
        member.step(append({ from: 2, to: 1, term: term - 1 }, { entries: entries(...log) }));
        member.readOutbox();
        member.tickUntil(() => member.node.role === "candidate");
        assertEquals(byReceiver(member.readOutbox()), [
          requestVote({ from: 1, to: 2, term }, last),
          requestVote({ from: 1, to: 3, term }, last),
        ]);
      });
    }
  });

  describe("TestLeaderOnlyCommitsLogFromCurrentTerm2AB", () => {
    for (const { index, commit } of [{ index: 1, commit: 0 }, { index: 2, commit: 0 }, { index: 3, commit: 3 }]) {
      it(`acknowledged up to ${index}`, () => {
        const member = new Member(1, { members: [1, 2], log: entries("1:1", "2:2"), hardState: { term: 2 } });
        becomeLeader(member);
        member.readOutbox();
        member.step(propose(""));
        assertEquals(logOf(member), entries("1:1", "2:2", "3:3", "4:3"));
        member.step(appendResponse({ from: 2, to: 1, term: 3 }, index));
        assertEquals(member.node.commit, commit);
      });
    }
  });
});

/** Takes the messages out of the outbox of a leader that has nothing but `Append`s to send. */
function appendsOf(member: Member): readonly Append[] {
  const messages = member.readOutbox();
  assertEquals(messages.filter((message) => !isAppend(message)), []);
  return messages.filter(isAppend);
}

suite("TestVoter2AB (formerly in 2AA)", () => {
  // Each row: the voter's log, the candidate's last entry and whether the vote is refused.
  const rows = [
    { log: ["1:1"], last: at(1, 1), refused: false },
    { log: ["1:1"], last: at(2, 1), refused: false },
    { log: ["1:1", "2:1"], last: at(1, 1), refused: true },
    { log: ["1:1"], last: at(1, 2), refused: false },
    { log: ["1:1"], last: at(2, 2), refused: false },
    { log: ["1:1", "2:1"], last: at(1, 2), refused: false },
    { log: ["1:2"], last: at(1, 1), refused: true },
    { log: ["1:2"], last: at(2, 1), refused: true },
    { log: ["1:2", "2:1"], last: at(1, 1), refused: true },
  ];
  for (const { log, last, refused } of rows) {
    it(`voter with log [${log}], candidate at ${last.index}:${last.term}`, () => {
      const member = new Member(1, { members: [1, 2], log: entries(...log) });
      member.step(requestVote({ from: 2, to: 1, term: 3 }, last));
      assertEquals(member.readOutbox(), [voteResponse({ from: 1, to: 2, term: 3 }, !refused)]);
    });
  }
});
