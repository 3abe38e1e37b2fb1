// Starts a node: opens its storage, recovers its state machine, and opens its transport.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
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
import { managedOf, stateAbilities } from "../machine/abilities.ts";
import { hardStateAfterTrail } from "./node/replica/stored_trail.ts";
import { readChoice } from "../machine/marks/keep_state.ts";
import { RollbackTooLate } from "../machine/versions/chain.ts";
import { containObservers } from "./node/contract/observers.ts";
import type { Monitor, MonitorSettings } from "./monitor/monitor.ts";
import { reasonOf } from "../base/problem.ts";
import { type Random, randomName } from "../base/random/random.ts";
import { whyVersionsAreRefused } from "./node/releases/start_check.ts";
import { type Found, type Identity, type OpenStorage, type Storage, StorageFailure } from "./storage/storage.ts";
import type { LocalNode } from "./transport/transport.ts";
import { withInheritedRecord } from "./node/leadership/promise_record.ts";
import { watchHeap } from "./node/state/heap_watch.ts";
import { NodeHandle } from "./node/api.ts";
import { SUPPORTED_VERSION } from "./node/state/cluster_versions.ts";
import { formingConfig } from "./node/forming/discovery.ts";
import { type CommandReader, OPAQUE_COMMANDS } from "./node/forming/node_view.ts";
import { REPLACE_NODE_ADVICE, StartFailure, withCause } from "./node/contract/failures.ts";
import { loadMetadata, type NodeMetadata, saveMetadata, withRecord, withStart } from "./node/state/metadata.ts";
import { identify } from "./node/state/identity.ts";
import type { RecoveredNode } from "./node/components.ts";
import { RunningNode } from "./node/node.ts";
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
import type { Durability } from "../machine/state_machine.ts";
import { firstSessionLimitsIn } from "./node/state/switch_entries.ts";
import { SystemState } from "./node/state/system_state.ts";
import { recoverMachine, repairOptions } from "./recover_machine.ts";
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
  /** Whether the machine's state cannot grow, so that a full heap is not the node's concern. */
  readonly hasFixedState?: boolean;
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
  const options = checkedOptions(complete);
  adoptMachine(complete.stateMachine);
  warnOfWildcards(complete);
  const { Archiver } = settings.archive === undefined ? {} : await import("./archive/archiver.ts");
  const running = await openAndRun(complete, options, internal, Archiver);
  if (settings.stateMachine.durability === undefined && !internal.hasFixedState) {
    const isBusy = (): boolean => running.components.releases?.isMigrating ?? false;
    watchHeap({ ...running.context, disk: running.components.disk, isBusy });
  }
  const node = new NodeHandle(running, internal.hasProgramQuery);
  if (monitor === undefined) return node;
  // Liveness probes must pass while a process starts over.
  running.closeMonitor = () => running.components.forming.restarts ? Promise.resolve() : monitor.port.close();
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

/** Returns the reducer's options, or throws if a setting is invalid. */
function checkedOptions<Command, Reply, Query, Answer>(
  settings: CompleteSettings<Command, Reply, Query, Answer>,
): Options {
  const options = pipe(
    checkSettings(settings),
    E.flatMap(() => E.tryCatch(readChoice, reasonOf)),
    E.flatMap(() => pipe(reducerOptions(settings), E.mapLeft(({ message }) => message))),
  );
  if (E.isLeft(options)) throw new StartFailure({ type: "Settings", message: options.left });
  return options.right;
}

function adoptMachine(machine: object): void {
  const managed = managedOf(machine);
  managed?.adopt(machine);
  const unusable = managed?.whyUnusable() ?? null;
  if (unusable !== null) throw new StartFailure({ type: "Settings", message: `Cannot start: ${unusable}` });
}

/** Opens the storage, and starts the node on it. After a failure, the storage and the machine's files are closed again. */
async function openAndRun<Command, Reply, Query, Answer>(
  settings: CompleteSettings<Command, Reply, Query, Answer>,
  options: Options,
  internal: InternalSettings,
  Archiver: RecoveredNode<Command, Reply, Query, Answer>["Archiver"],
): Promise<RunningNode<Command, Reply, Query, Answer>> {
  const { stateMachine } = settings;
  let storage: OpenStorage | undefined;
  try {
    storage = await openStorage(settings.storage, stateMachine.durability);
    const [recovered, outbox] = await recover(storage, settings, options, internal);
    // On a simulated clock, turns are microtasks. Each further `await` lets the node run on before its program can listen.
    return await run({ ...recovered, Archiver }, outbox);
  } catch (error) {
    await Promise.all([storage?.close().catch(() => {}), managedOf(stateMachine)?.close?.()]);
    if (!(error instanceof StorageFailure)) throw error;
    throw new StartFailure({ type: "Storage", error: error.reason, message: error.message });
  }
}

async function openStorage(storage: Storage, durability: Durability | undefined): Promise<OpenStorage> {
  const opened = await storage.open(repairOptions(durability));
  if (E.isRight(opened)) return opened.right;
  // The state machine may have renamed files, and a node that does not start logs no notices.
  const message = [...durability?.notices ?? [], opened.left.message].join(" ");
  throw new StartFailure({ type: "Storage", error: opened.left, message });
}

/** Checks that the stored data belongs to this node and this release, and restores the machine and the reducer from it. */
async function recover<Command, Reply, Query, Answer>(
  storage: OpenStorage,
  settings: CompleteSettings<Command, Reply, Query, Answer>,
  options: Options,
  { commands = OPAQUE_COMMANDS, entry, isTakeover, maxVersion = SUPPORTED_VERSION }: InternalSettings,
): Promise<readonly [RecoveredNode<Command, Reply, Query, Answer>, Outbox]> {
  const { clock, id, logger, memoryBytes, stateMachine } = settings;
  const { durability } = stateMachine;
  stateAbilities(durability).onStart("begun");
  for (const notice of [...durability?.notices ?? [], ...storage.found.notices]) logger.log("warn", notice);
  if (memoryBytes < Infinity) {
    logger.log("info", "The node has a memory budget", { mib: Math.round(memoryBytes / 2 ** 20) });
  }

  const config = formingConfigOf(settings, entry);
  const identity = identityOf(storage, settings, config);
  checkVersions(loadMetadata(storage.found), settings);
  const forming = reportOpened(config, storage, identity);
  const written = await writeStart(storage, identity, settings);

  const system = new SystemState(firstSessionLimitsIn(storage.found.log) ?? settings.sessions);
  system.setMembers({ ...NO_MEMBERS, voters: [...identity.members.keys()] }, { addresses: identity.members });
  const applied = await recoverMachine(stateMachine, system, storage, settings);
  const stored = { found: storage.found, metadata: written };
  const data = { found: stored.found, applied, record: system.cluster, appVersion: written.appVersion };
  const refusal = whyVersionsAreRefused(stateMachine, data);
  if (refusal !== null) {
    throw withCause(new StartFailure({ type: "StateMachine", message: `Cannot start. ${refusal.message}` }), refusal);
  }

  const isAlone = isTakeover && isSoleMember(id, system.configuration, stored);
  const { found, metadata } = isAlone ? takeOverAlone(storage, stored, clock, system.time.now) : stored;
  const [node, outbox] = startReducer(found, { id, options }, { applied, system });
  // Entries lost to corruption are not a rollback, because the node still votes as if it had them.
  const last = Math.max(node.log.last.index, storage.found.lost?.index ?? 0);
  const start = { metadata: withRecord(metadata, system.cluster, applied), last };
  settings.recorder?.begin(node, outbox);
  return [{ settings, identity, storage, system, applied, start, node, commands, forming, maxVersion }, outbox];
}

function formingConfigOf<Command, Reply, Query, Answer>(
  settings: CompleteSettings<Command, Reply, Query, Answer>,
  entry: InternalSettings["entry"],
): Config {
  const { acceptJoins: acceptsJoins, electionMs, join: isAddedByOperator, seeds, waits } = settings;
  const config = { acceptsJoins, electionMs, isAddedByOperator, seeds, waits, mayWait: mayWait(settings), ...entry };
  return formingConfig(config, settings);
}

function identityOf<Command, Reply, Query, Answer>(
  { found }: OpenStorage,
  { cluster: members, id, join, random }: CompleteSettings<Command, Reply, Query, Answer>,
  config: Config,
): Identity {
  const identity = identify({ id, members, join }, found, random);
  if (E.isLeft(identity)) throw reportMisplaced(config, { id, founders: members }, found, identity.left);
  return identity.right;
}

/** Refuses a downgrade: the log may hold entries that this program cannot apply. */
function checkVersions(
  stored: NodeMetadata,
  { appVersion, stateMachine }: { readonly appVersion: number; readonly stateMachine: object },
): void {
  if (stored.version <= SUPPORTED_VERSION && stored.appVersion <= appVersion) return;
  const refusal = "Cannot start: the data directory requires";
  const managed = managedOf(stateMachine);
  const gap = stored.version > SUPPORTED_VERSION
    ? `cluster version ${stored.version}, but this release supports ${SUPPORTED_VERSION}`
    : `application version ${stored.appVersion}, but \`appVersion\` is ${appVersion}`;
  if (stored.version > SUPPORTED_VERSION || managed === null) {
    throw new StartFailure({ type: "Identity", message: `${refusal} ${gap}. Upgrade the node.` });
  }
  // A machine with a version refuses the option `appVersion`, and the option cannot undo a switch.
  const message = managed.versions !== null || stored.lastSwitch !== undefined
    ? `${refusal} version ${stored.appVersion} of the machine. The cluster has already switched, so it is too late ` +
      "for a rollback: start the release that has this version."
    : `${refusal} ${gap}. If that is a version of \`defineMachine\`, it is too late for a rollback: start the release ` +
      "that has it. To undo any other release whose new commands were never proposed, " +
      `give the old code \`appVersion: ${stored.appVersion}\`.`;
  throw withCause(new StartFailure({ type: "Identity", message }), new RollbackTooLate(message));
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
): Step {
  const { log, snapshot } = found;
  const hardState = hardStateAfterTrail(found);
  // A snapshot is useful to peers only if the log continues from it.
  const usable = pipe(snapshot, O.filter(({ index }) => index >= log.snapshot.index));
  const { configuration } = system;
  const started = start({ id, options }, { hardState, log, snapshot: usable, applied, configuration });
  if (E.isRight(started)) return started.right;
  const error = started.left;
  throw new StartFailure({ type: "Contradiction", error, message: `Cannot start: ${describeContradiction(error)}` });
}

function describeContradiction(error: StartError): string {
  if (error.type === "AppliedOutOfRange" && error.applied > error.last) {
    return `the log ends at ${error.last}, but the state machine has applied entries up to ${error.applied}. ` +
      `Part of the data directory is missing or was replaced by an old copy: ${REPLACE_NODE_ADVICE}`;
  }
  return `the stored state is inconsistent (${JSON.stringify(error)}). Keep it for a bug report, ` +
    `then ${REPLACE_NODE_ADVICE}`;
}

/** Opens the transport and starts the event loop. */
async function run<Command, Reply, Query, Answer>(
  recovered: RecoveredNode<Command, Reply, Query, Answer>,
  outbox: Outbox,
): Promise<RunningNode<Command, Reply, Query, Answer>> {
  const { identity, settings, start: { last, metadata: { starts } }, system } = recovered;
  const { clock, logger, random, recorder, transport } = settings;
  const running = new RunningNode(recovered);
  running.context.journal.watch(logger);
  running.context.journal.pollNotes(() => describeFailedDepartures(running.components));
  const { cluster, forming, inbound, network } = running.components;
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
  const opened = await transport.open(local, inbound);
  if (E.isLeft(opened)) {
    await recorder?.close();
    throw new StartFailure({ type: "Transport", message: opened.left.message });
  }
  stateAbilities(settings.stateMachine.durability).onStart("succeeded");
  running.run(opened.right, outbox);
  return running;
}
