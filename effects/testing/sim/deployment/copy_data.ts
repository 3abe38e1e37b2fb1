// The disaster recovery episode of a simulated deployment (`run_deployment.ts`). A copy of the data starts a new cluster, which
// must not mix with the pods that still have the old one.
import * as E from "fp-ts/lib/Either.js";
import { openBackup } from "../../../runtime/backup/backup_file.ts";
import { restoreBackup } from "../../../runtime/backup/restore.ts";
import { type MemoryDisk, memoryDisk } from "../../../base/disk/memory_disk.ts";
import { storageOn } from "../simulated_host/inspect.ts";
import { orThrow, recoveredCopy } from "../nemesis/disaster_recovery.ts";
import type { Deployment } from "./deployment.ts";
import type { Pod } from "./pod.ts";
import type { World } from "./world.ts";
import { MEETING_MS } from "./wait_for_recovery.ts";
import type { SnapshotFile } from "../../../runtime/storage/storage.ts";

/**
 * Restores a backup or recovers a copy of a volume. Either it is a drill in a new pod, or it replaces the cluster, whose
 * other pods then return with their old data.
 */
export async function copyData(world: World, main: Deployment): Promise<void> {
  const { clock, random } = world;
  const isDrill = random.next() < 0.5;
  const isRestore = random.next() < 0.5;
  const { machine, node } = main.pods[0];
  world.trace.tell(
    `The operator ${isRestore ? "restores a backup" : "recovers a copy"}${isDrill ? " as a drill" : ""}.`,
  );
  const copiedWrites = main.acknowledged.length;
  const file = orThrow(await node?.backup({ timeoutMs: 20_000 }) ?? E.left("the first pod is down"));
  const pod = isDrill ? main.add() : main.pods[0];
  const disk = isRestore || machine.node === null
    ? await restoredDisk(world, file, pod)
    : await recoveredCopy(machine.disk, clock, random, {
      index: machine.node.applied,
      configuration: machine.node.configuration,
    });
  file.close();

  main.mayFork = () => true;
  if (!isDrill) abandonCluster(main, pod, copiedWrites);
  pod.machine.replaceDisk(disk);
  main.start(pod);
  while (pod.member === null) await world.sleep(100);
  for (const old of main.pods) main.start(old);
  if (!isDrill) return;

  await world.sleep(MEETING_MS);
  main.checkSecondCluster();
  main.crash(pod);
  main.pods.pop();
}

/** Stops all pods, and wipes the one that gets the copy. Only the first `copiedWrites` writes must survive. */
function abandonCluster(main: Deployment, target: Pod, copiedWrites: number): void {
  for (const pod of main.pods) main.crash(pod, { wipe: pod === target });
  main.original = null;
  main.acknowledged.length = copiedWrites;
}

/** A new volume for `pod`, on which the backup in `file` is restored as a cluster of one. */
async function restoredDisk({ clock, random }: World, file: SnapshotFile, pod: Pod): Promise<MemoryDisk> {
  const bytes = new Uint8Array(file.size);
  file.read(bytes, 0);
  const backupDisk = memoryDisk();
  backupDisk.open("backup", { create: true }).write(bytes, 0);
  const backup = orThrow(openBackup(backupDisk, "backup", clock));
  const disk = memoryDisk();
  const options = { id: 1, members: new Map([[1, pod.name]]), random };
  const restored = await restoreBackup(backup, storageOn(disk, clock), options)();
  if (E.isLeft(restored)) throw restored.left;
  return disk;
}
