// `restore`: prepares the data directory of one member of a new cluster from a backup.
import * as E from "fp-ts/lib/Either.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";
import { attempt, attemptNow, Problem } from "../../base/problem.ts";
import { systemRandom } from "../../base/random/random.ts";
import { type Backup, isRaftKvBackup } from "../../runtime/backup/backup_file.ts";
import { fingerprint, restoreInto } from "../../runtime/backup/restore.ts";
import { markRestored } from "../../runtime/backup/restored_directory.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import type { ChunkSource } from "../../runtime/storage/snapshots/snapshot_format.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import { formatMembers, type RestoreOptions } from "./options.ts";
import { withBackup } from "./restore_source.ts";

/** Entries that file systems create at the root of a new volume. */
const VOLUME_FILES = /^(lost\+found|System Volume Information|\$RECYCLE\.BIN|\..*)$/;

/** A restore reads the backup to verify and fingerprint it, and to copy it. */
const PASSES = 2;

interface Restored {
  readonly snapshot: Snapshot;
  readonly isKv: boolean;
}

/** Runs `restore`. Exits with 0 on success, 1 on a disk failure, and 2 on invalid usage or an invalid backup. */
export function restore(options: RestoreOptions, output: Output): TaskEither<Problem, ExitCode> {
  return attempt(async (): Promise<ExitCode> => {
    checkOptions(options);
    const restored = await withBackup(options.file, options.data, async (backup) => {
      const bar = new Progress(output, PASSES * backup.size);
      try {
        const reported = reportingProgress(backup, bar);
        const origin = await fingerprint(reported); // first, so that a corrupt backup leaves nothing behind
        const isKv = await isRaftKvBackup(backup);
        return { snapshot: await writeDirectory(reported, options, { isKv, origin }), isKv };
      } finally {
        bar.stop();
      }
    });
    output.out(options.json ? asJson(options, restored) : asText(options, restored));
    return 0;
  });
}

function checkOptions({ cluster, data, id, newCluster }: RestoreOptions): void {
  if (!newCluster) {
    throw new BadInput("Cannot restore without --new-cluster: a backup cannot be restored into an existing cluster.");
  }
  if (!cluster.has(id)) {
    throw new BadInput(
      `Cannot restore node ${id}: it is not in --cluster. Add further nodes after the cluster has started.`,
    );
  }
  const names = attemptNow(() => systemDisk(data).list(""));
  if (E.isLeft(names)) throw new BadInput(`Cannot restore into ${data}: ${names.left.message}`);
  if (!names.right.every((name) => VOLUME_FILES.test(name))) {
    throw new BadInput(
      `Cannot restore into ${data}: it is not empty. Choose another directory, or empty it if an earlier restore was interrupted.`,
    );
  }
}

async function writeDirectory(
  backup: Backup,
  options: RestoreOptions,
  { isKv, origin }: { readonly isKv: boolean; readonly origin: string },
): Promise<Snapshot> {
  const { cluster: members, data, id } = options;
  try {
    const storage = fileStorage(`${data}/raft`);
    const snapshot = await restoreInto(storage, backup, { id, members, random: systemRandom }, origin);
    if (!isKv) markRestored(data);
    return snapshot;
  } catch (error) {
    throw error instanceof Problem ? new Failure(`${error.message}\nRemove ${data} before you try again.`) : error;
  }
}

function reportingProgress(backup: Backup, bar: Progress): Backup {
  const source: ChunkSource = backup;
  let bytesRead = 0;
  async function* chunks(isTransient?: boolean): AsyncGenerator<Bytes, void, void> {
    for await (const chunk of source.chunks(isTransient)) {
      bytesRead = Math.min(bytesRead + chunk.length, PASSES * backup.size);
      await bar.update(bytesRead, bytesRead / PASSES);
      yield chunk;
    }
  }
  return { ...backup, chunks };
}

function asJson({ cluster, data, file, id }: RestoreOptions, { snapshot: { index, term } }: Restored): string {
  return JSON.stringify({ file, id, data, index, term, cluster: Object.fromEntries(cluster) });
}

function asText(options: RestoreOptions, { isKv, snapshot: { index, term } }: Restored): string {
  return [
    `Node ${options.id} has the state of ${options.file}: everything up to index ${index}, term ${term}.`,
    ...nextSteps(options),
    ...isKv ? howToServe(options) : howToStartProgram(options),
    "Stop the old cluster's members first, so that clients cannot reach them.",
  ].join("\n");
}

function nextSteps({ cluster, file, id }: RestoreOptions): readonly string[] {
  const others = [...cluster.keys()].filter((other) => other !== id);
  if (others.length === 0) return ["Then start it:"];
  const command = `${suggestedCommand("deno run -A effects/cli.ts restore")} ${file} --new-cluster`;
  return [
    "Do the same for the other members, with the same file and the same --cluster, each in an empty directory:",
    ...others.map((other) => `  ${command} --id ${other} --cluster ${formatMembers(cluster)} --data DIR`),
    "Then start all of them, each with its own id and directory:",
  ];
}

function howToServe({ cluster, data, id }: RestoreOptions): readonly string[] {
  const command = suggestedCommand("deno run -A effects/cli.ts serve");
  return [
    `  ${command} --id ${id} --cluster ${formatMembers(cluster)} --data ${data} --resp HOST:PORT --http HOST:PORT`,
  ];
}

function howToStartProgram({ cluster, data, id }: RestoreOptions): readonly string[] {
  return [
    `  id: ${id}, cluster: ${JSON.stringify(Object.fromEntries(cluster))}`,
    `  with replicate or runOnLeader, dataDir: ${JSON.stringify(data)}`,
    `  with startNode, storage: fileStorage(${JSON.stringify(`${data}/raft`)})`,
  ];
}
