// `backup`: asks a running node for a backup over HTTP. `backup_download.ts` turns the response into a file.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Snapshot } from "../../../core/snapshot.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { attempt, type Problem } from "../../base/problem.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import { BackupDestination, type Download } from "./backup_download.ts";
import { errorIn, problemOf, requestFromNode, type RequestParts, systemParts } from "./node_request.ts";
import type { BackupOptions } from "./options.ts";

/** Dependencies that tests can replace. */
export interface BackupParts extends RequestParts {
  readonly disk: Disk;
}

/** Runs `backup`. Exits with 0 if the file is complete and durable, 1 on failure, and 2 on invalid usage. */
export function backup(
  options: BackupOptions,
  output: Output,
  parts: BackupParts = defaultParts(options),
): TaskEither<Problem, ExitCode> {
  const { clock, disk } = parts;
  const { file, json } = options;
  return attempt(async (): Promise<ExitCode> => {
    const startedAt = clock.now();
    const destination = new BackupDestination(file, disk, clock);
    const download = await requestBackup(options, parts);
    const snapshot = await receive(download, destination, output);
    const { size } = download;
    output.out(json ? asJson(file, size, snapshot) : asText(file, { size, ms: clock.now() - startedAt }, snapshot));
    return 0;
  });
}

function defaultParts({ file, ...tls }: BackupOptions): BackupParts {
  return { ...systemParts(tls), disk: systemDisk(file.startsWith("/") ? "" : ".") };
}

/** At the node, only the wait for the leader has a deadline. */
const NO_MAJORITY = "no leader with a majority has confirmed in time that this node has every acknowledged write. " +
  "Start the other members, or ask another node. If they are lost, stop this node and copy its data directory.";

async function requestBackup(options: BackupOptions, parts: BackupParts): Promise<Download> {
  const { http, waitSeconds } = options;
  const prefix = `Cannot take a backup from ${http}:`;
  const response = await requestFromNode(options, {
    path: "/backup",
    prefix,
    timeoutMs: 1_000 * waitSeconds,
    whyOverdue: `its snapshot is not ready after ${waitSeconds} seconds. Try another node, or raise --wait-seconds.`,
  }, parts);
  const { body, status } = response;
  const size = Number(response.headers.get("content-length"));
  if (status === 200 && body !== null && size > 0) return { body, size };
  const error = await errorIn(response);
  // A snapshot that has failed has the same status as a timeout.
  throw status === 504 && error.type !== "Unknown" ? new Failure(`${prefix} ${NO_MAJORITY}`) : problemOf(prefix, error);
}

async function receive(download: Download, destination: BackupDestination, output: Output): Promise<Snapshot> {
  const bar = new Progress(output, download.size);
  try {
    return await destination.receive(download, (received) => bar.update(received, received));
  } finally {
    bar.stop();
  }
}

function asJson(file: string, bytes: number, { index, term, configuration }: Snapshot): string {
  return JSON.stringify({ file, bytes, index, term, voters: configuration.voters });
}

function asText(
  file: string,
  { size, ms }: { readonly size: number; readonly ms: number },
  { index, term }: Snapshot,
): string {
  const received = `${size.toLocaleString("en")} bytes in ${(ms / 1_000).toFixed(1)} s`;
  return `${file} holds everything up to index ${index}, term ${term}: ${received}, verified and synced to disk.`;
}
