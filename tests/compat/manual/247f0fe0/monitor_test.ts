// What monitoring.md of 0.5.0 says about the option `monitor`, and about `status` and `doctor` on a program.
import assert from "node:assert/strict";
import * as raft from "../../../../mod.ts";
import { makeAuthority, makeCertificate } from "../../../runtime/transport/certificates.ts";
import { type Machine, occupy, program } from "./machine.ts";
import { idle, IDS, othersThan, right, startFailure, type Store } from "./world.ts";

const PROBES = ["/health", "/ready", "/leader"];
const REPORTS = ["/", "/cluster", "/status", "/members", "/diagnosis", "/metrics"];
const ROUTES = [...PROBES, ...REPORTS, "/backup"];
const [TOKEN, READ_TOKEN, NEXT_TOKEN] = ["a", "b", "c"].map((letter) => letter.repeat(32));

/** The expected status of each of `ROUTES`. */
const access = (reports: number, backup: number) => [200, 200, 200, ...REPORTS.map(() => reports), backup];

async function single(m: Machine, fields: Partial<raft.MonitorOptions>): Promise<Store> {
  const store = await m.store(1, undefined, { monitor: { listen: m.http(1), ...fields } }, 1);
  await m.wait(store.read());
  return store;
}

const STARTS: Record<string, (m: Machine, monitor: string) => Promise<{ close(): Promise<void> }>> = {
  startNode: (m, monitor) => m.node(1, { monitor }, 1),
  replicate: (m, monitor) => m.store(1, undefined, { monitor }, 1),
  runOnLeader: (m, monitor) => m.own(raft.runOnLeader({ ...m.member(1, 1), monitor }, () => {})),
};

for (const [name, start] of Object.entries(STARTS)) {
  program(`the monitor of ${name} needs its port, serves only its routes, and ends with the node`, async (m) => {
    {
      using _ = occupy(m.http(1));
      assert.equal((await startFailure(start(m, m.http(1)))).reason.type, "Transport");
    }
    const handle = await start(m, m.http(1));
    assert.deepEqual(await m.statuses(1, ["/status"]), [200]);
    await m.pass(1_000);
    assert.deepEqual(await m.statuses(1, ROUTES), access(200, 200));
    for (const path of ROUTES) {
      assert.equal((await m.get(1, path, { method: "HEAD" })).status, 200, path);
      assert.equal((await m.get(1, path, { method: "POST" })).status, 405, path);
    }
    assert.deepEqual(await m.statuses(1, ["/raw/default/a", "/watch", "/time/reset"]), [404, 404, 404]);
    assert.match((await m.get(1, "/")).headers.get("content-type")!, /^text\/html/);
    await m.wait(handle.close());
    occupy(m.http(1)).close();
  });
}

program("probes, status and doctor follow a cluster that loses one process, then two", async (m) => {
  await m.three(idle, (id) => ({ monitor: m.http(id), clients: () => ({ api: `api${id}` }) }));
  const { id: leader } = await m.run(1);
  const [second, third] = othersThan(leader);
  await m.pass(2_500);
  assert.deepEqual(await m.statuses(leader, PROBES), [200, 200, 200]);
  assert.deepEqual(await m.statuses(second, PROBES), [200, 200, 503]);
  const status = JSON.parse((await m.get(second, "/status")).text);
  const clients = { api: `api${leader}`, monitor: m.http(leader) };
  assert.deepEqual([status.id, status.role, status.lead], [second, "follower", leader]);
  assert.deepEqual(status.leader, { id: leader, address: m.peer(leader), clients });
  const { members, configuration } = JSON.parse((await m.get(second, "/members")).text);
  assert.deepEqual([configuration.voters, members[0].address, members[0].part, members[0].match], [
    IDS,
    m.peer(1),
    "voter",
    null,
  ]);

  const overview = async (code: number) => JSON.parse(await m.exits(code, "status", m.http(second), "--json"));
  await m.eventually(async () => {
    assert.match(await m.exits(0, "status", m.http(third)), /^Healthy\. 3 of 3 voters up\. Tolerates 1 more failure\./);
    for (const one of [await overview(0), JSON.parse((await m.get(second, "/cluster")).text)]) {
      assert.deepEqual([one.health, one.failureTolerance, one.leader, one.problems], ["healthy", 1, leader, []]);
      for (const { state, version } of one.members) assert.match(`${state} ${version}`, /^up \d+\.\d+\.\d+/);
    }
    await m.exits(0, "doctor", m.http(second));
  });

  await m.wait(m.stores[third].close());
  await m.pass(4_000);
  const degraded = await overview(1);
  assert.deepEqual([degraded.health, degraded.failureTolerance], ["degraded", 0]);
  await m.exits(1, "doctor", m.http(second));
  for (const command of ["status", "doctor"]) await m.exits(2, command, m.http(third));

  await m.wait(m.stores[leader].close());
  await m.pass(4_000);
  assert.deepEqual(await m.statuses(second, [...PROBES, "/metrics"]), [503, 503, 503, 200]);
  assert.equal((await overview(1)).failureTolerance, null);
});

program("/ready fails within a second on a leader that has just lost its quorum", async (m) => {
  const stores = await m.three(undefined, (id) => ({ monitor: m.http(id), electionMs: 5_000 }));
  const { id } = stores.find(({ isLeader }) => isLeader)!.node;
  await m.all(othersThan(id).map((other) => m.stores[other].close()));
  const response = await m.takes(0, 999, () => fetch(`http://${m.http(id)}/ready`));
  await response.body?.cancel();
  assert.equal(response.status, 503);
});

program("the monitor serves metrics, and the program's own meters still get their measurements", async (m) => {
  const measured = new Set<string>();
  const meters = { sync: () => void measured.add("sync"), apply: () => void measured.add("apply") };
  const store = await m.store(1, undefined, { monitor: m.http(1), meters }, 1);
  await m.wait(store.dispatch("a"));
  await m.get(1, "/health");
  const { headers, text } = await m.get(1, "/metrics");
  assert.match(headers.get("content-type")!, /^text\/plain/);
  const valueOf = (name: string) => Number(new RegExp(`^raftfold_${name}(?:\\{.*\\})? (.+)$`, "m").exec(text)?.[1]);
  const names = ["running", "leader_id", "term", "other_cluster", "dead_voter", "http_requests_total"];
  assert.deepEqual(names.map(valueOf), [1, 1, store.node.status().term, 0, 0, 1]);
  for (const name of ["sync", "apply"]) assert(valueOf(`\\w*${name}\\w*_seconds_count`) > 0, `No ${name} in ${text}`);
  assert.equal(measured.size, 2);
});

program("the token guards everything but the probes, and the read token cannot take a backup", async (m) => {
  await single(m, { token: TOKEN, readToken: READ_TOKEN });
  assert.deepEqual(await m.statuses(1, ROUTES), access(401, 401));
  assert.deepEqual(await m.statuses(1, ROUTES, NEXT_TOKEN), access(401, 401));
  assert.deepEqual(await m.statuses(1, ROUTES, READ_TOKEN), access(200, 403));
  assert.deepEqual(await m.statuses(1, ROUTES, TOKEN), access(200, 200));
  const backup = ["backup", m.path("backup"), "--http", m.http(1)];
  await m.exits(2, "status", m.http(1));
  await m.exits(2, ...backup);
  await m.exits(1, ...backup, "--token-file", m.file("read", READ_TOKEN));
  await m.exits(0, ...backup, "--token-file", m.file("token", `${TOKEN}\n`));
  assert.deepEqual(m.logs.filter(({ text }) => text.includes(TOKEN) || text.includes(READ_TOKEN)), []);
});

program("a token may come from a variable, or from a file that is reloaded", async (m) => {
  using cleanup = new DisposableStack();
  Deno.env.set("FROZEN_MANUAL_TOKEN", READ_TOKEN);
  cleanup.defer(() => Deno.env.delete("FROZEN_MANUAL_TOKEN"));
  await single(m, { token: { file: m.file("token", `${TOKEN}\n`) }, readToken: { env: "FROZEN_MANUAL_TOKEN" } });
  for (const token of [TOKEN, READ_TOKEN]) assert.deepEqual(await m.statuses(1, ["/status"], token), [200]);
  m.file("token", NEXT_TOKEN);
  await m.clock.advance(15_000);
  await m.eventually(async () => assert.deepEqual(await m.statuses(1, ["/status"], NEXT_TOKEN), [200]));
  assert.deepEqual(await m.statuses(1, ["/status"], TOKEN), [401]);
});

program("with tls and a token, the nodes collect each other's reports at the advertised addresses", async (m) => {
  const authority = makeAuthority("test");
  const { cert, key } = makeCertificate(authority, ["localhost"]);
  const tls = { ca: m.file("ca", authority.pem), cert: m.file("cert", cert), key: m.file("key", key) };
  const named = (id: number) => m.http(id).replace("127.0.0.1", "localhost");
  await m.three(undefined, (id) => ({ monitor: { listen: m.http(id), advertise: named(id), token: TOKEN, tls } }));
  const flags = ["--tls-ca", tls.ca, "--token-file", m.file("token", TOKEN)];
  await m.eventually(async () => {
    const { members } = JSON.parse(await m.exits(0, "status", named(1), "--json", ...flags));
    assert.deepEqual(IDS.map((id) => typeof members[id - 1].version), ["string", "string", "string"]);
  });
  assert.deepEqual(m.stores[1].node.status().members.map(({ clients }) => clients?.monitor), IDS.map(named));
  await m.exits(0, "backup", m.path("backup"), "--http", named(2), ...flags);
  await assert.rejects(m.get(1, "/health"));
});

program("an unsafe or invalid monitor fails the start, even with `insecure` for the peers", async (m) => {
  // The port is taken, so that an accepted option fails for that reason and opens nothing.
  using _ = occupy(m.http(1));
  const [listen, anywhere] = [m.http(1), m.http(1).replace("127.0.0.1", "0.0.0.0")];
  const isRefused = (monitor: raft.MemberOptions["monitor"]) =>
    m.wait(
      m.starting(1, undefined, { monitor, insecure: true }, 1).then(
        (store) => store.close().then(() => false),
        (error) => error instanceof raft.StartFailure && error.reason.type === "Settings",
      ),
    );
  const invalid = [
    anywhere,
    { listen: anywhere },
    { listen, readToken: READ_TOKEN },
    { listen, token: { file: m.path("missing") } },
    { listen, token: { env: "FROZEN_MANUAL_UNSET" } },
    { listen, advertise: "no port" },
  ];
  for (const monitor of invalid) assert.equal(await isRefused(monitor), true, JSON.stringify(monitor));
  assert.equal(await isRefused({ listen: anywhere, insecure: true }), false);
  assert.equal(await isRefused({ listen: anywhere, token: TOKEN }), false);
});

program("browsers need `hosts` and `origins`", async (m) => {
  const statusLineFor = async (host: string): Promise<string> => {
    const socket = await Deno.connect({ hostname: "127.0.0.1", port: Number(m.http(1).split(":")[1]) });
    await socket.write(new TextEncoder().encode(`GET /status HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`));
    return (await new Response(socket.readable).text()).split("\r")[0];
  };
  const origin = "https://app.example";
  for (const isAllowed of [false, true]) {
    const store = await single(m, isAllowed ? { hosts: ["app.example"], origins: [origin] } : {});
    assert.match(await m.wait(statusLineFor("app.example")), isAllowed ? / 200 / : / 4\d\d /);
    const { headers } = await m.get(1, "/status", { headers: { origin } });
    assert.equal(headers.get("access-control-allow-origin"), isAllowed ? origin : null);
    await m.wait(store.close());
  }
});

program("a monitor on port 0 announces the port that it got", async (m) => {
  const { node } = await single(m, { listen: "127.0.0.1:0" });
  await m.pass(1_500);
  await m.exits(0, "status", node.status().members[0].clients!.monitor);
});

program("a process answers 503 while it waits for the others, and after its removal", async (m) => {
  const start = (id: number) =>
    m.starting(id, undefined, { id: undefined, address: m.peer(id), monitor: m.http(id) }, 2);
  const waiting = start(1);
  await m.pass(5_000);
  assert.deepEqual(await m.statuses(1, PROBES), [503, 503, 503]);
  await m.exits(1, "status", m.http(1));
  const [second, first] = [await m.own(start(2)), await m.own(waiting)];
  await m.wait(first.read());
  assert.deepEqual(await m.statuses(1, ["/health", "/ready"]), [200, 200]);
  right(await m.wait(second.node.changeMembers({ remove: [first.node.id] })));
  await m.pass(500);
  assert.deepEqual(await m.statuses(1, PROBES), [503, 503, 503]);
});

program("status names the process that a rollout waits for", async (m) => {
  await m.three(undefined, (id) => ({ monitor: m.http(id) }));
  for (const id of [1, 3]) {
    await m.wait(m.stores[id].close());
    await m.wait((await m.store(id, undefined, { monitor: m.http(id), appVersion: 1 })).read());
  }
  await m.eventually(async () => assert.match(await m.exits(0, "status", m.http(1)), /^(?=.*appVersion).*node 2/im));
});
