// `backup`: asks a running node for a backup over HTTP. `backup_download.ts` turns the response into a file.
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { Snapshot } from "../../../core/snapshot.ts";
import { type Clock, systemClock, wait } from "../../base/clock/clock.ts";
import type { Disk } from "../../base/disk/disk.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { attempt, orThrow, type Problem, reasonOf } from "../../base/problem.ts";
import { PLAINTEXT_HEADER } from "../../runtime/http/access_policy.ts";
import { isExposed } from "../../runtime/http/status_token.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { Progress } from "../terminal/progress.ts";
import { BackupDestination, type Download } from "./backup_download.ts";
import {
  authorizationHeaders,
  clientToken,
  fetchFromNode,
  schemeOf,
  TOKEN_ADVICE,
  tokenFromEnvironment,
} from "./client_token.ts";
import type { BackupOptions } from "./options.ts";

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
  return {
    disk: systemDisk(file.startsWith("/") ? "" : "."),
    clock: systemClock,
    ask: (url, headers, signal) => fetchFromNode(tls, url, { headers, signal }),
    token: tokenFromEnvironment,
  };
}

const EXPOSED_TOKEN = "the token and the data would cross the network in clear text. Pass --tls-ca or --tls if the " +
  "node has a certificate, take the backup over loopback, or pass --insecure.";

async function requestBackup(options: BackupOptions, parts: BackupParts): Promise<Download> {
  const headers: Record<string, string> = { ...authorizationHeaders(orThrow(clientToken(options.tokenFile, parts))) };
  if (options.insecure) headers[PLAINTEXT_HEADER] = "true";
  else if ("authorization" in headers && isExposed(`${schemeOf(options)}://${options.http}`)) {
    throw new BadInput(`Cannot take a backup from ${options.http}: ${EXPOSED_TOKEN}`);
  }
  const response = await fetchWhileAlive(options, headers, parts);
  const { body, status } = response;
  const size = Number(response.headers.get("content-length"));
  if (status === 200 && body !== null && size > 0) return { body, size };
  throw await errorFromResponse(options.http, response);
}

/** Sends the request, and gives up if the node freezes or takes too long. */
async function fetchWhileAlive(
  options: BackupOptions,
  headers: Readonly<Record<string, string>>,
  parts: BackupParts,
): Promise<Response> {
  const url = `${schemeOf(options)}://${options.http}/backup`;
  const request = new AbortController();
  const watch = new AbortController();
  let outcome: Response | string;
  try {
    outcome = await Promise.race([parts.ask(url, headers, request.signal), watchNode(options, parts, watch.signal)]);
  } catch (error) {
    throw new Failure(`Cannot reach ${url}: ${reasonOf(error)}`);
  } finally {
    watch.abort();
  }
  if (typeof outcome !== "string") return outcome;
  request.abort();
  throw new Failure(`Cannot take a backup from ${options.http}: ${outcome}`);
}

/**
 * A node sends nothing while it takes the snapshot, which can take minutes, so its health is checked meanwhile.
 * Resolves with the reason to stop waiting.
 */
async function watchNode(options: BackupOptions, { ask, clock }: BackupParts, signal: AbortSignal): Promise<string> {
  const { http, waitSeconds } = options;
  const deadline = clock.now() + 1_000 * waitSeconds;
  let answeredAt = clock.now();
  while (true) {
    await wait(Math.min(HEALTH_CHECK_MS, deadline - clock.now()), clock, signal);
    if (signal.aborted || clock.now() >= deadline) {
      return `its snapshot is not ready after ${waitSeconds} seconds. Try another node, or raise --wait-seconds.`;
    }
    if (clock.now() - answeredAt >= SILENCE_MS) {
      return `it has not answered for ${SILENCE_MS / 1_000} seconds. Try another node.`;
    }
    ask(`${schemeOf(options)}://${http}/health`, {}, signal).then((response) => {
      answeredAt = clock.now();
      return response.body?.cancel();
    }).catch(() => {}); // A failed check counts as silence.
  }
}

/** At the node, only the wait for the leader has a deadline. */
const NO_MAJORITY = "no leader with a majority has confirmed in time that this node has every acknowledged write. " +
  "Start the other members, or ask another node. If they are lost, stop this node and copy its data directory.";

/** A missing or invalid token counts as invalid usage. */
async function errorFromResponse(address: Address, response: Response): Promise<Problem> {
  const { status } = response;
  const text = await response.text().catch(() => "");
  const prefix = `Cannot take a backup from ${address}:`;
  if (status === 401) return new BadInput(`${prefix} the token is missing or invalid. ${TOKEN_ADVICE}`);
  const { message, type } = errorIn(text);
  // A snapshot that has failed has the same status as a timeout.
  if (status === 504 && type !== "Unknown") return new Failure(`${prefix} ${NO_MAJORITY}`);
  if (status === 200) return new Failure(`${prefix} the response is not from a raftfold node.`);
  return new Failure(`${prefix} it answered ${status}. ${message}`.trim());
}

function errorIn(body: string): { readonly message: string; readonly type?: unknown } {
  try {
    const { message, type } = JSON.parse(body).error;
    return { message: typeof message === "string" ? message : "", type };
  } catch {
    return { message: "" };
  }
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
