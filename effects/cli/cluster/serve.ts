// `serve`: runs one RaftKV node until it receives a signal.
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
import { BadInput } from "../../base/input/bad_input.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { jsonLogger, textLogger } from "../../base/logging/writers.ts";
import { describeStop } from "../../runtime/node/contract/failures.ts";
import type { Recorder } from "../../runtime/node/contract/settings.ts";
import { attempt, type Problem, reasonOf } from "../../base/problem.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { TOKEN_VARIABLE } from "./client_token.ts";
import { readVariable, type ServeOptions } from "./options.ts";
import { MIB, settingsOf } from "./serve_settings.ts";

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
  // Starts the node, and starts it again if it has stopped in order to rejoin its cluster.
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
  const listeners = [{ flag: "--resp", address: resp }, { flag: "--http", address: http }, {
    flag: "--listen",
    address: listen,
  }];
  const found = listeners.find(({ address }) => problem.message.startsWith(`Cannot listen on ${address}: `));
  if (found === undefined) return problem;
  const advice = /in use|EADDRINUSE|os error 10048/i.test(problem.message)
    ? "Stop the program that uses it"
    : "Check the host and port";
  return new BadInput(`${problem.message} ${advice}, or specify another address with ${found.flag}.`);
}

function untilStopped(started: RaftKvNode, signal: Promise<Deno.Signal>): TaskEither<Problem, ExitCode> {
  return async () => {
    const ended = await Promise.race([signal, started.node.stopped]);
    const isGraceful = typeof ended === "string" || ended.type === "Closed";
    const problems = isGraceful ? [] : [`The node has stopped: ${describeStop(ended)}`];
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

/** A size-limited recording has this many segments, so that the viewer can load just the newest ones. */
const SEGMENTS = 64;

/** Opens the recorder of `--record`. Returns undefined if that is not given. */
function openRecorder(
  { record, recordMib, recordPayloads }: Pick<ServeOptions, "record" | "recordMib" | "recordPayloads">,
  logger: Logger,
): TaskEither<Problem, Recorder | undefined> {
  if (record === undefined) return TE.right(undefined);
  const maxBytes = (recordMib ?? 0) * MIB;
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
