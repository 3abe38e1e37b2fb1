// Single claims of 0.5.0's changelog, discovery.md, leadership.md and testing.md.
import assert from "node:assert/strict";
import { simulate } from "../../../../effects/testing/sim/mod.ts";
import * as raft from "../../../../mod.ts";
import {
  addressed,
  addressOf,
  counter,
  IDS,
  outcome,
  program,
  range,
  right,
  startFailure,
  type World,
} from "./world.ts";

program("a premature node of startNode stops until its directory is emptied", async (w) => {
  const start = async (id: number, size: number) => {
    const environment = { ...w.environment(id), address: addressOf(id) };
    const found = await raft.discoverCluster({ ...environment, peers: IDS.map(addressOf), expect: size });
    return await raft.startNode({ ...environment, ...found, stateMachine: counter() });
  };
  const old = await w.all(IDS.map((id) => start(id, 3)));
  right(await w.wait(old[0].propose(7)));
  await w.clock.advance(2_000);
  await w.all(old.map((node) => node.close()));
  for (const id of [2, 3]) w.disks.delete(id);
  const premature = [await w.node(2, { acceptJoins: true }), await w.node(3, { acceptJoins: true })];
  right(await w.wait(premature[0].barrier()));
  await w.own(start(1, 3));
  for (const { stopped } of premature) assert.notEqual((await w.wait(stopped, 20_000)).type, "Closed");
  await startFailure(w.node(2, { acceptJoins: true }));
  assert.doesNotMatch(w.disks.get(2)!.list("data").join(), /\.premature-/);
});

program("two clusters with writes raise the alarm OtherCluster", async (w) => {
  const alone = await w.store(1, undefined, addressed(1), 1);
  await w.wait(alone.dispatch("old").then(() => alone.close()));
  for (const id of [2, 3]) await w.store(id, undefined, addressed(id));
  await w.wait(w.stores[2].dispatch("other"));
  await w.store(1, undefined, addressed(1));
  await w.until(() => w.errors().some((text) => text.includes("OtherCluster")));
});

/** Restores a backup of `node` onto a new disk of process `id` of three. */
async function restoreOnto(w: World, node: raft.ClusterMember["node"], id: number): Promise<void> {
  const file = right(await w.wait(node.backup()));
  const [bytes, shelf] = [new Uint8Array(file.size), raft.memoryDisk()];
  file.read(bytes, 0);
  file.close();
  shelf.open("backup", { create: true }).write(bytes, 0);
  w.disks.delete(id);
  const member = { id, members: new Map(IDS.map((id) => [id, addressOf(id)])), random: w.random() };
  right(
    await w.wait(
      raft.restoreBackup(right(raft.openBackup(shelf, "backup", w.clock)), w.environment(id).storage, member)(),
    ),
  );
}

program("a restore drill at a member's address neither stops nor joins the original cluster", async (w) => {
  const [first, second, third] = await w.three(undefined, addressed);
  await w.clock.advance(3_000);
  await w.wait(third.close());
  await restoreOnto(w, first.node, 3);
  const drill = await w.store(3, undefined, addressed(3));
  await w.clock.advance(8_000);
  assert.deepEqual(await w.wait(second.dispatch("live")), ["live"]);
  await w.clock.advance(8_000);
  assert.deepEqual([drill.state, first.state, first.node.id, first.node.status().epoch], [[], ["live"], 1, 0]);
});

program("members that were restored from different backups form no cluster", async (w) => {
  const source = await w.single();
  for (const id of [2, 3]) {
    right(await w.wait(source.propose(1)));
    await restoreOnto(w, source, id);
  }
  await w.wait(source.close());
  await w.node(2);
  assert.notEqual(outcome(await w.wait((await w.node(3)).barrier({ timeoutMs: 10_000 }))), "Right");
});

program("a follower's writes and reads do not wait for the leader's disk", async (w) => {
  let slowId = 0;
  for (const id of IDS) w.disks.set(id, raft.memoryDisk({ onSync: () => w.sleep(id === slowId ? 900 : 0) }));
  const [leader, follower] = await w.nodes();
  slowId = leader.id;
  assert.equal(right(await w.takes(0, 300, () => follower.propose(1))), 1);
  assert.equal(right(await w.takes(0, 300, () => follower.read(null))), 1);
});

program("with writers in every process, a dispatch costs about one log entry", async (w) => {
  const stores = await w.three();
  await w.clock.advance(2_000);
  const { last } = stores[0].node.status();
  await w.all(stores.map(async (store) => {
    for (const n of range(40)) await store.dispatch(`${n}`);
  }));
  assert.equal((await w.wait(stores[0].read())).length, 120);
  const entries = stores[0].node.status().last - last;
  assert(entries < 150, `120 actions took ${entries} entries.`);
});

Deno.test("0.5.0: simulate adds the lasting phase only on request, and a correct machine passes it", async () => {
  const app = { machine: counter, command: () => 1, query: () => null };
  const options = { seeds: 1, faults: "calm", seconds: 1, nodes: 3, clients: 1 } as const;
  const answered = async (lasting?: boolean) => (await simulate(app, { ...options, lasting })).requests.answered;
  const [byDefault, without, withPhase] = [await answered(), await answered(false), await answered(true)];
  assert.equal(byDefault, without);
  assert(withPhase > without, `${withPhase} requests with the phase, and ${without} without.`);
});
