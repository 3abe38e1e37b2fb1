// TinyKV's part 2C: snapshots and log compaction (§7).
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import { step } from "../../../core/mod.ts";
import { createCluster } from "../../../effects/testing/cluster/mod.ts";
import {
  appendResponse,
  asLeader,
  assertLead,
  assertRole,
  at,
  BEAT,
  entries,
  installSnapshot,
  logOf,
  Member,
  NOBODY,
  propose,
  RawNode,
  sentTo,
  snapshotAt,
} from "./harness.ts";

describe("TinyKV 2C: snapshots", () => {
  it("TestRestoreSnapshot2C", () => {
    const member = new Member(1, { members: [1, 2] });
    member.step(installSnapshot({ from: NOBODY, to: 1, term: 0 }, snapshotAt(at(11, 11), 1, 2, 3)));
    const { log, configuration } = member.node;
    assertEquals(log.last.index, 11);
    assertEquals(log.termAt(11), 11);
    assertEquals(configuration.members, [1, 2, 3]);
  });

  it("TestRestoreIgnoreSnapshot2C", () => {
    const log = entries("1:1", "2:1", "3:1");
    const member = new Member(1, { members: [1, 2], log, hardState: { commit: 3 } });
    member.step(installSnapshot({ from: NOBODY, to: 1, term: 0 }, snapshotAt(at(1, 1), 1, 2)));
    assertEquals(member.node.commit, 3);
    assertEquals(logOf(member), log);
    assertEquals(member.readOutbox(), [appendResponse({ from: 1, to: NOBODY, term: 0 }, 3)]);
  });

  // Unlike TinyKV, and like etcd, the leader sends snapshots only to recently active peers.
  describe("TestProvideSnap2C", () => {
    for (const recentActive of [true, false]) {
      it(recentActive ? "a peer that is active" : "a peer that is not active", () => {
        const member = new Member(1, { members: [1] });
        // The snapshot is still being written, so the leader must send its pending snapshot.
        const snapshot = snapshotAt(at(11, 11), 1, 2);
        const [receiver] = step(member.node, installSnapshot({ from: NOBODY, to: 1, term: 0 }, snapshot));
        assertEquals(receiver.pendingSnapshot, O.some(snapshot));
        assertEquals(receiver.snapshot, O.none);
        const leader = asLeader({ ...receiver, term: receiver.term + 1 });
        const [own, peer] = leader.own.progress;
        member.node = { ...leader, own: { ...leader.own, progress: [own, { ...peer, next: 10, recentActive }] } };
        member.step(propose("somedata"));
        const expected = [installSnapshot({ from: 1, to: 2, term: 1 }, snapshot)];
        assertEquals(member.readOutbox(), recentActive ? expected : []);
      });
    }
  });

  it("TestRestoreFromSnapMsg2C", () => {
    const member = new Member(2, { members: [1, 2] });
    member.step(installSnapshot({ from: 1, to: 2, term: 2 }, snapshotAt(at(11, 11), 1, 2)));
    assertLead(member, 1);
    assertRole(member, "follower", 2);
  });

  it("TestRestoreFromSnapWithOverlapingPeersMsg2C", () => {
    const member = new Member(2, { members: [1, 2, 3] });
    member.step(installSnapshot({ from: 1, to: 2, term: 2 }, snapshotAt(at(11, 11), 2, 3, 4)));
    assertLead(member, 1);
    assertEquals(member.node.configuration.members, [2, 3, 4]);
  });

  it("TestSlowNodeRestore2C", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    for (let i = 0; i <= 100; i++) cluster = cluster.propose("").settle();
    assertEquals(cluster.node(1).applied, 102);
    cluster = cluster.compact(1).heal().step(1, BEAT).settle().propose("").propose("").settle();
    assertEquals([cluster.node(1).commit, cluster.node(3).commit], [104, 104]);
    assertEquals(sentTo(cluster, 3).filter((type) => type === "InstallSnapshot").length, 1);
  });

  it("TestRawNodeRestartFromSnapshot2C", () => {
    const rawNode = new RawNode(
      new Member(1, {
        members: [1, 2],
        snapshot: snapshotAt(at(2, 1), 1, 2),
        log: entries("3:1 foo"),
        hardState: { term: 1, commit: 3 },
      }),
    );
    const ready = rawNode.ready();
    assertEquals(ready, {
      softState: O.none,
      hardState: O.none,
      entries: [],
      snapshot: O.none,
      committedEntries: entries("3:1 foo"),
      messages: [],
    });
    rawNode.advance(ready);
    assert(!rawNode.hasReady, "nothing is left to do");
  });
});
