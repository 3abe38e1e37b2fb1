// `openFileStorage` on real files, also together with the copies of the example's former storage.
import { assertEquals, assertGreater, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import fs, {
  appendFileSync,
  chmodSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { crc32 } from "node:zlib";
import { openFileStorage } from "../../../effects/host/file/mod.ts";
import { type HostStorage, type HostWrite, startHost } from "../../../effects/host/mod.ts";
import { tempDirectory } from "../../support/directory.ts";
import { testsThatNeed } from "../../support/permissions.ts";
import { releaseTest } from "../../support/tiers.ts";
import { openFile as openCopy } from "./copied_storage.ts";
import { append, snapshot, vote } from "./writes.ts";

const test = testsThatNeed("read", "write");

type Open = (path: string, options: { isNew: boolean }) => Promise<HostStorage>;

/** Opens an existing file, makes the writes, and returns what was stored before them. */
async function reopen(
  path: string,
  writes: readonly HostWrite[] = [],
  open: Open = openFileStorage,
): Promise<unknown[]> {
  const storage = await open(path, { isNew: false });
  try {
    const found = await storage.read();
    for (const write of writes) await storage.write(write);
    return [...found];
  } finally {
    await storage.close?.();
  }
}

async function newFile(open: Open = openFileStorage): Promise<string> {
  const path = `${tempDirectory()}/node.jsonl`;
  await (await open(path, { isNew: true })).close?.();
  return path;
}

test("a line is the JSON of its write, after the CRC-32 of the rest", async () => {
  const path = await newFile();
  await reopen(path, [append(1, "é")]);
  const rest = JSON.stringify(append(1, "é")).slice(1);
  assertEquals(readFileSync(path, "utf8"), `\n{"lineCrc32":"${crc32(rest).toString(16).padStart(8, "0")}",${rest}\n`);
});

test("the storage and a copy from 0.12.0 continue each other's files", async () => {
  const path = await newFile(openCopy);
  await reopen(path, [vote(1)], openCopy);
  appendFileSync(path, '{"hardState":{"te');
  assertEquals(await reopen(path, [vote(2)]), [vote(1)]);
  const seenByCopy = await reopen(path, [vote(3)], openCopy) as HostWrite[];
  assertEquals(seenByCopy.map(({ hardState }) => hardState.term), [1, 2]);
  assertEquals(await reopen(path, [snapshot(1, "new")]), [vote(1), vote(2), vote(3)]);
  assertEquals((await reopen(path, [snapshot(2, "old")], openCopy)).length, 1);
  assertEquals(await reopen(path), [snapshot(2, "old")]);
  assertEquals(await reopen(await newFile(), [], openCopy), []);
});

test("a second storage is refused until the first is closed, and the lock file stays", async () => {
  const directory = tempDirectory();
  const path = `${directory}/node`;
  const first = await openFileStorage(path, { isNew: true });
  await first.write(snapshot(1, "replaces the file, but not the lock"));
  await assertRejects(() => reopen(path), Error, `${path} is in use`);
  await first.close?.();
  assertEquals((await reopen(path)).length, 1);
  assertEquals(readdirSync(directory).sort(), ["node", "node.lock"]);
});

test("wrong arguments are refused, and create no file", async () => {
  const directory = tempDirectory();
  writeFileSync(`${directory}/old`, "\n");
  const refusals: readonly (readonly [path: unknown, options: unknown, message: string])[] = [
    [`${directory}/old`, { isNew: true }, "exists, so this node is not new"],
    [`${directory}/lost`, { isNew: false }, "If its file is lost, it needs a new id"],
    [`${directory}/absent/node`, { isNew: true }, "Create it first"],
    [`${directory}/node`, undefined, "The options must be an object"],
    [`${directory}/node`, { isNew: "false" }, "`isNew` must be true at a node's first start"],
    [`${directory}/node`, { isNew: true, lock: false }, "Unknown option `lock`"],
    ["", { isNew: true }, "`path` must be"],
  ];
  for (const [path, options, message] of refusals) {
    await assertRejects(() => openFileStorage(path as string, options as { isNew: boolean }), Error, message);
  }
  assertEquals(readdirSync(directory), ["old"]);
  await assertRejects(() => reopen(`${directory}/old`, [{} as HostWrite]), TypeError, "A write must be a HostWrite");
  assertEquals(await reopen(`${directory}/old`), []);
});

test("lines may be longer than the parts in which they are read and written", async () => {
  const path = await newFile();
  const writes = [snapshot(1, "€".repeat(3_000_000)), vote(2), append(2, "x".repeat(1_100_000)), vote(3)];
  await reopen(path, writes);
  appendFileSync(path, "y".repeat(1_100_000));
  assertEquals(await reopen(path), writes);
});

releaseTest("a file may exceed 512 MiB", async () => {
  const path = await newFile();
  const data = "x".repeat(20_000_000);
  await reopen(path, Array.from({ length: 28 }, (_, i) => append(i + 1, data)));
  assertGreater(statSync(path).size, 2 ** 29);
  const found = await reopen(path) as HostWrite[];
  assertEquals(found.filter(({ entries }, i) => entries[0].index === i + 1 && entries[0].data === data).length, 28);
});

test("a symbolic link shares its target's lock, and a snapshot replaces the target", async () => {
  if (Deno.build.os === "windows") return; // creating a link needs a privilege there
  const [volume, release] = [tempDirectory(), tempDirectory()];
  symlinkSync("node.jsonl", `${volume}/current`);
  symlinkSync(`${volume}/current`, `${release}/link`);
  const storage = await openFileStorage(`${release}/link`, { isNew: true });
  await assertRejects(() => reopen(`${volume}/node.jsonl`), Error, "is in use");
  symlinkSync("node.jsonl", `${volume}/node.jsonl.new`); // a leftover must not be written through
  await storage.write(snapshot(1, "state"));
  storage.close();
  assertEquals([await reopen(`${volume}/node.jsonl`), readdirSync(release)], [[snapshot(1, "state")], ["link"]]);
});

test("the warning about dropped zeros reaches the host's onWarning, also through a wrapper", async () => {
  const path = await newFile();
  appendFileSync(path, new Uint8Array(511));
  const warnings: string[] = [];
  const storage = { ...await openFileStorage(path, { isNew: false }) };
  await using _ = await startHost({ id: 1, voters: [1], storage, send() {}, onWarning: (text) => warnings.push(text) });
  assertMatch(warnings.join(), /Dropped the last 511 bytes/);
});

test("a snapshot succeeds after a link to the directory was deleted", async () => {
  if (Deno.build.os === "windows") return; // creating a link needs a privilege there
  const [volume, release] = [tempDirectory(), tempDirectory()];
  symlinkSync(volume, `${release}/data`);
  const storage = await openFileStorage(`${release}/data/node`, { isNew: true });
  chmodSync(`${volume}/node`, 0o640);
  unlinkSync(`${release}/data`);
  for (const write of [snapshot(1, "state"), vote(2)]) await storage.write(write);
  storage.close();
  assertEquals(await reopen(`${volume}/node`), [snapshot(1, "state"), vote(2)]);
  assertEquals(statSync(`${volume}/node`).mode & 0o777, 0o640);
});

test("a snapshot keeps the inode of a file with group bits, because those may stand for an ACL", async () => {
  if (Deno.build.os === "windows") return;
  const directory = tempDirectory();
  const path = `${directory}/node`;
  const storage = await openFileStorage(path, { isNew: true });
  chmodSync(path, 0o660);
  using original = Deno.openSync(path); // keeps the inode's number from being used again
  for (const write of [snapshot(1, "first"), snapshot(2, "second"), vote(3)]) await storage.write(write);
  storage.close();
  assertEquals([statSync(path).ino, statSync(path).mode & 0o777], [original.statSync().ino, 0o660]);
  assertEquals(await reopen(path), [snapshot(2, "second"), vote(3)]);
  assertEquals([...Deno.readDirSync(directory)].map(({ name }) => name).sort(), ["node", "node.lock"]);
});

test("a file that was emptied after a write is refused, until the node is created anew", async () => {
  for (const [write, blank] of [[vote(1), "\n"], [snapshot(1, "state"), "\r\n"], [vote(1), "\ufeff\n \n "]] as const) {
    const path = await newFile();
    assertEquals(await reopen(path, [write]), []);
    writeFileSync(path, blank);
    for (let starts = 0; starts < 2; starts++) await assertRejects(() => reopen(path), Error, `${path} was emptied`);
    assertEquals(readFileSync(path, "utf8"), blank);

    unlinkSync(path);
    (await openFileStorage(path, { isNew: true })).close();
    assertEquals(await reopen(path), []);
  }
});

test("a file of an earlier release is protected once it has been opened, and other text in the lock file stays", async () => {
  const path = await newFile(openCopy);
  await reopen(path, [vote(1)], openCopy);
  assertEquals(await reopen(path), [vote(1)]);
  writeFileSync(path, "\n");
  await assertRejects(() => reopen(path), Error, "was emptied");

  writeFileSync(`${path}.lock`, "4711\n");
  assertEquals(await reopen(path, [vote(1)]), []);
  assertEquals(readFileSync(`${path}.lock`, "utf8"), "4711\n");
});

test("a file whose first write is torn opens again after it has been repaired", async () => {
  const path = await newFile();
  await reopen(path, [vote(1)]);
  truncateSync(path, 20);
  for (let starts = 0; starts < 2; starts++) assertEquals(await reopen(path), []);
});

test("a sole voter may follow the advice to cut off its damaged first write", async () => {
  const path = await newFile();
  await reopen(path, [vote(1)]);
  writeFileSync(path, readFileSync(path, "utf8").replace('"term":1', '"term":2'));
  await assertRejects(() => reopen(path), Error, "truncate -s 1.");
  truncateSync(path, 1);
  assertEquals(await reopen(path), []);
});

test("a rename that a reader blocks, as on SMB, names that cause instead of the file's owner", async () => {
  const path = await newFile();
  const { renameSync } = fs;
  fs.renameSync = () => {
    throw Object.assign(new Error("permission denied"), { code: "EACCES" });
  };
  try {
    const { message } = await assertRejects(() => reopen(path, [vote(1), snapshot(1, "state")]), Error, "has it open");
    assertNotMatch(message.replaceAll(path, "PATH"), /user/);
  } finally {
    fs.renameSync = renameSync;
  }
  assertEquals(await reopen(path), [vote(1)]);
});
