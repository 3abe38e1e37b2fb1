/** Data written by 40bf463 opens completely, and nodes continue from it. */
import { assert, assertEquals } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import { main } from "../../effects/cli.ts";
import { CapturedOutput } from "../cli/captured_output.ts";
import { COLUMN_FAMILIES } from "../../effects/kv/store/pair.ts";
import {
  type ColumnFamily,
  type KvAnswer,
  type KvCommand,
  type KvQuery,
  type KvReply,
  kvStateMachine,
  type KvStore,
  memoryStore,
  sqliteStore,
} from "../../effects/kv/mod.ts";
import {
  fileStorage,
  jsonCodec,
  memoryNetwork,
  type RaftNode,
  silentLogger,
  startNode,
  type StateMachine,
  systemClock,
  systemRandom,
} from "../../mod.ts";
import { bytes } from "../support/bytes.ts";
import { right } from "../support/either.ts";
import { landingTest } from "../support/tiers.ts";
import { withStored } from "./archive.ts";

const TIMEOUTS = { electionMs: 1000, heartbeatMs: 100, requestTimeoutMs: 30_000 };

landingTest("a killed SQLite cluster restarts with all its data", () => verifyFixture("sqlite-killed"));
landingTest(
  "a cleanly stopped in-memory cluster restarts with all its data",
  () => verifyFixture("memory-clean"),
);
landingTest("a cleanly stopped SQLite cluster restarts with all its data", () => verifyFixture("sqlite-clean"));
landingTest(
  "a killed in-memory cluster restarts with all its data",
  () => verifyFixture("memory-killed"),
);

landingTest(
  "a backup restores completely into a new cluster",
  () =>
    withStored<StoredCluster>("40bf463/backup.tar.gz", async (folder, expected) => {
      const members = { 1: "one", 2: "two", 3: "three" };
      const cluster = Object.entries(members).map(([id]) => `${id}=127.0.0.1:${id}`).join(",");
      for (const id of Object.keys(members)) {
        const output = new CapturedOutput();
        const options = ["--new-cluster", "--id", id, "--cluster", cluster, "--data", `${folder}/${id}`];
        assertEquals(await main(["restore", `${folder}/backup`, ...options], output), 0, output.errors.join("\n"));
      }
      await verifyCluster(folder, { ...expected, ids: [1, 2, 3], cluster, nodes: {} });
    }),
);

for (const name of ["recordings-memory-full", "recordings-sqlite-hash"]) {
  landingTest(
    `${name} replay and are explained, in both forms`,
    () =>
      withStored<{ readonly total: Record<string, unknown> }>(`40bf463/${name}.tar.gz`, async (folder, { total }) => {
        const lines = [...Deno.readDirSync(`${folder}/jsonl`)].map((file) => `${folder}/jsonl/${file.name}`).sort();
        for (const files of [[`${folder}/binary`], lines]) {
          const [replayed, explained] = [new CapturedOutput(), new CapturedOutput()];
          const code = await main(["replay", "--json", "--unfinished", ...files], replayed);
          assertEquals(code, 0, replayed.errors.join("\n"));
          const found = JSON.parse(replayed.lines.join("\n"));
          assertEquals(found.differences, 0, "the reducer answers otherwise than it did");
          for (const member of SUMMARY) assertEquals(found.total[member], total[member], member);
          assertEquals(await main(["explain", "--json", ...files], explained), 0, explained.errors.join("\n"));
        }
      }),
  );
}

const SUMMARY = [
  ...["nodes", "runs", "steps", "lastTerm", "elected", "committed", "applied", "configurations"],
  ...["snapshotsMade", "snapshotsSent", "snapshotsInstalled"],
];

landingTest(
  "a program that embeds nodes restarts with all its data",
  () =>
    withStored<StoredLibrary>("40bf463/library.tar.gz", async (folder, { keyed, nodes: before, state }) => {
      const network = memoryNetwork(systemClock, systemRandom);
      const cluster = { 1: "one", 2: "two", 3: "three" };
      const nodes = await Promise.all(
        Object.entries(cluster).map(([id, address]) =>
          startNode({
            ...{ ...TIMEOUTS, id: Number(id), cluster, logger: silentLogger, stateMachine: ledger() },
            ...{ storage: fileStorage(`${folder}/${id}`), transport: network.transport(address) },
          })
        ),
      );
      try {
        for (const node of nodes) {
          const { cluster, id, incarnation } = node.status();
          const known = before.find((node) => node.id === id);
          assertEquals([cluster, incarnation], [known?.cluster, known?.incarnation], `node ${id} is another one`);
          assertEquals(await node.read(null), E.right(state), `node ${id}`);
        }
        const again = await nodes[0].propose(keyed.command, { idempotencyKey: keyed.key });
        assertEquals(again, E.right(keyed.reply), "a command that is repeated with its key has its first reply");
        assertEquals(await nodes[1].read(null), E.right(state), "and changes nothing");
      } finally {
        await Promise.all(nodes.map((node) => node.close()));
      }
    }),
);

/** The expected contents of a stored cluster, with a hash for each value. */
interface StoredCluster {
  readonly ids: readonly number[];
  readonly cluster: string;
  readonly store: "memory" | "sqlite";
  readonly pairs: Record<ColumnFamily, Record<string, { readonly sha256: string; readonly bytes: number }>>;
  readonly nodes: Record<string, { readonly cluster: string; readonly incarnation: string; readonly applied: number }>;
  readonly members?: Record<string, string>;
}

/** The expected contents of a library user's data directories. */
interface StoredLibrary {
  readonly keyed: { readonly key: string; readonly command: Order; readonly reply: Account };
  readonly nodes: readonly { readonly id: number; readonly cluster: string; readonly incarnation: string }[];
  readonly state: Record<string, Account & { readonly note: string }>;
}

async function verifyFixture(name: string): Promise<void> {
  await withStored<StoredCluster>(`40bf463/${name}.tar.gz`, verifyCluster);
}

/** Starts the stored cluster and verifies its data. Then restarts it to verify a new write. */
async function verifyCluster(folder: string, expected: StoredCluster): Promise<void> {
  const [key, value] = [bytes("new"), bytes("written later")];
  await withCluster(folder, expected, async (nodes) => {
    for (const node of nodes) {
      const { applied, cluster, id, incarnation } = node.status();
      const before = expected.nodes[id];
      if (before !== undefined) {
        assertEquals([cluster, incarnation], [before.cluster, before.incarnation], `node ${id}`);
      }
      assertEquals(await pairsOf(node), expected.pairs, `node ${id}, which had applied ${applied}`);
    }
    // The stored idempotency keys must still deduplicate these commands.
    const once: KvCommand = { ...SET, key: bytes("once"), value: bytes("first") };
    right(await nodes[0].propose(once, { idempotencyKey: "put once" }));
    const gone: KvCommand = { type: "Delete", cf: "default", keys: [bytes("gone")] };
    assertEquals(await nodes[1].propose(gone, { idempotencyKey: "delete once" }), E.right({ type: "Count", count: 1 }));
    assertEquals(await pairsOf(nodes[2]), expected.pairs, "after commands that were repeated");
    right(await nodes[1].propose({ ...SET, key, value }));
  });
  await withCluster(folder, expected, async ([node]) => {
    const found = right(await node.read({ type: "Scan", cf: "default", start: key, limit: 1 }));
    assert(found.type === "Pairs", found.type);
    assertEquals(found.pairs[0].value, value);
  });
}

const SET = { type: "Set", cf: "default", condition: "always", returnOld: false } as const;

type KvNode = RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;

/** Starts nodes of RaftKV on their folders, with a network in memory. */
async function withCluster(
  folder: string,
  { cluster, ids, store: kind }: StoredCluster,
  work: (nodes: readonly KvNode[]) => Promise<void>,
): Promise<void> {
  const network = memoryNetwork(systemClock, systemRandom);
  const members = new Map(
    cluster.split(",").map((member) => {
      const [id, address] = member.split("=");
      return [Number(id), address];
    }),
  );
  const stores = await Promise.all(
    ids.map((id) => kind === "memory" ? memoryStore() : openSqlite(`${folder}/${id}/kv`)),
  );
  const nodes = await Promise.all(ids.map((id, i) => {
    const address = members.get(id) ?? joinedAddress(members, id);
    return startNode({
      ...{ ...TIMEOUTS, id, cluster: members, address, join: !members.has(id), logger: silentLogger },
      ...{ storage: fileStorage(`${folder}/${id}/raft`), transport: network.transport(address) },
      stateMachine: kvStateMachine(stores[i]),
    });
  }));
  try {
    await work(nodes);
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
    for (const store of stores) await store.close();
  }
}

/** The address of a member that joined later. The fixture's ports are consecutive. */
function joinedAddress(members: ReadonlyMap<number, string>, id: number): string {
  const [host, port] = (members.get(1) ?? "").split(":");
  return `${host}:${Number(port) + id - 1}`;
}

async function openSqlite(folder: string): Promise<KvStore> {
  return right(await sqliteStore({ folder }));
}

/** Every pair that the node has applied, with a hash in place of the value. */
async function pairsOf(node: KvNode): Promise<StoredCluster["pairs"]> {
  const pairs: StoredCluster["pairs"] = { default: {}, lock: {}, write: {} };
  for (const cf of COLUMN_FAMILIES) {
    for (let start: O.Option<Uint8Array> = O.some(new Uint8Array()); O.isSome(start);) {
      const found = await node.read({ type: "Scan", cf, start: start.value, limit: 1_000 });
      assert(E.isRight(found) && found.right.type === "Pairs", JSON.stringify(found));
      for (const { key, value } of found.right.pairs) {
        const hash = await crypto.subtle.digest("SHA-256", value.slice());
        pairs[cf][key.toBase64()] = { sha256: new Uint8Array(hash).toHex(), bytes: value.length };
      }
      start = found.right.next;
    }
  }
  return pairs;
}

const Order = t.type({ to: t.string, amount: t.number, note: t.string });
type Order = t.TypeOf<typeof Order>;
const Account = t.type({ sum: t.number, times: t.number });
type Account = t.TypeOf<typeof Account>;

/** The fixture's state machine: account balances, each with its latest note. */
function ledger(): StateMachine<Order, Account, null, StoredLibrary["state"]> {
  let accounts: Record<string, Account & { readonly note: string }> = {};
  return {
    codec: { command: jsonCodec(Order), reply: jsonCodec(Account) },
    apply: ({ commands }) =>
      commands.map(({ amount, note, to }) => {
        const { sum, times } = accounts[to] ?? { sum: 0, times: 0 };
        accounts[to] = { sum: sum + amount, times: times + 1, note };
        return { sum: sum + amount, times: times + 1 };
      }),
    query: () => structuredClone(accounts),
    async *snapshot() {
      yield bytes(JSON.stringify(accounts));
    },
    async restore(chunks) {
      accounts = await new Response(ReadableStream.from(chunks)).json();
    },
  };
}
