// `start`: a cluster of RaftKV nodes on this machine, one process each. It runs until a signal, or until a node fails to
// start.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { systemClock } from "../../base/clock/clock.ts";
import { systemDisk } from "../../base/disk/system_disk.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import { type Problem, reasonOf } from "../../base/problem.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { PORT_OFFSETS, type StartOptions } from "./options.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";
import { addressesOf, describeExit, IS_WINDOWS, type NodeAddresses, startChild } from "./child_node.ts";
import { Supervisor } from "./supervisor.ts";
import { showCluster } from "./show_cluster.ts";

/** Starts the nodes, prints their addresses, and stops them on a signal. */
export function startCluster(options: StartOptions, output: Output): TaskEither<Problem, ExitCode> {
  const all = addressesOf(options);
  return TE.bracket(
    TE.fromEither(lockDataDir(options)),
    () =>
      pipe(
        TE.fromEither(createDataDirs(options, all)),
        TE.flatMap(() => () => run(all, options, output)),
      ),
    (unlock) => TE.fromIO(unlock),
  );
}

/** Locks the data directory against another `start`, and returns the unlock function. */
function lockDataDir({ data, port }: StartOptions): Either<Problem, () => void> {
  return pipe(
    createDataDir(data, "--data"),
    E.flatMap(() =>
      E.tryCatch(
        () => systemDisk(data).lock(LOCK_FILE),
        (error) => new BadInput(`Cannot use --data ${data}: ${reasonOf(error)}.`),
      )
    ),
    E.flatMap(E.fromOption(() =>
      new Failure(
        `Cannot start: a cluster is already running in ${data}. Stop it, or start a second one:\n` +
          `  ${suggestedCommand("deno task start")} --data OTHER_FOLDER --port ${port + SECOND_CLUSTER_OFFSET}`,
      )
    )),
  );
}

const LOCK_FILE = "start.lock";
const WINDOWS_SHUTDOWN_MS = 30_000;

/** The port offset suggested for a second cluster. */
const SECOND_CLUSTER_OFFSET = 10;

function createDataDirs({ data }: StartOptions, all: readonly NodeAddresses[]): Either<Problem, unknown> {
  return pipe(all, E.traverseArray(({ id }) => createDataDir(`${data}/${id}`, "--data")));
}

async function run(
  all: readonly NodeAddresses[],
  options: StartOptions,
  output: Output,
): Promise<Either<Problem, ExitCode>> {
  const signals = listenForSignals(); // Ctrl-C also reaches the nodes, which shut down on their own
  const nodes = new Supervisor(all.map((addresses) => () => startChild(addresses, all, options)), {
    clock: systemClock,
    print: output.err,
    describe: describeExit,
  });
  const first = await Promise.race([signals.first, nodes.started]);
  const wasInterrupted = typeof first === "string";
  const earlyExit = wasInterrupted ? null : O.toNullable(first);
  const hasStarted = !wasInterrupted && earlyExit === null;
  const shown = hasStarted ? showCluster(all, options, { output, isOver: signals.first, pids: nodes.pids }) : undefined;
  const received = hasStarted ? await signals.first : first;

  // The nodes may have received the signal too, and repeating it would make them exit immediately.
  // On Windows every signal kills, so the nodes first get time to act on the console's Ctrl-C.
  const graceMs = IS_WINDOWS && received === "SIGINT" ? WINDOWS_SHUTDOWN_MS : 0;
  const exits = await nodes.stop(received === "SIGTERM" ? "SIGINT" : "SIGTERM", graceMs);
  await shown;
  signals.close();

  const failed = exits.filter(({ code, signal }) => code !== 0 && signal === null);
  if (earlyExit === null) {
    return failed.length === 0 ? E.right(0) : E.left(new Failure(failed.map(describeExit).join("\n")));
  }
  const unexpected = [earlyExit, ...failed.filter((exit) => exit !== earlyExit)];
  const lines = [...unexpected.map(describeExit), "The other nodes were stopped too."];
  return E.left(new Failure([...lines, ...adviceFor(all, options)].join("\n")));
}

/** A node's errors refer to `serve` options, so this adds advice in terms of the options of `start`. */
function adviceFor(all: readonly NodeAddresses[], { data, nodes, port }: StartOptions): readonly string[] {
  const { members } = O.toUndefined(fileStorage(`${data}/1/raft`).peekIdentity?.() ?? O.none) ?? {};
  const originalPort = Number(members?.get(1)?.split("127.0.0.1:")[1]) - PORT_OFFSETS.peer;
  if (members !== undefined && originalPort > 0 && (members.size !== nodes || originalPort !== port)) {
    const original = `--nodes ${members.size} --port ${originalPort}`;
    return [`Use its original options, ${original}, or start a new cluster with a different --data.`];
  }
  if (all.flatMap(({ http, peer, resp }) => [http, peer, resp]).every(canListenOn)) return [];
  const { resp, http, peer } = PORT_OFFSETS;
  const firstPorts = `${port + resp}, ${port + http} and ${port + peer}`;
  const otherPort = port + SECOND_CLUSTER_OFFSET;
  return [`The ports of ${nodes} nodes begin at ${firstPorts}. Free them, or choose others: --port ${otherPort}`];
}

function canListenOn(address: string): boolean {
  const [hostname, port] = address.split(":");
  return E.isRight(E.tryCatch(() => Deno.listen({ hostname, port: Number(port) }).close(), reasonOf));
}
