// Tests for bugs in replication (§5.3, §7), configuration changes (§6) and leadership transfer (thesis §3.10) that
// TinyKV's own tests miss.
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { isConfChange, proposeConfChange } from "../../../core/mod.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import {
  addNode,
  append,
  appendResponse,
  at,
  BEAT,
  becomeLeader,
  entries,
  leading,
  logOf,
  logState,
  Member,
  progressOf,
  propose,
  rejections,
  rejectionsIn,
  sentTo,
  transferTo,
} from "./harness.ts";

const THREE = [1, 2, 3];

describe("TinyKV gaps: replication", () => {
  it("an acknowledgement from an older term is ignored", () => {
    const member = new Member(1, { members: THREE, hardState: { term: 1 } });
    becomeLeader(member);
    assertEquals(logOf(member), entries("1:2"));
    member.step(appendResponse({ from: 2, to: 1, term: 1 }, 1));
    assertEquals(member.node.commit, 0);
    assertEquals(progressOf(member, 2).match, 0);
  });

  it("a follower acknowledges only the verified prefix of its log", () => {
    const log = entries("1:1", "2:1", "3:1");
    const member = new Member(1, { members: THREE, log });
    member.step(append({ from: 2, to: 1, term: 2 }, { prev: at(1, 1) }));
    assertEquals(member.readOutbox(), [appendResponse({ from: 1, to: 2, term: 2 }, 1)]);
    assertEquals(logOf(member), log);
  });

  it("a reordered acknowledgement does not lower the match index", () => {
    const member = new Member(1, { members: THREE });
    becomeLeader(member);
    member.step(propose("x"));
    assertEquals(member.node.log.last.index, 2);
    for (const index of [2, 1]) {
      member.step(appendResponse({ from: 2, to: 1, term: 1 }, index));
      const { match, next } = progressOf(member, 2);
      assertEquals([match, next], [2, 3], `after the acknowledgement of ${index}`);
    }
  });

  it("a leader rejects proposals during a transfer, until it times out", () => {
    const transferring = createCluster(3).elect(1).partition(3).step(1, transferTo(3)).propose("x").tick(9);
    assertEquals(rejections(transferring), ["TransferInProgress"]);
    assertEquals(O.isSome(leading(transferring.node(1)).own.transfer), true);
    const aborted = transferring.tick().propose("y");
    assertEquals(rejections(aborted), ["TransferInProgress", "TransferTimedOut"]);
    assertEquals(logOf(aborted.node(1)), entries("1:1", "2:1 y"));
  });

  it("only one configuration change can be pending", () => {
    const member = new Member(1, { members: [1, 2] });
    becomeLeader(member);
    assertEquals(rejectionsIn(member.step(propose(proposeConfChange(addNode(3))))), []);
    assertEquals(rejectionsIn(member.step(propose(proposeConfChange(addNode(4))))), ["ConfChangePending"]);
    assertEquals(logOf(member).map(({ type }) => type), ["normal", "confChangeV2", "empty"]);
    assertEquals(logOf(member).filter(isConfChange).length, 1);
  });

  it("committed entries are never truncated", () => {
    const log = entries("1:1", "2:1", "3:1");
    const member = new Member(1, { members: THREE, log, hardState: { term: 1, commit: 3 } });
    member.step(append({ from: 2, to: 1, term: 2 }, { entries: entries("1:2") }));
    assertEquals(member.readOutbox(), [appendResponse({ from: 1, to: 2, term: 2 }, 3)]);
    assertEquals(logState(member), { commit: 3, applied: 0, entries: log });
  });

  it("a peer receives a snapshot in place of compacted entries", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    for (let i = 0; i < 5; i++) cluster = cluster.propose(`x${i}`).settle();
    cluster = cluster.compact(1).heal().step(1, BEAT).settle();
    assertEquals([cluster.node(1).log.first, cluster.node(1).log.length], [7, 0]);
    assertEquals(sentTo(cluster, 3).filter((type) => type === "InstallSnapshot").length, 1);
    assertEquals(cluster.node(3).commit, 6);
  });

  it("a heartbeat repairs a lost commit broadcast", () => {
    const cluster = createCluster(3).elect(1).propose("x").deliver().deliver().drop({ to: 3 }).settle();
    assertEquals([cluster.node(1).commit, cluster.node(3).commit], [2, 1]);
    assertEquals(logOf(cluster.node(3)), entries("1:1", "2:1 x"));
    assertEquals(cluster.step(1, BEAT).settle().node(3).commit, 2);
  });
});
