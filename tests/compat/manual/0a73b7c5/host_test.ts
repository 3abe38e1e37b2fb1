// What start-host.md and own-host.md of 0.12.0 promise.
import assert from "node:assert/strict";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { checkStorage, type HostStorage, type HostWrite, memoryHostStorage } from "../../../../effects/host/mod.ts";
import { LIST, type Options, program } from "./world.ts";

program("the leader proposes and reads, and a follower names it", async (w) => {
  const [leader, follower] = await w.elect();
  assert.equal(await w.right(leader.propose({ a: 1, b: undefined })), leader.node.applied);
  assert.deepEqual(await w.right(leader.read()), [{ a: 1 }]);
  assert.deepEqual(await w.right(follower.waitForLeader()), { id: leader.id, term: leader.node.term });
  const requests = [
    follower.propose(1),
    follower.read(),
    follower.changeMembers({ addLearners: [4] }),
    follower.transferLeadership(follower.id),
  ];
  for (const request of requests) assert.deepEqual(await w.failure(request), ["NotLeader", false, leader.id]);
  await w.clock.advance(200);
  assert.deepEqual([follower.state, LIST.initial], [[{ a: 1 }], []]);
});

program("a command that JSON would change is refused, and so is removing every voter", async (w) => {
  const [leader] = await w.elect();
  const requests = [
    ...[new Map(), { at: new Date(0) }, [NaN]].map((one) => leader.propose(one)),
    leader.changeMembers({ remove: [1, 2, 3] }),
  ];
  for (const request of requests) assert.deepEqual(await w.failure(request), ["InvalidRequest", false, leader.id]);
});

program("a start is refused for an invalid or unknown option, and for another owner", async (w) => {
  const refused = [{ id: 0 }, { tickMs: -1 }, { snapshotevery: 1 }, { raft: { stepDownOnRemoval: false } }];
  for (const options of refused) {
    await assert.rejects(w.start(1, { ...options, storage: memoryHostStorage() } as Options));
  }
  const [leader] = await w.elect();
  await w.clock.waitFor(leader.close());
  for (const options of [{ id: 9 }, { voters: [1, 2] }]) await assert.rejects(w.start(leader.id, options));
  await w.start(leader.id, { voters: [3, 1, 2] });
});

program("a timeout and an abort end only the wait, and a later leader replaces the entry", async (w) => {
  const [leader] = await w.elect();
  w.isolated.add(leader.id);
  const abort = new AbortController();
  const timed = leader.propose("timed", { timeoutMs: 50 });
  const aborted = leader.propose("aborted", { signal: abort.signal });
  const patient = leader.propose("patient", { timeoutMs: Infinity });
  assert.deepEqual(await w.failure(timed), ["Timeout", true, leader.id]);
  abort.abort();
  assert.deepEqual(await w.failure(aborted), ["Aborted", true, leader.id]);
  await w.clock.advance(10_000);
  w.isolated.clear();
  assert.deepEqual((await w.failure(patient)).slice(0, 2), ["Replaced", false]);
});

program("a learner joins through a snapshot, is promoted, and takes over", async (w) => {
  const [leader, follower] = await w.elect({ snapshotEvery: 2 });
  for (let i = 0; i < 9; i++) await w.right(leader.propose(i));
  const joiner = await w.start(4);
  for (const _ of ["once", "again"]) {
    assert.deepEqual((await w.right(leader.changeMembers({ addLearners: [4] }))).learners, [4]);
  }
  await w.clock.advance(1_000);
  assert.deepEqual(joiner.state, leader.state);
  const { learners, voters } = await w.right(leader.changeMembers({ addVoters: [4], addLearners: [follower.id] }));
  assert.deepEqual([voters, learners], [[1, 2, 3, 4].filter((id) => id !== follower.id), [follower.id]]);
  const { term } = leader.node;
  assert.deepEqual(await w.right(leader.transferLeadership(4)), { id: 4, term: term + 1 });
});

program(
  "a host closes its storage, reports that it has no leader, and restarts from its snapshot and log",
  async (w) => {
    const disk = memoryHostStorage();
    const [writes, leaders]: [HostWrite[], unknown[]] = [[], []];
    let closings = 0;
    const storage: HostStorage = {
      read: () => disk.read(),
      write: (write) => (writes.push(write), disk.write(write)),
      close: () => void closings++,
    };
    const [host] = await w.elect({
      voters: [1],
      storage,
      onLeaderChange: (leader) => leaders.push(O.toNullable(leader)),
    });
    const index = await w.right(host.propose("a"));
    assert.equal(await w.right(host.takeSnapshot()), index);
    await w.right(host.propose("b"));
    await w.clock.waitFor(host[Symbol.asyncDispose]());
    await host.stopped;
    assert.deepEqual([closings, leaders, host.leader], [1, [{ id: 1, term: 1 }, null], O.none]);
    assert.deepEqual(await w.failure(host.propose("c")), ["Stopped", false, undefined]);
    assert.deepEqual(JSON.parse(JSON.stringify(writes)), writes);
    assert.deepEqual(Object.keys(writes[0].hardState).sort(), ["commit", "owner", "term", "vote"]);
    const [again] = await w.elect({ voters: [1], storage });
    assert.deepEqual(await w.right(again.read()), ["a", "b"]);
  },
);

program("a machine that throws stops the host at that entry, until the code is fixed", async (w) => {
  const [host] = await w.elect({ voters: [1] });
  void host.propose("throw");
  await assert.rejects(w.clock.waitFor(host.stopped), /a bug in apply/);
  const [fixed] = await w.elect({
    voters: [1],
    machine: { initial: [], apply: (list, command) => [[...list, command], 0] },
  });
  assert.deepEqual(await w.right(fixed.read()), ["throw"]);
});

program("a state that JSON would change stops the host at a snapshot, unless it has a codec", async (w) => {
  const machine: typeof LIST = { initial: [], apply: (list) => [[...list, new Date(5)], 0] };
  const [host] = await w.elect({ voters: [1], machine, snapshotEvery: 1 });
  void host.propose(1);
  await assert.rejects(w.clock.waitFor(host.stopped), /stateCodec/);
  const stateCodec: typeof LIST["stateCodec"] = {
    encode: (dates) => new TextEncoder().encode(JSON.stringify(dates.map(Number))),
    decode: (bytes) => E.right(JSON.parse(new TextDecoder().decode(bytes)).map((ms: number) => new Date(ms))),
  };
  for (const _ of ["from the log", "from a snapshot"]) {
    const [fixed] = await w.elect({ voters: [1], machine: { ...machine, stateCodec }, snapshotEvery: 1 });
    assert.deepEqual(await w.right(fixed.read()), [new Date(5)]);
    await w.clock.waitFor(fixed.close());
  }
});

program("hosts without a machine elect a leader, although send throws and rejects at first", async (w) => {
  let calls = 0;
  const send: Options["send"] = (to, message) => {
    if (++calls === 1) throw new Error("refused");
    if (calls === 2) return Promise.reject(new Error("refused"));
    return w.clock.after(1, () => w.running.get(to)?.receive(message));
  };
  const [leader, follower] = await w.elect({ machine: undefined, send });
  assert.deepEqual([leader.node.role, leader.state], ["leader", undefined]);
  const { checkQuorum, exchangeCommit, maxSizePerMsg, preVote } = leader.node.options;
  assert.deepEqual([preVote, checkQuorum, exchangeCommit, maxSizePerMsg], [true, true, true, 100_000]);
  assert.equal(follower.receive({ type: "TimeoutNow", from: leader.id, to: 9, term: 1 }), false);
});

program("checkStorage passes a correct storage, and rejects one that loses the vote", async () => {
  const check = (change: (write: HostWrite) => HostWrite): Promise<void> => {
    const storages = new Map<string, HostStorage>();
    return checkStorage((name, { isNew }) => {
      if (isNew) storages.set(name, memoryHostStorage());
      const storage = storages.get(name)!;
      return { read: () => storage.read(), write: (write) => storage.write(change(write)) };
    }, { seed: 2, sequences: 2, timeoutMs: 60_000 });
  };
  await check((write) => write);
  await assert.rejects(check((write) => ({ ...write, hardState: { ...write.hardState, vote: null } })), /vote/);
});
