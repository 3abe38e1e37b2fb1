// `restore`: prepares one member of a new cluster from a backup.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { type Backup, openBackup } from "../../runtime/backup/backup_file.ts";
import { restoreBackup } from "../../runtime/backup/restore.ts";
import { systemClock } from "../../runtime/clock/clock.ts";
import { systemDisk } from "../../runtime/disk/system_disk.ts";
import { refused } from "../../runtime/input/bad_input.ts";
import { attemptNow, type Problem } from "../../runtime/problem.ts";
import { systemRandom } from "../../runtime/random/random.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import { formatMembers } from "./members.ts";
import type { RestoreOptions } from "./options.ts";

/** Runs `restore`. Exits with 0 on success, 1 on a disk failure, and 2 on invalid usage or an invalid backup. */
export function restore(options: RestoreOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { file, json } = options;
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.flatMap(() =>
      TE.bracket(
        TE.fromEither(openBackup(systemDisk(file.startsWith("/") ? "" : "."), file, systemClock)),
        // Verify the whole file first, so that a corrupt backup leaves nothing behind.
        (backup) => pipe(backup.verify, TE.flatMap(() => restoreFrom(backup, options, output))),
        (backup) => TE.fromIO(() => backup.close()),
      )
    ),
    TE.map((snapshot): ExitCode => {
      output.out(json ? asJson(options, snapshot) : asText(options, snapshot));
      return 0;
    }),
  );
}

/** Entries that file systems create at the root of a new volume. */
const VOLUME_FILES = /^(lost\+found|System Volume Information|\$RECYCLE\.BIN|\..*)$/;

function checkOptions({ cluster, data, id, newCluster }: RestoreOptions): Either<Problem, void> {
  if (!newCluster) {
    return refused("Cannot restore without --new-cluster: a backup cannot be restored into an existing cluster.");
  }
  if (!cluster.has(id)) {
    return refused(
      `Cannot restore node ${id}: it is not in --cluster. Add further nodes after the cluster has started.`,
    );
  }
  const names = attemptNow(() => systemDisk(data).list(""));
  if (E.isLeft(names)) return refused(`Cannot restore into ${data}: ${names.left.message}`);
  if (names.right.every((name) => VOLUME_FILES.test(name))) return E.right(undefined);
  return refused(
    `Cannot restore into ${data}: it is not empty. Choose another directory, or empty it if an earlier restore was interrupted.`,
  );
}

function restoreFrom(
  backup: Backup,
  { cluster: members, data, id }: RestoreOptions,
  output: Output,
): TaskEither<Problem, Snapshot> {
  return pipe(
    // The backup is read twice: to fingerprint it and to copy it.
    withProgress(output, 2 * backup.size, (bar) => {
      const progress = { bar, read: 0 };
      const watched: Backup = { ...backup, chunks: () => reportingProgress(backup.chunks(), progress) };
      return restoreBackup(watched, fileStorage(`${data}/raft`), { id, members, random: systemRandom });
    }),
    TE.mapLeft(({ message }) => new Failure(`${message}\nRemove ${data} before you try again.`)),
  );
}

async function* reportingProgress(
  chunks: AsyncIterable<Bytes>,
  progress: { bar: Progress; read: number },
): AsyncGenerator<Bytes, void, void> {
  for await (const chunk of chunks) {
    progress.read += chunk.length;
    await progress.bar.update(progress.read, progress.read / 2);
    yield chunk;
  }
}

function asJson({ cluster, data, file, id }: RestoreOptions, { index, term }: Snapshot): string {
  return JSON.stringify({ file, id, data, index, term, cluster: Object.fromEntries(cluster) });
}

function asText({ cluster, data, file, id }: RestoreOptions, { index, term }: Snapshot): string {
  const list = formatMembers(cluster);
  const others = [...cluster.keys()].filter((other) => other !== id);
  return [
    `Node ${id} has the state of ${file}: everything up to index ${index}, term ${term}.`,
    ...others.length === 0
      ? []
      : ["Do the same for the other members, with the same file and the same --cluster, each in an empty directory:"],
    ...others.map((other) =>
      `  deno run -A effects/cli.ts restore ${file} --new-cluster --id ${other} --cluster ${list} --data DIR`
    ),
    others.length === 0 ? "Then start it:" : "Then start all of them, each with its own id and directory:",
    `  deno run -A effects/cli.ts serve --id ${id} --cluster ${list} --data ${data} --resp HOST:PORT --http HOST:PORT`,
    "Stop the old cluster's members first, so that clients cannot reach them.",
  ].join("\n");
}
