// `recover`: offline repairs of a stopped node's log. `--force-new-cluster` makes it the only member after a majority is
// lost, and `--skip-entry` removes a command at which every node stops. Both show their plan and ask before they write.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { basename } from "node:path";
import type { NodeId } from "../../../core/entry.ts";
import {
  knownConfiguration,
  planRecovery,
  planSkip,
  type RecoveryPlan,
  runRecovery,
  runSkip,
} from "../../kv/operations/recover.ts";
import { sqliteStore } from "../../kv/store/sqlite_store.ts";
import { logDirectory } from "../../runtime/backup/restored_directory.ts";
import { BadInput } from "../../base/input/bad_input.ts";
import { readStoredState } from "../../machine/sqlite/file/stored_state.ts";
import type { Durability } from "../../machine/state_machine.ts";
import { attempt, type Problem } from "../../base/problem.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { isStateOutdated } from "../../runtime/storage/outdated_state.ts";
import type { Identity, OpenStorage, Storage, StorageError } from "../../runtime/storage/storage.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { formatMembers, type RecoverOptions } from "./options.ts";
import { nodesInWords } from "../../base/words.ts";
import { suggestedCommand } from "../../base/platform/suggested_command.ts";

/** Dependencies that tests can replace. */
export interface RecoverParts {
  /** Prompts on the terminal and returns the reply. None if stdin is not a terminal. */
  readonly ask: Option<(question: string) => string>;
  readonly storage: (folder: string) => Storage;
}

/** How a repair talks to the operator. */
interface Dialog extends Pick<RecoverParts, "ask"> {
  readonly output: Output;
}

/** Runs `recover`. Exits with 0 on success, 1 if declined or on a disk failure, and 2 if recovery is impossible. */
export function recover(
  options: RecoverOptions,
  output: Output,
  { ask, storage }: RecoverParts = defaultParts(),
): TaskEither<Problem, ExitCode> {
  const repair = options.skipEntry === undefined ? forceNewClusterIn : skipEntryIn;
  return pipe(
    TE.fromEither(checkOptions(options)),
    TE.flatMapEither(() => findLog(options.data)),
    TE.flatMap((log) =>
      TE.bracket(
        pipe(() => storage(log).open(), TE.mapLeft(cannotOpen)),
        (opened) => repair(opened, options, { output, ask }),
        (opened) => TE.fromTask(() => opened.close()),
      )
    ),
    TE.map((): ExitCode => 0),
  );
}

function defaultParts(): RecoverParts {
  return { ask: Deno.stdin.isTerminal() ? O.some(promptOnTerminal) : O.none, storage: (folder) => fileStorage(folder) };
}

function checkOptions({ forceNewCluster, skipEntry }: RecoverOptions): Either<Problem, void> {
  if (forceNewCluster && skipEntry !== undefined) {
    return E.left(
      new BadInput("Cannot recover with both --force-new-cluster and --skip-entry: do one after the other."),
    );
  }
  if (!forceNewCluster && skipEntry === undefined) {
    return E.left(
      new BadInput(
        "Cannot recover without --force-new-cluster: writes committed by the other members may be lost. " +
          "If a majority can still be restarted, do that instead.",
      ),
    );
  }
  return E.right(undefined);
}

/** `serve` keeps its log in `raft`. The directory of `replicate`, `runOnLeader` or `fileStorage` is the log itself. */
function findLog(data: string): Either<Problem, string> {
  if (isDirectory(`${data}/raft`)) return E.right(`${data}/raft`);
  // Without its store, the log of `serve` may lack the latest membership.
  const isPartOfServe = basename(data) === "raft" && isDirectory(`${data}/../kv`);
  if (!isPartOfServe && O.isSome(fileStorage(data).peekIdentity?.() ?? O.none)) return E.right(data);
  return E.left(
    new BadInput(
      `Cannot recover: ${data}/raft does not exist. Pass the --data directory that the node was started with. ` +
        "For replicate or runOnLeader, pass the dataDir of one process, such as raftfold-data/store-1-7001.",
    ),
  );
}

function cannotOpen({ message, type }: StorageError): Problem {
  return new BadInput(type === "Locked" ? `${message} Stop the node first.` : message);
}

function forceNewClusterIn(
  storage: OpenStorage,
  options: RecoverOptions,
  { ask, output }: Dialog,
): TaskEither<Problem, void> {
  const { found } = storage;
  return pipe(
    readDurableState(options),
    TE.filterOrElseW(
      (durable) => !isStateOutdated(O.toNullable(durable)?.index ?? 0, found),
      () =>
        new BadInput(
          `Cannot recover ${options.data}: the node stopped while it was loading a snapshot, so its log does not ` +
            "continue from its database. Recover another node, or restore a backup.",
        ),
    ),
    TE.flatMapEither((durable) => planRecovery(storage, knownConfiguration(found, durable))),
    TE.tap((plan) => TE.fromEither(confirm(plan.id, describePlan(plan), options, { ask, output }))),
    TE.tap((plan) =>
      pipe(attempt(() => runRecovery(storage, plan)), TE.mapLeft(({ message }) => new Failure(message)))
    ),
    TE.map((plan) => {
      if (options.json) output.out(asJson(plan));
      else for (const line of nextSteps(options, found.identity)) output.out(line);
    }),
  );
}

function skipEntryIn(
  storage: OpenStorage,
  options: RecoverOptions,
  { ask, output }: Dialog,
): TaskEither<Problem, void> {
  const { id, json, skipEntry = 0 } = options;
  const { identity } = storage.found;
  if (O.isNone(identity)) return TE.left(new BadInput("Cannot recover: the directory holds no node data."));
  const description = [
    `The command in entry ${skipEntry} will be removed from the log of node ${id}. Other entries are unchanged.`,
    "Do the same on every other node of the cluster before you start any of them: otherwise their data will differ.",
  ];
  return pipe(
    TE.fromEither(planSkip(storage, skipEntry)),
    TE.tap(() => TE.fromEither(confirm(identity.value.id, description, options, { ask, output }))),
    TE.flatMap((entries) =>
      pipe(attempt(() => runSkip(storage, entries)), TE.mapLeft(({ message }) => new Failure(message)))
    ),
    TE.map(() => output.out(json ? JSON.stringify({ id, skipped: skipEntry }) : "Done.")),
  );
}

/** Prints the planned changes and asks for confirmation. `owner` is the node that the directory belongs to. */
function confirm(
  owner: NodeId,
  description: readonly string[],
  { data, id, json, yes }: RecoverOptions,
  { ask, output }: Dialog,
): Either<Problem, void> {
  if (owner !== id) {
    return E.left(new BadInput(`Cannot recover node ${id}: the directory ${data} belongs to node ${owner}.`));
  }
  const print = json ? output.err : output.out;
  for (const line of description) print(line);
  if (yes) return E.right(undefined);
  if (O.isNone(ask)) return E.left(new BadInput("Nothing was changed: pass --yes, or confirm at a terminal."));
  const typed = ask.value(`Type the node's id, ${id}, to continue: `);
  return typed.trim() === `${id}` ? E.right(undefined) : E.left(new Failure("Nothing was changed."));
}

/** Reads the applied index and system records from RaftKV's store or from a machine in SQLite, if there is one. */
function readDurableState(
  { data, store }: RecoverOptions,
): TaskEither<Problem, Option<Pick<Durability, "index" | "records">>> {
  if (isDirectory(`${data}/sqlite`)) return attempt(() => O.some(readStoredState(`${data}/sqlite`)));
  const folder = `${data}/kv`;
  if (store === "memory" || !isDirectory(folder)) return TE.right(O.none);
  return pipe(
    () => sqliteStore({ folder }),
    TE.flatMapTask((opened) => async () => {
      const { index, records } = opened.durability;
      await opened.close();
      return O.some({ index, records });
    }),
  );
}

function describePlan({ id, commit, last, lastTerm, removed }: RecoveryPlan): readonly string[] {
  const uncommitted = last - commit;
  return [
    `Node ${id} becomes the only member of its cluster.`,
    removed.length === 0
      ? "No other member is removed."
      : `Removed permanently: ${nodesInWords(removed)}. Their data directories must never be used again.`,
    `Lost: anything the others committed after index ${last}, term ${lastTerm}, where this node's log ends.`,
    uncommitted === 0
      ? "All of this node's entries are known to be committed."
      : `Becoming committed: ${uncommitted} entries, ` +
        `${commit + 1} to ${last}, which may not have been committed before.`,
  ];
}

function nextSteps({ id, data, store }: RecoverOptions, identity: Option<Identity>): readonly string[] {
  if (!isDirectory(`${data}/raft`) || logDirectory(data) !== data) {
    return [
      "Start this process with its usual options. Then delete the other processes' data directories and start them: " +
      "with `replicate`, `runOnLeader` or discovery they rejoin under new ids. With plain `startNode` or per-node " +
      "certificates, start each with an unused `id` and `join`, and add it with `node.changeMembers`.",
    ];
  }
  const initialMembers = O.isSome(identity) ? formatMembers(identity.value.members) : "";
  const serve = `${suggestedCommand("deno run -A effects/cli.ts serve")} --cluster ${initialMembers}`;
  return [
    `With --discover, start node ${id} with its usual options. Nodes with empty data directories then join by themselves.`,
    `Otherwise start node ${id} with the same initial members as before:`,
    `  ${serve} --id ${id} --data ${data}${store === "memory" ? " --store memory" : ""} --resp HOST:PORT`,
    "Then add other nodes, each with an unused id, --join and an empty data directory:",
    `  ${serve} --id NEW --join --listen HOST:PORT --data DIR, and RAFT MEMBER ADD NEW HOST:PORT`,
  ];
}

function asJson({ id, commit, last, lastTerm, removed, entries }: RecoveryPlan): string {
  // One more entry records the new epoch.
  return JSON.stringify({ id, commit, last, lastTerm, removed, appended: entries.length + 1 });
}

function isDirectory(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch {
    return false;
  }
}

/** Prompts on stderr, so that stdout holds only the result. */
function promptOnTerminal(question: string): string {
  Deno.stderr.writeSync(new TextEncoder().encode(question));
  const line = new Uint8Array(256);
  return new TextDecoder().decode(line.subarray(0, Deno.stdin.readSync(line) ?? 0));
}
