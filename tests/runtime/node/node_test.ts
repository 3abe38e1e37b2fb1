import type { TransportHandler } from "../../../effects/runtime/transport/transport.ts";
import {
  assert,
  assertEquals,
  assertGreater,
  assertLessOrEqual,
  assertNotEquals,
  assertObjectMatch,
} from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { Cluster, withCluster } from "./cluster.ts";
import { Counter } from "./counter.ts";
import type { NodeEvent, ProposeError } from "../../../effects/runtime/node/contract/raft_node.ts";
import { left, right } from "../../support/either.ts";
import { landingTest } from "../../support/tiers.ts";

/** A counter whose `apply` blocks until `release` is called. */
class HeldCounter extends Counter {
  release: () => void = () => {};
  readonly #held = new Promise<void>((resolve) => this.release = resolve);

  override apply(batch: { readonly commands: readonly number[] }): Promise<readonly number[]> {
    return this.#held.then(() => super.apply(batch));
  }
}

Deno.test("a single node elects itself and serves writes and reads", async () => {
  await withCluster(1, {}, async (cluster) => {
    const node = await cluster.leader();
    assertEquals(right(await cluster.waitFor(node.propose(5))), 5);
    assertEquals(right(await cluster.waitFor(node.read(null))), 5);
  });
});

Deno.test("a command proposed on the leader is applied on every node", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    assertEquals(right(await cluster.waitFor(leader.propose(2))), 2);
    assertEquals(right(await cluster.waitFor(leader.propose(3))), 5);
    await cluster.clock.advance(300);
    for (const id of [1, 2, 3]) assertEquals(cluster.counter(id).added, [2, 3]);
  });
});

Deno.test("a follower forwards commands and returns their replies", async () => {
  await withCluster(3, {}, async (cluster) => {
    const follower = await cluster.follower();
    const replies = await cluster.waitFor(Promise.all([1, 2, 3].map((by) => follower.propose(by))));
    assertEquals(replies.map(right), [1, 3, 6]);
  });
});

Deno.test("a read on any member sees what was written before", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    for (let i = 1; i <= 5; i++) {
      right(await cluster.waitFor(leader.propose(1)));
      for (const node of cluster.nodes.values()) assertEquals(right(await cluster.waitFor(node.read(null))), i);
    }
  });
});

Deno.test("concurrent reads share a quorum round, and concurrent writes an fsync", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const before = leader.status().counters;
    await cluster.waitFor(Promise.all(Array.from({ length: 100 }, () => leader.read(null))));
    await cluster.waitFor(Promise.all(Array.from({ length: 100 }, () => leader.propose(1))));
    const after = leader.status().counters;
    assert(after.readRounds - before.readRounds <= 2, `${after.readRounds - before.readRounds} rounds`);
    assert(after.syncs - before.syncs <= 3, `${after.syncs - before.syncs} syncs`);
  });
});

Deno.test("a stale read answers at once, even without a leader", async () => {
  const cluster = new Cluster(3);
  const node = await cluster.start(1);
  assertEquals(await node.read(null, { consistency: "stale" }), E.right(0));
  await cluster.close();
});

Deno.test("without a leader, a command is rejected at its deadline", async () => {
  const cluster = new Cluster(3);
  const node = await cluster.start(1);
  const outcome = await cluster.waitFor(node.propose(1, { timeoutMs: 700 }));
  assertEquals(outcome, E.left({ type: "Rejected", reason: "NoLeader", leader: O.none }));
  assert(cluster.clock.now() >= 700 && cluster.clock.now() <= 900, `${cluster.clock.now()}`);
  await cluster.close();
});

Deno.test("a command on a partitioned leader times out with an unknown outcome", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    cluster.isolate(leader.id);
    const outcome = await cluster.waitFor(leader.propose(7, { timeoutMs: 400 }));
    assertEquals(outcome, E.left({ type: "Timeout", index: 3 }));
  });
});

Deno.test("a command that another leader's entry replaced is proposed again", async () => {
  await withCluster(3, {}, async (cluster) => {
    const old = await cluster.leader();
    cluster.isolate(old.id);
    const lost = old.propose(7, { timeoutMs: 60_000 });
    const others = [...cluster.nodes.keys()].filter((id) => id !== old.id);
    const leader = await cluster.leader(others);
    right(await cluster.waitFor(leader.propose(1)));
    cluster.network.healAll();
    assertEquals(right(await cluster.waitFor(lost)), 8);
    assertEquals(right(await cluster.waitFor(old.read(null))), 8);
    for (const id of [old.id, leader.id]) assertEquals(cluster.counter(id).added, [1, 7]);
  });
});

Deno.test("aborting a submitted command returns Timeout, and an unsubmitted one Rejected", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    cluster.isolate(leader.id);
    const controller = new AbortController();
    const inFlight = leader.propose(1, { signal: controller.signal });
    await cluster.clock.advance(10);
    controller.abort();
    assertEquals(await inFlight, E.left({ type: "Timeout" }));
    const never = left(await leader.propose(1, { signal: controller.signal }));
    assertObjectMatch(never, { type: "Rejected", reason: "Aborted" });
  });
});

Deno.test("commands beyond maxWaiting are rejected as Overloaded", async () => {
  await withCluster(3, { maxWaiting: 10 }, async (cluster) => {
    const leader = await cluster.leader();
    const outcomes = await cluster.waitFor(Promise.all(Array.from({ length: 15 }, () => leader.propose(1))));
    assertEquals(outcomes.filter(E.isRight).length, 10);
    const rejected = outcomes.filter(E.isLeft).map(({ left }) => left.type === "Rejected" ? left.reason : left.type);
    assertEquals(rejected, Array(5).fill("Overloaded"));
  });
});

Deno.test("reads beyond maxWaiting are rejected as Overloaded", async () => {
  await withCluster(3, { maxWaiting: 10 }, async (cluster) => {
    const leader = await cluster.leader();
    const outcomes = await cluster.waitFor(Promise.all(Array.from({ length: 15 }, () => leader.read(null))));
    assertEquals(outcomes.filter(E.isRight).length, 10);
    const rejected = outcomes.filter(E.isLeft).map(({ left }) => left.type === "Rejected" ? left.reason : left.type);
    assertEquals(rejected, Array(5).fill("Overloaded"));
  });
});

Deno.test("a read times out while waiting for the state machine", async () => {
  const machine = new HeldCounter();
  await withCluster(1, { stateMachine: machine }, async (cluster) => {
    const leader = await cluster.leader();
    const written = leader.propose(1, { timeoutMs: 60_000 });
    await cluster.clock.advance(100);
    const began = cluster.clock.now();
    assertEquals(await cluster.waitFor(leader.read(null, { timeoutMs: 200 })), E.left({ type: "Timeout" }));
    assert(cluster.clock.now() - began <= 300, `it took ${cluster.clock.now() - began} ms`);
    machine.release();
    assertEquals(right(await cluster.waitFor(written)), 1);
    assertEquals(right(await cluster.waitFor(leader.read(null))), 1);
  });
});

Deno.test("a command that is too large is rejected", async () => {
  await withCluster(1, { maxCommandBytes: 3 }, async (cluster) => {
    const leader = await cluster.leader();
    const outcome = left(await leader.propose(1234));
    assertObjectMatch(outcome, { type: "Rejected", reason: "TooLarge" });
  });
});

Deno.test("a restarted cluster keeps its state", async () => {
  await withCluster(3, {}, async (cluster) => {
    right(await cluster.waitFor((await cluster.leader()).propose(4)));
    for (const id of [1, 2, 3]) await cluster.stop(id);
    for (const id of [1, 2, 3]) await cluster.start(id);
    const leader = await cluster.leader();
    assertEquals(right(await cluster.waitFor(leader.read(null))), 4);
    assertEquals(right(await cluster.waitFor(leader.propose(1))), 5);
  });
});

Deno.test("failover loses no acknowledged write", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    right(await cluster.waitFor(leader.propose(4)));
    await cluster.stop(leader.id);
    const next = await cluster.leader();
    assertNotEquals(next.id, leader.id);
    assertEquals(right(await cluster.waitFor(next.propose(1))), 5);
  });
});

Deno.test("a node that falls behind the compacted log catches up from a snapshot", async () => {
  await withCluster(3, { compaction: { entries: 20, keep: 5 } }, async (cluster) => {
    const leader = await cluster.leader();
    const away = [...cluster.nodes.keys()].find((id) => id !== leader.id) ?? 0;
    await cluster.stop(away);
    for (let i = 0; i < 100; i++) right(await cluster.waitFor(leader.propose(1)));
    assert(leader.status().first > 50, `first ${leader.status().first}`);
    assert(leader.status().applied - leader.status().first <= 40, `first ${leader.status().first}`);
    await cluster.start(away, { compaction: { entries: 20, keep: 5 } });
    await cluster.counts(away, 100);
    assertGreater(cluster.node(away).status().first, 50);
    await cluster.stop(away);
    await cluster.start(away);
    await cluster.counts(away, 100);
  });
});

Deno.test("a session's command is applied once, however often it is sent", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const session = right(await cluster.waitFor(leader.openSession()));
    cluster.isolate(leader.id);
    const inFlight = session.propose(7, { timeoutMs: 60_000 });
    await cluster.clock.advance(1_500);
    cluster.network.healAll();
    assertEquals(right(await cluster.waitFor(inFlight)), 7);
    assertEquals(right(await cluster.waitFor(session.propose(1))), 8);
    await cluster.clock.advance(500);
    for (const id of [1, 2, 3]) assertEquals(cluster.counter(id).added, [7, 1]);
    await cluster.waitFor(session.close());
    const closed = left(await cluster.waitFor(session.propose(1)));
    assertObjectMatch(closed, { type: "Rejected", reason: "SessionExpired" });
  });
});

Deno.test("idempotency keys survive snapshots and restarts", async () => {
  const compaction = { entries: 10, keep: 2 };
  await withCluster(3, { compaction }, async (cluster) => {
    let leader = await cluster.leader();
    assertEquals(right(await cluster.waitFor(leader.propose(7, { idempotencyKey: "a" }))), 7);
    for (let i = 0; i < 40; i++) right(await cluster.waitFor(leader.propose(1)));
    for (const id of [1, 2, 3]) await cluster.stop(id);
    for (const id of [1, 2, 3]) await cluster.start(id, { compaction });
    leader = await cluster.leader();
    assertEquals(right(await cluster.waitFor(leader.propose(7, { idempotencyKey: "a" }))), 7);
    assertEquals(right(await cluster.waitFor(leader.read(null))), 47);
  });
});

Deno.test("of two concurrent commands with the same key, one is applied and the other rejected", async () => {
  const compaction = { entries: 10, keep: 2 };
  await withCluster(3, { compaction }, async (cluster) => {
    const leader = await cluster.leader();
    const options = { idempotencyKey: "a" };
    const proposals = [leader, await cluster.follower()].flatMap((node) =>
      [7, 8].map((by) => node.propose(by, options))
    );
    const outcomes = (await Promise.all(proposals.map((proposal) => cluster.waitFor(proposal)))).map(reasonOr);
    assertEquals(outcomes, [7, "KeyReused", 7, "KeyReused"]);
    for (let i = 0; i < 40; i++) right(await cluster.waitFor(leader.propose(1)));
    for (const id of [1, 2, 3]) await cluster.stop(id);
    for (const id of [1, 2, 3]) await cluster.start(id, { compaction });
    const later = await cluster.leader();
    assertEquals(reasonOr(await cluster.waitFor(later.propose(8, options))), "KeyReused");
    assertEquals(right(await cluster.waitFor(later.read(null))), 47);
  });
});

Deno.test("leadership transfer can be requested on the leader or a follower", async () => {
  await withCluster(3, {}, async (cluster) => {
    for (let to = 1; to <= 3; to++) {
      const leader = await cluster.leader();
      assertEquals(right(await cluster.waitFor(leader.transferLeadership(to))), to);
      assertEquals((await cluster.leader()).id, to);
    }
    const follower = await cluster.follower();
    assertEquals(right(await cluster.waitFor(follower.transferLeadership(follower.id))), follower.id);
    assertEquals((await cluster.leader()).id, follower.id);
  });
});

Deno.test("a leader transfers leadership before it closes", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const before = cluster.clock.now();
    await cluster.waitFor(leader.close());
    cluster.nodes.delete(leader.id);
    await cluster.leader();
    assert(cluster.clock.now() - before < 500, `${cluster.clock.now() - before} ms`);
  });
});

Deno.test("a node that joins is added as a learner, catches up, and votes", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    for (let i = 0; i < 10; i++) right(await cluster.waitFor(leader.propose(1)));
    await cluster.start(4, { join: true });
    const changed = right(await cluster.waitFor(leader.changeMembers({ add: new Map([[4, "node-4"]]) })));
    assertEquals(changed.voters, [1, 2, 3, 4]);
    await cluster.counts(4, 10);
    assertEquals(right(await cluster.waitFor(cluster.node(4).propose(1))), 11);
  });
});

landingTest("a follower can request a joint change of several members", async () => {
  await withCluster(3, {}, async (cluster) => {
    for (const id of [4, 5]) await cluster.start(id, { join: true });
    const follower = await cluster.follower();
    const leader = await cluster.leader();
    const remove = [1, 2, 3].filter((id) => id !== leader.id && id !== follower.id);
    const add = new Map([[4, "node-4"], [5, "node-5"]]);
    const changed = right(await cluster.waitFor(follower.changeMembers({ add, remove })));
    assertEquals(changed.voters, [1, 2, 3, 4, 5].filter((id) => !remove.includes(id)));
    assertEquals(changed.votersOutgoing, []);
  });
});

Deno.test("removing the last voter is rejected", async () => {
  await withCluster(1, {}, async (cluster) => {
    const leader = await cluster.leader();
    const outcome = left(await cluster.waitFor(leader.changeMembers({ remove: [1] })));
    assertObjectMatch(outcome, { type: "Rejected", reason: "InvalidChange" });
  });
});

landingTest("any node can remove any member without an election timeout", async () => {
  for (const size of [2, 3]) {
    for (const [isLeader, isAsked] of [[true, true], [true, false], [false, true], [false, false]]) {
      await withCluster(size, {}, async (cluster) => {
        const [leader, follower] = [await cluster.leader(), await cluster.follower()];
        const leaving = isLeader ? leader : follower;
        const asked = isAsked ? leaving : isLeader ? follower : leader;
        const staying = [...cluster.nodes.keys()].filter((id) => id !== leaving.id);
        const began = cluster.clock.now();
        assertEquals(right(await cluster.waitFor(asked.changeMembers({ remove: [leaving.id] }))).voters, staying);
        assertEquals(right(await cluster.waitFor(cluster.node(staying[0]).propose(1))), 1);
        assert(cluster.clock.now() - began < 500, "there was no leader for a while");
      });
    }
  }
});

Deno.test("a node that has lost its disk is refused until it is removed and added again", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    right(await cluster.waitFor(leader.propose(1)));
    const lost = [1, 2, 3].find((id) => id !== leader.id) ?? 0;
    await cluster.stop(lost);
    cluster.storages.delete(lost);
    const events: NodeEvent[] = [];
    void (async () => {
      for await (const event of leader.events()) events.push(event);
    })();
    await cluster.start(lost);
    await cluster.clock.advance(5_000);
    assertObjectMatch(events.find(({ type }) => type === "PeerRefused") ?? {}, { peer: lost });
    assertEquals(cluster.counter(lost).value, 0);
    await cluster.stop(lost);
    right(await cluster.waitFor(leader.changeMembers({ remove: [lost] })));
    await cluster.start(lost);
    right(await cluster.waitFor(leader.changeMembers({ add: new Map([[lost, `node-${lost}`]]) })));
    await cluster.counts(lost, 1);
  });
});

landingTest("a node that lost its disk is also refused by members that never met it", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const lost = [1, 2, 3].find((id) => id !== leader.id) ?? 0;
    right(await cluster.waitFor(leader.propose(1)));
    await cluster.clock.advance(12_000); // waits for the incarnations to be replicated
    await cluster.stop(lost);
    cluster.storages.delete(lost);
    await cluster.start(4, { join: true });
    right(await cluster.waitFor(leader.changeMembers({ add: new Map([[4, "node-4"]]) })));
    await cluster.stop(leader.id);
    await cluster.start(lost);
    await cluster.clock.advance(5_000);
    assertGreater(cluster.node(4).status().counters["peersRefused"], 0);
    await cluster.start(leader.id);
    await cluster.leader([1, 2, 3, 4].filter((id) => id !== lost));
  });
});

Deno.test("leader work is aborted before another leader is elected", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    let fence = 0;
    let aborted = 0;
    const work = leader.whileLeader((signal, given) => {
      fence = given;
      return new Promise<string>((resolve) =>
        signal.addEventListener("abort", () => {
          aborted = cluster.clock.now();
          resolve("ended");
        })
      );
    });
    await cluster.clock.advance(3_000);
    assertEquals([fence > 0, aborted], [true, 0]);
    cluster.isolate(leader.id);
    const others = [...cluster.nodes.keys()].filter((id) => id !== leader.id);
    await cluster.leader(others);
    const elected = cluster.clock.now();
    assertEquals(await cluster.waitFor(work), E.right("ended"));
    assert(aborted > 0 && aborted < elected, `aborted at ${aborted}, elected at ${elected}`);
  });
});

Deno.test("a transfer aborts leader work before the leader steps down", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    let endedAs = "";
    const work = leader.whileLeader((signal) =>
      new Promise<void>((resolve) =>
        signal.addEventListener("abort", () => {
          endedAs = leader.status().role;
          resolve();
        })
      )
    );
    await cluster.clock.advance(1_000);
    right(await cluster.waitFor(leader.transferLeadership()));
    await cluster.waitFor(work);
    assertEquals(endedAs, "leader");
  });
});

Deno.test("the caller's signal aborts running leader work", async () => {
  await withCluster(1, {}, async (cluster) => {
    const leader = await cluster.leader();
    const controller = new AbortController();
    const work = leader.whileLeader(
      (signal) => new Promise<string>((resolve) => signal.addEventListener("abort", () => resolve("ended"))),
      { signal: controller.signal },
    );
    await cluster.clock.advance(1_000);
    controller.abort();
    assertEquals(await cluster.waitFor(work), E.right("ended"));
    assertEquals(leader.status().role, "leader");
  });
});

Deno.test("the caller's signal cancels a waiting whileLeader", async () => {
  await withCluster(3, {}, async (cluster) => {
    const follower = await cluster.follower();
    const controller = new AbortController();
    const work = follower.whileLeader(() => Promise.resolve(1), { signal: controller.signal });
    await cluster.clock.advance(500);
    controller.abort();
    const outcome = left(await work);
    assertEquals(outcome.reason, "Aborted");
  });
});

Deno.test("lease reads skip the quorum round until the lease expires", async () => {
  await withCluster(3, { leaseReads: true }, async (cluster) => {
    const leader = await cluster.leader();
    right(await cluster.waitFor(leader.read(null)));
    const before = leader.status().counters;
    for (let i = 0; i < 10; i++) right(await cluster.waitFor(leader.read(null)));
    const after = leader.status().counters;
    assertEquals([after.readRounds - before.readRounds, after.leaseReads - before.leaseReads], [0, 10]);
    await cluster.clock.advance(2_000);
    cluster.isolate(leader.id);
    const outcome = await cluster.waitFor(leader.read(null, { timeoutMs: 500 }));
    assertEquals(outcome, E.left({ type: "Timeout" }));
  });
});

Deno.test("events() reports role changes and ends when the node stops", async () => {
  const cluster = new Cluster(1);
  const node = await cluster.start(1);
  const seen: string[] = [];
  const listening = (async () => {
    for await (const event of node.events()) seen.push(event.type === "RoleChanged" ? event.to : event.type);
  })();
  await cluster.leader();
  await cluster.close();
  await listening;
  assertEquals(seen, ["preCandidate", "candidate", "leader", "Stopped"]);
  assertEquals(await node.stopped, { type: "Closed" });
});

Deno.test("a stopped node rejects requests", async () => {
  const cluster = new Cluster(1);
  const node = await cluster.start(1);
  await cluster.leader();
  await cluster.close();
  for (const outcome of [await node.propose(1), await node.read(null)]) {
    assertObjectMatch(left(outcome), { type: "Rejected", reason: "Aborted" });
  }
});

Deno.test("an exception in apply stops the node and fails pending requests", async () => {
  const cluster = new Cluster(1);
  const node = await cluster.start(1);
  await cluster.leader();
  cluster.counter(1).apply = () => {
    throw new Error("broken");
  };
  const outcome = left(await cluster.waitFor(node.propose(1)));
  assert(outcome.type === "Unknown", outcome.type);
  const { term } = node.status();
  const message = `Cannot apply the committed entry 3 (term ${term}): broken. ` +
    "If that stops every node, start all of them with `skipEntries: [3]`, or run `recover --skip-entry 3` on each.";
  assertEquals(await cluster.waitFor(node.stopped), { type: "StateMachineFailed", message });
  const after = left(await cluster.waitFor(node.propose(2)));
  assert(after.type === "Rejected", after.type);
  assertEquals([after.reason, after.message], [
    "Aborted",
    `The node has stopped: StateMachineFailed: ${message}`,
  ]);
});

Deno.test("a node restarted at a new address announces it and is reached there", async () => {
  await withCluster(3, {}, async (cluster) => {
    const leader = await cluster.leader();
    const moved = [1, 2, 3].find((id) => id !== leader.id) ?? 0;
    await cluster.stop(moved);
    await cluster.start(moved, { transport: cluster.network.transport("elsewhere"), address: "elsewhere" });
    const knows = (id: number): boolean =>
      cluster.node(id).status().members.some((member) =>
        member.id === moved && O.isSome(member.address) && member.address.value === "elsewhere"
      );
    assert(
      await cluster.clock.runUntil(() => [1, 2, 3].every(knows), 20_000),
      "some members did not learn the address",
    );
    right(await cluster.waitFor(leader.propose(5)));
    await cluster.counts(moved, 5);
    assertEquals(right(await cluster.waitFor(cluster.node(moved).propose(1))), 6);
    assertEquals(leader.status().configuration.voters, [1, 2, 3]);
  });
});

Deno.test("a leader deposed during a read causes no protocol violation", async () => {
  const cluster = new Cluster(3);
  const handlers = new Map<number, TransportHandler>();
  for (const id of cluster.members.keys()) {
    const transport = cluster.network.transport(`node-${id}`);
    await cluster.start(id, {
      transport: {
        open: (local, handler) => {
          handlers.set(id, handler);
          return transport.open(local, handler);
        },
      },
    });
  }
  const old = await cluster.leader();
  right(await cluster.waitFor(old.propose(1)));
  const [other] = [1, 2, 3].filter((id) => id !== old.id);
  const term = old.status().term + 1;
  const read = old.read(null);
  const transfer = old.transferLeadership(other);
  const heartbeat = { type: "Heartbeat", from: other, to: old.id, term, commit: 0, read: O.none } as const;
  handlers.get(old.id)?.receive(other, [heartbeat], (reason) => assert(false, reason));
  assertEquals(right(await cluster.waitFor(read)), 1);
  await cluster.waitFor(transfer);
  await cluster.clock.advance(1_000);
  for (const node of cluster.nodes.values()) {
    const { refused, violations, transportViolations } = node.status().counters;
    assertEquals([refused, violations, transportViolations], [0, 0, 0], `node ${node.id}`);
  }
  await cluster.close();
});

/** Whether every running node is connected to all members at the expected addresses. */
function knowEachOther(cluster: Cluster, addresses: ReadonlyMap<number, string>): boolean {
  return [...cluster.nodes.values()].every((node) =>
    node.status().members.every(({ id, address, connected }) =>
      connected && O.isSome(address) && address.value === (addresses.get(id) ?? `node-${id}`)
    )
  );
}

for (const [size, moved] of [[2, [1]], [3, [1, 2]], [5, [1, 2, 3, 4]]] as const) {
  Deno.test(`the cluster recovers after ${moved.length} of ${size} nodes change address at once`, async () => {
    await withCluster(size, {}, async (cluster) => {
      right(await cluster.waitFor((await cluster.leader()).propose(1)));
      for (const id of cluster.members.keys()) await cluster.stop(id);
      const addresses = new Map<number, string>(moved.map((id) => [id, `new-${id}`]));
      for (const id of cluster.members.keys()) {
        const address = addresses.get(id) ?? `node-${id}`;
        await cluster.start(id, { transport: cluster.network.transport(address), address });
      }
      assert(
        await cluster.clock.runUntil(() => knowEachOther(cluster, addresses), 30_000),
        "they do not know each other",
      );
      assertEquals(right(await cluster.waitFor((await cluster.leader()).propose(1))), 2);
    });
  });
}

Deno.test("the peers option reconnects a cluster in which every node has moved", async () => {
  await withCluster(3, {}, async (cluster) => {
    right(await cluster.waitFor((await cluster.leader()).propose(1)));
    for (const id of cluster.members.keys()) await cluster.stop(id);
    const addresses = new Map([[1, "new-1"], [2, "new-2"], [3, "new-3"]]);
    for (const [id, address] of addresses) {
      const peers = id === 1 ? addresses : new Map<number, string>(); // one node with the list is enough
      await cluster.start(id, { transport: cluster.network.transport(address), address, peers });
    }
    assert(
      await cluster.clock.runUntil(() => knowEachOther(cluster, addresses), 30_000),
      "they do not know each other",
    );
    assertEquals(right(await cluster.waitFor((await cluster.leader()).propose(1))), 2);
  });
});

landingTest("a wrong advertised address is not replicated, and the old one stays in use", async () => {
  await withCluster(3, {}, async (cluster) => {
    const { id } = await cluster.follower();
    const other = [1, 2, 3].find((other) => other !== id);
    for (const address of ["nowhere", `node-${other}`]) {
      await cluster.stop(id);
      await cluster.start(id, { address });
      await cluster.clock.advance(10_000);
      const leader = await cluster.leader();
      assertEquals(right(await cluster.waitFor(leader.propose(0))), 0);
      const members = leader.status().members.filter((member) => member.id !== leader.id);
      assertEquals(members.map(({ connected }) => connected), [true, true]);
      assertEquals(members.map(({ address }) => address), members.map(({ id }) => O.some(`node-${id}`)));
    }
  });
});

Deno.test("nodes with different initial members do not connect", async () => {
  const cluster = new Cluster(3);
  await cluster.start(1);
  await cluster.start(2);
  await cluster.start(3, { cluster: new Map([[2, "node-2"], [3, "node-3"]]) });
  await cluster.clock.advance(5_000);
  assertEquals(cluster.node(3).status().lead, O.none);
  assertLessOrEqual(cluster.node(3).status().term, 1);
  await cluster.close();
});

Deno.test("a node that has never answered does not become a voter", async () => {
  await withCluster(1, {}, async (cluster) => {
    const leader = await cluster.leader();
    const add = new Map([[4, "nowhere"]]);
    assertEquals(
      await cluster.waitFor(leader.changeMembers({ add }, { timeoutMs: 2_000 })),
      E.left({ type: "Timeout" }),
    );
    assertEquals(leader.status().configuration.learners, [4]);
    assertEquals(right(await cluster.waitFor(leader.propose(1))), 1); // the quorum is still one node
    assertEquals(right(await cluster.waitFor(leader.changeMembers({ remove: [4] }))).learners, []);
  });
});

Deno.test("compact() resolves after the log is compacted", async () => {
  await withCluster(1, { compaction: { keep: 1 } }, async (cluster) => {
    const leader = await cluster.leader();
    for (let i = 0; i < 20; i++) right(await cluster.waitFor(leader.propose(1)));
    const index = await cluster.waitFor(leader.compact());
    assertEquals([leader.status().snapshot, leader.status().first], [index, index]); // one entry stays
  });
});

Deno.test("a new member that catches up after the request timed out is still promoted", async () => {
  await withCluster(1, {}, async (cluster) => {
    const leader = await cluster.leader();
    const add = new Map([[2, "node-2"], [3, "node-3"], [4, "node-4"]]);
    const outcome = await cluster.waitFor(leader.changeMembers({ add }, { timeoutMs: 500 }));
    assertEquals(outcome, E.left({ type: "Timeout" }));
    right(await cluster.waitFor(leader.changeMembers({ remove: [3] }, {}))); // cancels the addition of node 3
    await cluster.start(2, { join: true });
    await cluster.clock.advance(5_000);
    assertEquals(leader.status().configuration.voters, [1, 2]);
    right(await cluster.waitFor(leader.changeMembers({ learners: new Map([[4, "node-4"]]) })));
    await cluster.start(4, { join: true });
    await cluster.clock.advance(5_000);
    assertEquals(leader.status().configuration.voters, [1, 2]); // node 4's promotion was withdrawn
    assertEquals(leader.status().configuration.learners, [4]);
  });
});

Deno.test("the next leader promotes a new member once it has caught up", async () => {
  await withCluster(3, {}, async (cluster) => {
    const first = await cluster.leader();
    const add = new Map([[4, "node-4"]]);
    assertEquals(await cluster.waitFor(first.changeMembers({ add }, { timeoutMs: 500 })), E.left({ type: "Timeout" }));
    await cluster.stop(first.id);
    const second = await cluster.leader();
    const known = (): unknown => second.status().members.find(({ id }) => id === 4)?.promised;
    assertEquals(known(), true);
    await cluster.start(4, { join: true });
    await cluster.clock.advance(5_000);
    assertEquals([second.status().configuration.voters, known()], [[1, 2, 3, 4], undefined]);
  });
});

Deno.test("a pending promotion of a learner survives a leader change", async () => {
  await withCluster(3, {}, async (cluster) => {
    const first = await cluster.leader();
    right(await cluster.waitFor(first.changeMembers({ learners: new Map([[4, "node-4"]]) })));
    const promoted = await cluster.waitFor(first.changeMembers({ promote: [4] }, { timeoutMs: 500 }));
    assertEquals(promoted, E.left({ type: "Timeout" }));
    await cluster.stop(first.id);
    await cluster.leader();
    await cluster.start(4, { join: true });
    await cluster.clock.advance(5_000);
    assertEquals((await cluster.leader()).status().configuration.voters, [1, 2, 3, 4]);
  });
});

function reasonOr(outcome: E.Either<ProposeError, number>): number | string {
  if (E.isRight(outcome)) return outcome.right;
  return outcome.left.type === "Rejected" ? outcome.left.reason : outcome.left.type;
}

for (const [size, ways] of [[3, [2, 1]], [3, [2, 3, 1]], [2, [2, 1]], [5, [2, 3, 4, 5, 1]]] as const) {
  Deno.test(`${ways.length} of ${size} nodes that have exchanged their addresses find each other`, async () => {
    await withCluster(size, {}, async (cluster) => {
      right(await cluster.waitFor((await cluster.leader()).propose(5)));
      for (const id of ways.keys()) await cluster.stop(id + 1);
      for (const [i, to] of ways.entries()) {
        await cluster.start(i + 1, { transport: cluster.network.transport(`node-${to}`), address: `node-${to}` });
      }
      const leader = await cluster.leader();
      assertEquals(right(await cluster.waitFor(leader.propose(1))), 6);
    });
  });
}
