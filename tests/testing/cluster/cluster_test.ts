import { assert, assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../../core/entry.ts";
import { proposeConfChange, step } from "../../../core/mod.ts";
import { foldLog, Node } from "../../../effects/logs/public.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { ClusterViolation, createCluster, type TestCluster } from "../../../effects/testing/cluster/mod.ts";
import { times } from "../../support/times.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

describe("test cluster", () => {
  it("elects a new leader when the old one is partitioned, and deposes the old one after healing", () => {
    const cluster = createCluster(3).elect(1).partition(1).tick(50);
    assertNotEquals(cluster.leader(), 1);
    assertEquals(cluster.leaders(), [cluster.leader(), 1]);
    assertEquals(cluster.heal().tick().leaders(), [cluster.leader()]);
  });

  it("repeats a run for the same seed, and elects different leaders for different seeds", () => {
    const run = (seed: number) => createCluster(3, { seed, latency: [0, 2] }).tick(60);
    assertEquals(run(7).messageLog(), run(7).messageLog());
    assertEquals(new Set(Array.from({ length: 20 }, (_, seed) => run(seed).leader())).size, 3);
  });

  it("keeps forks independent, including their invariant checks", () => {
    const base = createCluster(3);
    const [a, b] = [base.elect(1).propose("a"), base.elect(2).propose("b")];
    assertEquals([a.settle().applied(3), b.settle().applied(3), base.applied(3)], [["a"], ["b"], []]);
    assertEquals(base.leaders(), []);
  });

  it("delivers, drops and duplicates only the selected messages", () => {
    const routes = (cluster: TestCluster) => cluster.inFlight().map(({ message }) => `${message.from}>${message.to}`);
    const cluster = createCluster(3).campaign(1);
    assertEquals(routes(cluster.deliver({ to: 2 })), ["1>3", "2>1"]);
    assertEquals(routes(cluster.drop(({ to }) => to === 2)), ["1>3"]);
    assertEquals(routes(cluster.drop({ type: "Append" }).drop({ from: 2 })), ["1>2", "1>3"]);
    assertEquals(routes(cluster.duplicate({ id: 2 })), ["1>2", "1>3", "1>3"]);
    assertEquals(cluster.drop().events(cluster).map(({ type }) => type), ["lost", "lost"]);
  });

  it("delays messages by the latency", () => {
    assertEquals(createCluster(3, { latency: 3 }).campaign(1).tickUntil((c) => c.leaders().length > 0).now, 6);
  });

  it("blocks one direction of a link", () => {
    const cluster = createCluster(2).disconnect(2, 1, { oneWay: true }).campaign(1).settle();
    assertEquals([cluster.node(2).vote, cluster.node(1).role], [O.some(1), "candidate"]);
    assertEquals(cluster.connect(1, 2).elect(1).node(1).term, 2);
  });

  it("restarts a node as a follower with its vote and log, and it catches up", () => {
    const crashed = createCluster(3).elect(1).propose("a").settle().crash(1);
    assertEquals(crashed.leaders(), []);
    const restarted = crashed.elect(2).propose("b").settle().restart(1);
    const { role, vote } = restarted.node(1);
    assertEquals([role, vote, restarted.applied(1)], ["follower", O.some(1), ["a"]]);
    assertEquals(restarted.tick(2).applied(1), ["a", "b"]);
  });

  it("resends a lost snapshot", () => {
    const sending = createCluster(3).elect(1).partition(3).propose("a").settle().compact(1).heal()
      .step(1, { type: "Beat" }).settle(({ type }) => type !== "InstallSnapshot");
    assertEquals(sending.inFlight().length, 1);
    assertEquals(sending.drop().propose("b").tick(3).applied(3), ["a", "b"]);
  });

  it("adds a spare node by a configuration change", () => {
    const add = proposeConfChange({ transition: "auto", changes: [{ type: "addNode", id: 4 }], context: NO_BYTES });
    const cluster = createCluster(3, { spares: 1 }).elect(1).propose("a").propose(add).tick(2);
    assertEquals([cluster.node(4).configuration.voters, cluster.applied(4)], [[1, 2, 3, 4], ["a"]]);
  });

  it("catches a reducer that votes twice, in every fork that repeats the bug", () => {
    const forgetful: typeof step = (node, message) =>
      step(message.type === "RequestVote" ? { ...node, vote: O.none } : node, message);
    const cluster = createCluster(3, { step: forgetful }).campaign(1).campaign(2);
    for (let i = 0; i < 2; i++) {
      const error = assertThrows(() => cluster.deliver({ to: 3 }), ClusterViolation, "A node votes once in a term");
      assertEquals(error.cluster.node(3).vote, O.some(2));
    }
    assertEquals(cluster.drop({ from: 1 }).deliver({ to: 3 }).node(3).vote, O.some(2));
  });

  it("converges after random faults, and its message log folds to the same states", LANDING, () => {
    for (let seed = 0; seed < times(100, 4); seed++) {
      const { next } = seededRandom(seed);
      let cluster = createCluster(5, { seed, latency: [0, 2], raft: { preVote: seed % 2 === 0 } });
      for (let i = 0; i < 60; i++) {
        const id = 1 + Math.floor(next() * 5);
        const c = cluster.isUp(id) ? cluster : cluster.restart(id);
        const faults = [
          () => c.crash(id),
          () => c.partition(id),
          () => c.heal(),
          () => c.compact(id),
          () => c.drop({ to: id }),
          () => c.duplicate(),
        ];
        cluster = (faults[Math.floor(next() * 10)]?.() ?? c.propose(`${i}`, id)).tick(2);
      }
      cluster = cluster.ids.reduce((c, id) => c.restart(id), cluster.heal()).tick(100).propose("last").tick(20);
      const folded = foldLog(cluster.messageLog());
      assert(E.isRight(folded), `seed ${seed}`);
      assertEquals(cluster.applied(1).at(-1), "last");
      for (const id of cluster.ids) {
        assertEquals(cluster.applied(id), cluster.applied(1));
        assertEquals(Node.encode(folded.right.get(id)!), Node.encode(cluster.node(id)));
      }
    }
  });

  it("reports misuse with a clear error", () => {
    const cluster = createCluster(3);
    const cases: [() => unknown, string][] = [
      [() => createCluster(0), "cluster size must be an integer of at least 1, got 0"],
      [() => createCluster(3, { latency: [2, 1] }), "maximum latency must be"],
      [() => createCluster(3, { raft: { electionTick: 1 } }), "electionTick"],
      [() => createCluster(3, { disks: { 1: { log: [2, 1] } } }), "the term of entry 2 must be"],
      [() => createCluster(3, { disks: { 4: {} } }), "from 1 to 3, got 4"],
      [() => cluster.partition(4), "from 1 to 3, got 4"],
      [() => cluster.tick(Infinity), "tick count must be"],
      [() => cluster.propose("a"), "no leader"],
      [() => cluster.propose({} as never, 1), "command must be a string"],
      [() => cluster.crash(1).campaign(1), "call restart(1)"],
      [() => cluster.partition(1).elect(1), "node 1: candidate, term 1"],
      [() => cluster.tickUntil(() => false, 5), "not met after 5 ticks"],
    ];
    for (const [misuse, message] of cases) assertThrows(misuse, Error, message);
  });
});
