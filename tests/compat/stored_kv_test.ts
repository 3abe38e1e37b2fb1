/** RaftKV's data from bbe6f08 and later releases opens completely. Each cluster received every kind of write, before and after a snapshot. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { httpServer } from "../../effects/kv/http/server.ts";
import { kvStateMachine, memoryStore, respServer, sqliteStore } from "../../effects/kv/mod.ts";
import { fileStorage, memoryNetwork, seededRandom, silentLogger, SimulatedClock, startNode } from "../../mod.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { whileAdvancing } from "../support/time.ts";
import { withStored } from "./archive.ts";
import { dumpKeys, withRedisClient } from "./dump_keys.ts";

interface StoredData {
  /** What `dumpKeys` returned. */
  readonly pairs: Record<string, string>;
  /** Requests that were sent with an idempotency key. */
  readonly keyed: readonly {
    readonly request: readonly [method: string, path: string, body: unknown, headers: Record<string, string>];
    readonly answer: { readonly status: number; readonly body: unknown };
  }[];
  /** The result of each loaded script, by hash. */
  readonly scripts?: Record<string, string>;
  /** The replicated limits, as `CONFIG GET` returned them. */
  readonly settings?: readonly (readonly [name: string, value: string])[];
  /** The node that had deleted its state to make room for a snapshot, and must repair itself. */
  readonly repairs?: number;
}

interface StoredCluster extends StoredData {
  readonly store: "memory" | "sqlite";
  /** The last leader. It alone has the last entry. */
  readonly leader: number;
  readonly nodes: readonly (Omit<Member, "store"> & { readonly cluster: string; readonly incarnation: string })[];
}

interface Member {
  readonly id: number;
  /** The name of its data directory. Default: its id. */
  readonly directory?: number;
  readonly address: string;
  readonly store: "memory" | "sqlite";
}

const CLUSTERS = [
  ...["bbe6f08/sqlite-killed", "bbe6f08/memory-killed"],
  ...["660a114/sqlite-killed", "660a114/memory-killed", "660a114/sqlite-discovered"],
  ...["9c287ce6/sqlite-killed", "9c287ce6/memory-killed", "9c287ce6/sqlite-discovered"],
  ...["ec0f4964/sqlite-killed", "ec0f4964/memory-killed", "ec0f4964/sqlite-discovered"],
  ...["247f0fe0/sqlite-killed", "247f0fe0/memory-killed", "247f0fe0/sqlite-discovered", "247f0fe0/sqlite-pending"],
  ...["215da8bc/sqlite-killed", "215da8bc/memory-killed", "215da8bc/sqlite-ephemeral", "215da8bc/sqlite-discarded"],
  "8c39b64a/sqlite-killed",
];

for (const name of CLUSTERS) {
  landingTest(
    `the cluster ${name} restarts with all its data`,
    () =>
      withStored<StoredCluster>(`${name}.tar.br`, async (folder, { leader, nodes, store, ...data }) => {
        const initial = Object.fromEntries([1, 2, 3].map((id) => [id, `127.0.0.1:${21_400 + id}`]));
        const members = nodes.toSorted((a, b) => Number(b.id === leader) - Number(a.id === leader));
        const found = await verifyCluster(folder, initial, members.map((member) => ({ ...member, store })), data);
        assertEquals(found, members.map(({ cluster, incarnation }) => ({ cluster, incarnation })));
      }),
  );
}

for (const release of ["660a114", "9c287ce6", "ec0f4964", "247f0fe0", "215da8bc", "8c39b64a"]) {
  landingTest(
    `a backup of ${release} restores into both stores`,
    () =>
      withStored<StoredData>(`${release}/backup.tar.br`, async (folder, data) => {
        const members: readonly Member[] = [
          { id: 1, address: "127.0.0.1:1", store: "sqlite" },
          { id: 2, address: "127.0.0.1:2", store: "memory" },
        ];
        const list = members.map(({ address, id }) => `${id}=${address}`).join(",");
        for (const { id } of members) {
          const output = new CapturedOutput();
          const options = ["--new-cluster", "--id", `${id}`, "--cluster", list, "--data", `${folder}/${id}`];
          assertEquals(await main(["restore", `${folder}/backup`, ...options], output), 0, output.errors.join("\n"));
        }
        await verifyCluster(folder, Object.fromEntries(members.map(({ address, id }) => [id, address])), members, data);
      }),
  );
}

// The node was killed while another program's reader blocked its checkpoint. In `checkpointed`, that program has then
// completed the checkpoint and deleted the WAL. `behind` is a copy with neither the WAL nor the checkpoint's result.
landingTest(
  "a database of 5cd4e0f3 opens after an interrupted checkpoint, unless it lacks that checkpoint's result",
  () =>
    withStored<Pick<StoredData, "pairs">>("5cd4e0f3/database-marked.tar.br", async (folder, { pairs }) => {
      const member: Member = { id: 1, address: "127.0.0.1:21401", store: "sqlite" };
      for (const state of ["with-wal", "checkpointed"]) {
        await verifyCluster(`${folder}/${state}`, { 1: member.address }, [member], { pairs, keyed: [] });
      }
      assertEquals((await sqliteStore({ folder: `${folder}/behind` }))._tag, "Left");
    }),
);

// A sole node was killed at several points of a flush in parts, and of a restore. `pairs-7.db` is a user's copy.
for (const name of ["ae84c822/killed-pending", "ae84c822/killed-restoring"]) {
  landingTest(
    `each state of ${name} opens with all its data`,
    () =>
      withStored<Pick<StoredData, "pairs"> & { states: object }>(
        `${name}.tar.br`,
        async (folder, { pairs, states }) => {
          const member: Member = { id: 1, address: "127.0.0.1:21441", store: "sqlite" };
          for (const state of Object.keys(states)) {
            const kv = `${folder}/${state}/1/kv`;
            const otherFiles = () =>
              readdirSync(kv).filter((name) => /^pairs-7|corrupt/.test(name)).sort()
                .map((name) => [name, readFileSync(`${kv}/${name}`, "base64")]);
            const before = otherFiles();
            await verifyCluster(`${folder}/${state}`, { 1: member.address }, [member], { pairs, keyed: [] });
            assertEquals(otherFiles(), before, state);
          }
        },
      ),
  );
}

// Node 3 has acknowledged a snapshot that it could not load. It was killed while it waited, and again after a start.
landingTest(
  "a node of 0a73b7c5 that could not load its snapshot catches up, and does not pass for a copy of the data",
  () =>
    withStored<Pick<StoredData, "pairs"> & { states: readonly string[] }>(
      "0a73b7c5/unloaded-snapshot.tar.br",
      async (folder, { pairs, states }) => {
        const members = [1, 2, 3].map((id): Member => ({ id, address: `127.0.0.1:${21_400 + id}`, store: "sqlite" }));
        const cluster = Object.fromEntries(members.map(({ address, id }) => [id, address]));
        for (const state of states) {
          const copy = `${folder}/${state}-copy`;
          cpSync(`${folder}/${state}/3`, copy, { recursive: true });
          const recover = ["recover", "--force-new-cluster", "--yes", "--id", "3", "--data", copy];
          assertNotEquals(await main(recover, new CapturedOutput()), 0, state);
          await verifyCluster(`${folder}/${state}`, cluster, members, { pairs, keyed: [], repairs: 3 });
        }
      },
    ),
);

/** Starts the members on an in-memory network, verifies each replica, and returns their identities. */
async function verifyCluster(
  folder: string,
  cluster: Record<number, string>,
  members: readonly Member[],
  expected: StoredData,
): Promise<readonly { readonly cluster: string; readonly incarnation: string }[]> {
  // The simulated date precedes the data, so nothing expires, whenever this test runs.
  const clock = new SimulatedClock();
  const network = memoryNetwork(clock, seededRandom(1));
  return await whileAdvancing(clock, async () => {
    await using opened = new AsyncDisposableStack();
    const nodes = [];
    for (const { address, id, directory = id, store: kind } of members) {
      const store = kind === "memory"
        ? memoryStore()
        : right(await sqliteStore({ folder: `${folder}/${directory}/kv` }));
      opened.defer(() => store.close());
      const node = await startNode({
        ...{ id, cluster, address, join: !(id in cluster), clock, logger: silentLogger, requestTimeoutMs: 120_000 },
        ...{ storage: fileStorage(`${folder}/${directory}/raft`), transport: network.transport(address) },
        stateMachine: kvStateMachine(store),
      });
      opened.defer(() => node.close());
      nodes.push(node);
      // With one peer, only the first member can win, so its last entry is committed.
      if (nodes.length >= 2) right(await node.barrier());
    }
    // This key was due to expire seconds after the data was written.
    right(await nodes[0].propose({ type: "Delete", cf: "default", keys: [new TextEncoder().encode("due")] }));
    for (const [i, node] of nodes.entries()) {
      const http = right(httpServer({ listen: "127.0.0.1:0", node, clock }));
      const resp = right(respServer({ listen: "127.0.0.1:0", node }));
      opened.defer(async () => void await Promise.all([http.close(), resp.close()]));
      if (node === nodes[0]) await repeatKeyedRequests(http.address, expected);
      right(await node.barrier());
      await withRedisClient(resp.address, async (ask) => {
        await ask("READONLY");
        assertEquals(await dumpKeys(http.address, ask), expected.pairs, `node ${node.id}`);
        for (const [name, value] of expected.settings ?? []) {
          assertEquals(await ask("CONFIG", "GET", name), [name, value], `node ${node.id}`);
        }
        for (const [hash, result] of Object.entries(expected.scripts ?? {})) {
          assertEquals(await ask("EVALSHA_RO", hash, "0"), result, `a script on node ${node.id}`);
        }
      });
      // A node that took an old format for corruption would repair itself from a peer, and hide the mistake.
      const files = listTree(`${folder}/${members[i].directory ?? node.id}`);
      assertEquals(files.some((path) => path.includes("corrupt")), node.id === expected.repairs, files.join());
    }
    return nodes.map((node) => node.status()).map(({ cluster, incarnation }) => ({ cluster, incarnation }));
  });
}

/** Each request must get its first response. */
async function repeatKeyedRequests(address: string, { keyed }: StoredData): Promise<void> {
  for (const { answer, request: [method, path, body, headers] } of keyed) {
    const isJson = body !== null && typeof body !== "string";
    const response = await fetch(`http://${address}${path}`, {
      method,
      body: isJson ? JSON.stringify(body) : body,
      headers: { ...headers, ...isJson && { "content-type": "application/json" } },
    });
    const text = await response.text();
    assertEquals(response.status, answer.status, `${method} ${path}: ${text}`);
    if (response.status === 200) assertEquals(JSON.parse(text), answer.body, `${method} ${path}`);
  }
}

function listTree(folder: string): readonly string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ isDirectory, name }) =>
    isDirectory ? [name, ...listTree(`${folder}/${name}`)] : [name]
  );
}
