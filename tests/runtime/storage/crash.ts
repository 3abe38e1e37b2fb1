// Runs a random storage workload and simulates a crash at every disk operation.
import { type MemoryDisk, memoryDisk } from "../../../effects/base/disk/memory_disk.ts";
import type { Random } from "../../../effects/base/random/random.ts";
import { right } from "../../support/either.ts";
import { EMPTY } from "./model.ts";
import { check, type Guarantees, storageOn, Workload } from "./workload.ts";

/** The disk after a crash, and the guarantees that held just before it. */
export interface Crash {
  readonly disk: MemoryDisk;
  readonly guarantees: Guarantees;
}

/** Parameters of one run. */
export interface RunOptions {
  readonly random: Random;
  readonly steps: number;
  /** The average number of crashes per disk operation. */
  readonly crashes: number;
  /** Receives recovery warnings. */
  readonly notice?: (notice: string) => void;
}

/** An empty disk with no guarantees yet. */
export function freshDisk(): Crash {
  const guarantees = { history: [EMPTY], complete: new Map(), optional: new Map(), applied: 0 };
  return { disk: memoryDisk(), guarantees };
}

/** Recovers and verifies a crashed disk, continues the workload, and returns the crashes simulated along the way. */
export async function runWithCrashes(
  { disk: before, guarantees }: Crash,
  options: RunOptions,
): Promise<readonly Crash[]> {
  const { random, steps, crashes, notice = () => {} } = options;
  const left: Crash[] = [];
  let now = (): Guarantees => guarantees;
  const disk: MemoryDisk = before.crash(random, {
    onOperation() {
      for (let share = crashes; random.next() < share; share--) {
        left.push({ disk: disk.crash(random), guarantees: now() });
      }
    },
    async onSync() {
      for (let turns = Math.floor(random.next() * 4); turns > 0; turns--) await Promise.resolve();
    },
  });
  const opened = right(await storageOn(disk, random).open());
  const { found } = opened;
  found.notices.forEach(notice);
  const workload = new Workload(opened, random, await check(found, opened, guarantees));
  now = () => workload.guarantees;
  for (let i = 0; i < steps; i++) await workload.step(disk);
  await workload.close();
  return left;
}
