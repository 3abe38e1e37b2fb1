// `checkStorage` passes the example's storages, and catches the mistakes that are planted in them.
import { assert, assertEquals, assertLessOrEqual, assertMatch, assertRejects } from "@std/assert";
import { spy } from "@std/testing/mock";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { openFile } from "../../docs/examples/host/file_storage.ts";
import { openSqlite } from "../../docs/examples/host/sqlite_storage.ts";
import { checkStorage, type HostStorage, type HostWrite, memoryHostStorage, Persist } from "../../effects/host/mod.ts";
import { tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { runDeno } from "../support/process.ts";
import { landingTest, releaseTest } from "../support/tiers.ts";
import { times } from "../support/times.ts";

type Open = Parameters<typeof checkStorage>[0];

function checkInDirectory(open: Open): Promise<void> {
  const directory = tempDirectory();
  return checkStorage((name, options) => open(`${directory}/${name}`, options));
}

function inMemory(wrap: (storage: HostStorage) => HostStorage): Open {
  const storages: Record<string, HostStorage> = {};
  return (name) => wrap(storages[name] ??= memoryHostStorage());
}

const TRUNCATE = "if (entries.length > 0) deleteFrom.run(entries[0].index);";
const stored = (name: string, fields: string) => ({ [`stringify(${name})`]: `stringify({ ...${name}, ${fields} })` });

/** The replacements in the SQLite storage, and a part of the report. */
const MISTAKES: Record<string, readonly [Record<string, string>, string]> = {
  "keeps replaced entries": [{ [TRUNCATE]: "", "INSERT INTO": "INSERT OR IGNORE INTO" }, "The log differs"],
  "keeps a longer old suffix": [{ [TRUNCATE]: "", "INSERT INTO": "INSERT OR REPLACE INTO" }, "has a lower term"],
  "cannot replace entries": [{ [TRUNCATE]: "" }, "The call of write failed"],
  "loses the vote": [stored("hardState", "vote: null"), "The hard state differs"],
  "loses the commit index": [stored("hardState", "commit: 0"), "The hard state differs"],
  "loses the last write": [
    { 'database.exec("COMMIT");': "", 'exec("BEGIN")': 'exec(database.isTransaction ? "COMMIT; BEGIN" : "BEGIN")' },
    "The hard state differs",
  ],
  "loses the marks": [stored("hardState", "marks: undefined"), "hardState.marks differs"],
  "loses the ids of storages": [stored("hardState", "storageIds: null"), "hardState.storageIds differs"],
  "drops the tail in a compaction": [{ "deleteFrom.run(0);": "deleteFrom.run(0); entries = [];" }, "no entries"],
  "keeps the tail after a received snapshot": [
    { "deleteFrom.run(0);": "database.exec(`DELETE FROM entries WHERE position <= ${snapshot.index}`);" },
    "has a lower term",
  ],
  "loses the voters": [
    stored("snapshot", "configuration: { ...snapshot.configuration, voters: [1, 2, 3] }"),
    "snapshot differs",
  ],
  "loses the learners": [
    stored("snapshot", "configuration: { ...snapshot.configuration, learners: [] }"),
    "snapshot differs",
  ],
  "sorts keys as strings": [{ "ORDER BY position": "ORDER BY CAST(position AS TEXT)" }, "is missing"],
  "stores binary data as text": [stored("entry", "data: String(entry.data)"), "[object Object]"],
  "stores a binary snapshot as text": [stored("snapshot", "data: String(snapshot.data)"), "[object Object]"],
  "loses the type of entries": [stored("entry", 'type: "normal"'), "confChange"],
  "reads only one page": [{ "ORDER BY position": "ORDER BY position LIMIT 1000" }, "entries 1 to 1000 of"],
};

for (const [name, [replacements, expected]] of Object.entries(MISTAKES)) {
  landingTest(`checkStorage shows a short sequence for a storage that ${name}`, async () => {
    let source = await Deno.readTextFile(new URL("../../docs/examples/host/sqlite_storage.ts", import.meta.url));
    for (const [correct, wrong] of Object.entries({ ...replacements, "synchronous = FULL": "synchronous = OFF" })) {
      assert(source.includes(correct), correct);
      source = source.replace(correct, () => wrong);
    }
    const { openSqlite } = await import(`data:application/typescript,${encodeURIComponent(source)}`);
    const { message } = await assertRejects(() => checkInDirectory(openSqlite), Error, expected);
    assertLessOrEqual(message.match(/^ +\d+\. /gm)!.length, 6, message);
  });
}

landingTest("checkStorage passes the example's storages, and one that stores Persist values", async () => {
  const ofPersists = inMemory((storage) => ({
    read: storage.read,
    write: (write) => storage.write(Persist.encode(right(Persist.decode(write))) as HostWrite),
  }));
  for (const open of [openFile, openSqlite]) assertEquals(await checkInDirectory(open), undefined);
  assertEquals(await checkStorage(ofPersists, { seed: 2, sequences: times(500, 5), handwritten: true }), undefined);
});

landingTest("the example's SQLite storage flushes the drive's cache on macOS", () => {
  using exec = spy(DatabaseSync.prototype, "exec");
  const storage = openSqlite(`${tempDirectory()}/node.db`, { isNew: true });
  const settings = exec.calls[0].self?.prepare("SELECT * FROM pragma_fullfsync, pragma_checkpoint_fullfsync").get();
  storage.close?.();
  assertEquals({ ...settings }, { fullfsync: 1, checkpoint_fullfsync: 1 });
});

landingTest("checkStorage catches records that are sorted by their numbers as strings", async () => {
  const open = inMemory(({ read, write }) => ({
    read: async () => Object.entries(await read()).sort(([a], [b]) => a.localeCompare(b)).map(([, one]) => one),
    write,
  }));
  await assertRejects(() => checkStorage(open), Error, "The storage fails this sequence");
});

landingTest("checkStorage explains a storage that is used wrongly", async () => {
  const shared = memoryHostStorage();
  await assertRejects(() => checkStorage(() => shared), Error, "A new storage must be empty");
  const lines = inMemory(({ read, write }) => ({ read: async () => (await read()).map(String), write }));
  await assertRejects(() => checkStorage(lines), Error, "must be an object of parsed JSON, got string");
  const locked: Open = (_, { isNew }) => isNew ? memoryHostStorage() : new Promise(() => {});
  await assertRejects(() => checkStorage(locked, { timeoutMs: 1 }), Error, "release it in close");
  await assertRejects(() => checkStorage(locked, { sequences: 0 }), TypeError, "`sequences` must be");
  await assertRejects(() => checkStorage(locked, { large: "yes" as never }), TypeError, "`large` must be");
});

/** Keeps every write in numbered segments, and reads segment 10 before segment 2. */
function withMissortedSegments(isFull: (segment: readonly HostWrite[]) => boolean): Open {
  const directories: Record<string, HostWrite[][]> = {};
  return (name) => {
    const segments = directories[name] ??= [[]];
    return {
      read: () => Object.keys(segments).sort().flatMap((key) => segments[Number(key)]),
      write: (write) => {
        if (isFull(segments.at(-1)!)) segments.push([]);
        segments.at(-1)!.push(write);
      },
    };
  };
}

landingTest("checkStorage briefly reports a mistake that needs many writes or many snapshots", async () => {
  const cases = [
    [withMissortedSegments(({ length }) => length === 16), {}],
    [withMissortedSegments((segment) => segment.filter(({ snapshot }) => snapshot !== null).length === 2), {}],
    [withMissortedSegments(({ length }) => length === 50), { sequences: 20 }],
  ] as const;
  for (let seed = 1; seed <= times(10, 1); seed++) {
    for (const [open, options] of cases) {
      const { message } = await assertRejects(() => checkStorage(open, { ...options, seed }), Error, "more steps");
      assertLessOrEqual(message.split("\n").length, 24, message);
    }
  }
});

/** A storage that refuses a write if `isTooLarge` holds for it and the number of stored writes. */
function limited(isTooLarge: (write: HostWrite, storedWrites: number) => boolean): Open {
  return inMemory(({ read, write }) => ({
    read,
    async write(one) {
      if (isTooLarge(one, (await read()).length)) throw new Error("too large");
      await write(one);
    },
  }));
}

const LIMITS: Record<string, readonly [open: Open, lastStep: RegExp]> = {
  "the size of entries": [limited(({ entries }) => JSON.stringify(entries).length > 900_000), /entries.*\(3\.\d MB\)/],
  "the size of a snapshot": [
    limited(({ snapshot }) => JSON.stringify(snapshot).length > 900_000),
    /snapshot.*\(3\.0 MB\)/,
  ],
  "deletions": [limited(({ snapshot }, stored) => snapshot !== null && stored > 1_000), /1\d{3}\. write .* a snapshot/],
};

for (const [name, [open, lastStep]] of Object.entries(LIMITS)) {
  landingTest(`only with large does checkStorage find a limit on ${name}`, async () => {
    assertEquals(await checkStorage(open, { sequences: 1 }), undefined);
    const { message } = await assertRejects(
      () => checkStorage(open, { sequences: 1, large: true }),
      Error,
      "too large",
    );
    assertMatch(message.split("\n").at(-2)!, lastStep);
    assertLessOrEqual(message.split("\n").length, 14, message);
  });
}

releaseTest("on Deno KV, one transaction for each write is too small, and parts with a pointer are not", async () => {
  const program = fileURLToPath(new URL("deno_kv_program.ts", import.meta.url));
  const { stderr, stdout } = await runDeno(["run", "-qRW", "--unstable-kv", program, `${tempDirectory()}/kv`]);
  assertEquals(stderr, "");
  const { inOneTransaction, partsThenPointer } = JSON.parse(stdout);
  assertEquals(partsThenPointer, { usual: "passes", large: "passes", host: 2_000_000 });
  assertEquals(inOneTransaction.usual, "passes");
  for (const failure of [inOneTransaction.large, inOneTransaction.host]) assertMatch(failure, /too large/);
});
