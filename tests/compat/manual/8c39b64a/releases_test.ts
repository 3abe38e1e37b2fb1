// What containers.md, replicate.md and status.md of 0.7.0 say about bad releases, scaling down and waiting processes.
import assert from "node:assert/strict";
import { simulateReleases } from "../../../../effects/testing/sim/mod.ts";
import {
  between,
  EVENTUALLY_MS,
  fail,
  idle,
  IDS,
  machineProgram,
  type Options,
  othersThan,
  program,
  range,
} from "./world.ts";

for (const count of [3, 4]) {
  program(`${count} new processes that vanish within 30 s cost neither the state nor the job`, async (w) => {
    await w.found();
    const added = range(count, 4);
    for (const store of await w.all(added.map((pod) => w.startingPod(pod)))) await w.own(store);
    await w.clock.advance(10_000);
    for (const pod of added) w.lose(pod);
    await w.untilVoters(IDS);
    assert.deepEqual(await w.wait(w.stores[1].dispatch("new")), ["old", "new"]);
    await w.until(() => w.running.length === 1 && IDS.includes(w.running[0]));
  });
}

program("all processes but one may close at once", async (w) => {
  await w.found();
  await w.pods([4, 5]);
  await w.takes(0, 15_500, () => Promise.all(range(4).map((pod) => w.stores[pod].close())));
  await w.untilVoters([5]);
  assert.deepEqual(await w.wait(w.stores[5].dispatch("new")), ["old", "new"]);
  await w.until(() => w.running.join() === "5");
});

program("a process may close beside a voter that has been dead for ten seconds", async (w) => {
  await w.found();
  const [evicted] = w.running;
  const [dead, survivor] = othersThan(evicted);
  w.lose(dead);
  await w.clock.advance(12_000);
  await w.stop(evicted);
  await w.until(() => w.running.join() === `${survivor}`, EVENTUALLY_MS);
  assert.deepEqual(await w.wait(w.stores[survivor].dispatch("new")), ["old", "new"]);
});

program("the previous release can return after a release whose migrate throws", async (w) => {
  await w.three(idle);
  await w.wait(w.stores[1].dispatch("old"));
  for (const release of [{ appVersion: 1, migrate: fail }, {}] satisfies Options[]) {
    for (const id of IDS) {
      await w.wait(w.stores[id].close());
      await w.store(id, idle, release);
      await w.clock.advance(5_000);
    }
    assert.equal(w.stores[1].node.status().appVersion ?? 0, 0);
  }
  assert.deepEqual(await w.wait(w.stores[1].dispatch("new")), ["old", "new"]);
});

machineProgram("a process whose migrate throws fails /ready and status", async (m) => {
  const old = await m.store(1, idle, {}, 1);
  await m.wait(old.dispatch("old"));
  await m.wait(old.close());
  await m.store(1, idle, { appVersion: 1, migrate: fail, monitor: m.http(1) }, 1);
  await m.pass(3_000);
  await m.eventually(() => m.exits(1, "status", m.http(1)));
  assert.deepEqual(await m.statuses(1, ["/ready"]), [503]);
});

machineProgram("status has a column for appVersion while the members differ in it", async (m) => {
  await m.three(idle, (id) => ({ monitor: m.http(id) }));
  await m.eventually(async () => assert.doesNotMatch(await m.exits(0, "status", m.http(1)), /APP VERSION/));
  await m.wait(m.stores[3].close());
  await m.store(3, idle, { appVersion: 1, migrate: (state) => state, monitor: m.http(3) });
  await m.eventually(async () => assert.match(await m.exits(0, "status", m.http(1)), /APP VERSION/));
});

machineProgram("a process that waits in discovery serves the page, and is not ready", async (m) => {
  const start = (id: number) => m.starting(id, idle, { id: undefined, address: m.peer(id), monitor: m.http(id) }, 2);
  const waiting = start(1);
  await m.eventually(async () => assert.deepEqual(await m.statuses(1, ["/ready"]), [503]));
  const { headers } = await m.get(1, "/", { headers: { accept: "text/html" } });
  for (const store of await m.all([waiting, start(2)])) await m.own(store);
  assert.match(headers.get("content-type") ?? "", /^text\/html/);
});

Deno.test("0.7.0: simulatedStartTime gives a reducer a simulated Date", async () => {
  const simulatedStartTime = new Date("2001-01-01");
  const seen: number[] = [];
  const release = { initialState: 0, action: () => null, reducer: () => seen.push(Date.now(), new Date().getTime()) };
  await simulateReleases([release], { seeds: 1, faults: 0, simulatedStartTime });
  assert(new Set(seen).size > 1, `The date stays at ${seen[0]}.`);
  for (const date of seen) between(date - simulatedStartTime.getTime(), 0, 3_600_000);
});
