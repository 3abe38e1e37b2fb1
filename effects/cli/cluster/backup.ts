// `backup`: downloads a backup from a running node over HTTP. `restore`: prepares a new cluster's member from one.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Snapshot } from "../../../core/snapshot.ts";
import { MAGIC } from "../../kv/store/snapshot_format.ts";
import { type Backup, openBackup } from "../../runtime/backup/backup_file.ts";
import { restoreBackup } from "../../runtime/backup/restore.ts";
import { markRestored } from "../../runtime/backup/restored_directory.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import type { Disk, DiskFile } from "../../base/disk/disk.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import { PLAINTEXT_HEADER } from "../../runtime/http/access_policy.ts";
import { readRecords } from "../../runtime/node/state/system_state.ts";
import { attempt, attemptNow, type Problem, reasonOf } from "../../base/problem.ts";
import { systemRandom } from "../../base/random/random.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import { type Output, type Progress, withProgress } from "../terminal/output.ts";
import {
  authorizationHeaders,
  clientToken,
  fetchFromNode,
  schemeOf,
  TOKEN_ADVICE,
  tokenFromEnvironment,
} from "./client_token.ts";
import { type BackupOptions, formatMembers, type RestoreOptions } from "./options.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";

/** The download fails after this long without data. */
const IDLE_TIMEOUT_MS = 60_000;

/** The node counts as frozen if it answers no health check for this long. */
const SILENCE_MS = 30_000;
const HEALTH_CHECK_MS = 5_000;

/** Dependencies that tests can replace. */
export interface BackupParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly ask: (url: string, headers: Readonly<Record<string, string>>, signal: AbortSignal) => Promise<Response>;
  /** Reads the token from the environment. */
  readonly token: () => string | undefined;
}

/** Runs `backup`. Exits with 0 if the file is complete and durable, 1 on failure, and 2 on invalid usage. */
export function backup(
  options: BackupOptions,
  output: Output,
  parts: BackupParts = defaultParts(options),
): TaskEither<Problem, ExitCode> {
  const { clock } = parts;
  const { file, json } = options;
  const began = clock.now();
  return pipe(
    TE.Do,
    TE.bindW("place", () => TE.fromEither(resolveDestination(file, parts))),
    TE.bindW("token", () => TE.fromEither(clientToken(options.tokenFile, parts))),
    TE.bindW("sent", ({ token }) => requestBackup(options, token, parts)),
    TE.bindW("snapshot", ({ place, sent }) => receive(sent, place, output)),
    TE.map(({ sent: { size }, snapshot }): ExitCode => {
      const ms = clock.now() - began;
      output.out(json ? asJson(file, size, snapshot) : asText(file, { size, ms }, snapshot));
      return 0;
    }),
  );
}

function defaultParts({ file, ...tls }: BackupOptions): BackupParts {
  return {
    disk: systemDisk(file.startsWith("/") ? "" : "."),
    clock: systemClock,
    ask: (url, headers, signal) => fetchFromNode(tls, url, { headers, signal }),
    token: tokenFromEnvironment,
  };
}

/** Resolves the destination, which must not exist yet. */
function resolveDestination(path: string, { clock, disk }: BackupParts): Either<Problem, BackupDestination> {
  const cut = path.lastIndexOf("/");
  const folder = cut === 0 ? "/" : path.slice(0, Math.max(cut, 0));
  const place = { disk, clock, folder, name: path.slice(cut + 1) };
  if (place.name === "") return E.left(new BadInput(`Cannot write ${path}: it is a directory. Specify a file.`));
  return pipe(
    attemptNow(() => hasFile(place)),
    E.filterOrElse((isThere) => !isThere, () => new BadInput("the file already exists. Choose another name.")),
    E.bimap(cannotWrite(path), () => place),
  );
}

interface Download {
  readonly body: ReadableStream<Bytes>;
  readonly size: number;
}

function requestBackup(
  options: BackupOptions,
  token: Option<string>,
  parts: BackupParts,
): TaskEither<Problem, Download> {
  const { http: address } = options;
  const url = `${schemeOf(options)}://${address}/backup`;
  const headers = { ...authorizationHeaders(token), ...options.insecure && { [PLAINTEXT_HEADER]: "true" } };
  return pipe(
    TE.tryCatch(
      async () => {
        const request = new AbortController();
        const watch = new AbortController();
        const gaveUp = watchNode(options, parts, watch.signal).then((why) => {
          if (!watch.signal.aborted) queueMicrotask(() => request.abort());
          throw new Failure(`Cannot take a backup from ${address}: ${why}`);
        });
        try {
          return await Promise.race([gaveUp, parts.ask(url, headers, request.signal)]);
        } finally {
          watch.abort();
        }
      },
      (error) => error instanceof Failure ? error : new Failure(`Cannot reach ${url}: ${reasonOf(error)}`),
    ),
    TE.flatMap((response) => {
      const { body, status } = response;
      const size = Number(response.headers.get("content-length"));
      return status === 200 && body !== null && size > 0
        ? TE.right({ body, size })
        : errorFromResponse(address, response);
    }),
  );
}

/**
 * A node sends nothing while it takes the snapshot, which can take minutes, so its health is checked meanwhile.
 * Resolves with the reason to stop waiting.
 */
async function watchNode(
  { http, waitSeconds }: BackupOptions,
  { ask, clock }: BackupParts,
  signal: AbortSignal,
): Promise<string> {
  const deadline = clock.now() + 1_000 * waitSeconds;
  let answeredAt = clock.now();
  for (;;) {
    await wait(Math.min(HEALTH_CHECK_MS, deadline - clock.now()), clock, signal);
    if (signal.aborted || clock.now() >= deadline) {
      return `its snapshot is not ready after ${waitSeconds} seconds. Try another node, or raise --wait-seconds.`;
    }
    if (clock.now() - answeredAt >= SILENCE_MS) {
      return `it has not answered for ${SILENCE_MS / 1_000} seconds. Try another node.`;
    }
    ask(`http://${http}/health`, {}, signal).then((response) => {
      answeredAt = clock.now();
      return response.body?.cancel();
    }).catch(() => {}); // A failed check counts as silence.
  }
}

/** Converts an error response. A missing or invalid token counts as invalid usage. */
function errorFromResponse(address: Address, response: Response): TaskEither<Problem, never> {
  return async () => {
    const { status } = response;
    const text = await response.text().catch(() => "");
    if (status === 401) {
      const why = `Cannot take a backup from ${address}: the token is missing or invalid. ${TOKEN_ADVICE}`;
      return E.left(new BadInput(why));
    }
    const what = status === 200
      ? "the response is not from a raftfold node."
      : `it answered ${status}. ${errorMessageOf(text)}`;
    return E.left(new Failure(`Cannot take a backup from ${address}: ${what.trim()}`));
  };
}

function errorMessageOf(body: string): string {
  try {
    const { error } = JSON.parse(body);
    return typeof error.message === "string" ? error.message : "";
  } catch {
    return "";
  }
}

function receive({ body, size }: Download, place: BackupDestination, output: Output): TaskEither<Problem, Snapshot> {
  return pipe(
    withProgress(
      output,
      size,
      (bar) => receiveBackup(body, place, { size, progress: (received) => bar.update(received, received) }),
    ),
    TE.mapLeft(({ message }) => new Failure(message)),
  );
}

function asJson(file: string, bytes: number, { index, term, configuration: { voters } }: Snapshot): string {
  return JSON.stringify({ file, bytes, index, term, voters });
}

function asText(
  file: string,
  { size, ms }: { readonly size: number; readonly ms: number },
  { index, term }: Snapshot,
): string {
  const received = `${size.toLocaleString("en")} bytes in ${(ms / 1_000).toFixed(1)} s`;
  return `${file} holds everything up to index ${index}, term ${term}: ${received}, verified and synced to disk.`;
}

/** Runs `restore`. Exits with 0 on success, 1 on a disk failure, and 2 on invalid usage or an invalid backup. */
export function restore(options: RestoreOptions, output: Output): TaskEither<Problem, ExitCode> {
  const { file, json } = options;
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.flatMap(() =>
      TE.bracket(
        TE.fromEither(openBackup(systemDisk(file.startsWith("/") ? "" : "."), file, systemClock)),
        // Verify the whole file first, so that a corrupt backup leaves nothing behind.
        (backup) =>
          pipe(
            backup.verify,
            TE.map(() => ({})),
            TE.bindW("isKv", () => attempt(() => isRaftKv(backup))),
            TE.bindW("snapshot", ({ isKv }) => restoreFrom(backup, { ...options, isKv }, output)),
          ),
        (backup) => TE.fromIO(() => backup.close()),
      )
    ),
    TE.map(({ isKv, snapshot }): ExitCode => {
      output.out(json ? restoredAsJson(options, snapshot) : restoredAsText(options, snapshot, isKv));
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

/** Whether the state in a backup is RaftKV's, and not that of a program. */
async function isRaftKv(backup: Backup): Promise<boolean> {
  const chunks = backup.chunks()[Symbol.asyncIterator]();
  await readRecords(chunks).catch(() => {}); // `restoreBackup` reports malformed records
  const { done, value } = await chunks.next();
  return !done && MAGIC.every((byte, i) => value[i] === byte);
}

function restoreFrom(
  backup: Backup,
  { cluster: members, data, id, isKv }: RestoreOptions & { readonly isKv: boolean },
  output: Output,
): TaskEither<Problem, Snapshot> {
  return pipe(
    // The backup is read twice: to fingerprint it and to copy it.
    withProgress(output, 2 * backup.size, (bar) => {
      const progress = { bar, read: 0 };
      const watched: Backup = { ...backup, chunks: () => reportingProgress(backup.chunks(), progress) };
      return restoreBackup(watched, fileStorage(`${data}/raft`), { id, members, random: systemRandom });
    }),
    TE.tap(() => TE.fromEither(attemptNow(() => isKv || markRestored(data)))),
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

function restoredAsJson({ cluster, data, file, id }: RestoreOptions, { index, term }: Snapshot): string {
  return JSON.stringify({ file, id, data, index, term, cluster: Object.fromEntries(cluster) });
}

function restoredAsText({ cluster, data, file, id }: RestoreOptions, { index, term }: Snapshot, isKv: boolean): string {
  const list = formatMembers(cluster);
  const others = [...cluster.keys()].filter((other) => other !== id);
  const restoreCommand = suggestedCommand("deno run -A effects/cli.ts restore");
  const serveCommand = suggestedCommand("deno run -A effects/cli.ts serve");
  return [
    `Node ${id} has the state of ${file}: everything up to index ${index}, term ${term}.`,
    ...others.length === 0
      ? []
      : ["Do the same for the other members, with the same file and the same --cluster, each in an empty directory:"],
    ...others.map((other) => `  ${restoreCommand} ${file} --new-cluster --id ${other} --cluster ${list} --data DIR`),
    others.length === 0 ? "Then start it:" : "Then start all of them, each with its own id and directory:",
    ...isKv
      ? [
        `  ${serveCommand} --id ${id} --cluster ${list} --data ${data} --resp HOST:PORT --http HOST:PORT`,
      ]
      : [
        `  id: ${id}, cluster: ${JSON.stringify(Object.fromEntries(cluster))}`,
        `  with replicate or runOnLeader, dataDir: ${JSON.stringify(data)}`,
        `  with startNode, storage: fileStorage(${JSON.stringify(`${data}/raft`)})`,
      ],
    "Stop the old cluster's members first, so that clients cannot reach them.",
  ].join("\n");
}

interface BackupDestination {
  readonly disk: Disk;
  readonly folder: string;
  /** The file name, which must not exist yet. */
  readonly name: string;
  readonly clock: Clock;
}

/** The expected size of a download and its progress callback. */
interface DownloadOptions {
  readonly size: number;
  /** Called with the number of bytes received so far. */
  readonly progress: (received: number) => void | Promise<void>;
}

/** Writes `body` to a temporary file, syncs and verifies it, and renames it. On failure, no file is left. */
function receiveBackup(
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
    writeBody(body, { ...place, part }, incoming),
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

function hasFile({ disk, folder, name }: Pick<BackupDestination, "disk" | "folder" | "name">): boolean {
  return disk.list(folder).includes(name);
}

/** Prefixes an error with the path that could not be written. */
function cannotWrite(path: string): (problem: Problem) => Problem {
  return ({ message }) => new BadInput(`Cannot write ${path}: ${message}`);
}

function lock(disk: Disk, path: string): Either<Problem, () => void> {
  return pipe(
    attemptNow(() => disk.lock(path)),
    E.flatMap(E.fromOption(() => new BadInput("another process is writing it."))),
    E.mapLeft(cannotWrite(path)),
  );
}

function writeBody(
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
