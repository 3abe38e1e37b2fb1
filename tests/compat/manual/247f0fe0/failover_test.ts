// What leadership.md and reducer.md of 0.5.0 say about elections without the timer.
import assert from "node:assert/strict";
import { createCluster } from "../../../../effects/testing/cluster/mod.ts";
import { type Machine, program } from "./machine.ts";
import { between, type Counter, type CounterSettings, idle, IDS, leads, right } from "./world.ts";

const ELECTION_MS = 3_000;
const PROMISE_MS = ELECTION_MS - 100;

/** "At once" includes redialing, and a step of the clock for each message. */
const AT_ONCE = [0, 900] as const;
const AFTER_PROMISE = [PROMISE_MS - 150, PROMISE_MS + 600] as const;

/** One split vote may add a timeout. */
const AFTER_TIMER = [ELECTION_MS - 200, 4 * ELECTION_MS] as const;

async function start(
  m: Machine,
  settings: (id: number) => CounterSettings = () => ({}),
  ids = IDS,
): Promise<Counter[]> {
  const nodes: Counter[] = [];
  for (const id of ids) nodes.push(await m.node(id, { electionMs: ELECTION_MS, ...settings(id) }));
  return nodes;
}

/** Requires that one of `nodes` is elected within the bounds, and returns it once all have its entries. */
async function elected(m: Machine, nodes: readonly Counter[], [min, max]: readonly [number, number]): Promise<Counter> {
  const since = m.clock.now();
  await m.until(() => nodes.some(leads), max);
  between(m.clock.now() - since, min, max);
  const leader = nodes.find(leads)!;
  right(await m.wait(leader.propose(1)));
  await m.pass(1_500);
  return leader;
}

/** Closes the connections of `victim` without a transfer, and returns the other nodes. */
async function kill(m: Machine, victim: Counter, nodes: readonly Counter[]): Promise<Counter[]> {
  await m.wait(victim.close({ transferLeadership: false }));
  return nodes.filter((node) => node !== victim);
}

program("a cluster elects at once when it starts, restarts or loses its leader, the lowest id first", async (m) => {
  for (let starts = 0; starts < 2; starts++) {
    const nodes = await start(m);
    const rest = await kill(m, await elected(m, nodes, AT_ONCE), nodes);
    assert.equal((await elected(m, rest, [0, 300])).id, rest[0].id);
    await m.all(rest.map((node) => node.close({ transferLeadership: false })));
  }
});

program("after a killed leader, the highest priority goes first", async (m) => {
  const nodes = await start(m, (id) => ({ leaderPriority: id }));
  const rest = await kill(m, await elected(m, nodes, AT_ONCE), nodes);
  assert.equal((await elected(m, rest, AT_ONCE)).id, rest[1].id);
});

program("a restarted leader leaves the early start to the others", async (m) => {
  const nodes = await start(m);
  const { id } = await elected(m, nodes, AT_ONCE);
  await m.all(nodes.map((node) => node.close({ transferLeadership: false })));
  assert.notEqual((await elected(m, await start(m), AT_ONCE)).id, id);
});

program("a follower that exits and returns deposes nobody", async (m) => {
  const nodes = await start(m);
  const leader = await elected(m, nodes, AT_ONCE);
  const { term } = leader.status();
  const follower = nodes.find((node) => node !== leader)!;
  await kill(m, follower, nodes);
  const [returned] = await start(m, undefined, [follower.id]);
  right(await m.wait(returned.propose(1)));
  assert.deepEqual([leads(leader), returned.status().term], [true, term]);
});

program("a start with a missing member waits for the timer", async (m) => {
  await elected(m, await start(m, undefined, [1, 2]), AFTER_TIMER);
});

program("with fastFailover: false, a start and a failover wait for the timer", async (m) => {
  const nodes = await start(m, () => ({ fastFailover: false }));
  await elected(m, await kill(m, await elected(m, nodes, AFTER_TIMER), nodes), AFTER_TIMER);
});

program("with leaseReads, a failover and a restart wait until the promises end", async (m) => {
  const nodes = await start(m, () => ({ leaseReads: true }));
  right(await m.wait((await elected(m, nodes, AT_ONCE)).read(null))); // begins to use the lease
  await m.pass(100);
  await m.all(nodes.map((node) => node.close({ transferLeadership: false })));
  const restarted = await start(m, () => ({ leaseReads: true }));
  await elected(m, await kill(m, await elected(m, restarted, AFTER_PROMISE), restarted), AFTER_PROMISE);
});

for (const hasEnded of [false, true]) {
  program(
    `a failover ${hasEnded ? "after leader work is immediate" : "during leader work waits for the promises"}`,
    async (m) => {
      const nodes = await start(m);
      const leader = await elected(m, nodes, AT_ONCE);
      void leader.whileLeader((signal) =>
        hasEnded ? m.sleep(100) : new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve()))
      );
      await m.pass(hasEnded ? 2 * ELECTION_MS : 500);
      await elected(m, await kill(m, leader, nodes), hasEnded ? AT_ONCE : AFTER_PROMISE);
    },
  );
}

program("the only member of startNode waits 300 ms at its first start, and not at a restart", async (m) => {
  for (const bounds of [[250, 550], [0, 200]] as const) {
    const node = await m.node(1, { electionMs: ELECTION_MS }, 1);
    await elected(m, [node], bounds);
    await m.wait(node.close());
  }
});

for (const size of [1, 3]) {
  for (const fastFailover of [undefined, false]) {
    program(`the first run of a job in a cluster of ${size}, with fastFailover: ${fastFailover}`, async (m) => {
      const options = { electionMs: ELECTION_MS, fastFailover, transport: undefined };
      for (const id of IDS.slice(0, size)) await m.store(id, idle, options, size);
      const since = m.clock.now();
      const [min, max] = fastFailover === false ? AFTER_TIMER : AT_ONCE;
      between((await m.run(1, max)).startedAt - since, min, max);
    });
  }
}

Deno.test("0.5.0: the reducer elects without a tick if a majority reports the leader's connection closed", () => {
  const status = { type: "PeerStatus", peer: 1, healthy: false, priority: 0, promiseMs: 0 } as const;
  const closed = { ...status, connected: false };
  const raft = { preVote: true, checkQuorum: true };
  assert.equal(createCluster(3, { raft }).elect(1).step(3, closed).settle().leader(), 1);
  const successor = (options: object, report: typeof status) =>
    createCluster(3, { raft: { ...raft, ...options } }).elect(1).crash(1).step(3, report).step(2, report).settle()
      .leader();
  assert.equal(successor({}, closed), 2);
  assert.throws(() => successor({}, status), /no leader/);
  for (const options of [{ preVote: false }, { checkQuorum: false }, { readOnlyOption: "leaseBased" }]) {
    assert.throws(() => successor(options, closed), /no leader/, JSON.stringify(options));
  }
});
