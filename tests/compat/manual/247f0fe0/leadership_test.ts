// What status.md and leadership.md of 0.5.0 say about following the leader, and about slow leaders.
import assert from "node:assert/strict";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "../../../../mod.ts";
import {
  addressOf,
  between,
  counter,
  type CounterMachine,
  idle,
  IDS,
  leads,
  othersThan,
  program,
  right,
  type World,
} from "./world.ts";

type Leader = raft.Status["leader"];
type Extra = Pick<raft.MemberOptions, "clients" | "onLeaderChange">;

const STARTS: Record<string, (w: World, id: number, extra: Extra) => Promise<raft.ClusterMember["node"]>> = {
  startNode: (w, id, extra) => w.node(id, extra),
  replicate: async (w, id, extra) => (await w.store(id, undefined, extra)).node,
  runOnLeader: async (w, id, extra) => (await w.own(raft.runOnLeader({ ...w.member(id), ...extra }, () => {}))).node,
};

for (const [name, start] of Object.entries(STARTS)) {
  program(`onLeaderChange of ${name} gets each new value of status().leader, once`, async (w) => {
    const calls: Leader[][] = [[], [], [], []];
    const nodes: raft.ClusterMember["node"][] = [];
    for (const id of IDS) {
      const onLeaderChange = (leader: Leader) => void calls[id].push(leader);
      nodes[id] = await start(w, id, { clients: () => ({ api: `api${id}:80` }), onLeaderChange });
    }
    const assertLeader = (id: number, observers = IDS) => {
      const leader = { id, address: addressOf(id), clients: { api: `api${id}:80` } };
      for (const i of observers) assert.deepEqual([calls[i].at(-1), nodes[i].status().leader], [leader, leader]);
    };
    assert.deepEqual([nodes[1].status().leader, calls.flat()], [undefined, []]);
    await w.clock.advance(6_000);
    const first = IDS.find((id) => leads(nodes[id]))!;
    assertLeader(first);
    const [second] = othersThan(first);
    right(await w.wait(nodes[first].transferLeadership(second)));
    await w.clock.advance(20);
    assertLeader(second);
    w.isolate(second);
    await w.clock.advance(6_000);
    assert.deepEqual([calls[second].at(-1), nodes[second].status().leader], [undefined, undefined]);
    const third = IDS.find((id) => leads(nodes[id]))!;
    assertLeader(third, othersThan(second));
    w.network.healAll();
    await w.clock.advance(3_000);
    assertLeader(third);
    w.isolate(second);
    await w.until(() => calls[second].at(-1) === undefined, 3_000);
    w.network.healAll();
    await w.clock.advance(3_000);
    assertLeader(third);
    for (const list of calls) list.forEach((leader, i) => assert.notDeepEqual(leader, list[i - 1]));
  });
}

program("an onLeaderChange that throws or rejects is logged, and called again", async (w) => {
  const latest: unknown[] = [];
  const [leader, next] = await w.nodes((id) => ({
    onLeaderChange(leader) {
      latest[id - 1] = leader?.id;
      if (id === 1) throw new Error("no route");
      return Promise.reject(new Error("no route"));
    },
  }));
  right(await w.wait(leader.transferLeadership(next.id)));
  right(await w.wait(leader.propose(1)));
  assert.deepEqual(latest, [next.id, next.id, next.id]);
  for (const id of IDS) assert.match(w.errors(id).join(), /no route/);
});

program("status() has the fields of status.md", async (w) => {
  const [leader, follower] = await w.nodes((id) => ({ appVersion: 2, clients: () => ({ api: `api${id}:80` }) }));
  right(await w.wait(leader.propose(1)));
  await w.clock.advance(3_000);
  const [status, other] = [leader.status(), follower.status()];
  const { id, last } = status;
  assert.deepEqual([status.address, status.lead, status.vote, other.role], [
    addressOf(id),
    O.some(id),
    O.some(id),
    "follower",
  ]);
  assert.deepEqual([status.first, status.stable, status.commit, status.applied], [1, last, last, last]);
  assert.deepEqual([status.snapshot, status.waiting, status.epoch, status.appVersion], [0, 0, 0, 2]);
  assert.deepEqual([status.stalled, status.integrity, status.timeAheadMs], [undefined, undefined, undefined]);
  assert.deepEqual([status.cluster, status.clusterId], [other.cluster, other.clusterId ?? "missing"]);
  between(status.clusterVersion!, 6, Infinity);
  assert.notEqual(status.incarnation, other.incarnation);
  const member = status.members.find(({ id }) => id === follower.id)!;
  assert.deepEqual([member.address, member.clients], [O.some(addressOf(member.id)), { api: `api${member.id}:80` }]);
  assert.deepEqual([member.part, member.connected, member.match, member.applied], ["voter", true, O.some(last), last]);
  assert.deepEqual([member.version, member.appVersion, member.tieBreaker], [status.clusterVersion, 2, undefined]);
  between(member.lastContactMs!, 0, 200);
  assert.deepEqual(other.members.find((one) => one.id === id)!.match, O.none);
});

for (
  const [job, roundTripMs, stays] of [[idle, 160, true], [idle, 210, false], [undefined, 330, true], [
    undefined,
    410,
    false,
  ]] as const
) {
  program(
    `a leader ${job ? "with" : "without"} a job ${stays ? "stays" : "is replaced"} at round trips of ${roundTripMs} ms`,
    async (w) => {
      const stores = await w.three(job);
      await w.clock.advance(3_000);
      const leader = stores.find(({ isLeader }) => isLeader)!;
      const { id, term } = leader.node.status();
      w.setRoundTrip(id, roundTripMs);
      await w.clock.advance(10_000);
      const now = leader.node.status().term;
      assert.deepEqual([leader.isLeader, now === term, w.running.length], [stays, stays, job ? 1 : 0]);
      if (!stays) assert.notDeepEqual(othersThan(id).flatMap((other) => w.warnings(other)), []);
      await w.clock.advance(10_000);
      assert.equal(leader.node.status().term, now);
    },
  );
}

const HARMLESS: Record<string, (w: World, leader: number) => unknown> = {
  "all nodes are equally slow": (w) => w.network.set({ minDelayMs: 220, maxDelayMs: 220 }),
  "one follower is slow": (w, leader) => w.setRoundTrip(othersThan(leader)[0], 600),
  "the followers are only three times as quick": (w, leader) => {
    w.setRoundTrip(othersThan(leader)[0], 150);
    w.setRoundTrip(leader, 450);
  },
  "it is slow for one second": async (w, leader) => {
    w.setRoundTrip(leader, 500);
    await w.clock.advance(1_000);
    w.setRoundTrip(leader, 2);
  },
};

for (const [name, begin] of Object.entries(HARMLESS)) {
  program(`a leader stays if ${name}`, async (w) => {
    const [leader] = await w.nodes();
    await w.clock.advance(3_000);
    const { term } = leader.status();
    await begin(w, leader.id);
    await w.clock.advance(15_000);
    right(await w.wait(leader.propose(1)));
    assert.deepEqual([leads(leader), leader.status().term], [true, term]);
  });
}

program("without a job, the highest priority keeps a slow leader", async (w) => {
  const preferred = (await w.nodes((id) => ({ leaderPriority: id }))).find(({ id }) => id === 3)!;
  await w.clock.advance(10_000);
  const { term } = preferred.status();
  w.setRoundTrip(3, 600);
  await w.clock.advance(20_000);
  assert.deepEqual([leads(preferred), preferred.status().term], [true, term]);
});

program("every node serves ten seconds after the leader loses its link to one follower", async (w) => {
  const nodes = await w.nodes();
  await w.clock.advance(3_000);
  w.network.cut(nodes[0].id, nodes[1].id);
  w.network.cut(nodes[1].id, nodes[0].id);
  await w.clock.advance(10_000);
  for (const node of nodes) right(await w.takes(0, 2_000, () => node.propose(1)));
});

program("a leader that applies entries seconds later than its followers is replaced", async (w) => {
  let slowId = 0;
  const machine = (id: number, inner = counter()): CounterMachine => ({
    ...inner,
    apply: (batch) => w.sleep(id === slowId ? 2_500 : 0).then(() => inner.apply(batch)),
  });
  const [leader, follower] = await w.nodes((id) => ({ stateMachine: machine(id) }));
  slowId = leader.id;
  for (let i = 0; i < 50; i++) await w.all<unknown>([follower.propose(1), w.sleep(200)]);
  assert.equal(leads(leader), false);
});

program("a large command on a link with bytesPerMs takes its time, and deposes nobody", async (w) => {
  const leader = (await w.three()).find(({ isLeader }) => isLeader)!;
  await w.clock.advance(2_000);
  const { term } = leader.node.status();
  w.network.set({ bytesPerMs: 100 });
  await w.takes(3_000, 9_000, () => leader.dispatch("x".repeat(300_000)));
  assert.deepEqual([leader.isLeader, leader.node.status().term], [true, term]);
});

program("on a transport other than TCP, every election waits for electionMs", async (w) => {
  const nodes = [await w.node(1), await w.node(2), await w.node(3)];
  await w.until(() => nodes.some(leads));
  between(w.clock.now(), 1_000, 2_500);
  await w.clock.advance(2_000);
  const leader = nodes.find(leads)!;
  const closedAt = w.clock.now();
  await w.wait(leader.close({ transferLeadership: false }));
  await w.until(() => nodes.some((node) => node !== leader && leads(node)));
  between(w.clock.now() - closedAt, 900, 2_500);
});
