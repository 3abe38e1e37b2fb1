// `serve`: runs one RaftKV node until it receives a signal.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type RaftKvNode, startRaftKvNode } from "../../kv/serve/raftkv_node.ts";
import type { RaftKvSettings } from "../../kv/serve/settings.ts";
import { fileRecorder } from "../../recording/public.ts";
import { systemClock } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput, refused } from "../../base/input/bad_input.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { jsonLogger, textLogger } from "../../base/logging/writers.ts";
import { describeStop } from "../../runtime/node/contract/failures.ts";
import { containerMemory, memoryShares, MIN_MEMORY_BYTES } from "../../runtime/node/contract/memory_budget.ts";
import type { Recorder } from "../../runtime/node/contract/settings.ts";
import { attempt, type Problem, reasonOf } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { isLoopback, parseAddress } from "../../runtime/transport/address.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { TOKEN_VARIABLE } from "./client_token.ts";
import { readVariable, type ServeOptions } from "./options.ts";

/** Runs `serve`. Exits with 0 after a graceful shutdown, 1 if the node fails, and 2 if it cannot start. */
export function serve(options: ServeOptions, output: Output): TaskEither<Problem, ExitCode> {
  const json = options.json || !output.terminal;
  // With discovery, the id is known only once the node has started.
  let { id } = options;
  const plain = loggerOf(options, json, output);
  const logger: Logger = {
    log: (level, message, fields) => plain.log(level, message, { node: id ?? null, ...fields }),
  };
  const starting = new AbortController();
  const run = (settings: RaftKvSettings, signal: Promise<Deno.Signal>): TaskEither<Problem, ExitCode> =>
    pipe(
      openRecorder(options, logger),
      TE.flatMap((recorder) => startRaftKvNode(settings, { logger, recorder, signal: starting.signal })),
      TE.matchE(
        (problem): TaskEither<Problem, ExitCode> =>
          starting.signal.aborted ? TE.right(0) : TE.left(withAdvice(problem, settings)),
        (started) => {
          id = started.node.id;
          output.out(json ? readyLine(started) : readyText(started, settings));
          return pipe(
            untilStopped(started, signal),
            TE.orElse((problem) => started.mustRejoin?.() ? run(settings, signal) : TE.left(problem)),
          );
        },
      ),
    );
  return pipe(
    TE.fromEither(settingsOf(options, readVariable(TOKEN_VARIABLE)?.trim() || undefined)),
    TE.flatMap((settings) =>
      // A signal during startup also shuts down gracefully. A second signal exits immediately.
      TE.bracket(
        TE.fromIO(() => listenForSignals(() => Deno.exit(1))),
        ({ first }) => {
          void first.then(() => starting.abort(new Failure("Interrupted.")));
          return run(settings, first);
        },
        ({ close }) => TE.fromIO(close),
      )
    ),
  );
}

/** Adds the responsible option to a listen error. */
function withAdvice(problem: Problem, { http, listen, resp }: RaftKvSettings): Problem {
  const places = [["--resp", resp], ["--http", http], ["--listen", listen]];
  const found = places.find(([, address]) => problem.message.startsWith(`Cannot listen on ${address}: `));
  if (found === undefined) return problem;
  const advice = /in use|EADDRINUSE|os error 10048/i.test(problem.message)
    ? "Stop the program that uses it"
    : "Check the host and port";
  return new BadInput(`${problem.message} ${advice}, or specify another address with ${found[0]}.`);
}

function untilStopped(started: RaftKvNode, signal: Promise<Deno.Signal>): TaskEither<Problem, ExitCode> {
  return async () => {
    const ended = await Promise.race([signal, started.node.stopped]);
    const isGood = typeof ended === "string" || ended.type === "Closed";
    const problems = isGood ? [] : [`The node has stopped: ${describeStop(ended)}`];
    try {
      await started.close();
    } catch (error) { // the store cannot flush after a disk failure
      problems.push(`The node could not shut down gracefully: ${reasonOf(error)}`);
    }
    return problems.length === 0 ? E.right(0) : E.left(new Failure(problems.join("\n")));
  };
}

function loggerOf({ logLevel }: ServeOptions, json: boolean, output: Output): Logger {
  const wall = (): string => new Date().toISOString();
  return json ? jsonLogger(output.err, { level: logLevel, wall }) : textLogger(output.err, { level: logLevel, wall });
}

function readyLine({ node, resp, http }: RaftKvNode): string {
  const peer = node.status().address;
  return JSON.stringify({ ready: true, id: node.id, peer, resp: O.toNullable(resp), http: O.toNullable(http) });
}

function readyText({ node, resp, http }: RaftKvNode, { clientTls }: RaftKvSettings): string {
  const lines = [`Node ${node.id} is running. Peer address: ${node.status().address}`];
  if (O.isSome(resp)) lines.push(`Redis clients: ${resp.value}${clientTls ? " (TLS)" : ""}`);
  if (O.isSome(http)) lines.push(`HTTP: ${clientTls ? "https" : "http"}://${http.value}/status`);
  return lines.join("\n  ");
}

// ---- Recorder ----
// Opens the recorder for `serve --record`.

/** A size-limited recording has this many segments, so that the viewer can load just the newest ones. */
const SEGMENTS = 64;

/** Returns undefined if `--record` is not given. */
function openRecorder(
  { record, recordMib, recordPayloads }: Pick<ServeOptions, "record" | "recordMib" | "recordPayloads">,
  logger: Logger,
): TaskEither<Problem, Recorder | undefined> {
  if (record === undefined) return TE.right(undefined);
  const maxBytes = (recordMib ?? 0) * 2 ** 20;
  const open = (): Recorder =>
    fileRecorder({
      disk: systemDisk(record),
      clock: systemClock,
      payloads: recordPayloads,
      logger,
      wall: () => new Date().toISOString(),
      ...(recordMib === undefined ? {} : { maxBytes, segmentBytes: maxBytes / SEGMENTS, maxLogBytes: maxBytes / 4 }),
    });
  return pipe(
    TE.fromEither(createDataDir(record, "--record")),
    TE.flatMap(() => attempt(open)),
    TE.mapLeft((problem) =>
      problem instanceof BadInput ? problem : new BadInput(`Cannot use --record: ${record}: ${problem.message}.`)
    ),
  );
}

/** Converts the options to node settings, or returns the conflict on the left. */
export function settingsOf(options: ServeOptions, token?: string): Either<Problem, RaftKvSettings> {
  const { electionMs, heartbeatMs, tlsCa: ca, tlsCert: cert, tlsKey: key } = options;
  const placement = placementOf(options);
  if (E.isLeft(placement)) return placement;
  if (electionMs < 4 * heartbeatMs) {
    return refused("Cannot use --election-ms: it must be at least four times --heartbeat-ms.");
  }
  const tls = ca !== undefined && cert !== undefined && key !== undefined ? { ca, cert, key } : undefined;
  if (tls === undefined && [ca, cert, key].some((file) => file !== undefined)) {
    return refused("Cannot use TLS: --tls-ca, --tls-cert and --tls-key must be given together.");
  }
  const clientTls = clientTlsOf(options);
  if (E.isLeft(clientTls)) return clientTls;
  if (options.readTokenFile !== undefined && options.tokenFile === undefined && token === undefined) {
    return refused("--read-token-file requires --token-file, or clients without a token could still write.");
  }
  for (const [flag, address] of [["--resp", options.resp], ["--http", options.http]] as const) {
    if (address === undefined || token !== undefined || !isExposed(address, options)) continue;
    return refused(
      `Cannot listen on ${address} (${flag}): anyone could read and write. Use --token-file, a loopback address, or --insecure.`,
    );
  }
  const memoryBytes = options.memoryMib === undefined ? containerMemory() : options.memoryMib * 2 ** 20;
  if (memoryBytes < MIN_MEMORY_BYTES) return refused(`--memory-mib must be at least 256, got ${options.memoryMib}.`);
  return E.right({
    ...options,
    memoryBytes,
    ...placement.right,
    compactBytes: compactBytes(options, memoryBytes),
    tls,
    clientTls: clientTls.right,
    token,
  });
}

function clientTlsOf(
  { clientTlsCa, clientTlsCert: cert, clientTlsKey: key, tlsCa }: ServeOptions,
): Either<Problem, RaftKvSettings["clientTls"]> {
  if (cert !== undefined && key !== undefined) return E.right({ ca: clientTlsCa ?? tlsCa ?? cert, cert, key });
  return [clientTlsCa, cert, key].every((file) => file === undefined)
    ? E.right(undefined)
    : refused("Cannot use TLS for clients: --client-tls-cert and --client-tls-key must both be given.");
}

/** Checks that the node is placed either by `--id` and `--cluster` or by `--discover`, and picks its listen address. */
function placementOf(
  { advertise, cluster, discover, ephemeralMember, expect, id, join, listen }: ServeOptions,
): Either<Problem, Pick<RaftKvSettings, "listen" | "placement">> {
  if (discover !== undefined) {
    if (id !== undefined || cluster !== undefined || join) {
      return refused("Cannot use --discover with --id, --cluster or --join: discovery assigns the id and the cluster.");
    }
    const at = listen ?? advertise;
    if (at === undefined) return refused("--discover requires --listen, such as --listen 0.0.0.0:7001.");
    return E.right({ listen: at, placement: { peers: discover, expect, ...ephemeralMember && { ephemeralMember } } });
  }
  if (ephemeralMember) return refused("--ephemeral-member requires --discover.");
  if (expect !== undefined) return refused("--expect requires --discover.");
  if (id === undefined || cluster === undefined) {
    return refused("Either --id and --cluster, or --discover, is required.");
  }
  const at = listen ?? cluster.get(id);
  if (at !== undefined) return E.right({ listen: at, placement: { id, cluster } });
  return refused(
    `Cannot start node ${id}: it is not in --cluster. To join an existing cluster, pass --join and --listen.`,
  );
}

/**
 * Each recording file starts with the whole log and at least two are kept, so the log may take an eighth of the limit.
 */
function compactBytes({ compactMib, record, recordMib }: ServeOptions, memoryBytes: number): number | undefined {
  if (record === undefined || recordMib === undefined) {
    return compactMib === undefined ? undefined : compactMib * 2 ** 20;
  }
  return Math.min(compactMib ?? memoryShares(memoryBytes).log / 2 ** 20, recordMib / 8) * 2 ** 20;
}

/** Whether remote clients could connect without a token. */
function isExposed(address: Address, { insecure, tokenFile }: ServeOptions): boolean {
  const isLocal = pipe(parseAddress(address), E.exists(({ hostname }) => isLoopback(hostname)));
  return !isLocal && tokenFile === undefined && !insecure;
}
