// Elections that start without the election timer, on a cluster with the options of a running node. A tick is 100 ms.
import { assert, assertEquals } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { NO_BYTES } from "../../core/entry.ts";
import {
  leaseMs,
  type Message,
  NODE_OPTIONS,
  type NodeId,
  type Options,
  type OwnStatus,
  type PeerStatus,
} from "../../core/mod.ts";
import { seededRandom } from "../../effects/base/random/random.ts";
import { createCluster, type TestCluster } from "../../effects/testing/cluster/mod.ts";
import { times } from "../support/times.ts";
import { LANDING } from "../support/tiers.ts";
import { describe, it } from "../support/bdd.ts";

function own(changes: Partial<OwnStatus>): OwnStatus {
  return { type: "OwnStatus", corrupt: false, stalled: false, priority: 0, needsLease: false, ...changes };
}

function peer(peer: NodeId, connected: boolean, priority = 0): PeerStatus {
  return { type: "PeerStatus", peer, healthy: connected, priority, promiseMs: 900, connected };
}

function connectAll(cluster: TestCluster, priorityOf: (id: NodeId) => number = () => 0): TestCluster {
  const pairs = cluster.ids.flatMap((a) => cluster.ids.filter((b) => b !== a).map((b) => [a, b]));
  return pairs.reduce((cluster, [a, b]) => cluster.step(a, peer(b, true, priorityOf(b))), cluster);
}

/** Node 1 leads term 1 and uses no lease, so its followers have made no promise. */
function led(size = 3, raft: Partial<Options> = {}): TestCluster {
  const cluster = createCluster(size, { raft: { ...NODE_OPTIONS, ...raft } }).step(1, own({ waivesLease: true }));
  return connectAll(cluster.elect(1).tick());
}

function reportClosed(cluster: TestCluster, ...ids: readonly NodeId[]): TestCluster {
  return ids.reduce((cluster, id) => cluster.step(id, peer(1, false)), cluster);
}

function terms(cluster: TestCluster): readonly number[] {
  return cluster.ids.map((id) => cluster.node(id).term);
}

/** Interleaves the reports with the messages at random. Each link stays in order, and no time passes. */
function race(start: TestCluster, reports: readonly (readonly [NodeId, Message])[], seed: number): TestCluster {
  const random = seededRandom(seed);
  const pending = [...reports];
  let cluster = start;
  for (let steps = 0; pending.length + cluster.inFlight().length > 0; steps++) {
    assert(steps < 2_000, `seed ${seed}: the nodes keep sending`);
    const choice = Math.floor(random.next() * (pending.length + cluster.inFlight().length));
    if (choice < pending.length) cluster = cluster.step(...pending.splice(choice, 1)[0]);
    else {
      const { from, to } = cluster.inFlight()[choice - pending.length].message;
      cluster = cluster.deliver({ id: cluster.inFlight({ from, to })[0].id });
    }
  }
  return cluster;
}

describe("when the leader closes its connections", () => {
  it("the survivors elect the best log in one term, in any order of reports and messages", LANDING, () => {
    for (let seed = 1; seed <= times(150); seed++) {
      const size = [3, 4, 5, 7][seed % 4];
      const followers = Array.from({ length: size - 1 }, (_, i) => i + 2);
      const ahead = followers.filter((id) => (seed >> id) % 2 === 1);
      const before = led(size).propose("last").deliver(({ to }) => ahead.includes(to)).drop().crash(1);
      const cluster = race(before, followers.map((id) => [id, peer(1, false)]), seed);
      assertEquals([cluster.leaders(), cluster.node(2).term], [[ahead[0] ?? 2], 2], `seed ${seed}`);
    }
  });

  it("a successor that dies at any point of its election is replaced without a tick", () => {
    for (let seed = 1; seed <= times(60); seed++) {
      let cluster = reportClosed(led(5).crash(1), 2, 3, 4, 5);
      for (let hop = 0; hop < seed % 6; hop++) cluster = cluster.deliver();
      cluster = cluster.drop({ from: 2 }).crash(2);
      const elected = race(cluster, [3, 4, 5].map((id) => [id, peer(2, false)]), seed);
      // Any survivor may win, because a node that has no report yet supports the first one that asks.
      assertEquals(elected.leaders().length, 1, `seed ${seed}`);
    }
  });

  it("the successor commits after three round trips", () => {
    let cluster = reportClosed(led().crash(1), 2, 3);
    for (let trip = 0; trip < 3; trip++) cluster = cluster.deliver().deliver();
    assertEquals([cluster.leader(), cluster.node(2).commit], [2, 2]);
  });

  it("a higher priority goes first among equal logs", () => {
    const cluster = connectAll(led().step(3, own({ priority: 1 })), (id) => id === 3 ? 1 : 0);
    assertEquals(reportClosed(cluster.crash(1), 2, 3).settle().leaders(), [3]);
  });

  it("nodes that disagree about their priorities fall back on their IDs after two ticks", () => {
    const cluster = led().step(2, own({ priority: 1 })).step(3, own({ priority: 1 }));
    const stuck = reportClosed(cluster.crash(1), 2, 3).settle();
    assertEquals(stuck.leaders(), []);
    assertEquals(stuck.tick(2).leaders(), [2]);
  });

  it("a silent voter delays the others by two ticks", () => {
    const cluster = reportClosed(led(5).crash(1).crash(2), 3, 4, 5).settle();
    assertEquals([cluster.leaders(), cluster.tick(2).leaders()], [[], [3]]);
  });

  it("lost requests are repeated", () => {
    assertEquals(reportClosed(led().crash(1), 2, 3).drop().tick(2).leaders(), [2]);
  });

  it("a stalled node leaves the election to a healthy one", () => {
    const cluster = reportClosed(led().step(2, own({ stalled: true })).crash(1), 2, 3);
    assertEquals(cluster.settle().leaders(), [3]);
  });

  it("a node without a majority stops asking on every tick after one election timeout", () => {
    const alone = reportClosed(led().crash(1).crash(3), 2).tick(10);
    const asked = alone.tick(30).events(alone).filter((event) => event.type === "sent" && event.message.to === 3);
    assert(asked.length <= 3, `${asked.length} requests`);
  });

  it("nothing happens without the options that make a wrong report harmless", () => {
    for (const raft of [{ preVote: false }, { checkQuorum: false }, { readOnlyOption: "leaseBased" as const }]) {
      const cluster = reportClosed(led(3, raft), 2, 3);
      assertEquals([cluster.inFlight(), cluster.node(2).lead], [[], O.some(1)]);
    }
  });
});

describe("a wrong report", () => {
  it("from a minority deposes nobody, even if it is never withdrawn", () => {
    for (const [size, ...ids] of [[3, 2], [3, 3], [5, 2, 3]]) {
      const cluster = reportClosed(led(size), ...ids).settle().tick(30).propose("served").settle();
      assertEquals([cluster.leaders(), new Set(terms(cluster)), cluster.applied(1)], [[1], new Set([1]), ["served"]]);
    }
  });

  it("from every follower replaces the leader at once and loses nothing", () => {
    const cluster = reportClosed(led().propose("kept").settle(), 2, 3).settle();
    assertEquals([cluster.leaders(), cluster.applied(2)], [[2], ["kept"]]);
  });

  // A follower can win its pre-vote just before the others hear the leader again, so that they ignore its election.
  it("that is withdrawn during the election leaves no node without a leader for more than a tick", () => {
    for (const [size, ...loyal] of [[3, 3], [5, 3, 4, 5], [5, 4, 5], [5, 5]]) {
      for (const writes of [[], ["in flight"]]) {
        const start = led(size);
        const watching = start.ids.reduce(
          (all, id) => all.step(id, own({ connected: true, waivesLease: true })),
          start,
        );
        const followers = start.ids.slice(1);
        const asking = reportClosed(watching, ...followers).deliver().deliver();
        assertEquals(asking.node(2).role, "candidate");
        const reopened = followers.reduce((all, id) => all.step(id, peer(1, true)), asking);
        const served = writes.reduce((all, write) => all.propose(write), reopened).step(1, { type: "Beat" })
          .deliver(({ from, to }) => from === 1 && loyal.includes(to)).settle().tick();
        const leads = new Set(served.ids.map((id) => O.toNullable(served.node(id).lead)));
        assertEquals([...leads], served.leaders(), `${size} nodes, ${loyal} loyal, ${writes.length} writes`);
      }
    }
  });

  it("about the winner of an election deposes nobody", () => {
    const voted = reportClosed(led(5).crash(1), 2, 3, 4, 5).deliver().deliver().deliver();
    const cluster = voted.step(3, peer(2, false)).settle().tick(30);
    assertEquals([voted.node(3).vote, cluster.leaders(), cluster.node(2).term], [O.some(2), [2], 2]);
  });

  it("that arrives after the next election changes nothing", () => {
    const cluster = reportClosed(led(5).crash(1), 2, 3, 4).settle().tick(2);
    assertEquals(terms(reportClosed(cluster, 5).tick(30)), [1, 2, 2, 2, 2]);
  });
});

describe("a lease", () => {
  const READ: Message = { type: "ReadIndex", ticket: 1, context: NO_BYTES };
  const elapsed = (ms: number): Message => ({ type: "TimeElapsed", ms, suspendedMs: 0 });
  const leased = (cluster: TestCluster) => cluster.step(1, elapsed(0)).step(1, READ).settle();

  it("is never held by a leader that waives it", () => {
    assertEquals(leaseMs(leased(led()).node(1)), 0);
  });

  it("does not rest on a response to a heartbeat that waived it", () => {
    const asked = led().step(1, elapsed(0)).step(1, READ).step(1, own({})).step(1, elapsed(0));
    assertEquals(leaseMs(asked.settle().node(1)), 0);
    const waived = led().step(1, own({})).step(1, elapsed(0)).step(1, own({ waivesLease: true })).step(1, READ);
    assertEquals(leaseMs(waived.settle().node(1)), 0);
  });

  it("holds against closed connections, and a successor is elected when the promises end", () => {
    const holding = leased(led().step(1, own({ needsLease: true })));
    assertEquals(leaseMs(holding.node(1)), 810);
    const pass = (cluster: TestCluster, ms: number) =>
      cluster.ids.reduce((cluster, id) => cluster.step(id, elapsed(ms)), cluster).settle();
    const waiting = pass(pass(reportClosed(holding.partition(1), 2, 3), 0), 899);
    assertEquals([terms(waiting), terms(pass(waiting, 1))], [[1, 1, 1], [1, 2, 2]]);
  });
});

describe("at the start", () => {
  const fresh = (size: number) => createCluster(size, { raft: NODE_OPTIONS });
  const listening = own({ connected: true });

  it("a sole voter leads at once", () => {
    assertEquals(fresh(1).step(1, listening).leaders(), [1]);
  });

  it("connected members elect one leader in the first term, in any order", () => {
    for (let seed = 1; seed <= times(100); seed++) {
      const cluster = fresh([2, 3, 5][seed % 3]);
      const reports = cluster.ids.flatMap((a) =>
        cluster.ids.map((b): [NodeId, Message] => [a, a === b ? listening : peer(b, true)])
      );
      const elected = race(cluster, reports, seed);
      assertEquals([elected.leaders().length, new Set(terms(elected))], [1, new Set([1])], `seed ${seed}`);
    }
  });

  it("a majority with a member missing waits for its election timer", () => {
    const cluster = fresh(3).crash(3).step(1, listening).step(2, listening).step(1, peer(2, true)).step(
      2,
      peer(1, true),
    );
    assertEquals(cluster.tick(10).events(cluster).filter(({ type }) => type === "sent"), []);
  });

  it("a restarted node first waits out its promise, unless its host knows that it made none", () => {
    const restarted = fresh(1).step(1, listening).restart(1).step(1, listening);
    assertEquals([restarted.tick(9).leaders(), restarted.tick(10).leaders()], [[], [1]]);
    assertEquals(restarted.step(1, { type: "PromiseInherited", ms: 0, exact: true }).leaders(), [1]);
  });
});
