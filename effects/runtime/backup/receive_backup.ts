// Downloads a backup. The file gets its final name only when it is complete, verified and synced.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Clock } from "../clock/clock.ts";
import type { Disk, DiskFile } from "../disk/disk.ts";
import { BadInput } from "../input/bad_input.ts";
import { attempt, attemptNow, type Problem } from "../problem.ts";
import { openBackup } from "./backup_file.ts";

/** The download fails after this long without data. */
const IDLE_TIMEOUT_MS = 60_000;

/** The destination of a backup. */
export interface BackupDestination {
  readonly disk: Disk;
  readonly folder: string;
  /** The file name, which must not exist yet. */
  readonly name: string;
  readonly clock: Clock;
}

/** The expected size of a download and its progress callback. */
export interface DownloadOptions {
  readonly size: number;
  /** Called with the number of bytes received so far. */
  readonly progress: (received: number) => void | Promise<void>;
}

/** Writes `body` to a temporary file, syncs and verifies it, and renames it. On failure, no file is left. */
export function receiveBackup(
  body: ReadableStream<Bytes>,
  place: BackupDestination,
  incoming: DownloadOptions,
): TaskEither<Problem, Snapshot> {
  const { disk, folder, name } = place;
  const path = folder === "" ? name : `${folder}/${name}`;
  const part = `${path}.part`;
  const publish = (): Either<Problem, void> => {
    if (hasFile(place)) return E.left(new BadInput("the file already exists."));
    disk.rename(part, path);
    return E.right(disk.syncFolder(folder));
  };
  const receiveAll = pipe(
    receive(body, { ...place, part }, incoming),
    TE.tap(() => TE.fromEither(pipe(attemptNow(publish), E.flatten, E.mapLeft(cannotWrite(path))))),
    TE.orElse((problem): TaskEither<Problem, Snapshot> => {
      attemptNow(() => disk.remove(part)); // best effort: the original error is more useful
      return TE.left(problem);
    }),
  );
  return pipe(
    TE.bracket(TE.fromEither(lock(disk, part)), () => receiveAll, (unlock) => TE.fromIO(unlock)),
    TE.tapError(() => async () => {
      if (!body.locked) await body.cancel().catch(() => {});
      return E.right(undefined);
    }),
  );
}

export function hasFile({ disk, folder, name }: Pick<BackupDestination, "disk" | "folder" | "name">): boolean {
  return disk.list(folder).includes(name);
}

/** Prefixes an error with the path that could not be written. */
export function cannotWrite(path: string): (problem: Problem) => Problem {
  return ({ message }) => new BadInput(`Cannot write ${path}: ${message}`);
}

function lock(disk: Disk, path: string): Either<Problem, () => void> {
  return pipe(
    attemptNow(() => disk.lock(path)),
    E.flatMap(E.fromOption(() => new BadInput("another process is writing it."))),
    E.mapLeft(cannotWrite(path)),
  );
}

function receive(
  body: ReadableStream<Bytes>,
  { clock, disk, part }: BackupDestination & { readonly part: string },
  incoming: DownloadOptions,
): TaskEither<Problem, Snapshot> {
  const write = attempt(async () => {
    const file = disk.open(part, { create: true });
    try {
      file.truncate(0); // discards the remains of an earlier attempt
      const copied = await copy(body, file, clock, incoming);
      if (E.isRight(copied)) await file.sync();
      return copied;
    } finally {
      file.close();
    }
  });
  const check = pipe(
    TE.fromIOEither(() => openBackup(disk, part, clock)),
    TE.flatMap((backup) =>
      pipe(
        backup.verify,
        TE.map(() => backup.snapshot),
        TE.tapIO(() => () => backup.close()),
      )
    ),
    TE.mapLeft(({ message }) => new BadInput(`The download is not a valid backup. ${message}`)),
  );
  return pipe(
    write,
    TE.mapLeft(cannotWrite(part)),
    TE.flatMapEither((copied) => copied),
    TE.flatMap(() => check),
  );
}

async function copy(
  body: ReadableStream<Bytes>,
  file: DiskFile,
  clock: Clock,
  { size, progress }: DownloadOptions,
): Promise<Either<Problem, void>> {
  const reader = body.getReader();
  const failed = (why: string): Either<Problem, never> => E.left(new BadInput(why));
  let at = 0;
  try {
    for (;;) {
      const chunk = await nextChunk(reader, clock);
      if (chunk === "Silence") {
        return failed(`No data arrived for ${IDLE_TIMEOUT_MS / 1_000} seconds, after ${at} of ${size} bytes.`);
      }
      if (chunk === "Broken") return failed(`The connection broke after ${at} of ${size} bytes.`);
      if (chunk === "End") return at === size ? E.right(undefined) : failed(`Received only ${at} of ${size} bytes.`);
      file.write(chunk, at);
      at += chunk.length;
      if (at > size) return failed(`Received more than the announced ${size} bytes.`);
      await progress(at);
    }
  } finally {
    await reader.cancel().catch(() => {}); // a no-op if the stream has ended
    reader.releaseLock();
  }
}

/** Reads the next chunk with an idle timeout. */
function nextChunk(
  reader: ReadableStreamDefaultReader<Bytes>,
  clock: Clock,
): Promise<Bytes | "End" | "Broken" | "Silence"> {
  return new Promise((resolve) => {
    const cancel = clock.after(IDLE_TIMEOUT_MS, () => resolve("Silence"));
    reader.read().then(({ done, value }) => resolve(done ? "End" : value), () => resolve("Broken")).finally(cancel);
  });
}
