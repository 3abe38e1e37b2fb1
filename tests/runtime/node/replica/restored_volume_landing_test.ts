// A restored node starts on a volume that holds its data only once, but never gives up the last copy for that.
import { assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import fs from "node:fs";
import { resolve } from "node:path";
import { fileStorage, openBackup, restoreBackup, seededRandom, systemDisk } from "../../../../mod.ts";
import { tempDirectory } from "../../../support/directory.ts";
import { right } from "../../../support/either.ts";
import { landingTest } from "../../../support/tiers.ts";
import { Cluster } from "../cluster.ts";
import { Member, MIB, type Store } from "./tight_volumes/member.ts";

const LAYOUT = { stateBytes: 6 * MIB, snapshotBytes: 4 * MIB, isDiscardable: true };

const BACKUP_CHANGES = {
  kept: (): void => {},
  deleted: (path: string): void => fs.rmSync(path),
  damaged: (path: string): void => fs.writeFileSync(path, fs.readFileSync(path).fill(1, MIB, MIB + 1)),
};

const ROWS: readonly (readonly [Store, volumeMib: number, backup: keyof typeof BACKUP_CHANGES, starts: boolean])[] = [
  ["discardable", 8, "kept", true],
  ["own", 8, "kept", true],
  ["discardable", 9, "kept", true], // The first attempt keeps the file, and fails.
  ["discardable", 5, "kept", false],
  ["discardable", 8, "deleted", false],
  ["discardable", 8, "damaged", false],
];

/** Restores the value 7 from `directory/backup`, and does not start the node yet. */
async function restore(store: Store) {
  const cluster = new Cluster(1);
  const { clock, members } = cluster;
  const world = { cluster, random: seededRandom(1), layout: LAYOUT, diskChanged() {}, stepped() {} };
  const [original, restored] = [new Member(1, store, world), new Member(1, store, world)];
  const directory = tempDirectory();
  await original.start();
  right(await cluster.waitFor(original.node!.propose(7)));
  const file = right(await cluster.waitFor(original.node!.backup()));
  const bytes = new Uint8Array(file.size);
  file.read(bytes, 0);
  file.close();
  fs.writeFileSync(`${directory}/backup`, bytes);
  await original.stop();

  const backup = right(openBackup(systemDisk(directory), "backup", clock));
  const storage = fileStorage("data", { disk: restored.disk, clock, segmentBytes: 2048 });
  right(await cluster.waitFor(restoreBackup(backup, storage, { id: 1, members, random: world.random })()));
  backup.close();
  return { cluster, directory, restored };
}

for (const [store, volumeMib, change, starts] of ROWS) {
  landingTest(`a restored ${store} state on ${volumeMib} MiB keeps its data, with its backup ${change}`, async () => {
    const { cluster, directory, restored } = await restore(store);
    BACKUP_CHANGES[change](`${directory}/backup`);
    restored.disk.resize(volumeMib * MIB);
    await restored.start();
    assertEquals(!restored.hasFailed, starts, restored.log);

    if (!starts) {
      assertGreater(restored.fileIndex, 0);
      restored.disk.resize(restored.disk.used() + restored.requestedBytes!);
    }
    fs.rmSync(`${directory}/backup`, { force: true });
    await restored.start();
    assertEquals(right(await cluster.waitFor(restored.node!.propose(1))), 8);
    assertEquals(restored.disk.list("data").filter((name) => name.endsWith(".corrupt")), []);
    await cluster.close();
  });
}

for (const store of ["own", "discardable"] as const) {
  for (const hasBackup of [true, false]) {
    const outcome = hasBackup ? "loads its backup again" : "names its missing backup";
    landingTest(`a restored ${store} state that is killed during a load that deletes the file ${outcome}`, async () => {
      const { cluster, directory, restored } = await restore(store);
      restored.disk.resize(8 * MIB);
      const starting = restored.start();
      await cluster.clock.runUntil(() => restored.fileIndex === 0 && restored.freeBytes < 3 * MIB, 5_000);
      assertEquals(restored.stateIndex, 0);
      const killed = restored.disk.crash(seededRandom(1), { capacity: 16 * MIB });
      await starting;
      await restored.stop();
      restored.disk = killed;
      restored.switchTo(store);

      if (!hasBackup) {
        fs.renameSync(`${directory}/backup`, `${directory}/moved`);
        await restored.start();
        assertStringIncludes(restored.log, `needs its backup ${resolve(directory, "backup")}`);
        fs.renameSync(`${directory}/moved`, `${directory}/backup`);
      }
      await restored.start();
      assertEquals(restored.hasFailed, false, restored.log);
      assertEquals(right(await cluster.waitFor(restored.node!.propose(1))), 8);
      await cluster.close();
    });
  }
}
