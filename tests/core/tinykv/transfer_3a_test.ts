// TinyKV's part 3A: leadership transfer (thesis §3.10) among three running nodes, with node 1 as the leader.
import { assertEquals } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId, RoleName } from "../../../core/mod.ts";
import { createCluster, type TestCluster } from "../../../effects/testing/cluster/mod.ts";
import { assertLead, leading, progressOf, rejections, removeNode, sentTo, transferTo } from "./harness.ts";

describe("TinyKV 3A: leadership transfer", () => {
  it("TestLeaderTransferToUpToDateNode3A", () => {
    let cluster = createCluster(3).elect(1);
    cluster = transfer(cluster, 1, 2);
    check(cluster, "follower", 2);
    cluster = cluster.propose("", 1).settle();
    cluster = transfer(cluster, 2, 1);
    check(cluster, "leader", 1);
  });

  it("TestLeaderTransferToUpToDateNodeFromFollower3A", () => {
    let cluster = createCluster(3).elect(1);
    cluster = transfer(cluster, 2, 2);
    check(cluster, "follower", 2);
    cluster = cluster.propose("", 1).settle();
    cluster = transfer(cluster, 1, 1);
    check(cluster, "leader", 1);
  });

  it("TestLeaderTransferToSlowFollower3A", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    cluster = cluster.propose("", 1).settle();
    cluster = cluster.heal();
    assertEquals(progressOf(cluster.node(1), 3).match, 1);
    cluster = transfer(cluster, 1, 3);
    check(cluster, "follower", 3);
  });

  it("TestLeaderTransferAfterSnapshot3A", () => {
    let cluster = createCluster(3).elect(1).partition(3).propose("").settle().compact(1).heal();
    assertEquals([cluster.node(1).log.first, progressOf(cluster.node(1), 3).match], [3, 1]);
    cluster = transfer(cluster, 1, 3);
    check(cluster, "follower", 3);
    const sent = sentTo(cluster, 3).filter((type) => type === "InstallSnapshot" || type === "TimeoutNow");
    assertEquals(sent, ["InstallSnapshot", "TimeoutNow"]);
  });

  it("TestLeaderTransferToSelf3A", () => {
    let cluster = createCluster(3).elect(1);
    cluster = transfer(cluster, 1, 1);
    assertEquals(rejections(cluster), ["AlreadyLeader"]);
    check(cluster, "leader", 1);
  });

  it("TestLeaderTransferToNonExistingNode3A", () => {
    let cluster = createCluster(3).elect(1);
    cluster = transfer(cluster, 1, 4);
    assertEquals(rejections(cluster), ["TransfereeUnknown"]);
    check(cluster, "leader", 1);
  });

  it("TestLeaderTransferReceiveHigherTermVote3A", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    cluster = transfer(cluster, 1, 3);
    assertPending(cluster, 3);
    // TinyKV's MsgHup carries an index and a term that must be ignored. `Campaign` has no such fields.
    cluster = cluster.campaign(2).settle();
    check(cluster, "follower", 2);
  });

  describe("TestLeaderTransferRemoveNode3A", () => {
    it("the target is removed before the transfer", () => {
      let cluster = createCluster(3).elect(1);
      cluster = cluster.step(1, { type: "ApplyConfChange", change: removeNode(3) }).settle();
      cluster = transfer(cluster, 1, 3);
      assertEquals(rejections(cluster), ["TransfereeUnknown"]);
      check(cluster, "leader", 1);
    });
    it("the target is removed during the transfer, as in etcd's test", () => {
      let cluster = createCluster(3).elect(1);
      cluster = cluster.step(1, transferTo(3)).drop({ type: "TimeoutNow" });
      assertPending(cluster, 3);
      cluster = cluster.step(1, { type: "ApplyConfChange", change: removeNode(3) }).settle();
      assertEquals(rejections(cluster), ["TransfereeUnknown"]);
      check(cluster, "leader", 1);
    });
  });

  it("TestLeaderTransferBack3A", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    cluster = transfer(cluster, 1, 3);
    assertPending(cluster, 3);
    cluster = transfer(cluster, 1, 1);
    check(cluster, "leader", 1);
  });

  it("TestLeaderTransferSecondTransferToAnotherNode3A", () => {
    let cluster = createCluster(3).elect(1).partition(3);
    cluster = transfer(cluster, 1, 3);
    assertPending(cluster, 3);
    cluster = transfer(cluster, 1, 2);
    assertEquals(rejections(cluster), ["TransferReplaced"]);
    check(cluster, "follower", 2);
  });
});

/** Asks node `at` to transfer leadership, and delivers all messages. */
function transfer(cluster: TestCluster, at: NodeId, transferee: NodeId): TestCluster {
  return cluster.step(at, transferTo(transferee)).settle();
}

/** Asserts node 1's role and leader, and that no transfer is in progress. */
function check(cluster: TestCluster, role: RoleName, lead: NodeId): void {
  const node = cluster.node(1);
  assertEquals(node.role, role);
  assertLead(cluster.node(1), lead);
  if (node.role === "leader") assertEquals(node.own.transfer, O.none);
}

/** Asserts that node 1 still leads and waits until `transferee` has caught up. */
function assertPending(cluster: TestCluster, transferee: NodeId): void {
  const { transfer } = leading(cluster.node(1)).own;
  assertEquals(O.isSome(transfer) && transfer.value.transferee, transferee);
}
