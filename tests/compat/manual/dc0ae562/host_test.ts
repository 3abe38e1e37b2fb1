// What start-host.md of 0.13.0 added: forwarding, the file storage, and the checks of storages and machines.
import assert from "node:assert/strict";
import fs from "node:fs";
import * as E from "fp-ts/lib/Either.js";
import { openFileStorage } from "../../../../effects/host/file/mod.ts";
import { checkStorage, type HostMachine, type HostStorage, memoryHostStorage } from "../../../../effects/host/mod.ts";
import { checkLog, checkMachine, recordLog } from "../../../../effects/replay/message_log/mod.ts";
import { Hosts, LIST, program } from "./world.ts";

program("with forward, any member waits for a leader, keeps its commands in order, and reads", async (w) => {
  const hosts = await Promise.all([1, 2, 3].map((id) => w.start(id, { forward: true })));
  const expected: string[] = [];
  for (const host of hosts) {
    const commands = [`${host.id}a`, `${host.id}b`];
    for (const request of commands.map((command) => host.propose(command))) await w.right(request);
    expected.push(...commands);
    assert.deepEqual(host.state, expected);
    assert.deepEqual(await w.right(hosts[host.id % 3].read()), expected);
  }
});

program("a forwarded request survives a transfer and an election, but a change is not forwarded", async (w) => {
  const [first, second, third] = await w.elect({ forward: true });
  void first.transferLeadership(second.id);
  await w.right(third.propose("transfer"));
  assert.deepEqual(await w.failure(third.changeMembers({ addLearners: [4] })), ["NotLeader", false, second.id]);
  w.isolated.add(second.id);
  await w.right(third.propose("election"));
  assert.deepEqual(third.state, ["transfer", "election"]);
});

program("under a leader without forward, requests fail with NotLeader", async (w) => {
  const [leader, follower] = await w.elect();
  await w.clock.waitFor(follower.close());
  const upgraded = await w.start(follower.id, { forward: true });
  for (const request of [upgraded.propose(1), upgraded.read()]) {
    assert.deepEqual(await w.failure(request), ["NotLeader", false, leader.id]);
  }
});

program("the file storage is locked, drops a torn write, and refuses a wrong checksum", async () => {
  const directory = Deno.makeTempDirSync();
  const path = `${directory}/node`;
  const write = { hardState: { term: 7, vote: 1, commit: 0, owner: "id 1, voters 1" }, snapshot: null, entries: [] };
  const read = async (): Promise<unknown> => {
    const storage = await openFileStorage(path, { isNew: false });
    return await Promise.resolve(storage.read()).finally(storage.close);
  };
  try {
    await assert.rejects(read(), /missing/);
    const storage = { ...await openFileStorage(path, { isNew: true }) };
    await storage.write(write);
    await assert.rejects(read(), /in use/);
    await storage.close();
    await assert.rejects(openFileStorage(path, { isNew: true }), /exists/);
    fs.appendFileSync(path, '{"lineCrc32":"');
    assert.deepEqual(await read(), [write]);
    fs.writeFileSync(path, fs.readFileSync(path, "utf8").replace('"term":7', '"term":8'));
    await assert.rejects(read(), /damaged/);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});

program("checkStorage finds a limit on the size of a write only with large", async () => {
  const storages: Record<string, HostStorage> = {};
  const open = (name: string, { isNew }: { readonly isNew: boolean }): HostStorage => {
    if (isNew) storages[name] = memoryHostStorage();
    const { read, write } = storages[name];
    return { read, write: (one) => JSON.stringify(one).length > 1e6 ? Promise.reject(new Error("limit")) : write(one) };
  };
  await checkStorage(open, { sequences: 1 });
  await assert.rejects(checkStorage(open, { sequences: 1, large: true }), /limit/);
});

program("checkMachine takes commands or a log, and finds a clock unless the view omits it", async (w) => {
  const { lines, step } = recordLog({ numbered: true, now: () => w.clock.now() });
  const [leader] = await w.elect({ step });
  for (const command of ["a", "b"]) await w.right(leader.propose(command));
  await w.right(leader.takeSnapshot());
  const { commands, snapshots, state } = checkMachine(LIST, { log: lines });
  assert.deepEqual([commands, snapshots, state], [2, 1, ["a", "b"]]);

  const stamping: HostMachine<{ sum: number; at: number }, number, null> = {
    initial: { sum: 0, at: 0 },
    apply: ({ sum }, by) => [{ sum: sum + by, at: Date.now() }, null],
  };
  assert.throws(() => checkMachine(stamping, { commands: [1, 2] }));
  assert.equal(checkMachine(stamping, { commands: [1, 2], view: ({ sum }) => sum }).state.sum, 3);
});

program("tests share a numbered log if each announces itself", async () => {
  const lines: string[] = [];
  for (const name of ["first", "second"]) {
    await using w = new Hosts();
    lines.push(`raftfold: test ${name}`);
    const { step } = recordLog({ numbered: true, now: () => w.clock.now(), write: (line) => lines.push(line) });
    await w.right((await w.elect({ step }))[0].propose(name));
  }
  const report = checkLog(lines);
  assert.equal(E.isRight(report) && report.right.verdict, "passed");
});
