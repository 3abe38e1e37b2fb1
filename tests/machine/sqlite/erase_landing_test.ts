// `erase()` on real files.
import { assertEquals, assertGreater, assertMatch } from "@std/assert";
import fs from "node:fs";
import { managedOf } from "../../../effects/machine/abilities.ts";
import { findDatabase } from "../../../effects/machine/sqlite/file/files.ts";
import { filesWith } from "../../support/directory.ts";
import { left, right } from "../../support/either.ts";
import { releaseTest } from "../../support/tiers.ts";
import { waitFor } from "../../support/wait.ts";
import { Cluster, IDS } from "./cluster.ts";
import { scripted } from "./scripted.ts";

const SCHEMA = "create virtual table names using fts5(name); create table calls (caller integer)";
const NAME = /quillfeather/i;
const PATIENT = { timeoutMs: 60_000 };

/** These commands have no idempotency key, so an erasure need not wait for retries. */
async function afterDelete(options = {}, ids = IDS): Promise<Cluster> {
  const cluster = new Cluster(options, ids);
  await cluster.deploy(scripted(SCHEMA));
  const node = cluster.node(1);
  right(await node.propose([["insert into names (rowid, name) values (1, 'Quillfeather'), (2, 'Bob')"]], PATIENT));
  right(await node.backup(PATIENT)).close(); // leaves a snapshot file
  right(await node.propose([["delete from names where rowid = 1"]], PATIENT));
  return cluster;
}

Deno.test("members erase in turn while commands and reports continue, and keep equal rows", async () => {
  await using cluster = await afterDelete();
  const pauses: string[] = [];
  for (const id of IDS) {
    const scrubber = managedOf(cluster.machine(id))!.scrubber!;
    const scrub = scrubber.scrub.bind(scrubber);
    scrubber.scrub = async (erasure) => {
      pauses.push("begin");
      await scrub(erasure);
      pauses.push("end");
    };
  }
  let isErasing = true;
  let count = 0;
  const load = IDS.map(async (id) => {
    for (; isErasing; count++) {
      await waitFor("a write", async () => {
        const result = await cluster.node(id).propose([["insert into calls values (?)", id]], PATIENT);
        if (result._tag === "Left") assertMatch(Object(result.left).message, /rewriting its database/);
        return result._tag === "Right";
      });
      if (id === 2) right(await cluster.machine(id).report(cluster.node(id), "select count(*) from calls"));
    }
  });
  const erased = await cluster.node(1).erase();
  isErasing = false;
  await Promise.all(load);
  assertEquals([right(erased).unfinished, right(erased).copies], [[], []]);
  assertEquals(pauses, IDS.flatMap(() => ["begin", "end"]));
  assertEquals(IDS.map((id) => cluster.files(id)), IDS.map(() => ["state-2.db"]));
  for (const id of IDS) await cluster.close(id);
  assertEquals(filesWith(cluster.root, NAME), []);

  await cluster.deploy(scripted(SCHEMA));
  assertEquals(await cluster.rows(3, "select count(*) from calls"), [[count]]);
  assertEquals(await cluster.rows(3, "select rowid from names('bob')"), [[2]]);
  assertEquals([(await cluster.digests()).length, cluster.lines.filter((line) => / error /.test(line))], [1, []]);
  assertEquals(IDS.map((id) => cluster.files(id)), IDS.map(() => ["state-2.db"]));
});

releaseTest("a member whose rewrite lasts rejects writes at once, and its peers take them", async () => {
  await using cluster = await afterDelete();
  const scrubber = managedOf(cluster.machine(3))!.scrubber!;
  const scrub = scrubber.scrub.bind(scrubber);
  const finish = Promise.withResolvers<void>();
  scrubber.scrub = (erasure) => finish.promise.then(() => scrub(erasure));
  const erasing = cluster.node(1).erase();
  try {
    const rejected = await waitFor("a rejection", async () => {
      const result = await cluster.node(3).propose([], PATIENT);
      return result._tag === "Left" && result;
    });
    assertEquals(Object(left(rejected)).reason, "Overloaded");
    right(await cluster.node(1).propose([], PATIENT));
  } finally {
    finish.resolve();
  }
  assertEquals(right(await erasing).unfinished, []);
  right(await cluster.node(3).propose([], PATIENT));
});

releaseTest("a member that was down gets an erased copy, and the result names a replaced database", async () => {
  await using cluster = await afterDelete({ requestTimeoutMs: 1_500 });
  right(await cluster.node(3).barrier(PATIENT));
  await cluster.close(3);
  assertGreater(filesWith(`${cluster.root}/3`, NAME).length, 0);
  const replaced = `${cluster.directory(2)}/replaced-0.db`;
  fs.writeFileSync(replaced, "");
  right(await cluster.node(1).barrier(PATIENT));
  const { copies, unfinished } = right(await cluster.node(1).erase());
  assertEquals([unfinished.map(({ member }) => member), copies], [[3], [{ member: 2, place: `the file ${replaced}` }]]);

  await cluster.deploy(scripted(SCHEMA), [3]);
  await cluster.logged(/^3 info Deleted data was erased/);
  assertEquals(cluster.files(3), ["state-2.db"]); // It has not rewritten the copy.
  for (const id of IDS) await cluster.close(id);
  assertEquals(filesWith(cluster.root, NAME), []);
});

Deno.test("a start deletes the old database only if a kill came after the rename of its successor", async () => {
  await using cluster = await afterDelete({}, [1]);
  await cluster.close(1);
  const directory = cluster.directory(1);
  for (const isRenamed of [false, true]) {
    const old = findDatabase(directory);
    fs.writeFileSync(`${directory}/state-1.obsolete`, "");
    if (isRenamed) fs.copyFileSync(old, `${directory}/state-2.db`);
    await cluster.deploy(scripted(SCHEMA));
    await waitFor("the rows", async () => (await cluster.rows(1, "select name from names")).length === 1);
    assertEquals(cluster.files(1), [isRenamed ? "state-2.db" : "state-1.db"]);
    assertEquals(fs.existsSync(`${directory}/state-1.obsolete`), false);
    await cluster.close(1);
  }
});
