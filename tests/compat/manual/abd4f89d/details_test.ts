// What 0.8.0 added to replicate.md, leadership.md, containers.md and monitoring.md.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import * as raft from "../../../../mod.ts";
import { between, fail, idle, IDS, machineProgram, type Options, program, startFailure } from "./world.ts";

const LONG: Options = { electionMs: 10_000, heartbeatMs: 500 };

program("with a long timeout, a silence of less than half of it causes no abort or move", async (w) => {
  await w.three(idle, () => LONG);
  await w.run(1);
  await w.clock.advance(30_000);
  const [run, count] = [w.runs.at(-1)!, w.runs.length];
  w.isolate(run.id);
  await w.clock.advance(4_000);
  w.network.healAll();
  await w.clock.advance(20_000);
  assert.deepEqual([run.signal.aborted, w.runs.length], [false, count]);
});

program("with a long timeout, a dead leader is replaced after one to two timeouts", async (w) => {
  await w.three(idle, () => LONG);
  await w.run(1);
  await w.clock.advance(30_000);
  const [{ id }, diedAt] = [w.runs.at(-1)!, w.clock.now()];
  w.isolate(id);
  between((await w.run(w.runs.length + 1, 60_000)).startedAt - diedAt, 9_000, 21_000);
});

machineProgram("a step whose own block let the lease lapse is saved", async (m) => {
  m.slowDown();
  const saved = Promise.withResolvers<readonly string[]>();
  let isFirst = true;
  await m.store(
    1,
    ({ store }) => {
      if (!isFirst) return;
      isFirst = false;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_200);
      return store.dispatch("step").then(saved.resolve, saved.reject);
    },
    { clock: raft.systemClock, storage: raft.memoryStorage() },
    1,
  );
  assert.deepEqual(await m.wait(saved.promise), ["step"]);
});

program("a reducer sees the async context of its dispatch, and a subscriber that of subscribe", async (w) => {
  const user = new AsyncLocalStorage<string>();
  const store = await w.own(raft.replicate(w.member(1, 1), (list: string[]) => [...list, `${user.getStore()}`], []));
  const subscribers = new Set<string | undefined>();
  user.run("subscriber", () => store.subscribe(() => void subscribers.add(user.getStore())));
  await w.all(["ann", "bob"].map((name) => user.run(name, () => store.dispatch(undefined))));
  assert.deepEqual([await w.wait(store.read()), [...subscribers]], [["ann", "bob"], ["subscriber"]]);
});

program("a logger without log fails the start", async (w) => {
  await w.wait(startFailure(w.starting(1, idle, { logger: {} as raft.Logger }, 1)));
});

program("a release that cannot read the state never gets the majority of established processes", async (w) => {
  const [first] = await w.found();
  const broken = [4, 5, 6];
  for (const pod of broken) await w.own(w.startingPod(pod, { appVersion: 1, migrate: fail }));
  await w.clock.advance(45_000);
  for (const pod of broken) w.lose(pod);
  await w.clock.advance(15_000);
  assert.deepEqual(await w.wait(first.read()), ["old"]);
});

machineProgram("/live needs neither a token nor a quorum", async (m) => {
  await m.store(1, idle, { monitor: { listen: m.http(1), token: "a secret of sufficient length" } });
  assert.deepEqual(await m.statuses(1, ["/live", "/status"]), [200, 401]);
  assert.equal((await m.get(1, "/live", { method: "HEAD" })).status, 200);
});

machineProgram("doctor accepts URLs", async (m) => {
  await m.three(idle, (id) => ({ monitor: m.http(id) }));
  await m.eventually(() => m.exits(0, "doctor", ...IDS.map((id) => `http://${m.http(id)}`)));
});
