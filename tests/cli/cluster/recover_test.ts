/** The output, confirmation prompt and errors of `recover`. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { NO_MEMBERS } from "../../../core/configuration.ts";
import { type Entry, entryAt, proposal } from "../../../core/entry.ts";
import { recover, type RecoverParts } from "../../../effects/cli/cluster/recover.ts";
import { recoverCommand } from "../../../effects/cli/cluster/cluster_commands.ts";
import { exitCode } from "../../../effects/cli/exit_code.ts";
import { sqliteStore } from "../../../effects/kv/store/sqlite_store.ts";
import { memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { replicate } from "../../../effects/embedded/mod.ts";
import { landingTest, releaseTest } from "../../support/tiers.ts";
import { freeAddresses } from "../../support/ports.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import type { Storage } from "../../../effects/runtime/storage/storage.ts";
import { CapturedOutput } from "../captured_output.ts";
import { bytes } from "../../support/bytes.ts";
import { right, some } from "../../support/either.ts";
import { inWorld, leaderOf, read, values, type World, write } from "./world.ts";
import { tempDirectory } from "../../support/directory.ts";

const MEMBERS = new Map([[1, "127.0.0.1:7001"], [2, "127.0.0.1:7002"], [3, "127.0.0.1:7003"]]);
const LIST = "1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003";
const IDENTITY = { cluster: "00112233aabbccdd", id: 2, incarnation: "0123456789abcdef", members: MEMBERS };

/** Fills the storage of node 2 in a three-node cluster with entries up to `last`. */
async function fill(storage: Storage, last: number, commit: number): Promise<void> {
  const opened = right(await storage.open());
  await opened.identify(IDENTITY);
  const entries: readonly Entry[] = Array.from({ length: last }, (_, i) => entryAt(proposal(bytes("x")), i + 1, 5));
  const hardState = O.some({ term: 5, vote: O.none, commit });
  opened.write([{ type: "Persist", hardState, entries, snapshot: O.none, sync: true, then: [] }]);
  await opened.sync();
  await opened.close();
}

/** Reads the stored term, commit index and last index. */
async function stateIn(storage: Storage): Promise<readonly [term: number, commit: number, last: number]> {
  const opened = right(await storage.open());
  const { hardState, log } = opened.found;
  await opened.close();
  return O.isSome(hardState) ? [hardState.value.term, hardState.value.commit, log.last.index] : [0, 0, 0];
}

type RecoverGiven = Parameters<typeof recoverCommand.parse>[0];

type Run = readonly [code: number, out: readonly string[], err: readonly string[]];

async function run(
  world: Pick<World, "path">,
  flags: RecoverGiven = {},
  parts: Partial<RecoverParts> = {},
): Promise<Run> {
  const output = new CapturedOutput();
  const usual: RecoverGiven = { forceNewCluster: true, id: "2", data: world.path("2"), yes: true };
  const code = await pipe(
    TE.fromEither(recoverCommand.parse({ ...usual, ...flags })),
    TE.flatMap((options) => recover(options, output, { ask: O.none, storage: fileStorage, ...parts })),
    exitCode(output),
  );
  const said = output.errors.map((line) => line.replace(/^error: /, ""));
  assertEquals(said.filter((line, i) => line !== output.errors[i]).length, code === 0 ? 0 : 1, "one is an error");
  return [code, output.lines, said];
}

const raftIn = (world: World): Storage => fileStorage(world.path("2/raft"));

landingTest(
  "recover prints what is lost, what becomes committed and the next steps",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    assertEquals(await run(world), [0, [
      "Node 2 becomes the only member of its cluster.",
      "Removed permanently: nodes 1 and 3. Their data directories must never be used again.",
      "Lost: anything the others committed after index 10, term 5, where this node's log ends.",
      "Becoming committed: 3 entries, 8 to 10, which may not have been committed before.",
      "With --discover, start node 2 with its usual options. Nodes with empty data directories then join by themselves.",
      "Otherwise start node 2 with the same initial members as before:",
      `  deno run -A effects/cli.ts serve --cluster ${LIST} --id 2 --data ${world.path("2")} --resp HOST:PORT`,
      "Then add other nodes, each with an unused id, --join and an empty data directory:",
      `  deno run -A effects/cli.ts serve --cluster ${LIST} --id NEW --join --listen HOST:PORT --data DIR, and RAFT MEMBER ADD NEW HOST:PORT`,
    ], []]);
    const [term, ...indexes] = await stateIn(raftIn(world));
    assertEquals([term > Date.UTC(2020, 0), indexes], [true, [13, 13]]);
    const [code, out] = await run(world, { store: "memory" });
    assertEquals([code, ...out.slice(1, 4), out[6]], [
      0,
      "No other member is removed.",
      `Lost: anything the others committed after index 13, term ${term}, where this node's log ends.`,
      "All of this node's entries are known to be committed.",
      `  deno run -A effects/cli.ts serve --cluster ${LIST} --id 2 --data ${
        world.path("2")
      } --store memory --resp HOST:PORT`,
    ]);
  }),
);

landingTest(
  "--json prints the result on stdout and the plan on stderr",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    const [code, out, err] = await run(world, { json: true });
    assertEquals([code, out.map((line) => JSON.parse(line))], [
      0,
      [{ id: 2, commit: 7, last: 10, lastTerm: 5, removed: [1, 3], appended: 3 }],
    ]);
    assertEquals(err.length, 4);
  }),
);

landingTest(
  "confirmation requires typing the node id",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    const questions: string[] = [];
    const typing = (text: string): Partial<RecoverParts> => ({
      ask: O.some((question) => {
        questions.push(question);
        return text;
      }),
    });
    for (const text of ["", "y\n", "22\n"]) {
      const [code, , err] = await run(world, { yes: undefined }, typing(text));
      assertEquals([code, err], [1, ["Nothing was changed."]]);
    }
    assertEquals(await stateIn(raftIn(world)), [5, 7, 10]);
    assertEquals((await run(world, { yes: false }, typing("2\n")))[0], 0);
    assertEquals((await stateIn(raftIn(world))).slice(1), [13, 13]);
    assertEquals(questions[0], "Type the node's id, 2, to continue: ");
  }),
);

landingTest(
  "without a terminal, --yes is required",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    const [code, , err] = await run(world, { yes: undefined });
    assertEquals([code, err], [2, ["Nothing was changed: pass --yes, or confirm at a terminal."]]);
    assertEquals(await stateIn(raftIn(world)), [5, 7, 10]);
  }),
);

landingTest(
  "invalid options are rejected without creating a directory",
  inWorld(async (world) => {
    const wrong: readonly (readonly [RecoverGiven, string])[] = [
      [{ forceNewCluster: undefined }, "Cannot recover without --force-new-cluster: "],
      [{ id: "0" }, 'Cannot use --id: "0" is not an integer above 0.'],
      [{ store: "redis" }, 'Cannot use --store: "redis" is not one of sqlite, memory.'],
      [
        {},
        `Cannot recover: ${
          world.path("2")
        }/raft does not exist. Pass the --data directory that the node was started with.`,
      ],
    ];
    for (const [flags, why] of wrong) {
      const [code, out, err] = await run(world, flags);
      assertEquals([code, out, err.join().startsWith(why)], [2, [], true], err.join());
    }
    assertEquals(await Array.fromAsync(Deno.readDir(world.folder)), []);
  }),
);

landingTest(
  "--skip-entry removes one command and keeps the rest",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    const skip = (skipEntry: string, more: RecoverGiven = {}) =>
      run(world, { forceNewCluster: undefined, skipEntry, ...more });
    assertEquals(await skip("4"), [0, [
      "The command in entry 4 will be removed from the log of node 2. Other entries are unchanged.",
      "Do the same on every other node of the cluster before you start any of them: otherwise their data will differ.",
      "Done.",
    ], []]);
    assertEquals(await stateIn(raftIn(world)), [5, 7, 10]);
    const opened = right(await raftIn(world).open());
    const { log } = opened.found;
    await opened.close();
    assertEquals(log.slice(1, 10).map(({ data, term }) => [data.length, term]), [
      ...Array(3).fill([1, 5]),
      [0, 5],
      ...Array(6).fill([1, 5]),
    ]);
    assertEquals((await skip("5", { json: true }))[1], ['{"id":2,"skipped":5}']);
    const wrong: readonly (readonly [string, RecoverGiven, string])[] = [
      ["11", {}, "Cannot skip entry 11: the log of this node ends at 10. There is nothing to do here."],
      ["6", { id: "1" }, `Cannot recover node 1: the directory ${world.path("2")} belongs to node 2.`],
      ["6", { yes: undefined }, "Nothing was changed: pass --yes, or confirm at a terminal."],
      [
        "6",
        { forceNewCluster: true },
        "Cannot recover with both --force-new-cluster and --skip-entry: do one after the other.",
      ],
    ];
    for (const [index, flags, why] of wrong) {
      const [code, , err] = await skip(index, flags);
      assertEquals([code, err.at(-1)], [2, why]);
    }
  }),
);

landingTest(
  "an empty directory or another node's directory is rejected",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    assertEquals(await run(world, { id: "1" }), [
      2,
      [],
      [`Cannot recover node 1: the directory ${world.path("2")} belongs to node 2.`],
    ]);
    await Deno.mkdir(world.path("empty/raft"), { recursive: true });
    assertEquals(await run(world, { data: world.path("empty") }), [
      2,
      [],
      ["Cannot recover: the directory holds no node data."],
    ]);
  }),
);

landingTest(
  "a corrupt log is rejected with its file and offset",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    const [segment] = [...Deno.readDirSync(world.path("2/raft"))].map(({ name }) => name).filter((name) =>
      name.endsWith(".seg")
    );
    const path = world.path(`2/raft/${segment}`);
    const content = await Deno.readFile(path);
    await Deno.writeFile(path, content.with(200, content[200] ^ 1));
    const [code, , err] = await run(world);
    assertEquals(code, 2);
    assertStringIncludes(err.join(), path);
    assertStringIncludes(err.join(), "at byte ");
  }),
);

landingTest(
  "a disk failure during recovery is reported",
  inWorld(async (world) => {
    await Deno.mkdir(world.path("2/raft"), { recursive: true });
    const disk = memoryDisk();
    const storage = fileStorage("raft", { disk });
    await fill(storage, 10, 7);
    const ask = O.some(() => {
      disk.fail("sync");
      return "2";
    });
    const [code, , err] = await run(world, { yes: false }, { ask, storage: () => storage });
    assertEquals([code, err.join().startsWith("Cannot use the disk: ")], [1, true], err.join());
  }),
);

landingTest(
  "a running node cannot be recovered",
  inWorld(async (world) => {
    const server = await world.start({ id: "1", cluster: world.cluster(1) });
    await leaderOf([server]);
    const [code, out, err] = await run(world, { id: "1", data: world.path("1") });
    assertEquals([code, out], [2, []]);
    assertStringIncludes(err.join(), "Stop the node first.");
    await write(server, 0, 1);
  }),
);

for (const store of ["sqlite", "memory"]) {
  releaseTest(
    `after compaction, the membership is read from the snapshot or store: ${store}`,
    inWorld(async (world) => {
      const cluster = world.cluster(1);
      const flags = { id: "1", cluster, store, compactEntries: "5", keepEntries: "1" };
      const server = await world.start(flags);
      await leaderOf([server]);
      await write(server, 0, 30);
      // Change the membership, so that falling back on the initial members would be wrong.
      const learner = await world.start({ id: "9", cluster, join: true, listen: freeAddresses(1)[0], store: "memory" });
      right(await server.node.changeMembers({ learners: new Map([[9, learner.node.status().address]]) }));
      right(await learner.node.read({ type: "CountKeys", cf: "default" }));
      const { applied } = server.node.status();
      await write(server, 30, 35);
      await write(server, 35, 40);
      // Compaction waits while a snapshot is being sent to the learner.
      while (server.node.status().first <= applied) await server.node.compact();
      await world.stop(server);
      const [code, out, err] = await run(world, { id: "1", data: world.path("1"), store });
      assertEquals(
        [code, out[1]],
        [0, "Removed permanently: node 9. Their data directories must never be used again."],
        err.join(),
      );
      const again = await world.start(flags);
      await leaderOf([again]);
      assertEquals(await read(again, 40), values(40));
      assertEquals(again.node.status().configuration.learners, []);
      await world.stop(again);
      if (store === "memory") return;
      await Deno.remove(world.path("1/kv"), { recursive: true });
      const [refused, , why] = await run(world, { id: "1", data: world.path("1") });
      assertEquals(
        [refused, why.join().startsWith("Cannot recover: the log is compacted up to index ")],
        [2, true],
        why.join(),
      );
    }),
  );
}

landingTest(
  "a store that cannot be opened is refused",
  inWorld(async (world) => {
    await fill(raftIn(world), 10, 7);
    await Deno.mkdir(world.path("2/kv"));
    await Deno.writeTextFile(world.path("2/kv/pairs-1.db"), "this is no database, however long it is".repeat(100));
    const [code, , err] = await run(world);
    assertEquals(code, 2, err.join());
    assertEquals(await stateIn(raftIn(world)), [5, 7, 10]);
  }),
);

releaseTest("recover revives a replicate cluster from one directory, and the other processes rejoin", async () => {
  const directory = tempDirectory();
  const cluster = freeAddresses(3);
  await using stack = new AsyncDisposableStack();
  const start = async (id: number) =>
    stack.use(await replicate({ id, cluster, dataDir: `${directory}/${id}` }, (sum, by: number) => sum + by, 0));
  const stores = await Promise.all([1, 2, 3].map(start));
  await stores[1].dispatch(7);
  await Promise.all(stores.map((store) => store.close()));
  for (const id of [1, 3]) Deno.removeSync(`${directory}/${id}`, { recursive: true });
  const [code, lines] = await run({ path: (name) => `${directory}/${name}` });
  assertEquals([code, lines.at(-1)?.startsWith("Start this process with its usual options.")], [0, true]);
  assertEquals(lines.at(-1)?.includes("With plain `startNode` or per-node certificates"), true);
  assertEquals(await (await start(2)).dispatch(1), 8);
  assertEquals(await Promise.all([1, 3].map(async (id) => (await start(id)).read())), [8, 8]);
});

landingTest(
  "recover refuses a node that has lost the snapshot between its database and its log",
  inWorld(async (world) => {
    await fill(raftIn(world), 3, 3);
    const store = right(await sqliteStore({ folder: world.path("2/kv") }));
    await store.commit(3, []);
    await store.close();
    const snapshot = { index: 10, term: 5, configuration: { ...NO_MEMBERS, voters: [1, 2, 3] }, data: bytes("") };
    const opened = right(await raftIn(world).open());
    await opened.createSnapshot(snapshot).finish();
    const hardState = O.some({ term: 5, vote: O.none, commit: 10 });
    opened.write([{ type: "Persist", hardState, entries: [], snapshot: O.some(snapshot), sync: true, then: [] }]);
    await opened.sync();
    some(opened.takeSnapshot!(snapshot)).close();
    await opened.close();
    await right(await raftIn(world).open({ applied: 3, isStateLost: false, hasPeers: () => true })).close();

    const [code, , [error]] = await run(world);
    assertEquals([code, await stateIn(raftIn(world))], [2, [6, 0, 0]]);
    assertStringIncludes(error, "its log does not continue from its database");
  }),
);
