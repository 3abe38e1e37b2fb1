// Snapshots with the extension `.snap`, as releases up to 0.15.0 wrote them.
import { assertEquals, assertGreater } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import type { MemoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { landingTest } from "../../support/tiers.ts";
import { GOLDEN_LIMITS, goldenDisk } from "./golden.ts";
import { chunksOf, contentOf, FOLDER, open, put, refusal, segmentsOn } from "./opening.ts";
import { snapshotOf } from "./persists.ts";

const CURRENT_NAMES = ["received-4-2.snapshot", "snapshot-20-2.snapshot"];

function snapshotsOn(disk: MemoryDisk): readonly string[] {
  return disk.list(FOLDER).filter((name) => name.includes(".snap"));
}

/** A compacted log with a local and a received snapshot, under their former names. */
async function formerDisk(): Promise<MemoryDisk> {
  const disk = await goldenDisk();
  for (const name of CURRENT_NAMES) disk.rename(`${FOLDER}/${name}`, `${FOLDER}/${name.replace(/shot$/, "")}`);
  disk.syncFolder(FOLDER);
  return disk;
}

async function assertOpensWhole(disk: MemoryDisk, names: readonly string[] = CURRENT_NAMES): Promise<void> {
  const storage = await open(disk, GOLDEN_LIMITS);
  assertEquals(storage.found.snapshot, O.some(snapshotOf(20, 2, 1, 2, 3)));
  assertEquals(await chunksOf(storage, { index: 20, term: 2 }), ["the state", "", "of this node"]);
  assertEquals(await chunksOf(storage, { index: 4, term: 2 }), ["the state", "of another node"]);
  await storage.close();
  assertEquals(snapshotsOn(disk), names);
}

landingTest("snapshots are renamed to .snapshot, and survive a crash at any point of that", async () => {
  const random = seededRandom(1);
  const crashes: MemoryDisk[] = [];
  const disk: MemoryDisk = (await formerDisk()).crash(random, {
    onOperation: () => void crashes.push(...Array.from({ length: 8 }, () => disk.crash(random))),
  });
  await (await open(disk, GOLDEN_LIMITS)).close();
  assertEquals(snapshotsOn(disk.crash(random)), CURRENT_NAMES);
  const outcomes = new Set(crashes.map((crash) => snapshotsOn(crash).join()));
  assertGreater(outcomes.size, 2, "no crash fell between the renames");
  for (const crash of crashes) await assertOpensWhole(crash);
});

Deno.test("a rename that fails refuses the start, and the next start completes it", async () => {
  const disk = await formerDisk();
  disk.fail("rename", 1);
  assertEquals((await refusal(disk, GOLDEN_LIMITS)).type, "Failed");
  await assertOpensWhole(disk);
});

Deno.test("a snapshot under both names is kept once", async () => {
  const disk = await formerDisk();
  put(disk, "snapshot-20-2.snapshot", contentOf(disk, "snapshot-20-2.snap"));
  await assertOpensWhole(disk);
});

Deno.test("other files are neither renamed to .snapshot nor overwritten", async () => {
  const disk = await formerDisk();
  const text = new TextEncoder().encode("notes");
  for (const name of ["snapshot-20-2.snapshot", "snapshot-9-1.snap"]) put(disk, name, text);
  await assertOpensWhole(disk, [...CURRENT_NAMES, "snapshot-20-2.snapshot.kept-1", "snapshot-9-1.snap"]);
  assertEquals(contentOf(disk, "snapshot-20-2.snapshot.kept-1"), text);
});

Deno.test("a directory that is refused keeps its names", async () => {
  const disk = await formerDisk();
  disk.flip(`${FOLDER}/${segmentsOn(disk)[0]}`, 200);
  assertEquals((await refusal(disk, GOLDEN_LIMITS)).type, "Damaged");
  assertEquals(snapshotsOn(disk), ["received-4-2.snap", "snapshot-20-2.snap"]);
});
