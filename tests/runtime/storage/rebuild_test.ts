import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import { fileStorage } from "../../../effects/runtime/storage/file_storage.ts";
import type { Found, RepairOptions } from "../../../effects/runtime/storage/storage.ts";
import { left, right } from "../../support/either.ts";
import { times } from "../../support/times.ts";
import { contentOf, FOLDER, make, open, put, segmentsOn } from "./opening.ts";
import { entriesOf, persistOf, snapshotOf } from "./persists.ts";
import { LANDING } from "../../support/tiers.ts";
import { describe, it } from "../../support/bdd.ts";

const SMALL = { segmentBytes: 1024 };
const LAST = { index: 20, term: 10 };

/** Writes ten records of two entries each, one per term, and kills the process. Returns the sync point after each. */
async function killed(snapshotAt?: number, cluster = "c"): Promise<{ disk: MemoryDisk; marks: Uint8Array[] }> {
  const disk = memoryDisk();
  const storage = await open(disk, SMALL);
  const marks: Uint8Array[] = [];
  await storage.identify({ cluster, id: 1, incarnation: "i", members: new Map() });
  for (let term = 1; term <= LAST.term; term++) {
    const entries = entriesOf(2 * term - 1, 2 * term, term, `${"x".repeat(40)}entry`);
    storage.write([persistOf({ entries, hardState: { term, vote: O.some(2), commit: 2 * term - 2 } })]);
    storage.rememberPeer(2, O.some(`as of ${term}`));
    await storage.sync();
    marks.push(contentOf(disk, "synced"));
    if (2 * term !== snapshotAt) continue;
    await make(storage, snapshotOf(snapshotAt, term, 1), "state");
    storage.compact({ index: snapshotAt, term });
  }
  await disk.open(`${FOLDER}/synced`).sync();
  return { disk: disk.crash(seededRandom(1)), marks };
}

function flip(disk: MemoryDisk, text: string, extension = ""): void {
  for (const name of disk.list(FOLDER).filter((name) => name.endsWith(extension))) {
    const at = String.fromCharCode(...contentOf(disk, name)).indexOf(text);
    if (at >= 0) disk.flip(`${FOLDER}/${name}`, at);
  }
}

async function repair(disk: MemoryDisk, options: Partial<RepairOptions> = {}): Promise<E.Either<string, Found>> {
  const opened = await fileStorage(FOLDER, { disk, ...SMALL }).open({
    applied: 0,
    isStateLost: false,
    hasPeers: () => true,
    ...options,
  });
  if (E.isLeft(opened)) return E.left(opened.left.message);
  await opened.right.close();
  return E.right(opened.right.found);
}

function assertNothingForgotten({ lost, log, hardState, peers }: Found): void {
  assertEquals([lost ?? log.last, peers.get(2)], [LAST, "as of 10"]);
  const { term, vote } = O.toNullable(hardState)!;
  assertEquals([term, vote], lost === undefined ? [10, O.some(2)] : [11, O.none]);
}

/** Asserts which entries are neither in the log nor among the intact ones of the former log. */
function assertMissing({ former, log }: Found, expected: readonly number[]): void {
  const indexes = Array.from({ length: LAST.index }, (_, i) => i + 1);
  assertEquals(indexes.filter((index) => index > log.last.index && !former?.entries.has(index)), expected);
}

describe("rebuilding a corrupt data directory", () => {
  for (const age of [0, 1, 5, Infinity]) {
    it(`never forgets an entry or a vote, with a sync point that is ${age} records old`, LANDING, async () => {
      const { disk, marks } = await killed();
      let repairs = 0;
      for (const name of segmentsOn(disk)) {
        for (let at = 0; at < contentOf(disk, name).length; at += times(1, 11)) {
          const copy = disk.crash(seededRandom(1));
          put(copy, "synced", marks[9 - age] ?? new Uint8Array());
          copy.flip(`${FOLDER}/${name}`, at, at % 8);
          const found = await repair(copy);
          if (E.isLeft(found) && age > 0) continue;
          assertNothingForgotten(right(found));
          if (right(found).lost !== undefined) repairs++;
        }
      }
      assertGreater(repairs, 50);
    });
  }

  it("finds the log's end without a sync point, from the records after the corrupt one", async () => {
    const { disk } = await killed();
    put(disk, "synced", new Uint8Array());
    flip(disk, "entry5");
    const found = right(await repair(disk.crash(seededRandom(1)), { applied: 15, hasPeers: () => false }));
    assertEquals([found.log.length, found.lost], [5, undefined]);
    assertEquals(O.toNullable(found.hardState)?.commit, 18);
    assertNothingForgotten(found);
    const { former, lost } = right(await repair(disk));
    assertEquals([lost, [4, 5, 6, 7].map(former!.termAt)], [LAST, [undefined, undefined, undefined, 4]]);
  });

  it("remembers lost entries across restarts until they are appended again", async () => {
    const { disk } = await killed();
    flip(disk, "entry20");
    assertEquals(right(await repair(disk)).log.last.index, 18);
    for (const index of [19, 20]) {
      const storage = await open(disk, SMALL);
      assertEquals(storage.found.lost, LAST);
      storage.write([persistOf({ entries: entriesOf(index, index, 10) })]);
      await storage.close();
    }
    assertEquals(right(await repair(disk)).lost, undefined);
  });

  it("keeps the entries after a corrupt record that the state machine has already applied", async () => {
    const { disk } = await killed();
    flip(disk, "entry5");
    const found = right(await repair(disk, { applied: 15, hasPeers: () => false }));
    assertEquals([found.log.snapshot, found.log.length, found.lost], [{ index: 15, term: 8 }, 5, undefined]);
    assertNothingForgotten(found);
  });

  it("without peers, changes nothing if an entry would be lost", async () => {
    const { disk } = await killed();
    flip(disk, "entry5");
    const files = () => disk.list(FOLDER).map((name) => [name, contentOf(disk, name)]);
    const before = files();
    assertStringIncludes(left(await repair(disk, { hasPeers: () => false })), "no other node has a copy");
    assertEquals(files(), before);
  });

  it("offers the terms of the lost entries and the intact entries after them, until the log is complete", async () => {
    const { disk } = await killed();
    flip(disk, "entry5");
    right(await repair(disk));
    disk.flip(`${FOLDER}/former-terms`, 12);
    const storage = await open(disk, SMALL);
    assertMissing(storage.found, [5, 6]);
    assertEquals([5, 6, 20, 21].map(storage.found.former!.termAt), [3, 3, 10, undefined]);
    storage.write([persistOf({ entries: entriesOf(5, 5, 11) })]);
    await storage.close();
    assertEquals([right(await repair(disk)).former, disk.list(FOLDER).includes("former-terms")], [undefined, false]);
  });

  it("forgets nothing when the log is corrupted again before it has caught up", async () => {
    const { disk } = await killed();
    flip(disk, "entry15");
    right(await repair(disk));
    flip(disk, "entry3"); // In the old file and in the new one.
    const found = right(await repair(disk));
    assertEquals([found.lost, found.former?.commit], [LAST, 18]);
    assertMissing(found, [3, 4, 15, 16]);
  });

  it("does not bring back entries that were overwritten after the corruption", async () => {
    const disk = memoryDisk();
    const storage = await open(disk, SMALL);
    await storage.identify({ cluster: "c", id: 1, incarnation: "i", members: new Map() });
    for (
      const entries of [entriesOf(1, 1, 1), entriesOf(2, 4, 3, "stale"), entriesOf(2, 2, 2, "bad"), entriesOf(3, 3, 2)]
    ) {
      storage.write([persistOf({ entries, hardState: { term: 4, vote: O.none, commit: 1 } })]);
      await storage.sync();
    }
    await storage.close();
    flip(disk, "bad");
    const { former, log, lost } = right(await repair(disk));
    assertEquals([log.last.index, lost, [...former!.entries.keys()]], [1, { index: 3, term: 2 }, [1, 3]]);
  });

  it("takes no entries from the segment of another node", async () => {
    const [{ disk }, other] = [await killed(), await killed(undefined, "other")];
    put(disk, "log-0000000099.seg.corrupt", contentOf(other.disk, segmentsOn(other.disk)[0]));
    flip(disk, "entry3", ".seg");
    assertMissing(right(await repair(disk)), [3, 4]);
  });

  it("sets a corrupt snapshot aside, along with the log that depends on it", async () => {
    const { disk } = await killed(8);
    flip(disk, "state");
    const { log, lost, snapshot } = right(await repair(disk));
    assertEquals([log.last.index, lost, snapshot], [0, LAST, O.none]);
    assertGreater(contentOf(disk, "snapshot-8-4.snapshot.corrupt").length, 0);
  });

  it("rebuilds a lost state machine from the log, or from peers if the log is compacted", async () => {
    const { disk } = await killed();
    const local = right(await repair(disk, { isStateLost: true }));
    assertEquals(local.log.last, LAST);
    assertStringIncludes(local.notices[0], "will be rebuilt");
    const storage = await open(disk, SMALL);
    storage.compact({ index: 8, term: 4 });
    await storage.close();
    const { log, lost } = right(await repair(disk, { isStateLost: true }));
    assertEquals([log.last.index, lost], [0, LAST]);
  });

  it("continues from a lost state that is put back, unless that is ahead of the former log", async () => {
    const { disk } = await killed();
    const storage = await open(disk, SMALL);
    storage.compact({ index: 12, term: 6 });
    await storage.close();
    assertEquals(right(await repair(disk, { isStateLost: true })).log.last.index, 0);
    assertStringIncludes(left(await repair(disk, { applied: 21 })), "may be an old copy");
    const { hardState, log, lost } = right(await repair(disk, { applied: 14 }));
    assertEquals([log.snapshot, log.last, lost], [{ index: 14, term: 7 }, LAST, undefined]);
    assertGreater(O.toNullable(hardState)!.term, LAST.term);
  });

  it("survives a crash at every step", LANDING, async () => {
    const { disk: before } = await killed(8);
    flip(before, "entry15");
    const random = seededRandom(2);
    const crashes: MemoryDisk[] = [];
    const disk: MemoryDisk = before.crash(random, {
      onOperation: () => void crashes.push(...Array.from({ length: 6 }, () => disk.crash(random))),
    });
    right(await repair(disk));
    for (const crashed of crashes) {
      const found = right(await repair(crashed));
      assertNothingForgotten(found);
      assertMissing(found, [15, 16]);
    }
  });
});
