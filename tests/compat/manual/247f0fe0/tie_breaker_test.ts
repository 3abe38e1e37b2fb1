// What two-servers.md of 0.5.0 says. A tie-breaker is a command, so these programs run in real time and wait for
// conditions instead of measuring. programs/247f0fe0 runs it with certificates.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { type Machine, occupy, program, spawn } from "./machine.ts";
import { assertRising, between, idle, IDS, type List, type Options, right } from "./world.ts";

const [TOKEN, READ_TOKEN] = ["a", "b"].map((letter) => letter.repeat(32));

const listOf = (m: Machine) => IDS.map((id) => m.peer(id)).join();
const flagsOf = (m: Machine) => ["--cluster", listOf(m), "--data", m.path(3)];

function server(m: Machine, id: number) {
  const environment = { clock: raft.systemClock, storage: undefined, transport: undefined };
  return { ...m.member(id), ...environment, dataDir: m.path(id), requestTimeoutMs: 60_000 };
}

const tieBreaker = (m: Machine, flags: readonly string[], env = {}) => spawn(m, ["tie-breaker", ...flags], env);

const tieBreakerOf = ({ node }: raft.ClusterMember) => node.status().members.find(({ tieBreaker }) => tieBreaker);

program("two servers and a tie-breaker survive the loss of any one, and finish a rollout", async (m) => {
  const tokens = ["--token-file", m.file("token", TOKEN), "--read-token-file", m.file("read", READ_TOKEN)];
  const tie = await tieBreaker(m, ["--id", "3", ...flagsOf(m), "--monitor", m.http(3), ...tokens]);
  const { ready, id, peer } = await tie.ready();
  assert.deepEqual([ready, id, peer], [true, 3, m.peer(3)]);
  const start = (id: number, more: Options = {}) =>
    m.store(id, idle, { ...server(m, id), monitor: { listen: m.http(id), token: TOKEN }, ...more });
  for (const id of [1, 2]) await start(id);
  await m.all([m.stores[1].dispatch("a"), m.stores[2].read()]);
  await m.eventually(async () => {
    const overview = JSON.parse(await m.exits(0, "status", m.http(3), "--json", ...tokens.slice(0, 2)));
    assert.deepEqual(IDS.filter((id) => overview.members[id - 1].tieBreaker), [3]);
    assert.equal(overview.failureTolerance, 1);
    assert.deepEqual(await m.statuses(3, ["/ready", "/health", "/leader", "/status"]), [200, 200, 503, 401]);
    const member = tieBreakerOf(m.stores[1]);
    assert.deepEqual([member?.id, member?.part, member?.appVersion], [3, "voter", undefined]);
  });
  assert.deepEqual(await m.statuses(3, ["/metrics", "/backup"], READ_TOKEN), [200, 403]);

  const release = { appVersion: 1, migrate: (old: List) => [...old, "migrated"] };
  for (const id of [1, 2]) {
    await m.wait(m.stores[id].close());
    await m.until(() => m.running[0] === 3 - id);
    if (id === 1) await m.wait(m.stores[2].dispatch("b"));
    await m.wait((await start(id, release)).read());
  }
  const state = ["a", "b", "migrated", "c"];
  assert.deepEqual(await m.wait(m.stores[2].dispatch("c")), state);
  assert.equal(m.stores[2].node.status().appVersion, 1);
  assertRising([...new Set(m.runs.map(({ fence }) => fence))]);
  await m.eventually(() => m.exits(0, "backup", m.path("backup"), "--http", m.http(3), ...tokens.slice(0, 2)));

  assert.equal(await m.wait(tie.close("SIGTERM")), 0);
  const levels = tie.printed.stderr.trim().split("\n").map((line) => JSON.parse(line).level);
  assert.deepEqual([levels.includes("info"), levels.includes("debug")], [true, false]);
  assert.deepEqual(await m.wait(m.stores[1].dispatch("d")), [...state, "d"]);
  await m.all([m.stores[1].close(), m.stores[2].close()]);

  // Both servers lose their disks. The tie-breaker's backup has the state, and so has its directory.
  await m.exits(
    0,
    "restore",
    m.path("backup"),
    "--new-cluster",
    "--id",
    "1",
    "--cluster",
    `1=${m.peer(1)}`,
    "--data",
    m.path("restored"),
  );
  const restored = await start(1, { ...release, cluster: [m.peer(1)], dataDir: m.path("restored") });
  assert.deepEqual(await m.wait(restored.read()), state);
  await m.wait(restored.close());
  await m.exits(0, "recover", "--force-new-cluster", "--yes", "--id", "3", "--data", m.path(3));
  await (await tieBreaker(m, ["--id", "3", ...flagsOf(m)])).ready();
  const joined = await start(1, { ...release, dataDir: m.path("empty") });
  assert.deepEqual(await m.wait(joined.read()), state);
  await m.until(() => m.running[0] === 1);
});

program(
  "a tie-breaker of runOnLeader takes variables, passes leadership on, and rejoins without its disk",
  async (m) => {
    const env = {
      RAFTFOLD_ADDRESS: m.peer(3),
      RAFTFOLD_CLUSTER: listOf(m),
      RAFTFOLD_DATA: m.path(3),
      RAFTFOLD_MONITOR: m.http(3),
      RAFTFOLD_TOKEN: TOKEN,
      RAFTFOLD_LOG_LEVEL: "error",
    };
    const tie = await tieBreaker(m, [], env);
    const runs: { server: number; signal: AbortSignal; fail: (error: Error) => void }[] = [];
    const servers = await m.all(
      [0, 1].map((i) =>
        raft.runOnLeader(
          { ...server(m, i + 1), id: undefined, address: m.peer(i + 1) },
          (signal) =>
            new Promise((resolve, fail) => {
              runs.push({ server: i, signal, fail });
              signal.addEventListener("abort", resolve);
            }),
        )
      ),
    );
    for (const one of servers) {
      await m.own(one);
    }
    const { id } = await tie.ready();
    const current = async () => {
      await m.until(() => runs.at(-1)?.signal.aborted === false);
      return runs.at(-1)!;
    };
    assert.deepEqual([await m.statuses(3, ["/status"]), await m.statuses(3, ["/status"], TOKEN)], [[401], [200]]);

    // One quick handover proves that it waits for no timer, whatever a busy machine does to the other attempts.
    await m.eventually(async () => {
      const { node } = servers[(await current()).server];
      const [{ term }, since] = [node.status(), performance.now()];
      await m.wait(node.transferLeadership(id));
      await current();
      between(node.status().term - term, 2, Infinity);
      between(performance.now() - since, 0, 500);
    });

    assert.equal(await m.wait(tie.close("SIGINT")), 0);
    assert.doesNotMatch(tie.printed.stderr, /"info"/);
    Deno.removeSync(m.path(3), { recursive: true });
    const { id: newId } = await (await tieBreaker(m, [], env)).ready();
    between(newId, 4, Infinity);
    await m.until(() => servers.every((one) => tieBreakerOf(one)?.id === newId && tieBreakerOf(one)?.part === "voter"));

    const failed = await current();
    failed.fail(new Error("failed"));
    await m.until(() => runs.at(-1)!.server !== failed.server);
    await m.wait(servers[failed.server].close());
    await m.eventually(async () => {
      const last = await current();
      const { term } = servers[last.server].node.status();
      last.fail(new Error("failed"));
      await m.until(() => runs.at(-1) !== last);
      assert.equal(servers[last.server].node.status().term, term, "The job must restart in place.");
    });
  },
);

program(
  "a tie-breaker replaces a third full process in its directory, and exits with 1 once it is removed",
  async (m) => {
    const [first, second, third] = await m.three(idle, (id) => server(m, id));
    await m.wait(third.dispatch("a"));
    await m.wait(third.node.compact());
    await m.wait(third.close());
    const tie = await tieBreaker(m, ["--id", "3", ...flagsOf(m)]);
    assert.equal((await tie.ready()).id, 3);
    await m.wait(second.close());
    await m.wait(first.dispatch("b"));
    await m.wait(first.close());
    // Only the tie-breaker has the last entry, so it must win and pass the entry on.
    const behind = await m.store(2, idle, server(m, 2));
    await m.until(() => m.running[0] === 2);
    assert.deepEqual(m.runs.at(-1)!.firstState, ["a", "b"]);
    await m.wait((await m.store(1, idle, server(m, 1))).read());
    await m.eventually(async () => {
      if (tieBreakerOf(behind)) right(await m.wait(behind.node.changeMembers({ remove: [3] })));
    });
    assert.equal(await m.wait(tie.exited), 1);
  },
);

program("--no-accept-joins, --election-ms, --no-fast-failover and --monitor-advertise reach the node", async (m) => {
  const alone = (
    id: number,
  ) => ["--id", "1", "--cluster", m.peer(id), "--data", m.path(id), "--monitor", m.http(id), "--election-ms", "600000"];
  const advertised = m.http(1).replace("127.0.0.1", "localhost");
  await (await tieBreaker(m, [...alone(2), "--no-fast-failover"])).ready();
  const closed = await tieBreaker(m, [...alone(1), "--no-accept-joins", "--monitor-advertise", advertised]);
  await closed.ready();
  await m.eventually(async () => assert.deepEqual(await m.statuses(1, ["/leader"]), [200]));
  const joining = await tieBreaker(m, [
    "--address",
    m.peer(3),
    "--cluster",
    m.peer(1),
    "--data",
    m.path(3),
    "--monitor",
    m.http(3),
  ]);
  await m.eventually(async () => assert.deepEqual(await m.statuses(3, ["/status"]), [503]));
  const { members } = JSON.parse((await m.get(1, "/members")).text);
  assert.deepEqual([members.length, members[0].clients.monitor], [1, advertised]);
  assert.deepEqual(await m.statuses(2, ["/leader"]), [503]);
  assert.deepEqual([await m.wait(joining.close("SIGTERM")), joining.printed.stdout], [0, ""]);
});

program("a tie-breaker that cannot start exits with 2, and names the cause", async (m) => {
  using _ = occupy(m.peer(3));
  const valid = ["--id", "3", ...flagsOf(m)];
  const mistakes: readonly (readonly [RegExp, ...string[]])[] = [
    [/in use/i, ...valid],
    [/--data/, "--id", "3", "--cluster", listOf(m)],
    [/--address/, ...flagsOf(m)],
    [/--expect/, ...valid, "--expect", "3"],
    [/--join/, ...valid, "--join"],
    [/--tls-key/, ...valid, "--tls-cert", m.path("cert")],
    [/--monitor/, ...valid, "--token-file", m.file("token", TOKEN)],
    [/--monitor-tls-key/, ...valid, "--monitor", m.http(3), "--monitor-tls-cert", m.path("cert")],
    [/--token-file/, ...valid, "--monitor", "0.0.0.0:0"],
    [/in use/i, ...valid, "--monitor", "0.0.0.0:0", "--insecure"],
    [/in use/i, "--id", "2", "--cluster", listOf(m), "--data", m.path(2), "--listen", m.peer(3)],
  ];
  for (const [cause, ...flags] of mistakes) assert.match(await m.exits(2, "tie-breaker", ...flags), cause);
  assert.match(await m.exits(0, "tie-breaker", "--help"), /--election-ms[^-]*\b1000\b/);
});
