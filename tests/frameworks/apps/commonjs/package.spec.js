const { once } = require("node:events");
const { mkdtempSync } = require("node:fs");
const { isBuiltin } = require("node:module");
const { createServer } = require("node:net");
const { replicate, runOnLeader } = require("@raftfold/raftfold");
const manifest = require("@raftfold/raftfold/package.json");

const alone = () => ({ id: 1, cluster: ["127.0.0.1:0"], dataDir: `${mkdtempSync("data-")}/new` });
const entries = Object.keys(manifest.exports)
  .filter((entry) => isBuiltin("node:sqlite") || !/^\.\/(kv|sqlite)/.test(entry));

test.each(entries)("%s loads", (entry) => {
  expect(Object.keys(require(entry.replace(".", manifest.name)))).not.toEqual([]);
});

test("a store creates its directory, and keeps its state across a restart", async () => {
  const options = alone();
  for (const expected of [["a"], ["a", "a"]]) {
    const store = await replicate(options, (list, item) => structuredClone([...list, item]), []);
    expect(await store.dispatch("a").finally(() => store.close())).toEqual(expected);
  }
});

test("a job runs with a monitor, whose module loads lazily", async () => {
  let member;
  const fence = await new Promise((resolve, reject) => {
    member = runOnLeader({ ...alone(), monitor: "127.0.0.1:0" }, (_, fence) => resolve(fence)).catch(reject);
  });
  await (await member).close();
  expect(fence).toBeGreaterThan(0);
});

test("a release can be simulated", async () => {
  const { simulateReleases } = require("@raftfold/raftfold/sim");
  const release = { initialState: 0, reducer: (sum, add) => sum + add, action: () => 1, invariant: (sum) => sum < 3 };
  await expect(simulateReleases([release], { seeds: 1 })).rejects.toThrow(/invariant/);
});

test("a monitor whose port is busy fails the start, and does not try again", async () => {
  const taken = createServer().listen(0, "127.0.0.1").unref();
  await once(taken, "listening");
  const log = jest.fn();
  const options = { ...alone(), monitor: `127.0.0.1:${taken.address().port}`, logger: { log } };
  await expect(runOnLeader(options, () => {})).rejects.toThrow(/Cannot listen/);
  expect(log.mock.calls.filter(([, message]) => message.includes("restarting"))).toEqual([]);
});
