// The two programs of the quickstart, with their default data directories. Each process starts before the next.
import assert from "node:assert/strict";
import * as raft from "@raftfold/raftfold";
import { addresses, tlsOf } from "../environment.ts";

const reducer = (todos: string[], action: { add: string }) => {
  if (action.add === "") throw new Error("A todo needs a title.");
  return [...todos, action.add];
};
const startStore = (id: number) => raft.replicate({ id, cluster: addresses.slice(0, 3), tls: tlsOf(id) }, reducer, []);
const fences: number[] = [];
let leader = 0;
let started = Promise.withResolvers<void>();
const startJob = (id: number) =>
  raft.runOnLeader({ id, cluster: addresses.slice(3, 6), tls: tlsOf(id) }, (_signal: AbortSignal, fence: number) => {
    fences.push(fence);
    leader = id;
    started.resolve();
  });
const stores: raft.ReplicatedStore<string[], { add: string }>[] = [];
const jobs: raft.ClusterMember[] = [];
for (const id of [1, 2, 3]) {
  const [store, job] = await Promise.all([startStore(id), startJob(id)]);
  stores.push(store);
  jobs.push(job);
}

const changed = new Promise((resolve) => stores[1].subscribe((todos) => todos.length > 0 && resolve(todos)));
assert.deepEqual(await stores[0].dispatch({ add: "hello" }), ["hello"]);
assert.deepEqual(await changed, ["hello"]);
await assert.rejects(stores[1].dispatch({ add: "" }), raft.StoreError);
await stores[2].close();
stores[2] = await startStore(3);
assert.deepEqual(await stores[2].read(), ["hello"]);

await started.promise;
const fenceBefore = fences[fences.length - 1];
started = Promise.withResolvers();
await jobs[leader - 1].close();
await started.promise;
// On a busy machine the lease can lapse, and the job then restarts with the same fence.
assert.deepEqual(fences, fences.toSorted((a, b) => a - b));
assert.ok(fences[fences.length - 1] > fenceBefore);
await Promise.all([...stores, ...jobs].map((member) => member.close()));

// A unit test of a reducer, on an in-memory network.
const transport = raft.memoryNetwork(raft.systemClock, raft.systemRandom).transport("node 1");
await using alone = await raft.replicate(
  { id: 1, cluster: ["node 1"], storage: raft.memoryStorage(), transport },
  reducer,
  [],
);
assert.deepEqual(await alone.dispatch({ add: "test" }), ["test"]);
