// The quickstart's job and web application. The processes number themselves if their certificates allow it.
import assert from "node:assert/strict";
import { replicate, runOnLeader, StoreError } from "@raftfold/raftfold";
import { addresses, certificates, tlsOf } from "../environment.ts";

type State = { todos: { id: string; title: string }[]; done?: string[] };

function reducer(state: State, { title }: { title: string }): State {
  if (state.todos.some((todo) => todo.title === title)) throw new Error("That todo exists.");
  return { ...state, todos: [...state.todos, { id: crypto.randomUUID(), title }] };
}

const cluster = addresses.slice(0, 3);
const startAll = (release: { appVersion?: number; migrate?: (old: State, from: number) => State }) =>
  Promise.all([1, 2, 3].map((id) => {
    const options = { cluster, tls: tlsOf(id), ...release };
    const place = certificates === "per-node" ? { id } : { address: cluster[id - 1] };
    return replicate({ ...options, ...place }, reducer, { todos: [] });
  }));
const fence = Promise.withResolvers<number>();
const jobs = await Promise.all([1, 2, 3].map((id) =>
  runOnLeader(
    { id, cluster: addresses.slice(3, 6), tls: tlsOf(id), closeOnSignal: true },
    (_, value) => fence.resolve(value),
  )
));

let stores = await startAll({});
const once = { idempotencyKey: "request 1", result: (state: State) => state.todos.at(-1) };
const todo = await stores[0].dispatch({ title: "milk" }, once);
assert.deepEqual(await stores[1].dispatch({ title: "milk" }, once), todo);
await assert.rejects(
  stores[2].dispatch({ title: "milk" }),
  (error) => error instanceof StoreError && error.reason === "ReducerThrew",
);
await Promise.all(stores.map((store) => store.close()));
stores = await startAll({ appVersion: 1, migrate: (old, from) => from < 1 ? { ...old, done: [] } : old });
assert.deepEqual(await stores[2].read(), { todos: [todo], done: [] });

assert(await fence.promise > Date.UTC(2020, 0), `The fence is ${await fence.promise}.`);
assert.equal(typeof jobs[0].isLeader, "boolean");
await Promise.all([...stores, ...jobs].map((member) => member.close()));
