// The `monitor` option on real ports. The nodes themselves run on simulated time.
import { assert, assertEquals, assertGreater, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { describe, it } from "../../support/bdd.ts";
import {
  backupCommand,
  doctorCommand,
  restoreCommand,
  statusCommand,
} from "../../../effects/cli/cluster/cluster_commands.ts";
import { type MonitorOptions, replicate, runOnLeader, StartFailure } from "../../../effects/mod.ts";
import type { ClusterStatus } from "../../../effects/runtime/status/cluster_status.ts";
import { CapturedOutput } from "../../cli/captured_output.ts";
import { LANDING, releaseTest } from "../../support/tiers.ts";
import { isGranted } from "../../support/permissions.ts";
import { freeAddresses } from "../../support/ports.ts";
import { whileAdvancing } from "../../support/time.ts";
import { simulatedWorld } from "../../embedded/replicate/world.ts";
import { makeAuthority, makeCertificate } from "../transport/certificates.ts";
import { inFolder } from "../../support/directory.ts";
import { waitFor } from "../../support/wait.ts";

const add = (sum: number, by: number): number => sum + by;

/** A cluster of stores that has committed a write, and whose members know each other's monitors. */
async function watchedStores(size: number, more: Partial<MonitorOptions> = {}) {
  const world = simulatedWorld(size);
  const addresses = freeAddresses(size);
  const stores = await whileAdvancing(world.clock, () =>
    Promise.all(world.ids.map((id) => {
      const monitor = { listen: addresses[id - 1], advertise: addresses[id - 1], ...more };
      return replicate({ ...world.options(id), monitor }, add, 0);
    })));
  await world.run(stores[0].dispatch(5));
  await world.clock.advance(1_500);
  const inTime = <A>(work: () => Promise<A>): Promise<A> => whileAdvancing(world.clock, work);
  return {
    ...{ addresses, inTime, stores, world },
    get: (id: number, path: string, token?: string, init: RequestInit = {}) =>
      inTime(async () => {
        const headers: HeadersInit = token === undefined ? {} : { authorization: `Bearer ${token}` };
        const response = await fetch(`http://${addresses[id - 1]}${path}`, { headers, ...init });
        return { status: response.status, text: await response.text() };
      }),
    [Symbol.asyncDispose]: async () => void await inTime(() => Promise.all(stores.map((store) => store.close()))),
  };
}

describe("the monitor option", { ignore: !isGranted("net", "read", "write", "env") }, () => {
  it("serves probes, metrics and the overview of all members", LANDING, async () => {
    await using cluster = await watchedStores(3, { token: "secret" });
    const leader = cluster.stores[0].node.status().leader?.id;
    for (const id of cluster.world.ids) {
      const probes = await Promise.all(["/ready", "/health", "/leader"].map((path) => cluster.get(id, path)));
      assertEquals(probes.map(({ status }) => status), [200, 200, id === leader ? 200 : 503]);
    }
    const overview: ClusterStatus = JSON.parse((await cluster.get(2, "/cluster", "secret")).text);
    assertEquals([overview.health, overview.leader, overview.notes], ["healthy", leader, []]);
    assert(overview.members.every(({ version }) => version !== null), "each member's report must have arrived");
    assertStringIncludes((await cluster.get(2, "/", "secret")).text, "<h1>Healthy</h1>");
    const { text } = await cluster.get(2, "/metrics", "secret");
    assertStringIncludes(text, `raftfold_leader_id ${leader}`);
    assertMatch(text, /raftfold_log_sync_seconds_count [1-9]/);
  });

  it("without a token, serves a local proxy's remote clients only the probes", async () => {
    const init = { headers: { "x-forwarded-for": "203.0.113.9" } };
    for (const insecure of [false, true]) {
      await using cluster = await watchedStores(1, { insecure });
      for (const path of ["/backup", "/status", "/metrics"]) {
        assertEquals((await cluster.get(1, path, undefined, init)).status, insecure ? 200 : 403, path);
      }
      assertEquals((await cluster.get(1, "/health", undefined, init)).status, 200);
    }
  });

  it("sends another machine no backup over plain HTTP, but its metrics", async () => {
    await using cluster = await watchedStores(1, { token: "secret" });
    const init = { headers: { authorization: "Bearer secret", "x-forwarded-for": "203.0.113.9" } };
    const { status, text } = await cluster.get(1, "/backup", undefined, init);
    assertEquals(status, 403);
    assertStringIncludes(text, "only over TLS");
    assertEquals((await cluster.get(1, "/metrics", undefined, init)).status, 200);
  });

  it("answers although a library has replaced Response, as @hono/node-server does", async () => {
    await using cluster = await watchedStores(1);
    const Native = Response;
    class Replaced {
      constructor(body: BodyInit | null, init: ResponseInit) {
        const { body: stream, headers, status } = new Native(body, init);
        Object.defineProperties(this, {
          body: { value: stream },
          headers: { value: headers },
          status: { value: status },
        });
      }
    }
    Object.setPrototypeOf(Replaced.prototype, Native.prototype);
    Object.assign(globalThis, { Response: Replaced });
    try {
      assertEquals(JSON.parse((await cluster.get(1, "/status")).text).id, 1);
    } finally {
      globalThis.Response = Native;
    }
  });

  it("applies RaftKV's access rules, and changes nothing", async () => {
    await using cluster = await watchedStores(1, { token: "secret", readToken: "reader" });
    const codes = async (path: string, init?: RequestInit): Promise<number[]> => {
      const found = [];
      for (const token of [undefined, "reader", "secret"]) found.push((await cluster.get(1, path, token, init)).status);
      return found;
    };
    for (const path of ["/", "/cluster", "/status", "/members", "/diagnosis", "/metrics"]) {
      assertEquals(await codes(path), [401, 200, 200], path);
    }
    assertEquals(await codes("/backup"), [401, 403, 200]);
    assertEquals(await codes("/members", { method: "POST", body: "{}" }), [401, 403, 403]);
    assertEquals(await codes("/transfer", { method: "POST", body: "{}" }), [401, 403, 404]);
  });

  it("keeps the program's own addresses and meters, and frees its port when the node closes", async () => {
    const world = simulatedWorld(1);
    const [listen] = freeAddresses(1);
    let syncs = 0;
    const options = {
      monitor: { listen, advertise: listen },
      clients: () => ({ http: "app:80" }),
      meters: { sync: () => syncs++, apply() {} },
    };
    for (let start = 0; start < 2; start++) {
      const job = await whileAdvancing(world.clock, () => runOnLeader({ ...world.options(1), ...options }, () => {}));
      await world.clock.advance(3_000);
      assertEquals(job.node.status().leader?.clients, { http: "app:80", monitor: listen });
      await whileAdvancing(world.clock, () => job.close());
    }
    assertGreater(syncs, 0);
  });

  it("fails the start if the port is taken, and releases the storage", async () => {
    await using cluster = await watchedStores(1);
    const world = simulatedWorld(1);
    const start = (monitor?: string) =>
      whileAdvancing(world.clock, () => replicate({ ...world.options(1), monitor }, add, 0));
    const failure = await assertRejects(() => start(cluster.addresses[0]), StartFailure, cluster.addresses[0]);
    assertEquals(failure.reason.type, "Transport");
    await world.run((await start()).close());
  });

  it("refuses invalid and unprotected settings before it opens anything", async () => {
    const listen = "127.0.0.1:0";
    const mistakes: readonly (readonly [unknown, string])[] = [
      ["127.0.0.1:99999", '`monitor` must be a "host:port"'],
      ["0.0.0.0:0", "could download the data"],
      [{ listen, readToken: "reader" }, "`readToken` requires `token`"],
      [{ listen, token: "" }, "must not be empty"],
      [{ listen, token: null }, "`monitor.token` must be a string"],
      [{ listen, token: "secret", readToken: "secret" }, "must differ"],
      [{ listen, advertise: "nowhere" }, "`advertise` must be"],
      [{ listen, tls: {} }, "`monitor.tls.ca` must be"],
    ];
    for (const [monitor, message] of mistakes) {
      const options = { ...simulatedWorld(1).options(1), monitor: monitor as MonitorOptions };
      const failure = await assertRejects(() => replicate(options, add, 0), StartFailure, message);
      assertEquals(failure.reason.type, "Settings");
    }
  });

  it("answers the commands status and doctor, over TLS", () =>
    inFolder(async (folder) => {
      const authority = makeAuthority("test");
      const { cert, key } = makeCertificate(authority, ["localhost"]);
      const [tlsCa, world] = [`${folder}/ca.pem`, simulatedWorld(1)];
      await Deno.writeTextFile(tlsCa, authority.pem);
      const [listen] = freeAddresses(1);
      const monitor = { listen, tls: { ca: tlsCa, cert, key } };
      const store = await whileAdvancing(world.clock, () => replicate({ ...world.options(1), monitor }, add, 0));
      await world.run(store.dispatch(1));
      const [flags, output] = [{ nodes: [listen.replace("127.0.0.1", "localhost")], tlsCa }, new CapturedOutput()];
      const codes = [await statusCommand.run(flags, output), await doctorCommand.run(flags, output)];
      await whileAdvancing(world.clock, () => store.close());
      assertEquals(codes, [0, 0], [...output.lines, ...output.errors].join("\n"));
    }));
});

releaseTest(
  "a store's backup is restored into its dataDir, and the store restarts there",
  () =>
    inFolder(async (folder) => {
      const [file, output] = [`${folder}/backup`, new CapturedOutput()];
      {
        await using old = await watchedStores(1);
        assertEquals(await old.inTime(() => backupCommand.run({ file, http: old.addresses[0] }, output)), 0);
      }
      const cluster = freeAddresses(3);
      const members = cluster.map((address, i) => `${i + 1}=${address}`).join(",");
      for (const id of ["1", "2", "3"]) {
        const flags = { file, newCluster: true, id, cluster: members, data: `${folder}/${id}` };
        assertEquals(await restoreCommand.run(flags, output), 0);
        assertStringIncludes(output.lines.join("\n"), `dataDir: ${JSON.stringify(flags.data)}`);
      }
      for (const expected of [6, 7]) {
        await using stack = new AsyncDisposableStack();
        const [store] = await Promise.all(
          [1, 2, 3].map(async (id) => stack.use(await replicate({ id, cluster, dataDir: `${folder}/${id}` }, add, 0))),
        );
        assertEquals(await store.dispatch(1), expected);
      }
    }),
);

releaseTest("a process that waits for the others says so at its monitor address", () =>
  inFolder(async (folder) => {
    const [monitor, ...cluster] = freeAddresses(3);
    const start = (i: number, more = {}) =>
      replicate({ cluster, address: cluster[i], dataDir: `${folder}/${i}`, logger: { log() {} }, ...more }, add, 0);
    const first = start(0, { monitor });
    const ask = (path: string) => fetch(`http://${monitor}${path}`).then((response) => response.text(), () => null);
    const answer = await waitFor("the monitor", () => ask("/ready"));
    await using _second = await start(1);
    await using store = await first;
    assertStringIncludes(answer, "It waits because");
    await store.dispatch(1);
    assertStringIncludes(await ask("/health") ?? "", '"healthy":true');
  }));
