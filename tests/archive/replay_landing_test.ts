// What `replayArchive` gives, and what it refuses.
import {
  assertEquals,
  assertLess,
  assertMatch,
  assertNotMatch,
  assertRejects,
  assertStringIncludes,
  fail,
} from "@std/assert";
import fs from "node:fs";
import { basename, join } from "node:path";
import { replayArchive } from "../../effects/archive/mod.ts";
import { BadInput, seededRandom, silentLogger } from "../../effects/mod.ts";
import { decodeRun, writeRun } from "../../effects/runtime/archive/format.ts";
import { readFrames } from "../../effects/runtime/archive/volume.ts";
import { FRAME_HEADER } from "../../effects/wire/frame.ts";
import { encode } from "../../effects/wire/writer.ts";
import { sharedDirectory, tempDirectory } from "../support/directory.ts";
import { right } from "../support/either.ts";
import { times } from "../support/times.ts";
import { ArchivingCluster, commandsIn, filesIn, replay, summing } from "./cluster.ts";

interface Sample {
  /** The archive of node 1, and then that of node 2. */
  readonly folders: readonly string[];
  readonly acknowledged: ArchivingCluster["acknowledged"];
}

let sample: Promise<Sample> | undefined;

/** Twelve commands in twelve seconds, with marks between them. */
async function archived(): Promise<Sample> {
  await using cluster = await ArchivingCluster.started(2, (id, cluster) => ({
    archive: { directory: cluster.directoryOf(id) },
  }));
  await cluster.add(12, 1_050);
  const sources = [1, 2].map((id) => cluster.status(id).directory);
  await cluster.stopAll();
  return { folders: sources.map((source) => copyOf(source, sharedDirectory())), acknowledged: cluster.acknowledged };
}

function copyOf(folder: string, parent = tempDirectory()): string {
  fs.cpSync(folder, join(parent, basename(folder)), { recursive: true });
  return join(parent, basename(folder));
}

/** The test gets its own copy of node 1's archive. */
function test(name: string, body: (folder: string, sample: Sample) => Promise<void>): void {
  Deno.test(name, async () => {
    const shared = await (sample ??= archived());
    await body(copyOf(shared.folders[0]), shared);
  });
}

function middleSpan(folder: string) {
  const span = filesIn(folder).spans.filter(({ first, last }) => first <= last)[5];
  return { ...span, path: join(folder, span.name) };
}

test("a replay stops at any time or index", async (folder, { acknowledged }) => {
  const commands = await commandsIn(folder);
  for (const i of [0, 1, 5, 11]) {
    const { index, time } = commands[i];
    assertLess(Math.abs(time - acknowledged[i].date), 20);
    assertEquals((await replay(folder, { until: index })).sum, i + 1);
    assertEquals((await replay(folder, { until: new Date(time) })).sum, i + 1);
    if (i > 0) assertEquals((await replay(folder, { until: new Date(time - 1) })).sum, i);
  }
  assertEquals((await replay(folder, { until: commands[0].index - 1 })).sum, 0);
  assertMatch((await replay(folder)).log, /^info The archive was replayed .*"time":"2023-11-14T/);
});

test("`from` and `until` both include their command, and `onCommand` is awaited", async (folder) => {
  const all = await commandsIn(folder);
  assertEquals(await commandsIn(folder, { from: all[3].index, until: all[5].index }), all.slice(3, 6));
  assertEquals(
    await commandsIn(folder, { from: new Date(all[3].time), until: new Date(all[5].time) }),
    all.slice(3, 6),
  );
  assertEquals(await commandsIn(folder, { from: new Date(0) }), all);
  const onCommand = (): Promise<void> => Promise.reject(new Error("the audit file is full"));
  await assertRejects(() => replay(folder, { onCommand }), Error, "the audit file is full");
});

test("a point outside the archive is refused with the archive's range", async (folder) => {
  const { index, time } = await replay(folder);
  const end = `ends with entry ${index}, at ${new Date(time).toISOString()}`;
  await assertRejects(() => replay(folder, { until: index + 1 }), BadInput, end);
  await assertRejects(() => replay(folder, { until: new Date(time + 1) }), BadInput, end);
  await assertRejects(() => replay(folder, { until: new Date(0) }), BadInput, "begins with the state after entry");
});

test("other results are refused, unless the caller accepts them", async (folder) => {
  const edited = (): ReturnType<typeof summing> => summing((sum, n) => sum < 8 ? sum + n : sum);
  const backup = join(tempDirectory(), "wrong.backup");
  const error = await assertRejects(() => replay(folder, { backup }, edited()), BadInput, "reached another state");
  assertEquals(fs.existsSync(backup), false);
  const until = Number(/`until: (\d+)`/.exec(error.message)?.[1]);
  assertEquals((await replay(folder, { until }, edited())).verifiedIndex, until);
  const accepted = await replay(folder, { strictReplay: false }, edited());
  assertEquals([accepted.sum, accepted.verifiedIndex], [8, until]);
  assertStringIncludes(accepted.log, "warn The machine has reached another state");
});

test("a reworded reply is only a warning", async (folder) => {
  const { index, log, verifiedIndex } = await replay(folder, {}, summing(undefined, "sum"));
  assertEquals(verifiedIndex, index);
  assertStringIncludes(log, "warn The machine has given other replies");
  assertNotMatch((await replay(folder)).log, /warn/);
});

test("a machine that throws ends the replay", async (folder) => {
  const throwing = summing((sum, n) => sum === 5 ? JSON.parse("{") : sum + n);
  await assertRejects(() => replay(folder, {}, throwing), BadInput, "The machine has failed after entry");
});

test("a gap is refused before any command is applied, and the part before it replays", async (folder) => {
  const { first, last, path } = middleSpan(folder);
  fs.rmSync(path);
  const onCommand = (): never => fail("A command was applied.");
  await assertRejects(() => replay(folder, { onCommand }), BadInput, `lacks the entries ${first} to ${last}`);
  assertEquals((await replay(folder, { until: first - 1 })).index, first - 1);
});

test("a damaged file is named, and another node's file replaces it", async (folder, { folders }) => {
  const { path } = middleSpan(folder);
  fs.truncateSync(path, 60);
  await assertRejects(() => replay(folder), BadInput, path);
  fs.cpSync(folders[1], folder, { recursive: true });
  const [base] = filesIn(folder).bases.toReversed();
  fs.truncateSync(join(folder, base.name), 40);
  const { log, sum } = await replay(folder);
  assertEquals(sum, 12);
  assertStringIncludes(log, base.name);
});

test("a file of another cluster or under another name is refused", async (folder) => {
  const other = join(tempDirectory(), "0-abcd");
  fs.cpSync(folder, other, { recursive: true });
  await assertRejects(() => replay(other), BadInput, "it belongs to the cluster");
  const { path } = middleSpan(folder);
  fs.copyFileSync(join(folder, filesIn(folder).spans[0].name), path);
  await assertRejects(() => replay(folder), BadInput, "it was renamed");
});

test("wrong arguments are refused before the work", async (folder) => {
  await assertRejects(() => replay(tempDirectory()), BadInput, "is not an archive");
  await assertRejects(() => replay(`${folder}/missing`), BadInput, "no such file");
  await assertRejects(() => replay(folder, { backup: middleSpan(folder).path }), BadInput, "it exists");
  await assertRejects(() => replay(folder, { until: new Date("noon") }), TypeError, "a valid Date");
  await assertRejects(() => replay(folder, { from: 1 }), TypeError, "onCommand");
  const used = summing();
  await replayArchive(used, folder, { logger: silentLogger });
  await assertRejects(() => replay(folder, {}, used), BadInput, "already applied");
});

test("fuzz: a changed file is refused or changes no result", async (folder) => {
  const random = seededRandom(1);
  const below = (limit: number): number => Math.floor(random.next() * limit);
  const expected = await commandsIn(folder);
  const names = fs.readdirSync(folder);
  let refusals = 0;
  for (let i = 0; i < times(3_000, 40); i++) {
    const path = join(folder, names[below(names.length)]);
    const original = fs.readFileSync(path);
    const at = below(original.length);
    const mutants = [
      original.with(at, original[at] ^ (1 << below(8))),
      original.subarray(0, at),
      Uint8Array.from(original).fill(0, at, at + 64),
      Uint8Array.of(...original, ...original.subarray(at)),
    ];
    fs.writeFileSync(path, mutants[below(mutants.length)]);
    const outcome = await commandsIn(folder).catch((error) => error);
    if (outcome instanceof BadInput) refusals++;
    else assertEquals(outcome, expected);
    fs.writeFileSync(path, original);
  }
  assertLess(times(3_000, 40) / 4, refusals);
});

test("fuzz: any bytes under a valid checksum decode to a run or to a reason", async (folder) => {
  const random = seededRandom(2);
  let decoded = 0;
  for (const span of filesIn(folder).spans) {
    for await (const { first, frame } of readFrames(folder, span)) {
      assertEquals(encode(right(decodeRun(frame.subarray(FRAME_HEADER), first)), writeRun), frame);
      for (let i = 0; i < times(20_000, 100); i++) {
        const payload = frame.slice(FRAME_HEADER);
        payload.set(random.bytes(1 + i % 3), Math.floor(random.next() * (payload.length - 3)));
        const result = decodeRun(payload, first);
        if (result._tag === "Left") continue;
        decoded++;
        const indexes = result.right.entries.map(({ index }) => index);
        assertEquals(indexes, indexes.map((_, position) => first + position));
      }
    }
  }
  assertLess(0, decoded);
});
