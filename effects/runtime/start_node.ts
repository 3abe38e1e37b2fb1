// Starts a node: opens its storage, recovers its state machine, and opens its transport.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { NO_MEMBERS } from "../../core/configuration.ts";
import type { NodeId } from "../../core/entry.ts";
import type { Config } from "../../core/forming/state.ts";
import type { Options } from "../../core/options.ts";
import type { Outbox } from "../../core/outbox.ts";
import { start, type StartError } from "../../core/start.ts";
import type { Step } from "../../core/step.ts";
import { type Clock, dateOf, systemClock } from "../base/clock/clock.ts";
import { countingLogger } from "../base/logging/recurring.ts";
import { defaultLogger } from "../base/logging/writers.ts";
import { beginAt, managedOf } from "../machine/managed.ts";
import { hardStateAfterTrail } from "./node/replica/stored_trail.ts";
import { readChoice } from "../machine/marks/keep_state.ts";
import { TOO_LATE } from "../machine/versions/chain.ts";
import { containObservers } from "./node/contract/observers.ts";
import type { Monitor, MonitorSettings } from "./monitor/monitor.ts";
import { orThrow, reasonOf } from "../base/problem.ts";
import { type Random, randomName } from "../base/random/random.ts";
import { whyVersionsAreRefused } from "./node/releases/start_check.ts";
import {
  type Found,
  type Identity,
  type OpenStorage,
  type RepairOptions,
  type Storage,
  StorageFailure,
} from "./storage/storage.ts";
import type { LocalNode } from "./transport/transport.ts";
import { withInheritedRecord } from "./node/leadership/promise_record.ts";
import { NodeHandle } from "./node/api.ts";
import { SUPPORTED_VERSION } from "./node/state/cluster_record.ts";
import { formingConfig } from "./node/forming/discovery.ts";
import { type CommandReader, OPAQUE_COMMANDS } from "./node/forming/node_view.ts";
import { REPLACE_NODE_ADVICE, StartFailure } from "./node/contract/failures.ts";
import {
  identify,
  loadMetadata,
  type NodeMetadata,
  saveMetadata,
  withRecord,
  withStart,
} from "./node/state/metadata.ts";
import { type RecoveredNode, RunningNode } from "./node/node.ts";
import { describeFailedDepartures } from "./node/status.ts";
import type { RaftNode } from "./node/contract/raft_node.ts";
import { isSoleMember, takeOverAlone } from "./node/forming/sole_member.ts";
import { reportMisplaced, reportOpened } from "./node/forming/start_over.ts";
import { warnOfWildcards } from "./node/forming/wildcards.ts";
import {
  checkSettings,
  type CompleteSettings,
  completeSettings,
  type NodeSettings,
  reducerOptions,
} from "./node/contract/settings.ts";
import type { Durability, StateMachine } from "../machine/state_machine.ts";
import { firstSessionLimitsIn } from "./node/state/switch_entries.ts";
import { SystemState } from "./node/state/system_state.ts";
import { notifyStart } from "./node/contract/start_phase.ts";
import { hasLostRestoredSnapshot, loadAtStart, rewriteSnapshot } from "./backup/first_load.ts";
import { isStateOutdated } from "./storage/outdated_state.ts";
import { decodeNodeOptions, START_NODE_OPTIONS } from "./node/contract/option_table.ts";

/**
 * Starts a node that replicates your state machine. Rejects with a {@linkcode StartFailure} if it cannot start.
 *
 * @example One of three processes
 * ```ts ignore
 * import * as t from "io-ts";
 * import { fileStorage, jsonCodec, startNode, type StateMachine, tcpTransport } from "@raftfold/raftfold";
 *
 * function counter(): StateMachine<number, number, null, number> {
 *   let sum = 0;
 *   return {
 *     codec: { command: jsonCodec(t.number), reply: jsonCodec(t.number) },
 *     apply: ({ commands }) => commands.map((by) => sum += by),
 *     query: () => sum,
 *     async *snapshot() {
 *       yield new TextEncoder().encode(`${sum}`);
 *     },
 *     async restore(chunks) {
 *       for await (const chunk of chunks) sum = Number(new TextDecoder().decode(chunk));
 *     },
 *   };
 * }
 *
 * const id = 1; // of this process
 * const cluster = { 1: "127.0.0.1:7001", 2: "127.0.0.1:7002", 3: "127.0.0.1:7003" };
 * const transport = tcpTransport({ listen: cluster[id] });
 * const node = await startNode({ id, cluster, transport, storage: fileStorage(`data/${id}`), stateMachine: counter() });
 * console.log(await node.propose(5)); // an fp-ts Either: the sum, or why there is no reply
 * ```
 *
 * @category Running a node
 */
export function startNode<Command, Reply, Query, Answer>(
  settings: NodeSettings<Command, Reply, Query, Answer>,
): Promise<RaftNode<Command, Reply, Query, Answer>> {
  return startNodeHandle(settings, { hasProgramQuery: true });
}

/** What the layers of this package know about a node, besides its settings. */
export interface InternalSettings {
  /** By default, every command is a change. */
  readonly commands?: CommandReader;
  /** How the entry point differs from `startNode`. */
  readonly entry?: Partial<Config>;
  /** Whether `query` is a program's code, which needs the async context of its `read`. Keeping that takes time. */
  readonly hasProgramQuery?: boolean;
  /** Whether a worker of `startJob` takes its directory over. See `takeOverAlone`. */
  readonly isTakeover?: boolean;
  /** Lets a simulation reach this limit with little data. By default, it follows from the memory budget. */
  readonly maxBacklogBytes?: number;
  /** The highest cluster version to which the node raises its cluster. Default: `SUPPORTED_VERSION`. */
  readonly maxVersion?: number;
  /** The loaded `monitor` option. If the process starts over, the caller must pass it on or close it. */
  readonly monitor?: Monitor;
}

/** `startNode` for the layers of this package, which also use the methods that `RaftNode` does not have. */
export function startNodeHandle<Command, Reply, Query, Answer>(
  given: NodeSettings<Command, Reply, Query, Answer>,
  internal: InternalSettings = {},
): Promise<NodeHandle<Command, Reply, Query, Answer>> {
  // An async function would add turns, in which the node runs on before its program can listen.
  try {
    return startDecodedNode(decodeNodeOptions(given, START_NODE_OPTIONS), internal);
  } catch (error) {
    return Promise.reject(error);
  }
}

/** Starts a node whose entry point has decoded its options. */
export async function startDecodedNode<Command, Reply, Query, Answer>(
  settings: NodeSettings<Command, Reply, Query, Answer>,
  internal: InternalSettings,
): Promise<NodeHandle<Command, Reply, Query, Answer>> {
  const monitor = settings.monitor === undefined ? undefined : internal.monitor ?? await loadMonitor(settings);
  const logger = countingLogger(settings.logger ?? defaultLogger, settings.clock ?? systemClock);
  const monitored = { ...settings, ...monitor?.settings };
  const appVersion = appVersionOf(settings);
  const filled = completeSettings({ ...monitored, appVersion, logger, ...containObservers(monitored, logger) });
  const complete = { ...filled, maxBacklogBytes: internal.maxBacklogBytes ?? filled.maxBacklogBytes };
  const options = orThrow(pipe(
    checkSettings(complete),
    E.flatMap(() => E.tryCatch(readChoice, reasonOf)),
    E.flatMap(() => pipe(reducerOptions(complete), E.mapLeft(({ message }) => message))),
    E.mapLeft((message) => new StartFailure({ type: "Settings", message })),
  ));
  const unusable = managedOf(settings.stateMachine)?.whyUnusable(settings.stateMachine) ?? null;
  if (unusable !== null) throw new StartFailure({ type: "Settings", message: `Cannot start: ${unusable}` });
  warnOfWildcards(complete);
  const opened = await openStorage(complete)();
  if (E.isLeft(opened)) await managedOf(settings.stateMachine)?.close?.();
  const storage = orThrow(opened);
  // On a simulated clock, turns are microtasks. Each further `await` lets the node run on before its program can listen.
  const starting = () => startOn(storage, complete, options, internal)();
  const running = orThrow(await closedUnlessStarted(storage, settings.stateMachine, starting)());
  const node = new NodeHandle(running, internal.hasProgramQuery);
  if (monitor === undefined) return node;
  // Liveness probes must pass while a process starts over.
  running.closeMonitor = () => running.forming.restarts ? Promise.resolve() : monitor.port.close();
  const failure = await monitor.serve(node);
  if (failure === undefined) return node;
  await node.close({ transferLeadership: false });
  throw failure;
}

/** The version of a machine of `defineMachine` is the node's `appVersion`. */
function appVersionOf(
  { appVersion, stateMachine }: { readonly appVersion?: number; readonly stateMachine: object },
): number | undefined {
  const version = managedOf(stateMachine)?.versions?.all.at(-1);
  if (version === undefined || version === (appVersion ?? version)) return appVersion ?? version;
  const message = `Cannot start: the machine's version ${version} is the node's \`appVersion\`. Remove that option.`;
  throw new StartFailure({ type: "Settings", message });
}

/** A program with its own clock may await its start before it advances that clock, so it must not wait. */
export function mayWait(
  { address, clock = systemClock }: { readonly address?: string; readonly clock?: Clock },
): boolean {
  return clock === systemClock || address !== undefined;
}

/** Loads the code of the `monitor` option. Rejects with a `StartFailure` if the option is invalid. */
export async function loadMonitor(settings: MonitorSettings): Promise<Monitor> {
  const { Monitor } = await import("./monitor/monitor.ts");
  return new Monitor(settings);
}

function asStartFailure(cause: unknown): StartFailure {
  if (cause instanceof StartFailure) return cause;
  if (!(cause instanceof StorageFailure)) throw cause;
  return new StartFailure({ type: "Storage", error: cause.reason, message: cause.message });
}

function openStorage(
  { stateMachine, storage }: { readonly stateMachine: { readonly durability?: Durability }; readonly storage: Storage },
): TaskEither<StartFailure, OpenStorage> {
  return pipe(
    () => storage.open(repairOptions(stateMachine.durability)),
    TE.mapLeft((error) => {
      // The state machine may have renamed files, and a node that does not start logs no notices.
      const message = [...stateMachine.durability?.notices ?? [], error.message].join(" ");
      return new StartFailure({ type: "Storage", error, message });
    }),
  );
}

/** Closes `storage` and the files of `machine` if `starting` fails. */
function closedUnlessStarted<A>(
  storage: OpenStorage,
  machine: object,
  starting: TaskEither<StartFailure, A>,
): TaskEither<StartFailure, A> {
  return async () => {
    let isStarted = false;
    try {
      const result = await starting();
      isStarted = E.isRight(result);
      return result;
    } finally {
      if (!isStarted) await Promise.all([storage.close().catch(() => {}), managedOf(machine)?.close?.()]);
    }
  };
}

function startOn<Command, Reply, Query, Answer>(
  storage: OpenStorage,
  settings: CompleteSettings<Command, Reply, Query, Answer>,
  options: Options,
  { commands = OPAQUE_COMMANDS, entry, isTakeover, maxVersion = SUPPORTED_VERSION }: InternalSettings,
): TaskEither<StartFailure, RunningNode<Command, Reply, Query, Answer>> {
  const { logger, memoryBytes, stateMachine: { durability } } = settings;
  notifyStart(durability, "begun");
  for (const notice of [...durability?.notices ?? [], ...storage.found.notices]) logger.log("warn", notice);
  if (memoryBytes < Infinity) {
    logger.log("info", "The node has a memory budget", { mib: Math.round(memoryBytes / 2 ** 20) });
  }
  const system = new SystemState(firstSessionLimitsIn(storage.found.log) ?? settings.sessions);
  const { acceptJoins: acceptsJoins, electionMs, join: isAddedByOperator, seeds, waits } = settings;
  const config = formingConfig({
    acceptsJoins,
    electionMs,
    isAddedByOperator,
    seeds,
    waits,
    mayWait: mayWait(settings),
    ...entry,
  }, settings);
  return pipe(
    identityOf(storage, settings, config),
    TE.map((identity) => ({ identity })),
    TE.tap(() => TE.fromEither(checkVersions(loadMetadata(storage.found), settings))),
    TE.bindW(
      "forming",
      ({ identity }) => TE.fromEither(E.tryCatch(() => reportOpened(config, storage, identity), asStartFailure)),
    ),
    TE.bindW("metadata", ({ identity }) => TE.tryCatch(() => writeStart(storage, identity, settings), asStartFailure)),
    TE.bindW("applied", ({ identity, metadata }) => {
      const voters = [...identity.members.keys()];
      system.setMembers({ ...NO_MEMBERS, voters }, { addresses: identity.members });
      return pipe(
        () => recoverMachine(settings.stateMachine, system, storage, settings),
        TE.tapEither((applied) => {
          const data = { found: storage.found, applied, record: system.cluster, appVersion: metadata.appVersion };
          const refusal = whyVersionsAreRefused(settings.stateMachine, data);
          return refusal === null ? E.right(null) : E.left(`Cannot start. ${refusal}`);
        }),
        TE.mapLeft((message) => new StartFailure({ type: "StateMachine", message })),
      );
    }),
    TE.bindW("begun", ({ applied, metadata }) => {
      const { found } = storage;
      // These are one step, because each step lets a node on a simulated clock start a turn later.
      const { clock, id } = settings;
      const isAlone = isTakeover && isSoleMember(id, system.configuration, { found, metadata });
      return TE.fromEither(pipe(
        E.tryCatch(
          () => isAlone ? takeOverAlone(storage, { found, metadata }, clock, system.time.now) : { found, metadata },
          asStartFailure,
        ),
        E.bindW("reducer", ({ found }) => startReducer(found, { id, options }, { applied, system })),
      ));
    }),
    TE.flatMap(({ applied, begun: { metadata, reducer: [node, outbox] }, identity, forming }) => {
      // Entries lost to corruption are not a rollback, because the node still votes as if it had them.
      const last = Math.max(node.log.last.index, storage.found.lost?.index ?? 0);
      const start = { metadata: withRecord(metadata, system.cluster, applied), last };
      settings.recorder?.begin(node, outbox);
      return run({ settings, identity, storage, system, applied, start, node, commands, forming, maxVersion }, outbox);
    }),
  );
}

function identityOf<Command, Reply, Query, Answer>(
  storage: OpenStorage,
  { cluster: members, id, join, random }: CompleteSettings<Command, Reply, Query, Answer>,
  config: Config,
): TaskEither<StartFailure, Identity> {
  return pipe(
    TE.fromEither(identify({ id, members, join }, storage.found, random)),
    TE.mapLeft((message) => reportMisplaced(config, { id, founders: members }, storage.found, message)),
  );
}

/** Refuses a downgrade: the log may hold entries that this program cannot apply. */
function checkVersions(
  stored: NodeMetadata,
  { appVersion, stateMachine }: { readonly appVersion: number; readonly stateMachine: object },
): Either<StartFailure, void> {
  if (stored.version <= SUPPORTED_VERSION && stored.appVersion <= appVersion) return E.right(undefined);
  const problem = stored.version > SUPPORTED_VERSION
    ? `cluster version ${stored.version}, but this release supports ${SUPPORTED_VERSION}`
    : `application version ${stored.appVersion}, but \`appVersion\` is ${appVersion}`;
  const advice = stored.version > SUPPORTED_VERSION || managedOf(stateMachine) === null
    ? "Upgrade the node."
    : `If that is a version of \`defineMachine\`, the ${TOO_LATE}: start ` +
      `the release that has it. To undo any other release whose new commands were never proposed, give the old code \`appVersion: ${stored.appVersion}\`.`;
  const message = `Cannot start: the data directory requires ${problem}. ${advice}`;
  return E.left(new StartFailure({ type: "Identity", message }));
}

/** Makes this start durable, together with the node's identity if the data directory is new. */
async function writeStart(
  storage: OpenStorage,
  identity: Identity,
  { clock, electionMs, random }: { readonly clock: Clock; readonly electionMs: number; readonly random: Random },
): Promise<NodeMetadata> {
  const { corruption = [], wasClosed = true } = storage.found;
  const stored = loadMetadata(storage.found);
  // A log that was rebuilt after corruption no longer shows how it was closed.
  const isRebuiltAfterShutdown = stored.stoppedAt !== null && corruption.length > 0;
  const started = withInheritedRecord(
    withStart(stored, randomName(random), wasClosed || isRebuiltAfterShutdown),
    corruption,
  );
  const founded = O.isNone(storage.found.identity) && { foundedAt: dateOf(clock) };
  const metadata = { ...started, ...founded, electionMs: Math.max(started.electionMs, electionMs) };
  saveMetadata(storage, { ...metadata, stoppedAt: null });
  await (O.isNone(storage.found.identity) ? storage.identify(identity) : storage.sync());
  return metadata;
}

/** Restarts the reducer from the stored state. */
function startReducer(
  found: Found,
  { id, options }: { readonly id: NodeId; readonly options: Options },
  { applied, system }: { readonly applied: number; readonly system: SystemState },
): Either<StartFailure, Step> {
  const { log, snapshot } = found;
  const hardState = hardStateAfterTrail(found);
  // A snapshot is useful to peers only if the log continues from it.
  const usable = pipe(snapshot, O.filter(({ index }) => index >= log.snapshot.index));
  const { configuration } = system;
  return pipe(
    start({ id, options }, { hardState, log, snapshot: usable, applied, configuration }),
    E.mapLeft((error) => {
      return new StartFailure({
        type: "Contradiction",
        error,
        message: `Cannot start: ${describeContradiction(error)}`,
      });
    }),
  );
}

function describeContradiction(error: StartError): string {
  return error.type === "AppliedOutOfRange" && error.applied > error.last
    ? `the log ends at ${error.last}, but the state machine has applied entries up to ${error.applied}. Part of the data directory ` +
      `is missing or was replaced by an old copy: ${REPLACE_NODE_ADVICE}`
    : `the stored state is inconsistent (${
      JSON.stringify(error)
    }). Keep it for a bug report, then ${REPLACE_NODE_ADVICE}`;
}

/** Opens the transport and starts the event loop. */
function run<Command, Reply, Query, Answer>(
  recovered: RecoveredNode<Command, Reply, Query, Answer>,
  outbox: Outbox,
): TaskEither<StartFailure, RunningNode<Command, Reply, Query, Answer>> {
  const { identity, settings, start: { last, metadata: { starts } }, system } = recovered;
  const { clock, logger, random, recorder, transport } = settings;
  const running = new RunningNode(recovered);
  running.context.journal.watch(logger);
  running.context.journal.pollNotes(() => describeFailedDepartures(running));
  const { cluster, forming, inbound, network } = running;
  const { id, incarnation } = identity;
  const formerAddress = system.addresses.get(id);
  const local: LocalNode = {
    get cluster() {
      return cluster.local.name;
    },
    called: (name) => cluster.local.adoptName(name),
    profile: (to) => cluster.profile(to),
    refusedBy: (peer) => cluster.refusedBy(peer),
    probed: (payload) => forming.probed(payload),
    met(id, address) {
      network.announced(id, address);
      forming.observe({ type: "Dialed", address });
    },
    get address() {
      return O.fromNullable(forming.address ?? formerAddress);
    },
    formerAddress,
    last,
    id,
    incarnation,
    starts,
    clock,
    random,
    logger,
  };
  return pipe(
    () => transport.open(local, inbound),
    TE.orElseFirst(() => async () => E.right(await recorder?.close())),
    TE.match(
      ({ message }) => E.left(new StartFailure({ type: "Transport", message })),
      (open) => {
        notifyStart(settings.stateMachine.durability, "succeeded");
        running.run(open, outbox);
        return E.right(running);
      },
    ),
  );
}

// ---- Recovering the state machine ----
// Restores the state machine at startup.

/**
 * Restores `machine` and `system` and returns the applied index, or an error message. A durable state machine resumes
 * from its own state, any other from the latest snapshot.
 */
export async function recoverMachine<Command, Reply, Query, Answer>(
  machine: StateMachine<Command, Reply, Query, Answer>,
  system: SystemState,
  storage: OpenStorage,
  { clock, logger }: Pick<CompleteSettings<Command, Reply, Query, Answer>, "clock" | "logger">,
): Promise<Either<string, number>> {
  const { log, snapshot } = storage.found;
  const { durability } = machine;
  if (isStateOutdated(durability?.index ?? 0, storage.found)) return E.right(0); // The node starts it suspended.
  if (durability !== undefined && durability.index > 0 && durability.index >= log.snapshot.index) {
    system.restore(durability.records);
    return E.map(() => durability.index)(E.tryCatch(() => beginAt(machine, system.cluster), reasonOf));
  }
  try {
    beginAt(machine, system.cluster);
    const parts = { clock, logger, machine, storage, system };
    const at = O.toNullable(snapshot) ?? (hasLostRestoredSnapshot(parts) ? await rewriteSnapshot(parts) : null);
    if (at !== null) {
      const result = await loadAtStart(parts, at);
      if (result.type === "Loaded") return E.right(at.index);
      if (result.type === "NoRoom") return E.left(`${reasonOf(result.error).replace(/\.$/, "")}. ${result.message}`);
    }
  } catch (error) {
    return E.left(reasonOf(error));
  }
  if (log.snapshot.index === 0) return E.right(0);
  return E.left(
    `Cannot start: the log is compacted up to index ${log.snapshot.index}, but the state machine lacks those entries. ` +
      `Start the node with its original store. If that is lost, ${REPLACE_NODE_ADVICE}`,
  );
}

/** Describes the copies of the data from which a corrupt log or snapshot can be rebuilt. */
export function repairOptions(durability: Durability | undefined): RepairOptions {
  return {
    applied: durability?.index ?? 0,
    isStateLost: durability?.wasCorrupt ?? false,
    hasPeers: (found) =>
      [...loadMetadata({ ...found, hardState: O.none }).peers.keys()].some((id) =>
        id !== O.toNullable(found.identity)?.id
      ),
  };
}
