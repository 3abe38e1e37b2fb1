// Follows the recipes of docs/reference/raftkv-storage.md with the `sqlite3` program.
import fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { assertEquals, assertMatch, assertNotMatch, assertRejects, assertStringIncludes } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import {
  type KvAnswer,
  type KvCommand,
  type KvQuery,
  type KvReply,
  kvStateMachine,
  type SqliteStore,
} from "../../../effects/kv/mod.ts";
import {
  fileStorage,
  memoryNetwork,
  type RaftNode,
  seededRandom,
  silentLogger,
  SimulatedClock,
  startNode,
} from "../../../mod.ts";
import { ROOT } from "../../examples/manual.ts";
import { bytes } from "../../support/bytes.ts";
import { tempDirectory } from "../../support/directory.ts";
import { right } from "../../support/either.ts";
import { RELEASE, runsReleaseTests, testsIf } from "../../support/tiers.ts";
import { runProcess } from "../../support/process.ts";
import { whileAdvancing } from "../../support/time.ts";
import { waitFor } from "../../support/wait.ts";
import { isInstalled } from "../redis/real_clients.ts";
import { set } from "./kv_support.ts";
import { openSqlite } from "./sqlite_support.ts";

const test = testsIf(runsReleaseTests && await isInstalled("sqlite3"), RELEASE);
const KEYS = 40;

/** Runs the first shell block below `heading` in the data directory, and returns its output. */
async function follow(heading: string, data: string): Promise<string> {
  const page = Deno.readTextFileSync(new URL("docs/reference/raftkv-storage.md", ROOT));
  const [, script] = /^```sh\n(.*?)^```$/ms.exec(page.split(`\n## ${heading}\n`)[1]) ?? [];
  const { code, stderr, stdout } = await runProcess("sh", ["-ec", script], { cwd: data });
  assertEquals({ code, stderr }, { code: 0, stderr: "" });
  return stdout;
}

/** Starts a node on each data directory, runs `work`, and stops them gracefully. */
async function withNodes(directories: readonly string[], work: (members: Member[]) => Promise<void>): Promise<void> {
  const clock = new SimulatedClock();
  const network = memoryNetwork(clock, seededRandom(1));
  const cluster = Object.fromEntries(directories.map((_, i) => [i + 1, `node-${i + 1}`]));
  await whileAdvancing(clock, async () => {
    await using opened = new AsyncDisposableStack();
    const members: Member[] = [];
    for (const [i, data] of directories.entries()) {
      const store = await openSqlite(`${data}/kv`, { quarantine: true });
      opened.defer(() => store.close());
      const node = await startNode({
        ...{ id: i + 1, cluster, clock, logger: silentLogger, requestTimeoutMs: 120_000, compaction: { keep: 0 } },
        storage: fileStorage(`${data}/raft`, { segmentBytes: 2048 }),
        transport: network.transport(cluster[i + 1]),
        stateMachine: kvStateMachine(store),
      });
      opened.defer(() => node.close({ transferLeadership: false }));
      members.push({ node, store });
    }
    await work(members);
  });
}

interface Member {
  readonly node: RaftNode<KvCommand, KvReply, KvQuery, KvAnswer>;
  readonly store: SqliteStore;
}

/** Writes keys, and compacts them out of every log. */
async function fill(members: readonly Member[]): Promise<void> {
  for (let i = 0; i < KEYS; i++) right(await members[0].node.propose(set(`key${i}`, "v".repeat(500))));
  for (const { node } of members) {
    right(await node.barrier());
    await node.compact();
  }
  for (let i = 0; i < 5; i++) right(await members[0].node.propose(set("key0", `last ${i}`)));
}

/** Leaves what release 0.9.0 did when a reader had blocked its last checkpoint: no WAL, and a mark without a result. */
async function stopWithReaders(directories: readonly string[]): Promise<void> {
  const readers: DatabaseSync[] = [];
  await withNodes(directories, async (members) => {
    readers.push(...directories.map((data) => new DatabaseSync(`${data}/kv/pairs-1.db`)));
    for (const reader of readers) reader.exec("BEGIN; SELECT * FROM facts");
    await fill(members);
  });
  for (const reader of readers) reader.close();
  for (const data of directories) fs.truncateSync(`${data}/kv/pairs-1.db-mark`, 32);
}

async function assertRecovers(directories: readonly string[]): Promise<void> {
  for (const expected of ["The database is back.\n", "Nothing was changed.\n"]) {
    for (const data of directories) assertEquals(await follow("A database that cannot be verified", data), expected);
  }
  await withNodes(directories, async (members) => {
    right(await members[0].node.propose(set("new", "value")));
    for (const { node, store } of members) {
      right(await node.barrier());
      assertEquals([await store.count("default"), store.durability.notices], [KEYS + 1, []]);
      assertEquals(store.get("default", bytes("key0")), O.some(bytes("last 4")));
    }
  });
}

test("a single node says that it cannot verify its database and what it renamed, and the recipe recovers it", async () => {
  const directories = [tempDirectory()];
  await stopWithReaders(directories);
  for (const expected of [/cannot be verified.*pairs-1\.db was renamed to .*corrupt\.db/, /renamed .*corrupt\.db/]) {
    const { message } = await assertRejects(() => withNodes(directories, () => Promise.resolve()), Error);
    assertMatch(message, expected);
    assertNotMatch(message, /is corrupt|No file was changed/);
  }
  await assertRecovers(directories);
});

test("the recipe recovers a cluster whose nodes have all renamed their databases and rebuilt their logs", async () => {
  const directories = [tempDirectory(), tempDirectory(), tempDirectory()];
  await stopWithReaders(directories);
  await withNodes(directories, async (members) => {
    await waitFor("the alarm", () => members.every(({ node }) => node.status().integrity?.problem === "logLost"));
  });
  await assertRecovers(directories);
});

test("the recipe looks into a live database, and the node starts again afterward", async () => {
  const directories = [tempDirectory()];
  await withNodes(directories, async (members) => {
    await fill(members);
    assertStringIncludes(await follow("Look into a live database", directories[0]), "key1|500");
    right(await members[0].node.propose(set("new", "value")));
  });
  await withNodes(directories, async ([{ store }]) => assertEquals(await store.count("default"), KEYS + 1));
});
